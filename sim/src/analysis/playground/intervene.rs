//! The released request `intervene`, which adds a step to the text of a scenario. The page itself sends a session.
//!
//! The steps that had run at the time of the click stay, and the later ones are replaced. The result is an ordinary
//! scenario file that names its release and seed, and expects the verdict that it has.

use super::session::{AFTERWARDS, wait, without_story};
use super::subject::Subject;
use kafka::time::Time;
use simulator::scenarios::file::Scenario;
use simulator::scenarios::problem::Problem;
use simulator::scenarios::run::stepper::Stepper;
use simulator::scenarios::run::{Budget, first_era, run};
use simulator::scenarios::step::Step;
use simulator::scenarios::validate::ValidScenario;
use simulator::scenarios::write::write;
use std::sync::Arc;

/// Returns the text of a scenario that runs like the subject's until `at`, and then executes `step`, if there is one.
pub(super) fn intervene(subject: &Subject, at: Time, step: Option<Step>) -> Result<String, Problem> {
    let era = first_era(&subject.validated()?).to_string();
    let subject = Subject { era, ..subject.clone() };
    let ready = subject.validated()?;
    let seed = subject.seed_for(&ready)?;
    let mut steps = steps_until(&ready, seed, at)?;
    steps.extend(step);
    wait(&mut steps, AFTERWARDS);
    // Overrides of settings and rules are options of a run, so the file and its verdict do not include them.
    let plain = Subject { rules: Vec::new(), set: Vec::new(), ..subject };
    let mut scenario = Scenario { steps, ..without_story(&plain.validated()?, first_era(&ready), seed) };
    let changed = Subject { text: write(&scenario), ..plain }.validated()?;
    scenario.verdicts.0[0].1 = run(&changed, first_era(&changed), seed, false)?.verdict;
    Ok(write(&scenario))
}

/// Returns the steps that run the scenario up to `at`. An admin step that is in progress at that time is completed.
fn steps_until(ready: &ValidScenario, seed: u64, at: Time) -> Result<Vec<Step>, Problem> {
    let mut stepper = Stepper::boot(ready, seed, Budget::default())
        .ok_or_else(|| Problem::new("no step can be added, because the cluster does not start"))?;
    let (mut steps, mut now) = (Vec::new(), stepper.world().now());
    for step in &ready.scenario().steps {
        if now > at {
            break;
        }
        stepper.execute(&Arc::new(step.clone()));
        match step.bare() {
            Step::RunFor(_) | Step::RunUntil(_) if stepper.world().now() > at => break,
            // The author's answer may no longer follow, and the story may have another point.
            Step::Ask(_) | Step::Answer(_) | Step::Show(_) | Step::Introduce(_) => {}
            _ => steps.push(step.clone()),
        }
        now = stepper.world().now();
    }
    if at > stepper.world().now() {
        let (click, end) = (at.millis(), now.millis());
        let problem = Problem::new(format!(
            "no step can be added at {click} ms, because the scenario ends at {end} ms"
        ));
        return Err(problem.help("run the scenario again after you have edited it"));
    }
    wait(&mut steps, at.max(now).since(now));
    Ok(steps)
}
