//! Gives an error to some partitions of a client's request, while the broker handles the others as usual.

use super::error_response::{refused_read, refused_write};
use super::metadata::MetadataResponse;
use super::{ApiKey, Request, Response};
use crate::common::share::TopicIdPartition;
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
    ApiKey::ShareFetch,
    ApiKey::ShareAcknowledge,
];

/// The partitions of one request that get an error.
#[derive(Clone, Debug)]
pub struct PartitionErrors {
    /// All partitions of the request, in their order, which the response must keep.
    pub listed: Vec<TopicPartition>,
    /// The partitions that get the error.
    pub refused: Vec<TopicPartition>,
    /// The error.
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
    pub fn add_to(&self, mut response: Response) -> Response {
        let error = self.code;
        for &partition in &self.refused {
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
        response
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

/// The one partition of a ShareFetch or ShareAcknowledge request that gets an error.
#[derive(Copy, Clone, Debug)]
pub struct SharePartitionError {
    partition: TopicIdPartition,
    has_acknowledgements: bool,
    code: ErrorCode,
}

impl SharePartitionError {
    /// Returns the error for the first partition with this `number` that a request adds or acknowledges.
    pub fn of(request: &Request, number: i32, code: ErrorCode) -> Option<SharePartitionError> {
        let (session, added) = match request {
            Request::ShareFetch(it) => (&*it.session, it.added.as_slice()),
            Request::ShareAcknowledge(it) => (it, &[][..]),
            _ => return None,
        };
        let partition = *session.acknowledgements.keys().chain(added).find(|(_, own)| *own == number)?;
        let has_acknowledgements = session.acknowledgements.contains_key(&partition);
        Some(SharePartitionError { partition, has_acknowledgements, code })
    }

    /// Removes the partition's acknowledgements from a request.
    pub fn remove_from(&self, request: &mut Request) {
        let session = match request {
            Request::ShareFetch(it) => &mut *it.session,
            Request::ShareAcknowledge(it) => it,
            _ => return,
        };
        session.acknowledgements.remove(&self.partition);
    }

    /// Adds the error to the broker's response. Records that the broker has acquired stay, because they are locked.
    pub fn add_to(&self, response: &mut Response) {
        let (session, fetched) = match response {
            Response::ShareFetch(it) => (&mut *it.session, Some(&mut it.fetched)),
            Response::ShareAcknowledge(it) => (it, None),
            _ => return,
        };
        if session.error.is_some() {
            return;
        }
        if self.has_acknowledgements {
            let result = session.results.entry(self.partition).or_insert(Ok(()));
            *result = result.and(Err(self.code));
        }
        if let Some(fetched) = fetched {
            let result = fetched.entry(self.partition).or_insert(Err(self.code));
            if result.as_ref().is_ok_and(|records| records.acquired.is_empty()) {
                *result = Err(self.code);
            }
        }
    }
}

impl Request {
    /// Returns whether this is a Metadata request whose response may describe a topic.
    pub fn asks_for_topics(&self) -> bool {
        let Request::Metadata(request) = self else { return false };
        request.topics.as_ref().is_none_or(|topics| !topics.is_empty()) || !request.by_id.is_empty()
    }
}

impl Response {
    pub(crate) fn metadata_mut(&mut self) -> Option<&mut MetadataResponse> {
        match self {
            Response::Metadata(it) => Some(it),
            _ => None,
        }
    }

    /// Gives an error to each topic of a Metadata response. With `partition`, gives it only to the partitions with that
    /// number, which then have no leader.
    pub fn refuse_topics(&mut self, code: ErrorCode, partition: Option<i32>) {
        let Some(metadata) = self.metadata_mut() else { return };
        for topic in &mut metadata.topics {
            let Some(number) = partition else {
                topic.partitions = Err(code);
                continue;
            };
            for one in topic.partitions.iter_mut().flatten().filter(|one| one.partition == number) {
                one.error = Some(code);
                one.leader = None;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::TopicId;
    use crate::messages::offset_commit::OffsetCommitResponse;
    use crate::messages::share_acknowledge::{ShareAcknowledgeRequest, ShareAcknowledgeResponse};

    #[test]
    fn only_the_acknowledgements_of_the_refused_share_partition_fail() {
        let [kept, refused] = [0, 1].map(|number| (TopicId(1), number));
        let mut request = Request::from(ShareAcknowledgeRequest {
            group: "g".into(),
            member: "m".into(),
            session_epoch: 1,
            is_renewal: false,
            acknowledgements: [(kept, Vec::new()), (refused, Vec::new())].into(),
        });
        let code = ErrorCode::INVALID_RECORD_STATE;
        assert!(SharePartitionError::of(&request, 2, code).is_none());
        let error = SharePartitionError::of(&request, 1, code).unwrap();
        error.remove_from(&mut request);
        assert!(SharePartitionError::of(&request, 1, code).is_none());
        let with = |results| Response::from(ShareAcknowledgeResponse { results, ..Default::default() });
        let mut response = with([(kept, Ok(()))].into());
        error.add_to(&mut response);
        assert_eq!(response, with([(kept, Ok(())), (refused, Err(code))].into()));
    }

    #[test]
    fn a_refused_partition_keeps_its_place_in_the_response() {
        let [first, second, third] = ["b-0", "a-1", "a-0"].map(|name| TopicPartition::parse(name).unwrap());
        let error = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
        let errors =
            PartitionErrors { listed: vec![first, second, third], refused: vec![second], code: error };
        let expected =
            OffsetCommitResponse { partitions: vec![(first, None), (second, Some(error)), (third, None)] };
        for handled in [vec![first, third], vec![first, second, third]] {
            let partitions = handled.into_iter().map(|partition| (partition, None)).collect();
            assert_eq!(errors.add_to(OffsetCommitResponse { partitions }.into()), expected.clone().into());
        }
    }
}
