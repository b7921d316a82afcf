//! The requests and faults that concern one record: the requests that carried its id, fetched it, committed offsets of
//! its partition, or ended a transaction.

use super::logs::Place;
use super::waiting::{Standstill, Waiting};
use kafka::collections::Collect;
use kafka::error::ErrorCode;
use kafka::ids::{Offset, TopicPartition};
use kafka::messages::ApiKey;
use kafka::messages::fetch::IsolationLevel;
use kafka::messages::produce::Acks;
use kafka::share::AcknowledgeType;
use kafka::time::Time;
use simulator::base::real_programs::instance::InstanceId;
use simulator::history::accounts::share_account::Entry;
use simulator::history::accounts::share_fates::Fate;
use std::ops::RangeInclusive;
use std::sync::Arc;

/// The record whose traffic is wanted.
#[derive(Clone, Default, Debug)]
pub(crate) struct Followed {
    pub id: Box<str>,
    /// Where consumers find the record, if it was ever written.
    pub place: Option<Place>,
    /// The ids of other records whose writes are wanted too.
    pub others: Vec<Box<str>>,
    /// The time in which the service has made no progress, if that is to be explained.
    pub standstill: Option<Standstill>,
}

/// Each list is in the order of time.
#[derive(Default)]
pub(crate) struct Traffic {
    pub followed: Followed,
    pub exchanges: Vec<Exchange>,
    /// Each change of a group's committed offset for the record's partition.
    pub stored: Vec<StoredOffset>,
    /// What has become of the record in each share group, at the end of the run.
    pub shares: Vec<(Arc<str>, Entry)>,
    /// All faults, admin commands and skips of the run.
    pub faults: Vec<FaultSpan>,
    pub stalls: Vec<Stall>,
    /// What the instances have done during [`Followed::standstill`].
    pub waiting: Option<Waiting>,
}

pub(crate) struct StoredOffset {
    pub at: Time,
    pub group: Arc<str>,
    pub offset: Offset,
    /// The position of the latest request to commit this offset.
    pub request: Option<usize>,
}

#[derive(Clone)]
pub(crate) struct FaultSpan {
    pub at: Time,
    /// `None` if the fault has not ended, or that is unknown.
    pub ended: Option<Time>,
    /// The step in words.
    pub step: String,
    /// Whether the step disturbs the cluster or the network. The faults of clients are also incidents.
    pub is_of_cluster: bool,
}

/// A time in which no thread of an instance has run.
pub(crate) struct Stall {
    pub at: Time,
    pub instance: InstanceId,
    pub millis: u64,
}

/// A request of a real client, and its result.
#[derive(Clone, Debug)]
pub(crate) struct Exchange {
    /// When the request was sent. For a Fetch request that returned the record: when the response arrived.
    pub at: Time,
    pub instance: Option<InstanceId>,
    pub client_id: Arc<str>,
    pub broker: Arc<str>,
    pub transactional_id: Option<Arc<str>>,
    pub api: ApiKey,
    pub about: About,
    /// `None` if no response has reached the client.
    pub result: Option<Result<(), ErrorCode>>,
}

#[derive(Clone, Debug)]
pub(crate) enum About {
    /// A response with the offsets `first` to `last`, among them the record's.
    Fetched {
        first: Offset,
        last: Offset,
        isolation: IsolationLevel,
        /// Whether the committed offset was beyond the record at that time.
        was_committed: bool,
    },
    /// The first Fetch request that began after the record.
    FetchedBeyond(Offset),
    /// A Fetch request that began after the record, although its sender's process had not got the records before that
    /// offset, and no group had committed the record.
    Jumped {
        to: Offset,
        committed: Option<Offset>,
    },
    /// An OffsetFetch request for the record's partition, with the offset in its response and when that has arrived.
    AskedForCommitted(Option<(Offset, Time)>),
    /// A ListOffsets request for the end of the record's partition, with the offset in its response.
    AskedForEnd(Option<Offset>),
    /// A ShareFetch response in which the record was acquired, with its delivery count.
    Acquired(i16),
    /// An acknowledgement of the record.
    Acknowledged(AcknowledgeType),
    Produced(Produced),
    /// An offset for the record's partition. In a transaction it has a `producer` id.
    Committed {
        group: Arc<str>,
        offset: Offset,
        producer: Option<i64>,
        has_generation: bool,
    },
    Ended {
        producer: i64,
        is_commit: bool,
    },
    /// An InitProducerId request with a transactional id.
    Initialized,
}

