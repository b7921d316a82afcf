//! A failing trial as one line of text, and as JSON.

use super::found::replay_line;
use serde_json::{Value, json};
use simulator::causes::attribution::Explained;
use simulator::causes::fixing_changes::Cause;
use simulator::causes::known::Known;
use simulator::trials::trial::Outcome;

/// Formats the replay line that reproduces a failing trial, with its cause or its violated properties as a comment.
pub fn failing(outcome: &Outcome) -> Option<String> {
    let failure = outcome.failure.as_ref()?;
    let comment =
        failure.attribution.as_ref().map_or_else(|| outcome.fails_by.join(", "), ToString::to_string);
    Some(format!("{}  # {comment}", replay_line(outcome, failure)))
}

/// Describes a failing trial as JSON.
pub fn failing_json(outcome: &Outcome) -> Option<Value> {
    let failure = outcome.failure.as_ref()?;
    let explained = failure.attribution.iter().flat_map(|attribution| &attribution.0);
    let explained: Vec<Value> = explained
        .map(|Explained { fails_by, causes, alike }| {
            let causes: Vec<Value> = causes.iter().map(cause_json).collect();
            json!({ "fails_by": fails_by, "causes": causes, "alike": alike })
        })
        .collect();
    Some(json!({
        "seed": outcome.seed,
        "line": replay_line(outcome, failure),
        "hash": format!("{:016x}", outcome.hash),
        "events": outcome.events,
        "fails_by": outcome.fails_by,
        "attributed": explained,
    }))
}

/// Describes the cause of a failure as JSON.
pub(super) fn cause_json(cause: &Cause) -> Value {
    match cause {
        Cause::Rule(change) => {
            json!({ "rule": change.rule, "value": change.to, "source": change.source, "since": change.since.to_string() })
        }
        Cause::Release(release) => json!({ "release": release.to_string() }),
        Cause::Known(name) => {
            json!({ "known": name, "source": cause.source(), "see": Known::named(name).map(Known::link) })
        }
    }
}
