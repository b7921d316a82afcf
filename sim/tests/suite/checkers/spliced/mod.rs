//! Looks for false alarms where features meet, by running scenarios that are spliced from the built-in ones.
//!
//! A spliced scenario must violate no property, unless a rule, a known flaw or one of [`OWN_CAUSES`] is the cause.
//! Splice `n` is always generated from seed `n`. A failure writes its file to Cargo's temporary folder. For a long run:
//!
//! ```text
//! TRIAL_SPLICES=0..5000 cargo test --workspace --all-features --test suite spliced -- --nocapture
//! ```

mod found;
mod generator;

use crate::size;
use generator::{Splicer, validated};
use serde_json::Value;
use simulator::causes::attribution::causes;
use simulator::causes::case::Case;
use simulator::causes::failure::BUDGET;
use simulator::runner::{Going, RunResult, first_era};
use std::collections::BTreeMap;
use std::panic::catch_unwind;
use std::path::Path;

/// The result of a run that violates nothing until its limit on events or time. The checks at its end are left out.
const STOPPED: &str = "stopped at a limit";

/// A part of a scenario with which Kafka itself breaks a guarantee, although no rule or known flaw is involved.
struct OwnCause {
    name: &'static str,
    /// The properties that this cause can violate.
    properties: &'static [&'static str],
    /// Removes the cause from a scenario file.
    remove: fn(&mut Value),
}

const OWN_CAUSES: [OwnCause; 3] = [
    OwnCause {
        name: "disk damage",
        properties: &[
            "acked-durable",
            "leader-completeness",
            "candidate-completeness",
            "consistent-read",
            "epoch-monotone",
        ],
        remove: |file| {
            let is_damage = |fault: &Value| {
                fault == "wipe" || ["rot", "lose"].iter().any(|kind| fault.get(kind).is_some())
            };
            let steps = file["steps"].as_array_mut().expect("a file has steps");
            steps.retain(|step| !is_damage(&step["disk"]["fault"]) && !is_damage(&step["log_dir"]["fault"]));
        },
    },
    OwnCause {
        name: "auto.offset.reset=latest",
        properties: &["at-least-once"],
        remove: |file| {
            file["cluster"]["consumers"]["auto.offset.reset"] = "earliest".into();
            let clients = file["cluster"]["clients"].as_object_mut().into_iter().flatten();
            for policy in clients.filter_map(|(_, settings)| settings.get_mut("auto.offset.reset")) {
                *policy = "earliest".into();
            }
        },
    },
    OwnCause {
        name: "another application in the group of a transform",
        properties: &["exactly-one-result"],
        remove: |file| {
            let steps = file["steps"].as_array().expect("a file has steps").clone();
            let transforms =
                |name: &str| steps.iter().any(|step| step["transform"]["by"].get(name).is_some());
            for (name, settings) in file["cluster"]["clients"].as_object_mut().into_iter().flatten() {
                if let Some(group) = settings.get_mut("group.id").filter(|_| !transforms(name)) {
                    *group = name.as_str().into();
                }
            }
        },
    },
];

/// Returns the properties that a run violates.
fn failures(result: &RunResult) -> Vec<&'static str> {
    let mut names: Vec<_> = result.violations.iter().map(|violation| violation.property).collect();
    names.sort_unstable();
    names.dedup();
    names
}

fn run(file: &Value, seed: u64) -> (Case, RunResult) {
    let ready = validated(file).expect("the generator keeps only valid changes");
    let case = Case::of(ready.scenario(), first_era(&ready), seed);
    let going = Going { budget: BUDGET, forgiving: true, ..Going::default() };
    let result = case.run(going).expect("a valid file is a valid case").result;
    (case, result)
}

/// Returns the part of a scenario that can violate all of the `failed` properties, and without which the run holds.
fn own_cause(file: &Value, failed: &[&str], seed: u64) -> Option<&'static str> {
    let explains = |cause: &&OwnCause| {
        let mut without = file.clone();
        (cause.remove)(&mut without);
        failed.iter().all(|property| cause.properties.contains(property))
            && validated(&without).is_some()
            && failures(&run(&without, seed).1).is_empty()
    };
    OWN_CAUSES.iter().find(explains).map(|cause| cause.name)
}

/// Runs a spliced scenario, and describes the result. Returns `Err` if a failure has no established cause.
fn judge(file: &Value, seed: u64) -> Result<String, String> {
    let (case, result) = run(file, seed);
    let failed = failures(&result);
    if failed.is_empty() {
        return Ok(if result.unmet.is_some() { STOPPED } else { "holds" }.to_owned());
    }
    let attribution = causes(&case, &failed, &failures);
    if !attribution.is_complete() {
        let cause = own_cause(file, &failed, seed).ok_or_else(|| attribution.to_string())?;
        return Ok(format!("fails because of {cause}"));
    }
    let causes: Vec<String> = attribution.causes().iter().map(ToString::to_string).collect();
    Ok(format!("fails because of {}", causes.join(" and ")))
}

#[test]
fn no_spliced_scenario_raises_a_false_alarm() {
    let splicer = Splicer::of_built_in_scenarios();
    let (mut results, mut alarms) = (BTreeMap::<String, u64>::new(), Vec::new());
    let numbers = size::seeds("TRIAL_SPLICES", if size::is_full() { 0..500 } else { 0..24 });
    for number in numbers.clone() {
        let file = splicer.splice(number);
        match catch_unwind(|| judge(&file, number)).unwrap_or_else(|_| Err("panics".to_owned())) {
            Ok(result) => *results.entry(result).or_default() += 1,
            Err(alarm) => {
                let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("splice-{number}.json"));
                std::fs::write(&path, format!("{file:#}")).expect("the splice is written");
                println!("{}: {alarm}", path.display());
                alarms.push(number);
            }
        }
    }
    println!("splices {numbers:?}: {results:#?}");
    assert!(alarms.is_empty(), "these splices fail without an established cause: {alarms:?}");
    let stopped = results.get(STOPPED).copied().unwrap_or(0);
    assert!(2 * stopped <= numbers.end - numbers.start, "more than half of the splices were {STOPPED}");
}
