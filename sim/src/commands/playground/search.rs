//! The long-running tasks of the browser playground: running the cluster from the user's scenario with random faults,
//! and shrinking a failing scenario.

use super::subject::Subject;
use crate::commands::search::failing::{failing, failing_json};
use crate::commands::search::found::titled;
use crate::commands::shrink::order::Order;
use crate::commands::shrink::shrink;
use crate::input::parse::parse;
use serde_json::{Value, json};
use simulator::causes::case::Case;
use simulator::causes::executor::Alone;
use simulator::language::grammar::write::write;
use simulator::language::syntax::problem::Problem;
use simulator::runner::first_era;
use simulator::trials::base_cluster::{BaseCluster, Own};
use simulator::trials::trial::Question;
use std::ops::Range;

/// Generates, runs and checks a random scenario for each seed, like `trial explore --cluster`.
///
/// Reports progress through the callback `report`. The first call gives the Kafka release, the profile and any notices
/// for the user. Each later call gives the result of one scenario.
pub fn explore(
    subject: &Subject,
    profile: &str,
    seeds: Range<u64>,
    report: Tell<'_>,
) -> Result<Value, Problem> {
    let era = first_era(&subject.validated()?).release;
    let question = Question::read(&era.to_string(), &subject.overrides()?, profile, &[])?;
    let cluster = Own::of(parse(subject.source())?, &subject.name, &question.era, question.profile)?;
    let question = question.on(BaseCluster { cluster: Some(cluster), set: subject.given()? })?;
    let (era, profile, notes) = (&question.era, question.profile, question.notes());
    if !report(&json!({ "era": era.to_string(), "profile": profile.name(), "notes": notes })) {
        return Ok(Value::Null);
    }
    for seed in seeds {
        let outcome = question.attributed_trial(seed);
        let mut message = json!({ "seed": seed, "events": outcome.events, "fails_by": outcome.fails_by });
        if let (Some(failure), Some(data)) = (&outcome.failure, failing_json(&outcome)) {
            message = data;
            message["why"] = failure.attribution.as_ref().map(ToString::to_string).into();
            message["in_words"] = failing(&outcome).into();
            message["scenario"] = write(&titled(&outcome, failure)).into();
        }
        if !report(&message) {
            break;
        }
    }
    Ok(Value::Null)
}

/// Reduces a failing scenario to the smallest one that fails in the same way and for the same reason, like `trial
/// shrink`. Reports progress through the callback `report`.
pub fn shrunk(subject: &Subject, report: Tell<'_>) -> Result<Value, Problem> {
    let validated = subject.validated()?;
    let mut case = Case::of(validated.scenario(), first_era(&validated), subject.seed_for(&validated)?);
    case.rules = subject.overrides()?;
    let mut go_on = |progress: &crate::commands::shrink::order::Progress| {
        report(&json!({ "pass": progress.pass, "tries": progress.tries, "steps": progress.steps }))
    };
    let order = Order { case, failure: None, most_tries: u64::MAX, go_on: &mut go_on };
    let found = shrink(order, &Alone)?;
    Ok(json!({
        "scenario": write(&found.scenario),
        "in_words": found.in_words(simulator::language::grammar::file::executed_steps(validated.scenario())),
        "tries": found.tries,
        "cut_short": found.cut_short,
    }))
}

/// A callback through which a long-running playground request reports its progress and partial results. The callback
/// returns false to cancel the request.
pub type Tell<'a> = &'a mut (dyn FnMut(&Value) -> bool + Send + Sync);
