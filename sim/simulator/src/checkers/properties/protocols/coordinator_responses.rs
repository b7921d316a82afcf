//! `coordinator-responses`: a successful response of a coordinator says only what is committed in its log.
//!
//! The contracts in `exchanges` compare a response with the coordinator's memory. This property compares it with the
//! replica instead: its role, its records and its high watermark.

use super::broker_step::{Arrival, BrokerStep, Waiting};
use super::led_logs::{Contents, LedLogs};
use super::offset_retention::OffsetsLog;
use super::report::Report;
use super::share_log::ShareLog;
use super::transaction_log::{Commitment, TransactionLog};
use crate::checkers::findings::{Part, Property, PropertyIndex, breach, exceptions};
use crate::checkers::properties::requests::{group_of, led, subject_of, transactional_id};
use kafka::broker::Broker;
use kafka::coordinator::partition_for;
use kafka::error::ErrorCode;
use kafka::group::OFFSETS_TOPIC;
use kafka::group::metadata::GroupState;
use kafka::ids::{Offset, Topic, TopicPartition};
use kafka::messages::offset_fetch::{OffsetFetchRequest, OffsetFetchResponse};
use kafka::messages::share_state::{self, StateCall};
use kafka::messages::{Request, Response};
use kafka::share::{SHARE_STATE_TOPIC, SharePartitionKey};
use kafka::transaction::TRANSACTION_STATE_TOPIC;
use kafka::transaction::records::TransactionState::{
    CompleteAbort, CompleteCommit, Empty, Ongoing, PrepareAbort, PrepareCommit,
};

pub(crate) const INFO: Property = Property {
    name: "coordinator-responses",
    claim: "a group, transaction or share coordinator serves a request only if it leads the request's partition \
         and, except for Heartbeat, has loaded it, and only for partitions that exist. What it confirms or returns \
         is in that partition's log, below the high watermark, if the log is readable. A share coordinator stores \
         the epoch of a new leader, and refuses older epochs. A leader confirms only committed markers",
    broken: "a coordinator confirms something that is not committed in its log",
    source: "KIP-98, KIP-447, KIP-848, KIP-932",
    scope: "Brokers before 4.0, and requests that a quota delays, are not checked.",
    exceptions: Exception::ALL,
    ..Property::protocol(PropertyIndex::coordinator_responses, Part::Answering)
};

exceptions! {
    /// After its log directory has failed, a coordinator keeps its state until it learns of the next leader. It may
    /// then serve the requests that need no append.
    OfflineReplica,
    /// A transaction coordinator takes a state above the high watermark as committed, if that state was in its log
    /// when it became the leader.
    LoadedState,
    /// A coordinator tries only once to delete the offsets of a deleted topic. It may return one that is still in its
    /// log while a write is uncommitted, or if the log has had too few in-sync replicas or a lowered max.message.bytes
    /// in this leader epoch. `at-least-once` judges whether the group then skips records.
    FailedTombstone,
}

const NOT_LEADER: &str = "it did not lead that partition when the request arrived";
const NOT_LOADED: &str = "it had not loaded that partition when the request arrived";
const UNKNOWN_PARTITION: &str = "a partition of the request is not in its metadata";
const UNCOMMITTED: &str = "the records that were in the log when the request arrived are not committed";

impl Arrival {
    fn new(partition: TopicPartition, needs_coordinator: bool, broker: &Broker) -> Arrival {
        let led = led(broker, partition).map(|view| (view.leader_epoch, view.log.end_offset()));
        let misdirection = if led.is_none() {
            let keeps_state =
                needs_coordinator && broker.is_replica_offline(partition) && broker.coordinates(partition);
            (!keeps_state).then_some(NOT_LEADER)
        } else {
            (needs_coordinator && !broker.coordinates(partition)).then_some(NOT_LOADED)
        };
        let topic_id = broker.replica(partition).and_then(|view| view.log.topic_id());
        Arrival { partition, led, topic_id, misdirection, objection: None, classic_state: None }
    }

    /// Returns the arrival at the partition of an internal topic that has the state for `key`.
    fn by_key(topic: Topic, key: &str, broker: &Broker) -> Option<Arrival> {
        let image = broker.metadata_image()?;
        let count = image.topics.get(image.topic_ids.get(&topic)?)?.partitions.len();
        Some(Arrival::new(
            TopicPartition { topic, partition: partition_for(key, count as i32) },
            true,
            broker,
        ))
    }

