//! `--chaos`: gives a session one random fault after another, as lists of steps.

mod application;
mod faults;
mod outages;
mod recovery;

pub(crate) use faults::{Faults, Profile};
pub(super) use recovery::{Recovered, Recovery, Wait};

use crate::serve::session::{Input, ListError};
use application::Usage;
use kafka::messages::Request;
use kafka::time::{Micros, Time};
use serde_json::Value;
use simulator::scenarios::run::live::TIME_FOR_MESSAGES;

/// The distance between the numbers of the first faults of two series.
const SERIES: u32 = 1 << 16;

/// A random fault that was injected.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Fault {
    pub at: Time,
    /// The time between the previous step and the start of this fault, so that a file can repeat it at the same moment.
    pub pause: Micros,
    /// The steps that inject the fault, wait, and end it.
    pub steps: Vec<Value>,
}

impl Fault {
    /// Returns the verb of the step that injects the fault.
    pub fn verb(&self) -> Option<&str> {
        self.steps.first()?.as_object()?.keys().next().map(String::as_str)
    }
}

/// The random faults of one session.
pub(super) struct Chaos<'a> {
    faults: &'a Faults,
    /// The number of the session's first fault.
    first: u32,
    /// The faults that have begun.
    pub injected: Vec<Fault>,
    /// When the previous fault has ended, or the faults were allowed to begin. `None` until that is noticed.
    since: Option<Time>,
    /// When the next fault begins. `None` from the start of a fault until [`Chaos::next_fault`] schedules the next one.
    due: Option<Time>,
    /// The id of the list of steps that executes the current fault.
    list: Option<u64>,
    usage: Usage,
}

impl<'a> Chaos<'a> {
    /// Each value of `series` gives other faults.
    pub fn new(faults: &'a Faults, series: u32) -> Chaos<'a> {
        Chaos {
            faults,
            first: series.wrapping_mul(SERIES),
            injected: Vec::new(),
            since: None,
            due: None,
            list: None,
            usage: Usage::default(),
        }
    }

    /// Returns when the next fault begins, if that is known.
    pub fn due(&self) -> Time {
        self.due.unwrap_or(Time::NEVER)
    }

    /// Lets the pause before the first fault begin at `time`.
    pub fn follow(&mut self, time: Time) {
        if self.injected.is_empty() {
            self.since = Some(time);
        }
    }

    pub fn is_in_fault(&self) -> bool {
        self.list.is_some()
    }

    /// Notes a request of a real client, so that faults are aimed at requests that occur.
    pub fn on_request(&mut self, request: &Request) {
        self.usage.add(request);
    }

    /// Returns the next fault if it is due. `last_list` is the id of the session's last list of steps.
    pub fn next_fault(&mut self, now: Time, last_list: &mut u64) -> Option<Input> {
        if self.is_in_fault() {
            return None;
        }
        let number = self.first.wrapping_add(self.injected.len() as u32);
        // A later series begins at a random moment of its first pause, so that a short test gets faults too.
        let pause = || match self.injected.is_empty() && self.first > 0 {
            true => self.faults.rest_of_pause_before(number),
            false => self.faults.pause_before(number),
        };
        let since = *self.since.get_or_insert(now);
        if now < *self.due.get_or_insert_with(|| since + pause()) {
            return None;
        }
        let Some(steps) = self.faults.steps(number, &self.usage).map(allowing_no_effect) else {
            self.due = Some(now + self.faults.pause_before(number));
            return None;
        };
        (self.since, self.due) = (None, None);
        self.injected.push(Fault {
            at: now,
            pause: now.since(since) + TIME_FOR_MESSAGES,
            steps: steps.clone(),
        });
        let input = list(steps, last_list);
        self.list = Some(*last_list);
        Some(input)
    }

    /// Handles the end of a list of steps. Returns a warning if it was a fault that has failed.
    pub fn on_list_done(&mut self, id: u64, outcome: &Result<Vec<String>, ListError>) -> Option<String> {
        self.list.take_if(|own| *own == id)?;
        let reason = match outcome.as_ref().err()? {
            ListError::Invalid(problem) => problem.to_string(),
            ListError::Failed(unmet) => unmet.to_string(),
        };
        Some(format!("fault {} of `--chaos` was not completed: {reason}", self.injected.len()))
    }
}

/// Allows each fault among `steps` to have no effect, because it is chosen without knowing what clients do next.
fn allowing_no_effect(mut steps: Vec<Value>) -> Vec<Value> {
    let is_fault = |step: &&mut Value| ["run_for", "skip", "say"].iter().all(|verb| step.get(verb).is_none());
    steps.iter_mut().filter(is_fault).for_each(|step| step["allow_no_effect"] = true.into());
    steps
}

/// Returns `steps` as an input with the next list id.
pub(super) fn list(steps: Vec<Value>, last_list: &mut u64) -> Input {
    *last_list += 1;
    Input::Steps { id: *last_list, json: Value::from(allowing_no_effect(steps)).to_string() }
}
