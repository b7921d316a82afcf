//! What a session has cost its clients: the long waits with their parts, and the records that were lost or repeated.
//!
//! Each cost has the time at which it arose. The page shows it from then on, on the card of the fault before it.

use super::record_costs::{self, RecordCost};
use super::session::Prepared;
use crate::output::waits::{in_words, wait_json};
use serde_json::{Value, json};
use simulator::causes::longest_waits;
use simulator::history::waits::{DividedWait, Wait, Waiter};
use simulator::language::syntax::problem::Problem;
use simulator::runner::RunResult;
use simulator::runner::played::{Observe, Played};
use std::cmp::Reverse;

/// Only this many waits are divided into parts, the longest first. Each is examined after every event.
const MOST_DIVIDED: usize = 64;

/// Returns the `waits` and `records` of a run that has recorded its timeline. Repeats the run if a client has waited.
pub(super) fn costs(prepared: &Prepared, played: &Played) -> Result<Value, Problem> {
    let result = &played.result;
    let readers = result.experience().readers;
    let mut waits = longest_waits::notable(result, &readers);
    waits.sort_by_key(|wait| Reverse(wait.lasted));
    let (longest, others) = waits.split_at(waits.len().min(MOST_DIVIDED));
    let mut divided = Vec::new();
    if !longest.is_empty() {
        let again = prepared.play(Observe { waits: longest, ..Observe::default() })?;
        assert_eq!(again.result.hash, result.hash, "observing a run does not change it");
        divided = again.waits;
    }
    let undivided = |wait: &Wait| DividedWait { wait: wait.clone(), parts: Vec::new(), periods: Vec::new() };
    divided.extend(others.iter().map(undivided));
    divided.sort_by_key(|it| it.wait.began);

    Ok(json!({
        "waits": Value::from_iter(divided.iter().map(|wait| describe_wait(wait, result))),
        "records": Value::from_iter(record_costs::all(result, &readers).iter().map(RecordCost::json)),
    }))
}

fn describe_wait(DividedWait { wait, parts, periods }: &DividedWait, result: &RunResult) -> Value {
    let nodes = &result.world.nodes;
    let mut data = wait_json(wait, &in_words(wait, nodes), parts);
    for (index, part) in parts.iter().enumerate() {
        data["parts"][index]["fault_us"] = json!(part.intervention.as_ref().map(|fault| fault.at.0));
    }
    data["periods"] = periods.iter().map(|(began, part)| json!([began.0, part])).collect();
    data["waiter"] = match &wait.waiter {
        Waiter::Producer { node, .. } => nodes.name(*node).into(),
        Waiter::Reader { reader, .. } => reader.name(nodes).into(),
        Waiter::Partition => unreachable!("only the waits of clients are listed"),
    };
    data
}
