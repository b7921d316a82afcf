//! `read-conditions`: a broker serves a read only in the right role and leader epoch, and only within its log.

use super::demand::{Demand, NOT_LEADER, Required, Verdict, report_answer};
use super::produce_conditions;
use crate::checkers::findings::{Context, Part, Property, PropertyIndex, breach};
use crate::history::observation::exchange::Exchange;
use kafka::broker::Broker;
use kafka::broker::replica::view::{ReplicaView, Role};
use kafka::error::ErrorCode;
use kafka::ids::{BrokerId, LeaderEpoch, Offset, TopicPartition};
use kafka::messages::fetch::{FetchPartition, FetchRequest, IsolationLevel};
use kafka::messages::list_offsets::{ListOffsetsRequest, OffsetQuery};
use kafka::messages::{Request, Response};

pub(crate) const INFO: Property = Property {
    name: "read-conditions",
    claim: "a broker refuses Fetch, ListOffsets and OffsetsForLeaderEpoch requests of another leader epoch. It also \
         refuses a fetch that is outside its log, has another topic id, or comes from a diverging log or a former \
         replica or incarnation. Only a leader serves followers and offset lookups. It lists its actual first offset, \
         and gives clients its last one only after its high watermark has reached the start of its epoch. A Fetch \
         response has no records beside an error, a diverging epoch or a preferred replica. A diverging epoch counts \
         as a refusal, and an incarnation is a former one once the leader's metadata shows its successor as \
         unfenced",
    broken: "a broker serves a read that it must refuse, or gives a wrong offset",
    source: "KIP-207, KIP-320, KIP-392, KIP-516, KIP-595, KAFKA-15221",
    exceptions: produce_conditions::INFO.exceptions.shared(),
    ..Property::contract(PropertyIndex::read_conditions, Part::Answering)
};

/// UNKNOWN_LEADER_EPOCH is not among these errors, because a leader also gives it to a follower that it does not know.
const OUTSIDE_THE_LOG: Required =
    Required::NoneOf(&[ErrorCode::OFFSET_OUT_OF_RANGE, ErrorCode::FENCED_LEADER_EPOCH]);

#[inline]
pub(crate) fn on_request(broker: &Broker, request: &Request, demands: &mut Vec<Demand>) {
    let mut add = |partition: TopicPartition, judge: &dyn Fn(&ReplicaView<'_>) -> Option<Verdict>| {
        let verdict = broker.replica(partition).and_then(|view| judge(&view));
        demands.extend(verdict.map(|verdict| Demand::on_entry(&INFO, partition, verdict)));
    };
    match request {
        Request::Fetch(request) => {
            let is_follower = request.replica != BrokerId::NONE;
            for asked in &request.partitions {
                add(asked.partition, &|view| {
                    fencing(view, asked.current_leader_epoch, is_follower)
                        .or_else(|| identity(broker, view, request, asked))
                        .or_else(|| range(view, asked))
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
        return Some(NOT_LEADER);
    }
    let is_of_other_epoch =
        epoch.is_some_and(|epoch| epoch != LeaderEpoch::NONE && epoch != view.leader_epoch);
    is_of_other_epoch.then_some((Required::Refusal, "the request has another leader epoch"))
}

/// Judges whether a fetch is meant for this log, and comes from the current incarnation of one of its replicas.
fn identity(
    broker: &Broker,
    view: &ReplicaView<'_>,
    request: &FetchRequest,
    asked: &FetchPartition,
) -> Option<Verdict> {
    if asked.topic_id.zip(view.log.topic_id()).is_some_and(|(asked, own)| asked != own) {
        // A waiting fetch may be served once the broker has learned of the new topic.
        return Some((Required::RefusalWhileUnchanged, "the request has the id of another topic"));
    }
    if request.replica != BrokerId::NONE
        && view.followers.iter().all(|follower| follower.broker != request.replica)
    {
        return Some((Required::Refusal, "the sender is not a replica of the partition"));
    }
    let epoch = request.replica_epoch?;
    let registration = broker.metadata_image()?.brokers.get(&request.replica)?;
    // A leader reports a diverging epoch before it looks at the broker epoch.
    let may_diverge =
        || asked.last_fetched_epoch != view.log.latest_epoch() || asked.fetch_offset > view.log.end_offset();
    let is_stale = (0..registration.epoch.0).contains(&epoch.0) && !registration.fenced && !may_diverge();
    is_stale.then_some((Required::Refusal, "the sender has registered again since it sent the request"))
}

fn range(view: &ReplicaView<'_>, asked: &FetchPartition) -> Option<Verdict> {
    if let Some(last_epoch) = asked.last_fetched_epoch {
        return divergence(view, asked.fetch_offset, last_epoch)
            .map(|because| (Required::RefusalOrDivergence, because));
    }
    Some(if (view.log.start_offset()..=view.log.end_offset()).contains(&asked.fetch_offset) {
        (OUTSIDE_THE_LOG, "the offset is in the log, and the leader epoch is the current one")
    } else {
        (Required::Refusal, "the offset is outside the log")
    })
}

/// Returns why the log of a follower, which ends at `end` in `last_epoch`, is no prefix of the leader's.
fn divergence(view: &ReplicaView<'_>, end: Offset, last_epoch: LeaderEpoch) -> Option<&'static str> {
    if !(view.log.start_offset()..=view.log.end_offset()).contains(&end) {
        return Some("the offset is outside the log");
    }
    let epochs = view.log.epochs();
    // An epoch that is older than all of the leader's is not checked.
    let index = epochs.iter().rposition(|entry| entry.epoch <= last_epoch)?;
    if epochs[index].epoch != last_epoch {
        return Some("its log lacks the follower's last epoch");
    }
    (epochs.get(index + 1)?.start < end).then_some("the follower's last epoch ends earlier in its log")
}

fn listed(view: &ReplicaView<'_>, request: &ListOffsetsRequest, query: OffsetQuery) -> Option<Verdict> {
    let (offset, because) = match query {
        OffsetQuery::Earliest => (view.log.start_offset(), "that is the log start offset"),
        OffsetQuery::Latest if request.replica != BrokerId::NONE => {
            (view.log.end_offset(), "that is the log end offset")
        }
        OffsetQuery::Latest if view.epoch_start > Some(view.high_watermark) => {
            return Some((Required::Refusal, "its high watermark has not reached the start of its epoch"));
        }
        OffsetQuery::Latest if request.isolation == IsolationLevel::ReadCommitted => {
            (view.log.last_stable_offset(view.high_watermark), "that is the last stable offset")
        }
        OffsetQuery::Latest => (view.high_watermark, "that is the high watermark"),
        _ => return None,
    };
    Some((Required::Listed(offset), because))
}

#[inline]
pub(crate) fn on_response(exchange: Exchange, response: &Response, context: &mut Context<'_>) {
    let Response::Fetch(fetch) = response else { return };
    for fetched in fetch.partitions.iter().filter(|fetched| !fetched.records.is_empty()) {
        let objection = if fetched.error.is_some() {
            "an error"
        } else if fetched.diverging_epoch.is_some() {
            "a diverging epoch"
        } else if fetched.preferred_replica.is_some() {
            "a preferred read replica"
        } else {
            continue;
        };
        let answer = breach!({ partition: fetched.partition }, "both records and {objection}");
        report_answer(&INFO, exchange, response, Some(fetched.partition), answer, context);
    }
}