    fn with_objection(self, objection: Option<&'static str>) -> Arrival {
        Arrival { objection, ..self }
    }
}

/// Returns one arrival for a request to a coordinator, or one for each of its markers or share-partitions.
pub(super) fn arrivals(request: &Request, broker: &Broker, logs: &LedLogs) -> Vec<Arrival> {
    let Some(image) = broker.metadata_image() else { return Vec::new() };
    let unknown =
        |partition: &TopicPartition| image.partition(*partition).is_none().then_some(UNKNOWN_PARTITION);
    let groups = broker.groups();
    let arrival = match group_of(request) {
        Some(name) => {
            let classic = groups.group(name).filter(|_| groups.consumer_group(name).is_none());
            let classic_state = classic.map(|group| group.state);
            Arrival::by_key(groups.topic(), name, broker).map(|arrival| Arrival { classic_state, ..arrival })
        }
        None => transactional_id(request)
            .and_then(|id| Arrival::by_key(Topic::new(TRANSACTION_STATE_TOPIC), id, broker)),
    };
    Vec::from_iter(match request {
        // A coordinator that is loading answers Heartbeat without an error, so that the member keeps its partitions.
        Request::Heartbeat(_) => arrival.filter(|at| at.led.is_none() || at.misdirection.is_none()),
        Request::OffsetCommit(commit) => arrival.filter(|_| !commit.partitions.is_empty()).map(|at| {
            at.with_objection(commit.partitions.iter().find_map(|entry| unknown(&entry.partition)))
        }),
        // The broker may become the coordinator while it verifies the transaction.
        Request::TxnOffsetCommit(commit) => {
            arrival.filter(|_| !commit.partitions.is_empty()).map(|at| Arrival { misdirection: None, ..at })
        }
        Request::AddPartitionsToTxn(add) => arrival
            .filter(|_| !add.partitions.is_empty())
            .map(|at| at.with_objection(add.partitions.iter().find_map(unknown))),
        _ if arrival.is_some() => arrival,
        Request::WriteTxnMarkers(it) => {
            let partitions = it.markers.iter().flat_map(|marker| &marker.partitions);
            return partitions
                .map(|it| Arrival::new(*it, it.topic.name() == OFFSETS_TOPIC, broker))
                .collect();
        }
        _ => {
            let calls = share_state::calls(request).into_iter().flatten();
            return calls.filter_map(|(key, call)| share_arrival(key, call, broker, logs)).collect();
        }
    })
}

fn share_arrival(
    key: &SharePartitionKey,
    call: &StateCall,
    broker: &Broker,
    logs: &LedLogs,
) -> Option<Arrival> {
    let arrival = Arrival::by_key(Topic::new(SHARE_STATE_TOPIC), &key.coordinator_key(), broker)?;
    let (topic_id, number) = key.partition;
    let exists =
        broker.metadata_image()?.topics.get(&topic_id).is_some_and(|it| it.partitions.contains_key(&number));
    let objection = match logs.contents(arrival.partition) {
        _ if !exists => Some(UNKNOWN_PARTITION),
        // The record that initializes a share-partition may still be in the open batch.
        Some(Contents::Shares(log)) if log.0.contains_key(key) => log.objection(key, call),
        _ => None,
    };
    Some(arrival.with_objection(objection))
}

/// Returns the error in the part of a response that belongs to the arrival with this index.
fn error_at(response: &Response, index: usize) -> Option<ErrorCode> {
    match (response, share_state::results(response)) {
        (_, Some(results)) => results.get(index)?.as_ref().err().copied(),
        (Response::WriteTxnMarkers(it), _) => {
            let (_, error) = it.markers.iter().flat_map(|(_, results)| results).nth(index)?;
            *error
        }
        _ => response.first_error(None),
    }
}

/// Returns whether an error makes a statement about a coordinator's state, which the sender takes as final.
fn is_about_state(error: ErrorCode, request: &Request) -> bool {
    match error {
        ErrorCode::UNKNOWN_MEMBER_ID
        | ErrorCode::MEMBER_ID_REQUIRED
        | ErrorCode::ILLEGAL_GENERATION
        | ErrorCode::GROUP_ID_NOT_FOUND
        | ErrorCode::INVALID_PRODUCER_ID_MAPPING
        | ErrorCode::PRODUCER_FENCED => true,
        // A share coordinator gives this error for a share-partition that is not initialized.
        ErrorCode::INVALID_REQUEST => share_state::calls(request).is_some(),
        _ => false,
    }
}

