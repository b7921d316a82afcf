//! `stable-offsets`: OffsetFetch returns the committed offsets, and withholds those that a transaction may replace.
//!
//! A new owner of a partition that started at such an offset would process the transaction's input again.

use super::demand::{Demand, Required};
use crate::observers::checkers::findings::{Part, Property, PropertyIndex};
use kafka::group::coordinator::GroupCoordinator;
use kafka::ids::{Offset, TopicPartition};
use kafka::messages::Response;
use kafka::messages::offset_fetch::OffsetFetchRequest;

pub(crate) const INFO: Property = Property {
    name: "stable-offsets",
    claim: "only a group's coordinator answers OffsetFetch, and it returns the committed offsets that do not change \
         while the request waits. If the request requires stable offsets, it returns none for which an open \
         transaction has a pending commit",
    broken: "a consumer gets an offset that is not the stable committed one",
    source: "KIP-447",
    ..Property::contract(PropertyIndex::stable_offsets, Part::Coordinators)
};

pub(crate) fn on_request(groups: &GroupCoordinator, request: &OffsetFetchRequest, demands: &mut Vec<Demand>) {
    let partition = TopicPartition { topic: groups.topic(), partition: groups.partition_of(&request.group) };
    let group = groups.group(&request.group);
    for asked in request.partitions.iter().flatten() {
        let transactions = group.into_iter().flat_map(|group| group.pending_txn_offsets.values());
        let pending =
            transactions.filter_map(|offsets| offsets.get(asked)).next().filter(|_| request.require_stable);
        let (required, because) = if !groups.coordinates(partition.partition) {
            (Required::RefusalWhileUnchanged, "it is not the coordinator of the group")
        } else if let Some(pending) = pending {
            (
                Required::RefusalWhilePending(pending.appended_at),
                "an open transaction has a commit for that partition",
            )
        } else {
            let committed = group.and_then(|group| group.offsets.get(asked)).cloned();
            (Required::Committed(committed), "the committed offset has not changed")
        };
        demands.push(Demand { property: &INFO, partition, entry: Some(*asked), required, because });
    }
}

/// Returns the offset of a partition in an OffsetFetch response.
pub(crate) fn fetched_offset(response: &Response, partition: TopicPartition) -> Option<Offset> {
    let Response::OffsetFetch(response) = response.parts().0 else { return None };
    let (_, fetched) = response.partitions.iter().find(|(of, _)| *of == partition)?;
    Some(fetched.as_ref().ok()?.offset)
}
