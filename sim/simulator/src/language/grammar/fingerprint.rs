//! Hashes that identify a scenario: in a replay line, in a corpus, and beside a result of real Kafka.
//!
//! Users keep these hashes, so a scenario must have the same one in all versions of Trial. The hashed text therefore
//! has a spelling of its own, which does not follow the file format when a keyword is renamed. Nothing reads that text.

use super::cluster::Cluster;
use super::file::Scenario;
use super::step::Step;
use super::write;
use crate::language::syntax::format;
use crate::language::syntax::ordered::Ordered;
use xxhash_rust::xxh3::xxh3_64;

/// Returns the hash of a whole scenario.
pub fn of_scenario(scenario: &Scenario) -> u64 {
    let mut entries = write::entries(scenario);
    entries.retain(|(key, _)| key != format::KEY);
    for (key, value) in &mut entries {
        *key = hashed_word(key).to_owned();
        if key == "steps" {
            value.each(&respell_step);
        }
    }
    xxh3_64(write::layout(&entries).as_bytes())
}

/// Returns the hash of a cluster and of steps.
pub fn of_steps(cluster: &Cluster, steps: &[&Step]) -> u64 {
    let mut steps = Ordered::of(&steps);
    steps.each(&respell_step);
    xxh3_64(Ordered::Array(vec![Ordered::of(cluster), steps]).to_string().as_bytes())
}

fn hashed_word(keyword: &str) -> &str {
    match keyword {
        "allow_no_effect" => "may_miss",
        "also_check" => "in_force",
        "call_result" | "story_release" => "told",
        "event_order" => "ties",
        "expect_notes" => "sees",
        "impossible_since" => "not_since",
        "repaired" => "mended",
        "resume_reading" => "read_on",
        other => other,
    }
}

fn respell_step(step: &mut Ordered) {
    step.rename_keys(&hashed_word);
    for (verb, argument) in step.entries_mut() {
        match verb.as_str() {
            "run_until" | "when" | "expect" => argument.each(&respell_condition),
            "cut" => respell_cut(argument),
            "disk" => argument.get_mut("fault").into_iter().for_each(|fault| fault.rename_word(&hashed_word)),
            _ => {}
        }
    }
}

/// A cut without further keys was at a proxy before format 4, and such a cut keeps the hash that it had.
fn respell_cut(cut: &mut Ordered) {
    let Ordered::Object(entries) = cut else { return };
    match entries.iter().position(|(key, _)| key == "proxy") {
        Some(position) => _ = entries.remove(position),
        None => entries.push(("tcp".to_owned(), Ordered::Scalar(true.into()))),
    }
}

/// Also takes the argument of `when`, which has a condition and the steps in `do`.
fn respell_condition(condition: &mut Ordered) {
    condition.rename_keys(&hashed_word);
    for (name, argument) in condition.entries_mut() {
        match name.as_str() {
            "all" | "any" | "not" => argument.each(&respell_condition),
            "in_era" => argument.entries_mut().iter_mut().for_each(|(_, all)| all.each(&respell_condition)),
            "do" => argument.each(&respell_step),
            _ => {}
        }
    }
}