/// Returns whether a request needs an append even if it repeats an earlier one.
fn always_appends(request: &Request) -> bool {
    match request {
        Request::OffsetCommit(commit) => !commit.partitions.is_empty(),
        Request::TxnOffsetCommit(_) | Request::WriteShareGroupState(_) => true,
        _ => false,
    }
}

pub(super) fn check(
    waiting: &Waiting,
    response: &Response,
    logs: &LedLogs,
    step: &BrokerStep<'_>,
    report: &mut Report<'_>,
) {
    for (index, arrival) in waiting.arrivals.iter().enumerate() {
        let api = waiting.request.api();
        let partition = arrival.partition;
        if let Some(error) = error_at(response, index) {
            if let Some(objection) = arrival.misdirection
                && is_about_state(error, &waiting.request)
            {
                let deed = breach!({ partition, ..subject_of(&waiting.request) },
                    "answers {api:?} for {partition} with {error:?}, although {objection}");
                report.add(&INFO, deed);
            }
            continue;
        }
        let objection = arrival.misdirection.or(arrival.objection).or_else(|| {
            let Some((epoch, end_at_arrival)) = arrival.led else {
                let is_excused = report.excuses(Exception::OfflineReplica, !always_appends(&waiting.request));
                return (!is_excused).then_some("its replica of that partition was offline");
            };
            // The leader epochs of a topic that is created again begin at 0 too.
            let view = led(step.broker, partition)
                .filter(|view| view.leader_epoch == epoch && view.log.topic_id() == arrival.topic_id)?;
            let success = Success {
                waiting,
                arrival,
                response,
                broker: step.broker,
                end_at_arrival,
                high_watermark: view.high_watermark,
                end: view.log.end_offset(),
            };
            if let Request::WriteTxnMarkers(_) = waiting.request {
                return (view.high_watermark <= end_at_arrival).then_some("the marker is not committed");
            }
            match logs.contents(partition)? {
                Contents::Offsets(log) => success.of_group(log, report),
                Contents::Transactions(log) => success.of_transaction(log, report),
                Contents::Shares(log) => success.of_share_partition(log, index),
                Contents::Unreadable => None,
            }
        });
        if let Some(objection) = objection {
            let deed = breach!({ partition, ..subject_of(&waiting.request) },
                "answers {api:?} for {partition} without an error, although {objection}");
            report.add(&INFO, deed);
        }
    }
}

/// A successful response, sent in the leader epoch in which its request arrived. Each method returns what contradicts
/// the response, if anything does.
struct Success<'a> {
    waiting: &'a Waiting,
    arrival: &'a Arrival,
    response: &'a Response,
    broker: &'a Broker,
    end_at_arrival: Offset,
    high_watermark: Offset,
    end: Offset,
}

