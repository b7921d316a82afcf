//! What a session has cost its clients: the long waits, the records that were lost or repeated, and other failures.
//!
//! Each cost has the time at which it arose, and the steps that `trial why` traces it back to. [`super::needs`] adds
//! the steps without which it does not arise.

use super::record_costs::{self, RecordCost};
use crate::output::waits::{in_words, wait_json};
use kafka::time::{Micros, Time};
use serde_json::{Value, json};
use simulator::base::damage::Damage;
use simulator::causes::ending::Victim;
use simulator::causes::failure::Failure;
use simulator::causes::harm::Harm;
use simulator::causes::longest_waits;
use simulator::causes::trail::{Trail, origins_of_record, steps_of};
use simulator::causes::wait_parts::{DividedWait, WaitPart};
use simulator::checkers::PROPERTIES;
use simulator::history::links::StepPlace;
use simulator::history::waits::Wait;
use simulator::history::walk::{Concern, Delay, Root};
use simulator::runner::RunResult;
use std::cmp::Reverse;

/// Only this many waits are traced back, the longest first, and as many series of records.
const MOST_TRACED: usize = 64;

/// A part of a wait that is no longer than this is the ordinary travel of messages.
const IN_FLIGHT: Micros = Micros::from_millis(100);

/// Records to which the same happens within this time of each other are a series, and have one cause.
const SERIES_GAP: Micros = Micros::from_millis(5_000);

/// The costs of a run that has recorded its timeline.
pub(super) struct Costs<'a> {
    pub result: &'a RunResult,
    /// In the order in which they began.
    pub waits: Vec<Wait>,
    /// Oldest first.
    pub records: Vec<RecordCost>,
    /// The violations and the damage that the other lists do not have. One without a time shows only in the end.
    pub failures: Vec<(Failure, Option<Time>)>,
}

impl<'a> Costs<'a> {
    pub fn of(result: &'a RunResult) -> Costs<'a> {
        let readers = result.experience().readers;
        let failures = Failure::all(result).into_iter().filter(is_listed_as_failure);
        Costs {
            result,
            waits: longest_waits::notable(result, &readers),
            records: record_costs::all(result, &readers),
            failures: failures.map(|failure| (failure.clone(), time_of(&failure, result))).collect(),
        }
    }

    pub fn victim(&self, wait: &Wait) -> Victim {
        Victim::of_wait(wait, &self.result.world.nodes)
    }

    /// Returns what identifies a wait, also in a longer run of the same session.
    pub fn id_of(&self, wait: &Wait) -> String {
        format!("{} {} {}", wait.kind().name(), self.victim(wait).in_words(), wait.began.0)
    }

    pub fn json(&self) -> Value {
        let describe = |(failure, at): &(Failure, Option<Time>)| {
            let at = (*at)?;
            let steps = named_steps(Trail::of(self.result, failure).steps(), at);
            let is_violation = failure.is_of_verdict();
            let (id, text) = (failure.name(), words_of(failure));
            Some(
                json!({ "id": id, "text": text, "is_violation": is_violation, "at_us": at.0, "steps": steps }),
            )
        };
        let last_send = self.result.world.checks.ledger.sends().map(|send| send.at.0).max();
        json!({
            "waits": self.waits_json(),
            "records": self.records_json(),
            "failures": Value::from_iter(self.failures.iter().filter_map(describe)),
            "last_send_us": last_send,
        })
    }

    fn waits_json(&self) -> Value {
        let mut longest = Vec::from_iter(&self.waits);
        longest.sort_by_key(|wait| Reverse(wait.lasted));
        longest.truncate(MOST_TRACED);
        let undivided = |wait: &Wait| DividedWait {
            wait: wait.clone(),
            concern: Concern::default(),
            parts: Vec::new(),
            periods: Vec::new(),
            limits: Vec::new(),
            lacks_majority: false,
        };
        let describe = |wait: &Wait| {
            let world = &self.result.world;
            let divided =
                if longest.contains(&wait) { DividedWait::of(wait, world) } else { undivided(wait) };
            let mut data = wait_json(&divided, &in_words(wait, &world.nodes));
            data["id"] = self.id_of(wait).into();
            data["periods"] = divided.periods.iter().map(|(began, part)| json!([began.0, part])).collect();
            data["waiter"] = self.victim(wait).client.into();
            data["steps"] = steps_of_wait(&divided);
            data
        };
        self.waits.iter().map(describe).collect()
    }

    fn records_json(&self) -> Value {
        // The latest record of each series, with the steps of the series.
        let mut series: Vec<(&RecordCost, Value)> = Vec::new();
        let mut all = Vec::new();
        for cost in &self.records {
            let continues = |last: &RecordCost| last.is_like(cost) && cost.at <= last.at + SERIES_GAP;
            let index = series.iter().position(|(last, _)| continues(last)).unwrap_or_else(|| {
                let record = cost.record.as_ref().filter(|_| series.len() < MOST_TRACED);
                let origins = record.map(|record| origins_of_record(self.result, record)).unwrap_or_default();
                series.push((cost, named_steps(steps_of(&origins), cost.at)));
                series.len() - 1
            });
            series[index].0 = cost;
            let mut data = cost.json();
            data["steps"] = series[index].1.clone();
            all.push(data);
        }
        all.into()
    }
}

/// Lists the steps that have acted by a time. Each has the time from which the cost is put down to it.
fn named_steps(steps: Vec<(&StepPlace, Time)>, at: Time) -> Value {
    let earlier = steps.into_iter().filter(|(_, acted)| *acted <= at);
    earlier.map(|(place, _)| json!({ "step": place[0], "from_us": at.0 })).collect()
}

/// Lists the steps of the large parts of a wait, and of the part with which it has begun.
fn steps_of_wait(divided: &DividedWait) -> Value {
    let of_part = |part: &WaitPart| match (&part.delay, &part.origin.root) {
        (Delay::UntilStep(_), _) | (_, Root::SetUp | Root::Unknown) => None,
        (_, Root::Step(place, at)) => Some(json!({ "step": place[0], "from_us": part.began.max(*at).0 })),
    };
    let first = divided.parts.iter().filter(|part| part.lasted > IN_FLIGHT).find_map(of_part);
    first.into_iter().chain(divided.large_parts().filter_map(of_part)).collect()
}

fn is_listed_as_failure(failure: &Failure) -> bool {
    match failure {
        Failure::Violates(_) => true,
        Failure::Damage(damage) => {
            !matches!(damage, Damage::FailedSends | Damage::ProcessedAgain | Damage::Skipped)
        }
        Failure::Loses(_) | Failure::Expects(_) | Failure::NotReached(_) => false,
    }
}

/// Returns when a failure has shown, unless that is only at the end of the run.
fn time_of(failure: &Failure, result: &RunResult) -> Option<Time> {
    let of_record = |harm: &Harm| {
        let send = harm.record.as_ref()?.send(&result.world)?;
        Some(send.at + send.waited(result.ended))
    };
    let at = match Harm::of(result, failure) {
        _ if failure.is_of_liveness() => return None,
        Some(harm) => of_record(&harm).unwrap_or(harm.at),
        None => failure.first_violation(result)?.at,
    };
    (at < result.ended).then_some(at)
}

/// Returns a clause that says that a run has a failure.
pub(super) fn words_of(failure: &Failure) -> String {
    let property = PROPERTIES.iter().find(|property| *failure == Failure::Violates(property.name));
    property.map_or_else(|| failure.to_string(), |property| property.broken.to_owned())
}
