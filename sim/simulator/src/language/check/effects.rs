//! Checks before a run that each step of the scenario can have an effect. Otherwise, the scenario could pass without
//! testing anything. The `run` module reports the steps that turn out to have no effect during the run.
//!
//! The requirements are:
//!
//! - Simulated time must advance after the last step that performs an action.
//! - A step that holds back the messages of a Kafka API needs that API to exist. It must exist in at least one release
//!   for which the scenario gives an expected result.
//! - A step can end a fault only if the fault was injected.
//! - Members of a consumer group must subscribe at some point.
//!
//! Each kind of step checks its own requirements in `Verb::effect`. A step that is marked with `allow_no_effect` is
//! exempt. Even then, a consumer cannot combine subscription and manual partition assignment, because Kafka rejects
//! that.

use crate::language::check::eras::of_node;
use crate::language::check::names::Names;
use crate::language::grammar::condition::Condition;
use crate::language::grammar::file::Scenario;
use crate::language::grammar::step::{Kind, Step};
use crate::language::grammar::words::Partition;
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;
use kafka::collections::Collect;
use kafka::era::{Era, Release};
use std::collections::BTreeSet;

/// The hint in an error message that tells the user how to allow a scenario step to have no effect.
pub const ALLOW: &str = "if the step is meant to have no effect, add `\"allow_no_effect\": true` to the step";

/// Returns whether a scenario has the violation that its file expects. The runner provides this function.
pub type Reproduces = fn(&Scenario) -> bool;

/// Rejects a scenario that has a step which cannot affect the cluster. Considers only the Kafka releases for which the
/// scenario file gives an expected result.
///
/// Exception: the scenario is accepted if its file expects a correctness violation, and running the scenario produces
/// that violation despite the ineffective step.
pub fn check(scenario: &Scenario, names: &Names, eras: &[Era], reproduces: Reproduces) -> Result<(), Found> {
    let whole = EffectContext::of(scenario, names, eras);
    check_subscribe_or_assign(&whole)?;
    for (index, step) in scenario.steps.iter().enumerate() {
        check_result_names(step, names, &Path::default().key("steps").index(index))?;
    }
    match first_step_without_effect(scenario, names, eras) {
        Some(found) if !reproduces(scenario) => Err(found),
        _ => Ok(()),
    }
}

/// Finds the first step of the scenario that cannot have an effect on the cluster. Skips steps that the scenario file
/// marks with `allow_no_effect`.
pub fn first_step_without_effect(scenario: &Scenario, names: &Names, eras: &[Era]) -> Option<Found> {
    if scenario.allow_no_effect {
        return None;
    }
    let whole = EffectContext::of(scenario, names, eras);
    let mut strict = whole.steps.iter().filter(|(step, _)| !matches!(step, Step::AllowNoEffect(_)));
    strict
        .try_for_each(|(step, path)| step.effect(&whole, path))
        .and_then(|()| time_passes(&scenario.steps))
        .err()
}

/// The information needed to check that each step of a scenario can have an effect: all steps, including those nested
/// in `when` steps, and the names of the scenario's nodes, topics and records.
pub struct EffectContext<'a> {
    /// The scenario being checked.
    pub scenario: &'a Scenario,
    /// The names of the nodes, topics and records that the scenario defines.
    pub names: &'a Names,
    /// The Kafka releases for which the scenario file gives an expected result (`verdicts`).
    pub eras: &'a [Era],
    /// Every step of the scenario, with the step's JSON path in the scenario file.
    pub steps: Vec<(&'a Step, Path)>,
    /// The consumers that subscribe at some point in the scenario.
    pub subscribers: BTreeSet<&'a str>,
}

