//! Decides whether Trial could have seen a violation of `never`. An output that it cannot read has no id either.

use super::clues::{store_error, unnamed_topics};
use super::records::Records;
use crate::harness::run_history::{ServiceHistory, entries_of};
use kafka::collections::SortedSet;
use simulator::base::real_programs::system::Caller;
use simulator::language::grammar::step::expectation::{Dataset, Expectation};
use simulator::language::syntax::problem::near;

/// Returns why the absence of ids from the outputs shows nothing, if it does not.
pub(super) fn why_blind(
    expectation: &Expectation,
    records: &Records<'_>,
    service: &ServiceHistory,
) -> Option<String> {
    if let Some(reason) = why_not_offered(records, service) {
        return Some(reason);
    }
    for output in &expectation.outputs {
        if let Some(reason) = store_error(*output, service).or_else(|| why_misspelt(*output, service)) {
            return Some(reason);
        }
        if let Some(reason) = why_other_kind(expectation.input, *output, records, service) {
            return Some(reason);
        }
    }
    let written = expectation.outputs.iter().find(|output| service.added_to(**output) > 0)?;
    (!sees_ids(service)).then(|| {
        format!("{written} is not empty, and Trial has found no fed id there or in any other output, so ids may be hidden")
    })
}

/// Says which outputs have no id at all, for a `never` that is kept.
pub(super) fn silent_outputs(expectation: &Expectation, service: &ServiceHistory) -> Vec<String> {
    let mut clauses = Vec::new();
    for output in &expectation.outputs {
        let selection = service
            .plan
            .system
            .iter()
            .flat_map(|system| &system.selections)
            .find(|own| own.name.text() == output.name());
        if let Some(selection) = selection.filter(|_| service.added_to(*output) == 0) {
            clauses.push(format!("no record of {} had {}", selection.topic, selection.described()));
        } else if service.added_to(*output) == 0 {
            clauses.push(format!("{output} stayed empty"));
        } else if entries_of(*output, &service.observed.logs).all(|entry| entry.id.is_none() || entry.is_fed)
        {
            clauses.push(format!("{output} has no id at all"));
        }
    }
    clauses
}

/// Returns why the ids of a feed's command may never have reached a service, if they may not.
fn why_not_offered(records: &Records<'_>, service: &ServiceHistory) -> Option<String> {
    let Dataset::Calls(feed) = records.input.first()?.position.dataset() else { return None };
    let mut exchanges = service.observed.system.exchanges.iter();
    let is_offered = records.input.iter().any(|call| call.is_committed())
        || exchanges.any(|one| one.caller == Caller::Feed(feed) && one.has_reply && !one.sent.is_empty());
    (!is_offered)
        .then(|| format!("the command of {feed} has never succeeded, and no declared port has replied to it"))
}

/// An output has either Trial's ids, or only those in the place that `ids` names.
fn why_other_kind(
    input: Dataset,
    output: Dataset,
    records: &Records<'_>,
    service: &ServiceHistory,
) -> Option<String> {
    let plan = &service.plan;
    let has_markers = records.inputs.keys().any(|id| plan.is_marker(id));
    let Some(place) = plan.system.as_ref()?.ids.get(output.whole().name()) else {
        let has_others = records.inputs.keys().any(|id| !plan.is_marker(id));
        let is_named = plan.system.as_ref()?.ids.get(input.whole().name()).is_some();
        return (is_named && has_others).then(|| {
            format!("a service chooses the ids of {input}, and `ids` does not say where {output} has them")
        });
    };
    let mut ids =
        entries_of(output.whole(), &service.observed.logs).filter_map(|entry| entry.id.as_deref()).peekable();
    (has_markers && ids.peek().is_some() && !ids.any(|id| plan.is_marker(id)))
        .then(|| format!("{input} has Trial's ids, but {output} has only a service's own in its {place}"))
}

/// A correct service may never name its dead-letter topic, so only a similar name shows a mistake.
fn why_misspelt(output: Dataset, service: &ServiceHistory) -> Option<String> {
    let topic = output.topic().filter(|topic| !service.observed.conduct.topics.contains_key(topic))?;
    let similar = near(topic.name(), unnamed_topics(service, |usage| usage.is_written))?;
    Some(format!("no instance has named the topic {topic}, but the service writes to {similar}"))
}

/// Returns whether Trial has found a fed id anywhere outside the feeds.
fn sees_ids(service: &ServiceHistory) -> bool {
    let logs = &service.observed.logs;
    let sources = service.plan.sources();
    let fed: SortedSet<&str> = sources
        .iter()
        .flat_map(|feed| entries_of(*feed, logs))
        .filter_map(|entry| entry.id.as_deref())
        .collect();
    let others = logs.iter().filter(|(dataset, _)| sources.iter().all(|feed| feed.whole() != **dataset));
    others
        .flat_map(|(_, log)| &log.entries)
        .any(|entry| entry.id.as_deref().is_some_and(|id| fed.contains(id)))
}
