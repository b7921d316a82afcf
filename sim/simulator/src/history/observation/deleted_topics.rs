//! Determines whether a client's result comes from a deleted topic, or from a new topic of the same name.
//!
//! Clients receive no topic id with their records. A response can be in flight while its topic is deleted and created
//! again, and in KRaft mode a broker serves the deleted topic until it has read the deletion from the metadata log. So
//! the topic of a response is determined when the broker sends it, and is kept until the response arrives.

use kafka::collections::{SortedMap, SortedSet};
use kafka::command::Delivery;
use kafka::error::ErrorCode;
use kafka::ids::{CallId, ConnectionId, NodeId, Offset, TopicPartition};
use kafka::messages::Response;
use kafka::time::Time;

/// Identifies a response while it is in flight.
pub(crate) type ResponseId = (ConnectionId, CallId);

/// The partitions whose topic has been deleted during the run.
#[derive(Clone, Default, Debug)]
pub(crate) struct DeletedTopics {
    partitions: SortedMap<TopicPartition, NewTopic>,
}

/// What the topic that replaces a deleted one has sent for a partition. All else comes from the deleted topic.
#[derive(Clone, Default, Debug)]
pub(crate) struct NewTopic {
    /// The time at which the previous topic was deleted.
    pub since: Time,
    /// The responses that have not arrived.
    in_flight: SortedSet<ResponseId>,
    /// The clients whose latest response comes from the new topic.
    answered: SortedSet<NodeId>,
    /// The clients whose latest records come from the new topic. `poll` can return them long after their arrival.
    fetched: SortedSet<NodeId>,
}

/// A part of a response that a broker has taken from the log of a partition.
struct Answer {
    partition: TopicPartition,
    has_records: bool,
}

impl DeletedTopics {
    /// Returns whether no topic has been deleted.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.partitions.is_empty()
    }

    /// Returns `None` if the partition's topic was never deleted.
    #[inline]
    pub fn get(&self, partition: TopicPartition) -> Option<&NewTopic> {
        self.partitions.get(&partition)
    }

    /// Called when the topic of a partition has just been deleted.
    pub fn add(&mut self, partition: TopicPartition, now: Time) {
        self.partitions.insert(partition, NewTopic { since: now, ..NewTopic::default() });
    }

    /// Called when a broker sends a response. `is_new` says whether its replica of a partition is of the new topic.
    pub fn on_sent(&mut self, id: ResponseId, response: &Response, is_new: impl Fn(TopicPartition) -> bool) {
        for Answer { partition, .. } in answers(response) {
            if let Some(topic) = self.partitions.get_mut(&partition).filter(|_| is_new(partition)) {
                topic.in_flight.insert(id);
            }
        }
    }

    /// Called when a response reaches its client.
    #[inline]
    pub fn on_arrival(&mut self, client: NodeId, id: ResponseId, response: &Response) {
        if self.is_empty() {
            return;
        }
        for Answer { partition, has_records } in answers(response) {
            let Some(topic) = self.partitions.get_mut(&partition) else { continue };
            if topic.in_flight.remove(&id) {
                topic.answered.insert(client);
                topic.fetched.extend(has_records.then_some(client));
            } else {
                topic.answered.remove(&client);
                if has_records {
                    topic.fetched.remove(&client);
                }
            }
        }
    }

    /// Returns whether a client's latest response for a partition comes from a deleted topic.
    pub fn has_answered(&self, client: NodeId, partition: TopicPartition) -> bool {
        self.get(partition).is_some_and(|topic| !topic.answered.contains(&client))
    }

    /// Returns whether a result that a client gives to its application comes from a deleted topic.
    #[inline]
    pub fn is_source_of(&self, client: NodeId, delivery: &Delivery) -> bool {
        match *delivery {
            Delivery::Polled { partition, .. } => {
                self.get(partition).is_some_and(|topic| !topic.fetched.contains(&client))
            }
            // A client has these results without any offset from a broker.
            Delivery::Acked { base_offset: None, .. }
            | Delivery::OffsetOutOfRange { position: Offset::NONE, .. } => false,
            _ => partition_of(delivery).is_some_and(|partition| self.has_answered(client, partition)),
        }
    }
}

/// Returns the parts of a response that have an offset or records, or say that an offset is out of range.
fn answers(response: &Response) -> Vec<Answer> {
    let mut answers = Vec::new();
    let mut add = |partition, is_from_log: bool, has_records| {
        answers.extend(is_from_log.then_some(Answer { partition, has_records }));
    };
    match response {
        Response::Produce(produce) => {
            produce
                .partitions
                .iter()
                .for_each(|outcome| add(outcome.partition, outcome.result.is_ok(), false));
        }
        Response::Fetch(fetch) => {
            for fetched in &fetch.partitions {
                let is_from_log = matches!(fetched.error, None | Some(ErrorCode::OFFSET_OUT_OF_RANGE));
                add(fetched.partition, is_from_log, !fetched.records.is_empty());
            }
        }
        Response::ListOffsets(list) => {
            list.partitions.iter().for_each(|(partition, result)| add(*partition, result.is_ok(), false));
        }
        Response::OffsetsForLeaderEpoch(ends) => {
            ends.partitions.iter().for_each(|(partition, result)| add(*partition, result.is_ok(), false));
        }
        _ => {}
    }
    answers
}

/// Returns the partition that a `Delivery` refers to, if any. A `Delivery` is something that a client returns to its
/// application, such as polled records or an acknowledgement.
#[inline]
pub(crate) fn partition_of(delivery: &Delivery) -> Option<TopicPartition> {
    match delivery {
        Delivery::Acked { partition, .. }
        | Delivery::Polled { partition, .. }
        | Delivery::EndOffset { partition, .. }
        | Delivery::PositionReset { partition, .. }
        | Delivery::OffsetOutOfRange { partition, .. } => Some(*partition),
        _ => None,
    }
}
