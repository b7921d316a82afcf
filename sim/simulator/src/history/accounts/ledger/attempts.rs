//! The batches that external clients have sent: those that were acknowledged, and the attempts to write the others.

use super::send::Send;
use crate::history::observation::shared_list::SharedList;
use kafka::collections::SortedMap;
use kafka::ids::{Offset, TopicPartition};
use kafka::time::Time;

/// The batches of external clients.
#[derive(Clone, Default, Debug)]
pub(super) struct ExternalSends {
    /// The acknowledged batches, sorted by id.
    pub sends: SharedList<Send>,
    /// The batches that may still be appended or retried, by partition and CRC.
    pub attempts: SortedMap<(u32, TopicPartition), Attempts>,
}

/// The Produce requests in which external clients have sent the same bytes to one partition.
#[derive(Copy, Clone, Debug)]
pub(crate) struct Attempts {
    /// The number of requests.
    pub sent: usize,
    /// The number of requests whose response has reached the client.
    pub(super) answered: usize,
    /// The log end offset at the first request. An equal batch below this offset comes from an earlier request.
    pub from: Offset,
    /// Whether the batch has a producer id and a sequence number.
    pub is_idempotent: bool,
    /// The time of the latest request.
    pub(super) latest: Time,
}