impl Success<'_> {
    fn of_earlier_writes(&self) -> Option<&'static str> {
        (self.high_watermark < self.end_at_arrival).then_some(UNCOMMITTED)
    }

    fn of_group(&self, log: &OffsetsLog, report: &mut Report<'_>) -> Option<&'static str> {
        let classic = |name: &str| log.groups.get(name)?.classic.as_ref();
        match (&self.waiting.request, self.response) {
            (Request::OffsetCommit(_) | Request::TxnOffsetCommit(_), _) => {
                let is_committed = self.waiting.stored_at.is_some_and(|at| at < self.high_watermark);
                (!is_committed).then_some("the log has no committed record of those offsets")
            }
            (Request::ConsumerGroupHeartbeat(_) | Request::ShareGroupHeartbeat(_), _) => {
                self.of_earlier_writes()
            }
            (Request::OffsetFetch(request), Response::OffsetFetch(response)) => {
                self.of_offsets(request, response, log, report)
            }
            (Request::SyncGroup(request), Response::SyncGroup(response))
                if self.arrival.classic_state == Some(GroupState::CompletingRebalance) =>
            {
                let is_committed = classic(&request.group).is_some_and(|(logged, since)| {
                    *since < self.high_watermark
                        && logged.generation == request.generation
                        && logged
                            .members
                            .iter()
                            .any(|it| it.member == request.member && it.assignment == response.assignment)
                });
                (!is_committed).then_some("the log has no committed record of that assignment")
            }
            // A static member replaces its predecessor without a rebalance.
            (Request::JoinGroup(request), Response::JoinGroup(response))
                if self.arrival.classic_state == Some(GroupState::Stable) && request.member.is_empty() =>
            {
                let (logged, _) =
                    classic(&request.group).filter(|(it, _)| it.generation == response.generation)?;
                let is_logged = logged.members.iter().any(|it| it.member == response.member);
                (!is_logged || self.high_watermark <= self.end_at_arrival)
                    .then_some("the new member id is not committed")
            }
            _ => None,
        }
    }

    fn of_offsets(
        &self,
        request: &OffsetFetchRequest,
        response: &OffsetFetchResponse,
        log: &OffsetsLog,
        report: &mut Report<'_>,
    ) -> Option<&'static str> {
        // Only the state at the log end offset is known here.
        if self.high_watermark < self.end || self.end != self.end_at_arrival {
            return self.of_earlier_writes().filter(|_| request.require_stable);
        }
        let group = log.groups.get(&request.group)?;
        let may_lack_tombstone = log.may_have_failed
            || self.broker.groups().has_uncommitted_writes(self.arrival.partition.partition);
        for (partition, fetched) in &response.partitions {
            let offset = fetched.as_ref().ok()?.offset;
            let logged = group.offsets.get(partition);
            let topic_id = self.broker.metadata_image()?.topic_ids.get(&partition.topic).copied();
            // Kafka returns no offsets for a group that it has removed, even if the log still has some.
            if offset == Offset::NONE {
                continue;
            } else if request.require_stable && group.is_pending(*partition) {
                return Some("the log has a commit of an open transaction for a requested partition");
            } else if logged.is_none_or(|it| it.value.offset != offset) {
                return Some("it returns an offset that is not the committed one in the log");
            } else if logged.is_some_and(|commit| commit.topic_id.is_some() && commit.topic_id != topic_id)
                && !report.excuses(Exception::FailedTombstone, may_lack_tombstone)
            {
                return Some("it returns an offset of a deleted topic");
            }
        }
        None
    }

    fn of_transaction(&self, log: &TransactionLog, report: &mut Report<'_>) -> Option<&'static str> {
        let id = transactional_id(&self.waiting.request)?;
        let commitment = log.commitment(Some(id), self.high_watermark, |logged| {
            match (&self.waiting.request, self.response) {
                (Request::InitProducerId(_), Response::InitProducerId(response)) => {
                    logged.state == Empty && Ok(logged.producer) == response.producer
                }
                (Request::AddPartitionsToTxn(request), _) => {
                    let is_added =
                        |partition| logged.partitions.as_ref().is_some_and(|all| all.contains(partition));
                    logged.state == Ongoing
                        && logged.producer == request.producer
                        && request.partitions.iter().all(is_added)
                }
                (Request::AddOffsetsToTxn(request), _) => {
                    logged.state == Ongoing && logged.producer == request.producer
                }
                (Request::EndTxn(request), _) if request.committed => {
                    matches!(logged.state, PrepareCommit | CompleteCommit)
                }
                (Request::EndTxn(_), _) => matches!(logged.state, PrepareAbort | CompleteAbort),
                _ => true,
            }
        });
        let is_committed = commitment == Commitment::Committed
            || report.excuses(Exception::LoadedState, commitment == Commitment::Loaded);
        (!is_committed).then_some("the log has no such committed state of the transactional id")
    }

    fn of_share_partition(&self, log: &ShareLog, index: usize) -> Option<&'static str> {
        let (key, call) = share_state::calls(&self.waiting.request)?.get(index)?;
        match (call, log.0.get(key)) {
            (StateCall::Read(epoch), Some(logged)) if logged.leader < *epoch => {
                Some("it has not stored the new leader epoch, which fences earlier leaders")
            }
            (StateCall::Write(_), _) if self.high_watermark <= self.end_at_arrival => {
                Some("the write is not committed")
            }
            (_, None) if self.end == self.end_at_arrival => log.objection(key, call),
            _ => self.of_earlier_writes(),
        }
    }
}
