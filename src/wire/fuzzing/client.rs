//! What a generated client has learned from its responses, and which request a real client would send next.

use super::Random;
use super::batches::RECORDS;
use crate::collections::SortedMap;
use crate::error::ErrorCode;
use crate::messages::ApiKey;
use crate::wire::value::{Struct, Value};
use std::sync::Arc;

/// The topics that the fuzzer's clients use. The cluster under test should start with the first topic, with two
/// partitions.
pub const TOPICS: [&str; 3] = ["orders", "payments", "a.b"];

#[derive(Clone, Debug)]
pub(super) struct Client {
    pub topic: &'static str,
    pub partition: i32,
    /// The offset of the last batch that the client has written.
    pub offset: i64,
    pub group: &'static str,
    pub instance: Option<&'static str>,
    pub member: Arc<str>,
    pub generation: i32,
    pub protocol: Arc<str>,
    /// The members of the group, if the client is its leader.
    pub members: Vec<Arc<str>>,
    pub transactional_id: Option<&'static str>,
    pub producer: (i64, i16),
    /// The next sequence number of each partition.
    pub sequences: SortedMap<(&'static str, i32), i32>,
    /// The id and the next epoch of the fetch session.
    pub session: (i32, i32),
    /// The API that a real client would call next, given the last response.
    pub next: Option<ApiKey>,
}

impl Client {
    pub fn new(random: &mut Random) -> Client {
        Client {
            topic: if random.one_in(2) { TOPICS[0] } else { random.pick(&TOPICS) },
            partition: random.pick(&[0, 0, 1]),
            offset: 0,
            group: random.pick(&["g1", "g2", "g3"]),
            instance: random.pick(&[None, None, Some("i1"), Some("i2")]),
            member: Arc::default(),
            generation: -1,
            protocol: "range".into(),
            members: Vec::new(),
            transactional_id: random.pick(&[None, None, Some("t1"), Some("t2"), Some("t3")]),
            producer: (-1, -1),
            sequences: SortedMap::new(),
            session: (0, 0),
            next: None,
        }
    }

    pub fn sequence(&self) -> i32 {
        self.sequences.get(&(self.topic, self.partition)).copied().unwrap_or(0)
    }

    /// Returns the group, transactional id or partition whose coordinator or leader must receive a request of `api`.
    /// The empty string stands for the controller.
    pub fn resource(&self, api: ApiKey) -> String {
        use ApiKey::*;
        match api {
            Produce | Fetch | ListOffsets | OffsetsForLeaderEpoch | DeleteRecords | DescribeProducers => {
                format!("{}-{}", self.topic, self.partition)
            }
            JoinGroup | SyncGroup | Heartbeat | LeaveGroup | OffsetCommit | OffsetFetch | OffsetDelete
            | DescribeGroups | DeleteGroups | TxnOffsetCommit => self.group.to_owned(),
            InitProducerId | AddPartitionsToTxn | AddOffsetsToTxn | EndTxn | DescribeTransactions => {
                self.transactional_id.unwrap_or("t1").to_owned()
            }
            _ => String::new(),
        }
    }

    /// Updates the client's state from a successful response, and chooses the API to call next.
    pub fn on_success(&mut self, random: &mut Random, api: ApiKey, response: &Struct) {
        use ApiKey::*;
        let following: &[ApiKey] = match api {
            JoinGroup => {
                (self.member, self.generation) = (response.str("MemberId"), response.i32("GenerationId"));
                self.protocol = response.str("ProtocolName");
                self.members = response.structs("Members").iter().map(|it| it.str("MemberId")).collect();
                &[SyncGroup]
            }
            SyncGroup | Heartbeat | OffsetCommit => {
                &[Heartbeat, OffsetCommit, OffsetCommit, OffsetFetch, Fetch]
            }
            InitProducerId | EndTxn => {
                if response.i64("ProducerId") >= 0 {
                    self.producer = (response.i64("ProducerId"), response.i16("ProducerEpoch"));
                    self.sequences.clear();
                }
                if self.transactional_id.is_some() { &[AddPartitionsToTxn] } else { &[Produce] }
            }
            AddPartitionsToTxn => &[Produce],
            AddOffsetsToTxn => &[TxnOffsetCommit],
            TxnOffsetCommit => &[EndTxn, EndTxn, OffsetFetch],
            Produce => {
                self.sequences.insert((self.topic, self.partition), self.sequence() + RECORDS);
                let partitions =
                    response.structs("Responses").iter().flat_map(|it| it.structs("PartitionResponses"));
                self.offset = partitions.map(|it| it.i64("BaseOffset")).next().unwrap_or(0);
                if self.transactional_id.is_some() {
                    &[Produce, AddOffsetsToTxn, EndTxn]
                } else {
                    &[Produce, Fetch]
                }
            }
            Fetch => {
                let id = response.i32("SessionId");
                self.session =
                    (id, if id == self.session.0 { self.session.1 } else { 0 } + i32::from(id != 0));
                &[Fetch, Produce, OffsetCommit]
            }
            _ => return,
        };
        self.next = Some(random.pick(following));
    }

    /// Prepares the request with which a real client would recover from an error.
    pub fn on_error(&mut self, api: ApiKey, code: i16, response: &Struct) {
        let is = |errors: &[ErrorCode]| errors.iter().any(|error| error.code() == code);
        self.next = Some(
            if is(&[
                ErrorCode::MEMBER_ID_REQUIRED,
                ErrorCode::UNKNOWN_MEMBER_ID,
                ErrorCode::FENCED_INSTANCE_ID,
            ]) {
                let given = response.find("MemberId").filter(|_| is(&[ErrorCode::MEMBER_ID_REQUIRED]));
                self.member =
                    if let Some(Value::Str(member)) = given { member.clone() } else { Arc::default() };
                ApiKey::JoinGroup
            } else if is(&[ErrorCode::ILLEGAL_GENERATION, ErrorCode::REBALANCE_IN_PROGRESS]) {
                ApiKey::JoinGroup
            } else if is(&[
                ErrorCode::INVALID_PRODUCER_ID_MAPPING,
                ErrorCode::INVALID_PRODUCER_EPOCH,
                ErrorCode::PRODUCER_FENCED,
                ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER,
            ]) {
                self.producer = (-1, -1);
                ApiKey::InitProducerId
            } else if is(&[ErrorCode::INVALID_TXN_STATE]) {
                ApiKey::AddPartitionsToTxn
            } else if is(&[ErrorCode::FETCH_SESSION_ID_NOT_FOUND, ErrorCode::INVALID_FETCH_SESSION_EPOCH]) {
                self.session = (0, 0);
                api
            } else if is(&[ErrorCode::UNKNOWN_TOPIC_OR_PARTITION]) {
                ApiKey::Metadata
            } else if is(&[ErrorCode::NOT_COORDINATOR, ErrorCode::COORDINATOR_NOT_AVAILABLE]) {
                ApiKey::FindCoordinator
            } else {
                return;
            },
        );
    }
}
