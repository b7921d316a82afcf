//! `stable-offsets`: OffsetFetch returns the committed offsets, and withholds those that a transaction may replace.
//!
//! A new owner of a partition that started at such an offset would process the transaction's input again.

use super::demand::{Demand, NOT_GROUP_COORDINATOR, Required};
use super::produce_conditions;
use super::requests::partition_of_group;
use crate::checkers::findings::{Part, Property, PropertyIndex};
use kafka::group::coordinator::GroupCoordinator;
use kafka::ids::TopicId;
use kafka::messages::offset_fetch::OffsetFetchRequest;

pub(crate) const INFO: Property = Property {
    name: "stable-offsets",
    claim: "only a group's coordinator answers OffsetFetch, and it returns the committed offsets that do not change \
         while the request waits. If the request requires stable offsets, it returns none for which an open \
         transaction has a pending commit",
    broken: "a consumer gets an offset that is not the stable committed one",
    source: "KIP-447",
    exceptions: produce_conditions::INFO.exceptions.shared(),
    ..Property::contract(PropertyIndex::stable_offsets, Part::Coordinators)
};

pub(crate) fn on_request(groups: &GroupCoordinator, request: &OffsetFetchRequest, demands: &mut Vec<Demand>) {
    let partition = partition_of_group(groups, &request.group);
    let group = groups.group(&request.group);
    for asked in request.partitions.iter().flatten() {
        let transactions = group.into_iter().flat_map(|group| group.pending_txn_offsets.values());
        let pending =
            transactions.filter_map(|offsets| offsets.get(asked)).next().filter(|_| request.require_stable);
        let verdict = if !groups.coordinates(partition.partition) {
            NOT_GROUP_COORDINATOR
        } else if let Some(pending) = pending {
            let required = Required::RefusalWhilePending(pending.appended_at);
            (required, "an open transaction has a commit for that partition")
        } else {
            let ids = |stored: Option<TopicId>| stored.zip(request.topic_id(asked.topic));
            let committed = group.and_then(|group| group.offsets.get(asked));
            if committed
                .and_then(|it| ids(it.committed.topic_id))
                .is_some_and(|(stored, asked)| stored != asked)
            {
                // The offset belongs to a deleted topic with the same name.
                continue;
            }
            let committed = committed.cloned();
            (Required::Committed(committed), "the committed offset has not changed")
        };
        demands.push(Demand { partition, ..Demand::on_entry(&INFO, *asked, verdict) });
    }
}
