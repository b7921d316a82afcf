//! Looks for false alarms where features meet, by running scenarios that are spliced from the built-in ones.
//!
//! A spliced scenario must violate no property, unless a rule, a known flaw or disk damage is the cause. Splice `n`
//! is always generated from seed `n`. A failure writes its file to Cargo's temporary folder. For a long run:
//!
//! ```text
//! TRIAL_SPLICES=0..5000 cargo test --workspace --all-features --test suite spliced -- --nocapture
//! ```

mod found;
mod generator;

use crate::size;
use generator::{Splicer, validated};
use serde_json::Value;
use std::collections::BTreeMap;
use std::panic::catch_unwind;
use std::path::Path;
use trial::scenario::run::{Going, RunResult, first_era};
use trial::why::case::Case;
use trial::why::causes::causes;
use trial::why::failure::BUDGET;

/// The properties that the loss of a committed record violates.
const OF_LOST_RECORDS: [&str; 4] =
    ["acked-durable", "leader-completeness", "candidate-completeness", "consistent-read"];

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

/// Returns whether a run only reports lost records, and holds without the steps that destroy files.
fn is_loss_by_disk_damage(file: &Value, failed: &[&str], seed: u64) -> bool {
    let destroys = |step: &Value| {
        let mut faults = [&step["disk"]["fault"], &step["log_dir"]["fault"]].into_iter();
        faults.any(|fault| fault == "wipe" || ["rot", "lose"].iter().any(|kind| fault.get(kind).is_some()))
    };
    let mut undamaged = file.clone();
    undamaged["steps"].as_array_mut().expect("a file has steps").retain(|step| !destroys(step));
    failed.iter().all(|property| OF_LOST_RECORDS.contains(property))
        && validated(&undamaged).is_some()
        && failures(&run(&undamaged, seed).1).is_empty()
}

/// Runs a spliced scenario, and describes the result. Returns `Err` if a failure has no established cause.
fn judge(file: &Value, seed: u64) -> Result<String, String> {
    let (case, result) = run(file, seed);
    let failed = failures(&result);
    if failed.is_empty() {
        return Ok(if result.unmet.is_some() { "stopped at a limit" } else { "holds" }.to_owned());
    }
    let attribution = causes(&case, &failed, &failures);
    if !attribution.is_complete() {
        return match is_loss_by_disk_damage(file, &failed, seed) {
            true => Ok("loses records that only damaged disks had".to_owned()),
            false => Err(attribution.to_string()),
        };
    }
    let causes: Vec<String> = attribution.causes().iter().map(ToString::to_string).collect();
    Ok(format!("fails because of {}", causes.join(" and ")))
}

#[test]
fn no_spliced_scenario_raises_a_false_alarm() {
    let splicer = Splicer::of_built_in_scenarios();
    let (mut results, mut alarms) = (BTreeMap::<String, u64>::new(), Vec::new());
    let numbers = size::seeds("TRIAL_SPLICES", if size::is_full() { 0..500 } else { 0..60 });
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
    let held = results.get("holds").copied().unwrap_or(0);
    assert!(2 * held >= numbers.end - numbers.start, "fewer than half of the splices ran to their end");
}
