//! Validates the steps of a scenario one by one. Each kind of step has its own check.

use super::names::Names;
use super::several::one_for_each_node;
use crate::language::grammar::file::Scenario;
use crate::language::grammar::step::{Kind, Step};
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;

/// Validates all steps of the scenario.
pub fn check(scenario: &Scenario, names: &Names) -> Result<(), Found> {
    let path = Path::default().key("steps");
    // While a step waits, a real client can create the topics that it and the later steps name.
    let waits =
        |step: &Step| step.waits() || matches!(step.kind(), Kind::Time | Kind::Trigger | Kind::Operator);
    let first_wait = scenario.steps.iter().position(waits).filter(|_| names.has_real_clients);
    // An admin command is sent before its wait begins.
    let is_command = |index: usize| scenario.steps[index].kind() == Kind::Operator;
    let at_once = first_wait.map_or(scenario.steps.len(), |index| index + usize::from(is_command(index)));
    steps(names, &scenario.steps[..at_once], &path, false)?;
    if first_wait.is_some() {
        steps(&Names { allows_later_topics: true, ..names.clone() }, &scenario.steps, &path, false)?;
    }
    picture(&scenario.steps, &path)?;
    questions(&scenario.steps, &path)
}

/// Validates a list of scenario steps.
///
/// `in_trigger` is true if the list belongs to a `when` step, which runs it when a condition becomes true. Such a list
/// must not advance time. It also must not contain `ask` or `answer`, the steps that print a question for the reader
/// and its answer.
pub fn steps(names: &Names, steps: &[Step], path: &Path, in_trigger: bool) -> Result<(), Found> {
    for (index, step) in steps.iter().enumerate() {
        let path = path.index(index);
        if in_trigger && step.kind() == Kind::Time {
            let problem = Problem::new(format!(
                "`{}` is not allowed in `when`: all steps in its `do` list run at the same instant",
                step.verb()
            ));
            return Err((path, problem.help("put the steps that advance time after the `when` step")));
        }
        if in_trigger && step.waits() {
            let problem =
                Problem::new(format!("`{}` is not allowed in `when`, because it takes time", step.verb()));
            return Err((path, problem.help("wait for the condition with `run_until` instead")));
        }
        if in_trigger && matches!(step, Step::Ask(_) | Step::Answer(_)) {
            let problem = Problem::new("`ask` and `answer` are not allowed in `when`");
            return Err((
                path,
                problem.help(
                    "`ask` prints a question for the reader and `answer` prints its answer, but the steps \
                     inside `when` might never run",
                ),
            ));
        }
        check_step(names, step, &path)?;
    }
    Ok(())
}

/// Validates one step at the top level of a scenario.
pub(super) fn check_step(names: &Names, step: &Step, path: &Path) -> Result<(), Found> {
    if matches!(step, Step::AllowNoEffect(_)) && step.kind() == Kind::Words {
        let problem =
            Problem::new("`allow_no_effect` cannot be used with `say`, `ask`, `answer` or `expect`");
        let help = "use `allow_no_effect` only on a step that performs an action or waits for a condition";
        return Err((path.name("allow_no_effect"), problem.help(help)));
    }
    let each = one_for_each_node(step, &|role| names.each_node(role));
    match each.map_err(|problem| (path.key(step.verb()), problem))? {
        Some(each) => each.iter().try_for_each(|step| step.check(names, path)),
        None => step.check(names, path),
    }
}

/// Checks that every question (`ask` step) in a scenario has an `answer` step before the next question.
pub fn questions(steps: &[Step], path: &Path) -> Result<(), Found> {
    let mut open = None;
    for (index, step) in steps.iter().enumerate() {
        let path = path.index(index);
        match (step, &open) {
            (Step::Ask(_), None) => open = Some(path.key("ask")),
            (Step::Ask(_), Some(_)) => {
                let problem = Problem::new("the previous `ask` step has no `answer` step yet");
                let help = "add an `answer` step for the previous question before this `ask` step";
                return Err((path.key("ask"), problem.help(help)));
            }
            (Step::Answer(_), None) => {
                let problem = Problem::new("this `answer` step has no `ask` step before it");
                return Err((path.key("answer"), problem));
            }
            (Step::Answer(_), Some(_)) => open = None,
            _ => {}
        }
    }
    match open {
        None => Ok(()),
        Some(path) => {
            let problem = Problem::new("the question in this `ask` step has no `answer` step after it");
            let help = "after the steps that show what happens, add a step that answers the question, \
                        such as {\"answer\": \"No, because ...\"}";
            Err((path, problem.help(help)))
        }
    }
}

/// Checks that a scenario has at most one `show` step, and that text follows each `introduce` step.
pub fn picture(steps: &[Step], path: &Path) -> Result<(), Found> {
    let shows = |step: &Step| match step.bare() {
        Step::When(when) => when.steps.iter().filter(|step| matches!(step, Step::Show(_))).count(),
        step => usize::from(matches!(step, Step::Show(_))),
    };
    let last_text =
        steps.iter().rposition(|step| matches!(step, Step::Say(_) | Step::Ask(_) | Step::Answer(_)));
    let mut shown = 0;
    for (index, step) in steps.iter().enumerate() {
        shown += shows(step);
        if shown > 1 {
            let problem = Problem::new("the scenario has more than one `show` step");
            return Err((
                path.index(index),
                problem.help("keep the one at the moment that shows the story's point"),
            ));
        }
        if matches!(step, Step::Introduce(_)) && Some(index) > last_text {
            let problem = Problem::new("no text follows this `introduce` step, so it has no effect");
            return Err((
                path.index(index),
                problem.help("put it before the `say` step that explains these parts"),
            ));
        }
    }
    Ok(())
}
