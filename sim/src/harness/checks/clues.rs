//! The facts of a history which suggest a mistake in the test itself, such as a wrong name or a store that fails.

use crate::harness::run_history::ServiceHistory;
use crate::harness::run_history::conduct::TopicUse;
use kafka::coordinator::is_internal;
use kafka::ids::Topic;
use simulator::base::layout::{abbreviated, few};
use simulator::language::grammar::step::expectation::Dataset;

/// The most characters of a printed line in a cause.
const LONGEST_LINE: usize = 200;

pub(super) fn quoted(line: &str) -> String {
    format!("\"{}\"", abbreviated(line.trim(), LONGEST_LINE))
}

/// Returns why the command of a store shows nothing, if it prints only an error.
pub(super) fn store_error(dataset: Dataset, service: &ServiceHistory) -> Option<String> {
    let Dataset::Store(store) = dataset else { return None };
    let error = service.observed.system.read.get(&store)?.error.as_ref()?;
    Some(format!("the store {store} prints only the error {}", quoted(error)))
}

/// Returns the topics with some use that neither a feed nor an expectation names.
pub(super) fn unnamed_topics(service: &ServiceHistory, has_use: fn(&TopicUse) -> bool) -> Vec<&'static str> {
    let is_unnamed = |topic: Topic| {
        !service.observed.logs.contains_key(&Dataset::Topic(topic)) && !is_internal(topic.name())
    };
    let used =
        service.observed.conduct.topics.iter().filter(|(topic, usage)| has_use(usage) && is_unnamed(**topic));
    used.map(|(topic, _)| topic.name()).collect()
}

/// Returns a warning for each quota whose client id no instance has used.
pub(super) fn unused_quotas(service: &ServiceHistory) -> Vec<String> {
    let used = &service.observed.conduct.client_ids;
    let names = few(&Vec::from_iter(used.iter().map(|id| abbreviated(id, LONGEST_LINE))), ", ");
    let unused = service.plan.with_quota.iter().filter(|id| !used.is_empty() && !used.contains(id.as_str()));
    unused
        .map(|id| format!("warning: the quota of the client id {id} has hit no instance; they use {names}"))
        .collect()
}
