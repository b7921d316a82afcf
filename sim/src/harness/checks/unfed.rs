//! Finds the outputs whose id the input of an expectation never had.

use super::records::Records;
use crate::harness::run_history::{Entry, ServiceHistory, entries_of};
use kafka::collections::SortedSet;
use simulator::base::markers::feed_of;
use simulator::language::grammar::step::expectation::{Dataset, Expectation};

fn ids_in(dataset: Dataset, service: &ServiceHistory) -> impl Iterator<Item = &str> {
    entries_of(dataset, &service.observed.logs).filter_map(|entry| entry.id.as_deref())
}

/// Returns the ids that other inputs may rightly have put into the outputs of an expectation.
fn of_other_inputs<'a>(
    own: &Expectation,
    records: &Records<'_>,
    service: &'a ServiceHistory,
) -> SortedSet<&'a str> {
    let plan = &service.plan;
    let mut ids = SortedSet::new();
    if !plan.is_system() {
        let inputs = plan.inputs().into_iter().map(Dataset::Topic);
        for other in inputs.filter(|other| own.datasets().all(|own| own != *other)) {
            ids.extend(ids_in(other, service));
        }
        return ids;
    }
    // An id of a feed whose other ids pass through this input has bypassed it.
    let own_feeds: SortedSet<usize> = records.inputs.keys().filter_map(|id| feed_of(id)).collect();
    let feeds = plan.feeds();
    for feed in &feeds {
        ids.extend(
            ids_in(*feed, service).filter(|id| feed_of(id).is_some_and(|feed| !own_feeds.contains(&feed))),
        );
    }
    for other in plan.expectations.iter().filter(|other| !feeds.contains(&other.input)) {
        if other.outputs.iter().any(|output| own.outputs.contains(output)) {
            ids.extend(ids_in(other.input, service));
        }
    }
    ids
}

/// Returns the committed outputs without an id of the input. `has_baseline` says whether a run without faults judges
/// every id, also one that the service has made itself.
pub(super) fn outputs<'a>(
    expectation: &Expectation,
    records: &Records<'a>,
    has_baseline: bool,
    service: &ServiceHistory,
) -> Vec<&'a Entry> {
    let is_suspect = |entry: &&Entry| match entry.id.as_deref() {
        Some(id) => !has_baseline && !records.inputs.contains_key(id),
        // The command of a store may print headings, and a stub may get other requests.
        None => entry.in_kafka.is_some(),
    };
    let mut unfed: Vec<&Entry> =
        records.output.iter().copied().filter(|entry| entry.is_committed()).filter(is_suspect).collect();
    if !unfed.is_empty() {
        let known = of_other_inputs(expectation, records, service);
        unfed.retain(|entry| entry.id.as_deref().is_none_or(|id| !known.contains(id)));
    }
    // Each call that has failed may still have had an effect, with an id that Trial has never learned.
    let feeds = service.plan.system.iter().flat_map(|system| system.feeds_with_given_ids());
    let calls = feeds.flat_map(|feed| entries_of(Dataset::Calls(feed), &service.observed.logs));
    let failed_calls = calls.filter(|call| !call.is_committed()).count();
    let unknown =
        unfed.iter().filter_map(|entry| entry.id.as_deref()).filter(|id| !service.plan.is_marker(id));
    let excused = SortedSet::from_iter(SortedSet::from_iter(unknown).into_iter().take(failed_calls));
    unfed.retain(|entry| entry.id.as_deref().is_none_or(|id| !excused.contains(id)));
    unfed
}
