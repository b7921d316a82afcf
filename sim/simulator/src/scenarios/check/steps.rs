//! Validates the steps of a scenario one by one. Each kind of step has its own check.

use super::several::one_for_each_node;
use crate::scenarios::file::Scenario;
use crate::scenarios::names::Names;
use crate::scenarios::problem::Problem;
use crate::scenarios::source::{Found, Path};
use crate::scenarios::step::{Kind, Step};
use crate::scenarios::verbs::{author, picture};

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
    picture::picture(&scenario.steps, &path)?;
    author::questions(&scenario.steps, &path)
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