/// A batch with one of the followed ids.
#[derive(Clone, Debug)]
pub(crate) struct Produced {
    pub id: Box<str>,
    /// Whether the batch has the id more than once.
    pub is_repeated: bool,
    pub partition: TopicPartition,
    pub crc: u32,
    pub acks: Acks,
    /// The producer id, if the producer is idempotent.
    pub producer: Option<i64>,
    pub is_transactional: bool,
    /// The offset of the batch, if it was acknowledged.
    pub base_offset: Option<Offset>,
    /// The number of records before the one with the id.
    pub index: i64,
}

impl Traffic {
    /// Returns the positions of the exchanges that are wanted.
    pub fn select(&self, is_wanted: impl Fn(&Exchange) -> bool) -> Vec<usize> {
        (0..self.exchanges.len()).filter(|index| is_wanted(&self.exchanges[*index])).collect()
    }

    /// Returns the positions of the responses that have had the record.
    pub fn fetches(&self) -> Vec<usize> {
        self.select(|one| matches!(one.about, About::Fetched { .. } | About::Acquired(_)))
    }

    /// Returns the positions of the Produce requests with an id.
    pub fn writes(&self, id: &str) -> Vec<usize> {
        self.select(|exchange| matches!(&exchange.about, About::Produced(produced) if *produced.id == *id))
    }

    pub fn produced(&self, write: usize) -> &Produced {
        let About::Produced(produced) = &self.exchanges[write].about else {
            unreachable!("the exchange is a write")
        };
        produced
    }

    /// Returns the faults that have begun before the end of `period`, and have not ended before its start.
    pub fn faults_during(&self, period: &RangeInclusive<Time>) -> impl Iterator<Item = &FaultSpan> {
        self.faults.iter().filter(|fault| {
            fault.at <= *period.end() && fault.ended.is_none_or(|ended| ended >= *period.start())
        })
    }

    /// Returns the commit that moved past the record, or the acknowledgement that finished it. If several groups
    /// consume the input, it is unknown which of them writes the output, and there is none.
    pub fn passing_commit(&self) -> Option<usize> {
        let (_, own_offset) = self.followed.place?;
        let passing_groups = self.exchanges.iter().filter_map(|exchange| match &exchange.about {
            About::Committed { group, offset, .. } if *offset > own_offset => Some(&**group),
            _ => None,
        });
        let finishes = |exchange: &Exchange| {
            matches!(exchange.about, About::Acknowledged(kind) if kind != AcknowledgeType::Release)
                && !matches!(exchange.result, Some(Err(_)))
        };
        match (passing_groups.collect_set().len(), &self.shares[..]) {
            (1, []) => self
                .stored
                .iter()
                .filter(|stored| stored.offset > own_offset)
                .find_map(|stored| stored.request),
            (0, [(_, Entry { fate: Fate::Accepted | Fate::Rejected, .. })]) => {
                self.exchanges.iter().rposition(finishes)
            }
            _ => None,
        }
    }

    /// Returns the EndTxn request that follows a request of a transaction.
    pub fn end_after(&self, index: usize) -> Option<usize> {
        let own = self.exchanges[index].transactional_producer()?;
        let is_end = |one: &Exchange| matches!(one.about, About::Ended { producer, .. } if producer == own);
        let later = self.exchanges[index..].iter().position(is_end).map(|distance| index + distance)?;
        (self.exchanges[later].instance == self.exchanges[index].instance).then_some(later)
    }
}

impl Exchange {
    /// Returns the producer id, if the request adds records or offsets to a transaction.
    pub fn transactional_producer(&self) -> Option<i64> {
        match &self.about {
            About::Produced(produced) => produced.producer.filter(|_| produced.is_transactional),
            About::Committed { producer, .. } => *producer,
            _ => None,
        }
    }
}
