//! Derives the control of a scenario from its key `control`. The control is a scenario of its own, whose last step
//! expects the opposite of the last `expect` step of the original.

use super::parse::{read_text, to_run};
use kafka::collections::SortedMap;
use simulator::base::layout::counted;
use simulator::language::check::eras::Override;
use simulator::language::check::given::{CAUSED_BY_SET, Given};
use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::condition::Condition;
use simulator::language::grammar::control::{Control, Replacement};
use simulator::language::grammar::file::{Scenario, Verdict};
use simulator::language::grammar::step::{Kind, Step};
use simulator::language::grammar::words::{Many, Setting, Table};
use simulator::language::grammar::write::write;
use simulator::language::syntax::problem::{Found, Problem};
use simulator::language::syntax::source::{Path, Source};

/// The control of a scenario, ready to run.
pub(crate) struct ValidControl {
    pub ready: ValidScenario,
    /// How the control differs from the scenario.
    pub difference: String,
    /// The settings that the control overrides, each as `name=value`.
    pub set: Vec<String>,
    /// The conditions that are true in the scenario, and must be false in the control.
    pub symptoms: Vec<Condition>,
}

/// Returns the control of `original`, or `None` if its file has none. `overrides` and `given` are those of `original`.
/// The control is validated for the requested release, or else for the file's default release.
///
/// # Errors
/// If the control does not fit the steps, or is not a valid scenario.
pub(crate) fn control_of(
    original: &ValidScenario,
    overrides: &[Override],
    given: &[Given],
) -> Result<Option<ValidControl>, Problem> {
    if original.scenario().control.is_none() {
        return Ok(None);
    }
    // Validation rewrites some steps, and `replace` names them as they are written.
    let written = to_run(original.parsed.source.clone())?.scenario;
    let control = written.control.as_deref().expect("the same text has a control");
    let (steps, symptoms) = steps_of(&written, control).map_err(|found| original.place(found))?;
    let (default_release, _) = &written.verdicts.0[0];
    let scenario = Scenario {
        title: control.say.clone(),
        lesson: None,
        about: Vec::new(),
        steps,
        what_if: Vec::new(),
        challenge: None,
        control: None,
        expect_notes: Vec::new(),
        story_release: None,
        trace: None,
        verdicts: Table(vec![(default_release.clone(), Verdict::default())]),
        ..(*written).clone()
    };
    let path = &original.parsed.source.name;
    let name = format!("{} (control)", path.strip_suffix(".json").unwrap_or(path));
    let source = Source::of(&name, &write(&scenario));
    let mut settings = given.to_vec();
    for (name, Setting(value)) in &control.set.0 {
        settings.push((name.clone(), value.clone()));
    }
    let read = read_text(source, original.asked.as_ref(), overrides, &settings);
    let mut ready = read.map_err(|problem| original.place(as_problem_of_key(problem)))?;
    let set = ready.set.split_off(given.len());
    // The settings of the control belong to its file, so they excuse no step that is not reached.
    ready.set.clone_from(&original.set);
    ready.is_changed = original.is_changed;
    Ok(Some(ValidControl { ready, difference: control.say.clone(), set, symptoms }))
}

/// Moves a problem from the derived text, which the user cannot open, to the key `control`.
fn as_problem_of_key(problem: Problem) -> Found {
    let mut moved = Problem::new(format!("the control is not valid: {}", problem.what));
    moved.help = problem.help;
    moved.help.retain(|help| help != CAUSED_BY_SET);
    (Path::default().name("control"), moved)
}

/// Returns the steps of the control, and the conditions that its last step denies.
fn steps_of(scenario: &Scenario, control: &Control) -> Result<(Vec<Step>, Vec<Condition>), Found> {
    let path = Path::default().name("control");
    if control.set.is_empty() && control.replace.is_empty() {
        let problem = Problem::new("the control does not differ from the scenario");
        return Err((path, problem.help("expected `set`, `replace` or both")));
    }
    let last_expectation = scenario.steps.iter().enumerate().rev().find_map(|(index, step)| match step {
        Step::Expect(Many(conditions)) => Some((index, conditions)),
        _ => None,
    });
    let Some((end, symptoms)) = last_expectation else {
        let problem = Problem::new("a scenario with a control needs an `expect` step");
        return Err((path, problem.help("add one whose condition is true only if the flaw has occurred")));
    };
    let earlier = &scenario.steps[..end];
    let mut replaced = SortedMap::new();
    for (index, replacement) in control.replace.iter().enumerate() {
        let path = Path::default().key("control").key("replace").index(index);
        let position = position_in(earlier, replacement).map_err(|problem| (path.clone(), problem))?;
        if replaced.insert(position, &replacement.with).is_some() {
            return Err((
                path,
                Problem::new("the control replaces this step twice").help("remove one entry"),
            ));
        }
    }
    let mut steps = Vec::new();
    for (position, step) in earlier.iter().enumerate() {
        match replaced.get(&position) {
            Some(substitutes) => steps.extend_from_slice(substitutes),
            // The scenario's text describes the run with the flaw.
            None if step.kind() == Kind::Words && !step.is_expectation() => {}
            None => steps.push(step.clone()),
        }
    }
    let denials = symptoms.iter().map(|symptom| Condition::Not(Box::new(symptom.clone())));
    steps.push(Step::Expect(Many(denials.collect())));
    Ok((steps, symptoms.clone()))
}

/// Returns the index of the step that a replacement names.
fn position_in(steps: &[Step], replacement: &Replacement) -> Result<usize, Problem> {
    let equal = Vec::from_iter((0..steps.len()).filter(|index| steps[*index] == replacement.step));
    let count = equal.len();
    match replacement.occurrence {
        _ if count == 0 => Err(Problem::new("the scenario has no such step before its last `expect`")
            .help("expected a copy of an entry of `steps`")),
        None if count == 1 => Ok(equal[0]),
        Some(occurrence) if occurrence.get() <= count => Ok(equal[occurrence.get() - 1]),
        _ => Err(Problem::new(format!(
            "the scenario has this step {}",
            counted(count as u64, "time", "times")
        ))
        .help(format!("expected an `occurrence` from 1 to {count}"))),
    }
}

/// Returns the control of each scenario, for `trial run --control`.
///
/// # Errors
/// If a scenario has no valid control.
pub(crate) fn controls_of(
    originals: &[ValidScenario],
    overrides: &[Override],
    given: &[Given],
) -> Result<Vec<ValidScenario>, Problem> {
    let mut controls = Vec::new();
    for original in originals {
        let Some(control) = control_of(original, overrides, given)? else {
            let problem = Problem::new(format!("{} has no control", original.parsed.source.name));
            return Err(problem.help("add the key `control` to the file, or remove --control"));
        };
        controls.push(control.ready);
    }
    Ok(controls)
}
