//! What only the verdict about a system has: the result of its `check`, and how many ids its feeds got accepted.

use super::baseline::named;
use super::clues::store_error;
use super::excuse::Damage;
use super::failure::{Kind, ServiceFailure};
use super::stalls::in_seconds;
use crate::harness::plan::ServicePlan;
use crate::harness::run_history::{Check, Ending, Entry, Logs, ServiceHistory, entries_of};
use kafka::collections::{SortedMap, SortedSet};
use kafka::time::Time;
use serde::Serialize;
use simulator::base::real_programs::system::Caller;
use simulator::language::grammar::step::expectation::Dataset;

#[derive(Clone, Debug, Serialize)]
pub(super) struct SystemVerdict {
    /// `None` if the system has no `check`.
    check: Option<Check>,
    feeds: Vec<FeedTotals>,
}

#[derive(Clone, Debug, Serialize)]
struct FeedTotals {
    name: &'static str,
    /// The number of ids for which a command was run, or which are in the topic.
    sent: usize,
    accepted: usize,
    #[serde(skip)]
    is_command: bool,
}

fn ids_of(feed: Dataset, logs: &Logs, counts: fn(&Entry) -> bool) -> SortedSet<&str> {
    entries_of(feed, logs).filter(|entry| counts(entry)).filter_map(|entry| entry.id.as_deref()).collect()
}

/// Returns the ids of all feeds that are committed in their topic, or whose command has succeeded.
pub(crate) fn accepted<'a>(plan: &ServicePlan, logs: &'a Logs) -> Vec<&'a str> {
    plan.feeds().into_iter().flat_map(|feed| ids_of(feed, logs, Entry::is_committed)).collect()
}

/// Returns the ids of all feeds, whether or not they were accepted.
pub(crate) fn sent<'a>(plan: &ServicePlan, logs: &'a Logs) -> Vec<&'a str> {
    plan.feeds().into_iter().flat_map(|feed| ids_of(feed, logs, |_| true)).collect()
}

/// Returns the failure of a service that has answered two different calls with one id. A lost record would not show.
pub(super) fn reused_id(history: &ServiceHistory) -> Option<ServiceFailure> {
    for feed in history.plan.system.as_ref()?.feeds_with_given_ids() {
        let mut first_calls = SortedMap::new();
        for call in
            entries_of(Dataset::Calls(feed), &history.observed.logs).filter(|call| call.is_committed())
        {
            let id = call.id.as_deref().expect("a call has an id");
            if let Some(first) = first_calls.insert(id, call.at) {
                let [first, second] = [first, call.at].map(|at| in_seconds(at.since(Time::ZERO)));
                let message =
                    format!("two calls of {feed} got the same id {}, at {first} and at {second}", named(id));
                return Some(ServiceFailure::new(Kind::ReusedId, message, None));
            }
        }
    }
    None
}

impl SystemVerdict {
    pub fn of(history: &ServiceHistory, damage: &Damage<'_>) -> SystemVerdict {
        let logs = &history.observed.logs;
        let mut feeds = Vec::new();
        for feed in history.plan.feeds() {
            feeds.push(FeedTotals {
                name: feed.name(),
                sent: ids_of(feed, logs, |_| true).len(),
                accepted: ids_of(feed, logs, Entry::is_committed).len(),
                is_command: feed.topic().is_none(),
            });
        }
        let not_judged = |reason: &str| Check::NotJudged(reason.to_owned());
        let has_finished = matches!(history.ending, Some(Ending::Done | Ending::OutOfTime { .. }));
        let check = match history.observed.system.check.as_ref().filter(|_| has_finished) {
            None => not_judged("the services have not finished their input"),
            Some(Ok(())) if !feeds.is_empty() && feeds.iter().all(|feed| feed.accepted == 0) => {
                not_judged("no feed has had an id accepted")
            }
            Some(Ok(())) => Check::Passed,
            Some(Err(_)) if !damage.is_empty() => not_judged("it fails, but Kafka has broken a guarantee"),
            Some(Err(_)) => Check::Failed,
        };
        SystemVerdict { check: history.plan.has_check().then_some(check), feeds }
    }

    pub fn failure(&self, history: &ServiceHistory) -> Option<ServiceFailure> {
        let failure = history.observed.system.check.as_ref()?.as_ref().err()?;
        (self.check == Some(Check::Failed)).then(|| ServiceFailure::of_command(Kind::CheckFailed, failure))
    }

    /// Quotes the errors that the exit code of a store or the check has hidden, and the feeds whose command has never
    /// succeeded, unless their ids are expected to be refused.
    pub fn notes(&self, history: &ServiceHistory) -> Vec<String> {
        let system = &history.observed.system;
        let stores = system.read.keys().copied().map(Dataset::Store);
        let mut notes: Vec<String> = stores.filter_map(|store| store_error(store, history)).collect();
        if let (Some(Check::Passed), Some(line)) = (&self.check, &system.check_error) {
            notes.push(format!("warning: the check has passed, but has written to standard error: {line}"));
        }
        for (name, failure) in &history.observed.system.refusals {
            let has_accepted = self.feeds.iter().any(|feed| feed.name == name.text() && feed.accepted > 0);
            let mut exchanges = history.observed.system.exchanges.iter();
            let is_refused = exchanges.any(|one| one.caller == Caller::Feed(*name) && one.has_reply);
            let is_expected = is_refused && history.plan.must_never_arrive(Dataset::Calls(*name));
            if !has_accepted && !is_expected {
                notes.push(format!("no id was accepted from {name}; for the last, {}", failure.message));
                notes.extend(failure.output.iter().map(|line| format!("| {line}")));
            }
        }
        notes
    }

    pub fn withdraw(&mut self, reason: &str) {
        if let Some(check) = &mut self.check {
            *check = Check::NotJudged(reason.to_owned());
        }
    }

    pub fn why_not_checked(&self) -> Option<&str> {
        self.check.as_ref()?.why_not_judged()
    }

    /// Returns the clauses for the summary of a run.
    pub fn clauses(&self) -> Vec<String> {
        let mut clauses = Vec::from_iter(self.check.as_ref().map(|check| match check {
            Check::Passed => "the check passed".to_owned(),
            Check::Failed => "the check FAILED".to_owned(),
            Check::NotJudged(reason) => format!("the check not judged: {reason}"),
        }));
        for FeedTotals { name, sent, accepted, .. } in self.feeds.iter().filter(|feed| feed.is_command) {
            clauses.push(format!("{accepted} of {sent} accepted from {name}"));
        }
        clauses
    }
}
