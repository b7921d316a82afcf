//! Gives an error to some partitions of a client's request, while the broker handles the others as usual.
//!
//! Internal: not covered by the compatibility promise.

use super::error_response::{refused_read, refused_write};
use super::{ApiKey, Request, Response};
use crate::error::ErrorCode;
use crate::ids::TopicPartition;

/// The APIs whose partitions can fail one by one. AddPartitionsToTxn is not among them, because Kafka adds all or none.
pub const BY_PARTITION: &[ApiKey] = &[
    ApiKey::Produce,
    ApiKey::Fetch,
    ApiKey::ListOffsets,
    ApiKey::OffsetsForLeaderEpoch,
    ApiKey::OffsetCommit,
    ApiKey::OffsetFetch,
    ApiKey::TxnOffsetCommit,
    ApiKey::Metadata,
];

/// The partitions of one request that get an error.
#[derive(Clone, Debug)]
pub struct PartitionErrors {
    /// All partitions of the request, in their order, which the response must keep.
    pub listed: Vec<TopicPartition>,
    pub refused: Vec<TopicPartition>,
    pub code: ErrorCode,
}

impl PartitionErrors {
    /// Removes the refused partitions from a request that would change them.
    pub fn remove_from(&self, request: &mut Request) {
        let is_kept = |partition: &TopicPartition| !self.refused.contains(partition);
        match request {
            Request::Produce(it) => it.partitions.retain(|(partition, _)| is_kept(partition)),
            Request::OffsetCommit(it) => it.partitions.retain(|one| is_kept(&one.partition)),
            Request::TxnOffsetCommit(it) => it.partitions.retain(|one| is_kept(&one.partition)),
            _ => {}
        }
    }

    /// Returns the broker's response with the error for each refused partition.
    pub fn add_to(&self, response: Response) -> Response {
        let (mut response, mut codes) = response.into_parts();
        for &partition in &self.refused {
            let error = codes.store(partition, self.code);
            match &mut response {
                Response::Produce(it) => {
                    self.put(&mut it.partitions, refused_write(partition, error), |one| one.partition)
                }
                Response::Fetch(it) if it.error.is_none() => {
                    self.put(&mut it.partitions, refused_read(partition, error), |one| one.partition)
                }
                Response::ListOffsets(it) => {
                    self.put(&mut it.partitions, (partition, Err(error)), |one| one.0)
                }
                Response::OffsetsForLeaderEpoch(it) => {
                    self.put(&mut it.partitions, (partition, Err(error)), |one| one.0)
                }
                Response::OffsetCommit(it) => {
                    self.put(&mut it.partitions, (partition, Some(error)), |one| one.0)
                }
                Response::TxnOffsetCommit(it) => {
                    self.put(&mut it.partitions, (partition, Some(error)), |one| one.0)
                }
                Response::OffsetFetch(it) if it.error.is_none() => {
                    self.put(&mut it.partitions, (partition, Err(error)), |one| one.0)
                }
                _ => {}
            }
        }
        Response::with_codes(response, codes)
    }

    /// Replaces the entry of a partition, or inserts it at the place that the partition has in the request.
    fn put<T>(&self, entries: &mut Vec<T>, entry: T, partition_of: impl Fn(&T) -> TopicPartition) {
        if let Some(own) = entries.iter_mut().find(|other| partition_of(other) == partition_of(&entry)) {
            *own = entry;
            return;
        }
        let place = |entry: &T| self.listed.iter().position(|listed| *listed == partition_of(entry));
        let index = entries.iter().position(|other| place(other) > place(&entry));
        entries.insert(index.unwrap_or(entries.len()), entry);
    }
}

impl Request {
    /// Returns whether this is a Metadata request whose response may describe a topic.
    ///
    /// Internal: not covered by the compatibility promise.
    #[doc(hidden)]
    pub fn asks_for_topics(&self) -> bool {
        let is_asking = |topics: &Option<Vec<_>>| topics.as_ref().is_none_or(|topics| !topics.is_empty());
        match self {
            Request::Metadata(it) => is_asking(&it.topics),
            Request::CompleteMetadata(it) => is_asking(&it.by_name.topics) || !it.by_id.is_empty(),
            _ => false,
        }
    }
}

impl Response {
    /// Gives an error to each topic of a Metadata response. With `partition`, gives it only to the partitions with that
    /// number, which then have no leader.
    ///
    /// Internal: not covered by the compatibility promise.
    #[doc(hidden)]
    pub fn refuse_topics(&mut self, code: ErrorCode, partition: Option<i32>) {
        let metadata = match self {
            Response::Metadata(it) => it,
            Response::CompleteMetadata(it) => &mut it.metadata,
            _ => return,
        };
        for topic in &mut metadata.topics {
            let Some(number) = partition else {
                topic.partitions = Err(code.for_client());
                continue;
            };
            for one in topic.partitions.iter_mut().flatten().filter(|one| one.partition == number) {
                one.error = Some(code.for_client());
                one.leader = None;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::error::KafkaError;
    use crate::messages::offset_commit::OffsetCommitResponse;

    #[test]
    fn a_refused_partition_keeps_its_place_in_the_response() {
        let [first, second, third] = ["b-0", "a-1", "a-0"].map(|name| TopicPartition::parse(name).unwrap());
        let error = KafkaError::UnknownTopicOrPartition;
        let errors =
            PartitionErrors { listed: vec![first, second, third], refused: vec![second], code: error.into() };
        let expected =
            OffsetCommitResponse { partitions: vec![(first, None), (second, Some(error)), (third, None)] };
        for handled in [vec![first, third], vec![first, second, third]] {
            let partitions = handled.into_iter().map(|partition| (partition, None)).collect();
            assert_eq!(errors.add_to(OffsetCommitResponse { partitions }.into()), expected.clone().into());
        }
    }
}
