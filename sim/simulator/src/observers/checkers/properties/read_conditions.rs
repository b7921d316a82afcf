//! `read-conditions`: a broker serves a read only in the right role and leader epoch, and only within its log.

use super::{Context, PropertyClass, PropertyInfo, PropertyKind};
use crate::observers::checkers::exchanges::{Demand, Exchange, Required, describe};
use kafka::broker::Broker;
use kafka::broker::replica::view::{ReplicaView, Role};
use kafka::era::Release;
use kafka::error::ErrorCode;
use kafka::ids::{BrokerId, LeaderEpoch, Offset, TopicPartition};
use kafka::messages::fetch::{FetchPartition, FetchedPartition, IsolationLevel};
use kafka::messages::list_offsets::{ListOffsetsRequest, OffsetQuery};
use kafka::messages::{Request, Response};

pub(in crate::observers::checkers) const INFO: PropertyInfo = PropertyInfo {
    number: super::PropertyIndex::read_conditions as usize,
    name: "read-conditions",
    claim: "a broker refuses Fetch, ListOffsets and OffsetsForLeaderEpoch requests of another leader epoch, and \
         fetches outside its log. Only a leader serves followers and offset lookups, and it lists its actual first \
         and last offset. A Fetch response has no records beside an error, a diverging epoch or a preferred replica",
    broken: "a broker serves a read that it must refuse, or gives a wrong offset",
    also_called: "",
    kind: PropertyKind::Mechanism,
    since: Release::new(3, 9, 0),
    source: "KIP-320, KIP-392, KIP-595",
    excused: "a fetch outside the log may get a diverging epoch instead of an error",
};

pub(in crate::observers::checkers) const CLASS: PropertyClass = PropertyClass::Cluster;

/// UNKNOWN_LEADER_EPOCH is not among these errors, because a leader also gives it to a follower that it does not know.
const OUTSIDE_THE_LOG: Required =
    Required::NoneOf(&[ErrorCode::OFFSET_OUT_OF_RANGE, ErrorCode::FENCED_LEADER_EPOCH]);

/// A requirement with its reason.
type Verdict = (Required, &'static str);

#[inline]
pub(in crate::observers::checkers) fn on_request(
    broker: &Broker,
    request: &Request,
    demands: &mut Vec<Demand>,
) {
    let mut add = |partition: TopicPartition, judge: &dyn Fn(&ReplicaView<'_>) -> Option<Verdict>| {
        if let Some((required, because)) = broker.replica(partition).and_then(|view| judge(&view)) {
            demands.push(Demand { property: &INFO, partition, entry: Some(partition), required, because });
        }
    };
    match request {
        Request::Fetch(request) => {
            let is_follower = request.replica != BrokerId::NONE;
            for asked in &request.partitions {
                add(asked.partition, &|view| {
                    fencing(view, asked.current_leader_epoch, is_follower).or_else(|| range(view, asked))
                });
            }
        }
        Request::ListOffsets(request) => {
            for (partition, query, epoch) in &request.partitions {
                add(*partition, &|view| {
                    fencing(view, *epoch, true).or_else(|| listed(view, request, *query))
                });
            }
        }
        Request::OffsetsForLeaderEpoch(request) => {
            for asked in &request.partitions {
                add(asked.partition, &|view| fencing(view, asked.current_leader_epoch, true));
            }
        }
        _ => {}
    }
}

fn fencing(view: &ReplicaView<'_>, epoch: Option<LeaderEpoch>, needs_leader: bool) -> Option<Verdict> {
    if needs_leader && view.role != Role::Leader {
        return Some((Required::Refusal, "it is not the leader"));
    }
    let is_of_other_epoch =
        epoch.is_some_and(|epoch| epoch != LeaderEpoch::NONE && epoch != view.leader_epoch);
    is_of_other_epoch.then_some((Required::Refusal, "the request has another leader epoch"))
}

fn range(view: &ReplicaView<'_>, asked: &FetchPartition) -> Option<Verdict> {
    if asked.last_fetched_epoch.is_some() {
        return None;
    }
    Some(if (view.log.start_offset()..=view.log.end_offset()).contains(&asked.fetch_offset) {
        (OUTSIDE_THE_LOG, "the offset is in the log, and the leader epoch is the current one")
    } else {
        (Required::Refusal, "the offset is outside the log")
    })
}

fn listed(view: &ReplicaView<'_>, request: &ListOffsetsRequest, query: OffsetQuery) -> Option<Verdict> {
    let (offset, because) = match query {
        OffsetQuery::Earliest => (view.log.start_offset(), "that is the log start offset"),
        OffsetQuery::Latest if request.replica != BrokerId::NONE => {
            (view.log.end_offset(), "that is the log end offset")
        }
        OffsetQuery::Latest if request.isolation == IsolationLevel::ReadCommitted => {
            (view.log.last_stable_offset(view.high_watermark), "that is the last stable offset")
        }
        OffsetQuery::Latest => (view.high_watermark, "that is the high watermark"),
        _ => return None,
    };
    Some((Required::Listed(offset), because))
}

/// Returns the offset of a partition in a ListOffsets response.
pub(in crate::observers::checkers) fn listed_offset(
    response: &Response,
    partition: TopicPartition,
) -> Option<Offset> {
    let Response::ListOffsets(response) = response.parts().0 else { return None };
    let (_, listed) = response.partitions.iter().find(|(of, _)| *of == partition)?;
    Some(listed.as_ref().ok()?.offset)
}

#[inline]
pub(in crate::observers::checkers) fn on_response(
    exchange: Exchange,
    response: &Response,
    context: &mut Context<'_>,
) {
    let Response::Fetch(fetch) = response else { return };
    for fetched in fetch.partitions.iter().filter(|it| !it.records.is_empty()) {
        if let Some(answer) = contradiction(fetched) {
            let line = describe(exchange, response, Some(fetched.partition), answer, context.nodes);
            context.find_in(&INFO, fetched.partition, Offset::ZERO, || vec![format!("{line}.")]);
        }
    }
}

/// Returns what an entry of a Fetch response has that rules out its records.
fn contradiction(fetched: &FetchedPartition) -> Option<&'static str> {
    if fetched.error.is_some() {
        Some("both records and an error")
    } else if fetched.diverging_epoch.is_some() {
        Some("both records and a diverging epoch")
    } else if fetched.preferred_replica.is_some() {
        Some("both records and a preferred read replica")
    } else {
        None
    }
}
