//! The ordinary faults that can take the place of an authorization error in a failure.
//!
//! The owners of a service may dismiss a failure that needs a wrong ACL. Nobody can dismiss a timeout or an outage, and
//! a client reports those to its application in the same way once it gives up.

use super::chaos::Chaos;
use super::errors::{lasting, retried_error};
use super::steps::{CLIENTS, Direction, allowing_no_effect, cut, link, seconds};
use crate::harness::run_history::Fault;
use crate::harness::run_history::coverage::{Cell, Length};
use crate::host::Clock;
use kafka::messages::ApiKey;
use kafka::time::Micros;
use simulator::engine::net::link::CutKind;
use simulator::language::grammar::step::{Respond, Step};

/// The durations in seconds, each just above a default: `request.timeout.ms`; Java's `delivery.timeout.ms`; and
/// librdkafka's `message.timeout.ms`.
const SECONDS: [u64; 3] = [35, 125, 305];

/// Returns the step of a fault that injects an authorization error.
pub(crate) fn denial(fault: &Fault) -> Option<&Respond> {
    let Step::Respond(respond) = fault.steps[0].bare() else { return None };
    respond.error.ends_with("_AUTHORIZATION_FAILED").then_some(respond)
}

/// Returns a fault in which the denied requests get an error that clients retry, until they time out.
fn timeout(fault: &Fault, span: Micros) -> Option<Fault> {
    let respond = denial(fault)?;
    let error = retried_error(ApiKey::called(&respond.api)?)?;
    let mut steps = lasting(Respond { error: error.to_owned(), ..respond.clone() }, span);
    // A fault that accompanies another one does not wait.
    steps.truncate(fault.steps.len());
    let cell = Cell { error: Some(error), length: Length::BeyondTimeouts, ..fault.cell };
    Some(Fault { cell, steps: allowing_no_effect(steps), ..fault.clone() })
}

fn outage(fault: &Fault, span: Micros, brokers: &[&str]) -> Option<Fault> {
    denial(fault)?;
    let steps = cut(link(&[CLIENTS], brokers), Direction::Both, CutKind::Silent, span);
    let cell = Cell { length: Length::BeyondTimeouts, ..Cell::at_any_time(steps[0].verb()) };
    Some(Fault { cell, steps: allowing_no_effect(steps), ..fault.clone() })
}

/// Returns the lists in which an ordinary fault replaces each authorization error of `faults`, the shortest first.
pub(crate) fn replacements(
    faults: &[Fault],
    chaos: &Chaos,
    brokers: &[&str],
    clock: Clock,
) -> Vec<Vec<Fault>> {
    let replaced = |replace: &dyn Fn(&Fault) -> Option<Fault>| -> Vec<Fault> {
        faults.iter().map(|fault| replace(fault).unwrap_or_else(|| fault.clone())).collect()
    };
    // In real time the user would have to wait for the longer ones.
    let spans = &SECONDS[..if clock == Clock::Real { 1 } else { SECONDS.len() }];
    let mut lists = Vec::new();
    for span in spans {
        lists.push(replaced(&|fault| timeout(fault, seconds(*span))));
    }
    lists.push(replaced(&|fault| outage(fault, seconds(spans[spans.len() - 1]), brokers)));
    let is_ordinary = |fault: &Fault| denial(fault).is_none() && chaos.allows(&fault.steps);
    lists.retain(|list| list != faults && list.iter().all(is_ordinary));
    lists
}
