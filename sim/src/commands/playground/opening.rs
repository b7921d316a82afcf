//! The request `open`: what the page needs to know about a scenario file before it plays it.

use super::judgement::{are_all_met, goals_after};
use super::session::{AFTERWARDS, LONGEST, Prepared, Session};
use super::subject::Subject;
use crate::commands::view::tour;
use kafka::time::Micros;
use serde_json::{Value, json};
use simulator::language::check::challenge::is_liveness;
use simulator::language::check::eras;
use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::challenge::{Challenge, FaultKind, Goal, Solution};
use simulator::language::grammar::step::Step;
use simulator::language::grammar::words::{Setting, Span};
use simulator::language::syntax::problem::Problem;
use simulator::runner::goals::{GoalState, JudgedGoal};

pub(super) fn open(subject: &Subject) -> Result<Value, Problem> {
    let prepared = Session { subject: subject.clone(), ..Session::default() }.prepare()?;
    let scenario = prepared.file.scenario();
    let challenge = prepared.challenge();
    let faults = challenge.map_or(&FaultKind::ALL[..], |challenge| &challenge.faults);
    Ok(json!({
        "title": scenario.title,
        "about": scenario.about.join(" "),
        "notes": notes(subject, &prepared)?,
        "era": prepared.file.eras[0].to_string(),
        "releases": releases(subject, &prepared),
        "faults": faults,
        "nodes": challenge.map(|challenge| &challenge.nodes).filter(|nodes| !nodes.is_empty()),
        "keeps": prepared.keeps,
        "lasts_us": prepared.last_wait.max(AFTERWARDS).0,
        "longest_us": LONGEST.0,
        "challenge": challenge.map(|challenge| describe(challenge, &prepared, &subject.name)),
    }))
}

/// Returns what the author of the file should know.
///
/// # Errors
/// If the file's challenge is decided before the learner has acted.
fn notes(subject: &Subject, prepared: &Prepared) -> Result<Vec<String>, Problem> {
    let mut notes = prepared.file.warnings();
    let mut liveness = prepared.file.scenario().also_check.clone();
    liveness.retain(|name| is_liveness(name));
    if !liveness.is_empty() {
        let names = liveness.join(", ");
        notes.push(format!(
            "Not judged here, because this run has no end: {names}. `trial run` judges the file."
        ));
    }
    let Some(challenge) = prepared.challenge() else { return Ok(notes) };
    let untouched = goals_after(&Session { subject: subject.clone(), ..Session::default() })?;
    let is_decided = |(goal, judged): &(&Goal, &JudgedGoal)| match judged.state {
        GoalState::Failed => true,
        GoalState::Met => !goal.causes.is_empty() || are_all_met(&untouched),
        GoalState::Open => false,
    };
    if let Some((goal, _)) = challenge.goals.iter().zip(&untouched).find(is_decided) {
        return Err(Problem::new(format!("the scenario's own steps decide the goal \"{}\"", goal.say)).help(
            "a challenge needs a goal that only the learner can reach, and none that has failed already",
        ));
    }
    if let Some(solution) = &challenge.solution
        && !are_all_met(&goals_after(&Session::of_solution(subject, solution).extended(AFTERWARDS))?)
    {
        notes.push(
            "The `solution` of this challenge does not solve it within 30 s after its last step.".to_owned(),
        );
    }
    Ok(notes)
}

/// Returns the releases that the learner can choose, newest first. Outside a challenge, that is the last patch release
/// of each version in which the cluster is valid.
fn releases(subject: &Subject, prepared: &Prepared) -> Vec<String> {
    let mut offered = vec![prepared.file.eras[0].release];
    if let Some(challenge) = prepared.challenge() {
        offered.extend(challenge.releases.iter().flat_map(|name| eras::read(name)).map(|era| era.release));
    } else {
        let mut newer_version = String::new();
        for release in eras::can_run().rev() {
            let era = release.to_string();
            let version = era.rsplit_once('.').map_or("", |(version, _)| version).to_owned();
            if version != newer_version && is_valid_in(subject, prepared, &era) {
                offered.push(release);
            }
            newer_version = version;
        }
    }
    offered.sort_unstable_by(|one, other| other.cmp(one));
    offered.dedup();
    offered.iter().map(ToString::to_string).collect()
}

fn is_valid_in(subject: &Subject, prepared: &Prepared, era: &str) -> bool {
    let mut scenario = prepared.ready.scenario().clone();
    scenario.verdicts.0[0].0 = era.to_owned();
    ValidScenario::of(scenario, &subject.name).is_ok()
}

fn describe(challenge: &Challenge, prepared: &Prepared, name: &str) -> Value {
    let lessons = tour::lessons();
    let index = lessons.iter().position(|lesson| lesson.challenge_name() == name);
    let link =
        |index: usize| Some(json!({ "name": lessons.get(index)?.name, "title": lessons[index].title }));
    json!({
        "goals": Value::from_iter(challenge.goals.iter().map(|goal| goal.say.as_str())),
        "hint": challenge.hint,
        "lesson": prepared.file.scenario().lesson,
        "most_changes": challenge.most_changes,
        "new_addresses": challenge.new_addresses,
        "solution": challenge.solution.as_ref().map(describe_solution),
        "number": index.map(|index| index + 1),
        "own_lesson": index.and_then(link),
        "next_lesson": index.and_then(|index| link(index + 1)),
    })
}

/// Lists a solution as the page keeps a session: each fault has its time after the file's steps.
fn describe_solution(solution: &Solution) -> Value {
    let mut moves = Vec::new();
    let mut waited = Micros::ZERO;
    for step in &solution.steps {
        match step {
            Step::RunFor(Span(time)) => waited = waited + *time,
            _ => moves.push(json!({ "after_us": waited.0, "step": step })),
        }
    }
    let era = solution.era.as_deref().and_then(|name| eras::read(name).ok());
    let set = solution.set.0.iter().map(|(name, Setting(value))| (name.clone(), Value::from(value.as_str())));
    json!({
        "era": era.map(|era| era.to_string()),
        "set": Value::from_iter(set),
        "moves": moves,
        "lasts_us": (waited + AFTERWARDS).0,
    })
}