impl<'a> EffectContext<'a> {
    fn of(scenario: &'a Scenario, names: &'a Names, eras: &'a [Era]) -> EffectContext<'a> {
        let mut steps = Vec::new();
        collect(&scenario.steps, &Path::default().key("steps"), &mut steps);
        let of_entries = names.clients.iter().filter(|client| client.spec.subscribe.is_some());
        let mut subscribers: BTreeSet<&str> =
            of_entries.map(|client| client.name.as_str()).collect_btree_set();
        for (step, _) in &steps {
            subscribers.extend(step.subscribers());
        }
        EffectContext { scenario, names, eras, steps, subscribers }
    }

    /// Returns the Kafka release of each broker. `era` is the release in which the scenario is run, but the scenario
    /// can give individual brokers a different release.
    pub fn releases(&self, era: &Era) -> impl Iterator<Item = Release> {
        self.names.brokers.iter().map(|broker| of_node(self.scenario, era, &broker.name).release)
    }
}

impl Step {
    /// Returns the consumers that this step makes subscribe, not counting the steps inside a `when`.
    pub(super) fn subscribers(&self) -> Vec<&str> {
        match self.bare() {
            Step::Subscribe(subscribe) => subscribe.by.0.iter().map(String::as_str).collect(),
            Step::ShareSubscribe(subscribe) => subscribe.by.0.iter().map(String::as_str).collect(),
            Step::Transform(transform) => transform.by.names().collect(),
            _ => Vec::new(),
        }
    }
}

pub(super) fn collect<'a>(steps: &'a [Step], path: &Path, all: &mut Vec<(&'a Step, Path)>) {
    for (index, step) in steps.iter().enumerate() {
        let path = path.index(index);
        all.push((step, path.clone()));
        if let Step::When(when) = step.bare() {
            collect(&when.steps, &path.key("when").key("do"), all);
        }
    }
}

/// Checks that no consumer both subscribes and is assigned partitions. Kafka throws `IllegalStateException` for that.
fn check_subscribe_or_assign(whole: &EffectContext<'_>) -> Result<(), Found> {
    let names = whole.names;
    let help =
        "a Kafka consumer cannot use both subscribe() and assign(): set this step's `by` to another consumer";
    let group = |name: &str| {
        names.group_of(name).map_or("a consumer group".to_owned(), |group| format!("group {group}"))
    };
    let assigned = |name: &str| names.client(name).is_some_and(|client| client.spec.assign.is_some());
    for (step, path) in &whole.steps {
        match step.bare() {
            Step::Consume(consume) => {
                let path = path.key("consume");
                let by = names.doers.of(&path);
                if whole.subscribers.contains(by) {
                    let of: Vec<String> = consume.from.0.iter().map(Partition::to_string).collect();
                    let (consumer, consumer_group, partitions) = (by, group(by), of.join(", "));
                    let what = format!(
                        "{consumer} is a member of {consumer_group}, and the group assigns its partitions, so \
                         {partitions} cannot be assigned to it manually"
                    );
                    let place = if consume.by.is_some() { path.key("by") } else { path };
                    return Err((place, Problem::new(what).help(help)));
                }
            }
            Step::Subscribe(subscribe) => {
                if let Some((index, by)) = subscribe.by.0.iter().enumerate().find(|(_, by)| assigned(by)) {
                    let what = format!(
                        "{consumer} has manually assigned partitions (`assign` in its client entry), so it \
                         cannot also subscribe",
                        consumer = by
                    );
                    return Err((
                        path.key("subscribe").key("by").index(index),
                        Problem::new(what).help(help),
                    ));
                }
            }
            _ => {}
        }
    }
    Ok(())
}

/// Checks that each `results` condition in a step names a record that the scenario produces. A `results` condition
/// asserts how many times a consumer group processed a record. With a misspelled record name, the assertion "0 times"
/// would always pass.
pub(super) fn check_result_names(step: &Step, names: &Names, path: &Path) -> Result<(), Found> {
    let mut conditions: Vec<&Condition> = step.conditions().iter().collect();
    while let Some(condition) = conditions.pop() {
        match condition {
            Condition::All(all) | Condition::Any(all) => conditions.extend(all),
            Condition::Not(one) => conditions.push(one),
            Condition::InEra(table) => conditions.extend(table.0.iter().flat_map(|(_, all)| &all.0)),
            Condition::Results(results)
                if !names.keys.contains(&results.of) && !names.values.contains(&results.of) =>
            {
                let problem = Problem::new(format!("no record has the key or value `{}`", results.of));
                let known = names.keys.union(&names.values).map(String::as_str);
                return Err((path.clone(), problem.near_or_list(&results.of, known)));
            }
            _ => {}
        }
    }
    if let Step::When(when) = step.bare() {
        for (index, nested) in when.steps.iter().enumerate() {
            check_result_names(nested, names, &path.key("when").key("do").index(index))?;
        }
    }
    Ok(())
}

/// Checks that the scenario advances the simulated time after its last action. Otherwise, the run would end before that
/// action can take effect.
fn time_passes(steps: &[Step]) -> Result<(), Found> {
    // The run of a service goes on after the last step.
    if steps.iter().any(|step| matches!(step.bare(), Step::Service(_))) {
        return Ok(());
    }
    let lets_pass = |step: &Step| matches!(step.kind(), Kind::Operator | Kind::Time);
    let last = steps.iter().rposition(lets_pass).map_or(0, |last| last + 1);
    let waits = |step: &Step| step.needs_time() || step.kind() == Kind::Trigger;
    let found = steps
        .iter()
        .enumerate()
        .skip(last)
        .find(|(_, step)| !matches!(step, Step::AllowNoEffect(_)) && waits(step));
    let Some((index, step)) = found else { return Ok(()) };
    let problem = Problem::new(format!("the run ends before `{}` can have an effect", step.verb()));
    let help = "add a later step that advances time: {\"run_for\": \"10s\"}, or {\"run_until\": ...} with the \
         condition that you expect";
    Err((Path::default().key("steps").index(index), problem.help(help)))
}

/// The explanation that is added to a warning about a scenario step that had no effect (in `Unmet::instead`). It
/// tells the user why the step did not fail the run, as it normally would.
pub(crate) const ONLY_A_WARNING: &str =
    "the scenario still reproduces its expected property violation or data loss";
