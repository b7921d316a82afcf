//! A test case ([`Case`]): a scenario, a Kafka release and a seed, which can be run repeatedly and with changes.
//!
//! When a test case is rerun with a different Kafka behaviour, some steps of its scenario often become impossible. A
//! run therefore skips any step that cannot be executed. Optionally, it also skips a step that waits for a condition
//! that never becomes true.
//!
//! The scenario's remarks for the reader and its `expect` steps are removed, because they do not affect a run. An
//! expectation stays only if it is the failure that the case is to show.

use super::failure::Failure;
use crate::history::unmet_steps::UnmetStep;
use crate::language::check::broker_settings::remove_ignored;
use crate::language::check::eras::Override;
use crate::language::check::given::Given;
use crate::language::check::names::Names;
use crate::language::check::validate::ValidScenario;
use crate::language::grammar::condition::Condition;
use crate::language::grammar::file::{Scenario, Verdict};
use crate::language::grammar::parsed::Parsed;
use crate::language::grammar::step::calls::{Call, Method};
use crate::language::grammar::step::{Kind, Step};
use crate::language::grammar::words::Table;
use crate::language::syntax::problem::Problem;
use crate::language::syntax::source::Path;
use crate::runner::validation::validate_with;
use crate::runner::{Budget, Going, Gone, Onlooker, Passes, RunResult, go};
use kafka::era::{Era, Release};
use kafka::rules::original_name;

/// A scenario, a release and a seed: everything needed to repeat a run.
#[derive(Clone, PartialEq, Debug)]
pub struct Case {
    /// The scenario to run.
    pub plan: Scenario,
    /// The Kafka release to simulate.
    pub release: Release,
    /// Kafka behaviours that this test case sets to a value other than the release's own. They apply in addition to the
    /// overrides in the scenario file.
    pub rules: Vec<Override>,
    /// The seed of the run.
    pub seed: u64,
}

/// The limit on simulation events for a rerun, as `(factor, constant)`. The limit is the event count of the first run
/// times the factor, plus the constant.
const RERUN_BUDGET: (u64, u64) = (4, 200_000);

impl Case {
    /// Creates a repeatable test case from a scenario, a Kafka release and a seed. The parts of the scenario that do
    /// not affect a run are removed: remarks for the reader, expectations and expected results (`verdicts`).
    pub fn of(scenario: &Scenario, era: &Era, seed: u64) -> Case {
        Case::of_steps(scenario, era, seed, steps_without_remarks(&scenario.steps, false))
    }

    /// Creates the test case for a step that a run of the scenario has not met. It ends where that run did.
    pub fn until_unmet(scenario: &Scenario, era: &Era, seed: u64, unmet: &UnmetStep) -> Case {
        let (before, rest) = scenario.steps.split_at(unmet.index);
        let mut steps = steps_without_remarks(before, false);
        steps.extend(steps_without_remarks(&rest[..1], true));
        // The steps within a `when` step run during a later one.
        if rest[0].kind() == Kind::Trigger {
            steps.extend(steps_without_remarks(&rest[1..], false));
        }
        Case::of_steps(scenario, era, seed, steps)
    }

    /// Creates a test case that has all steps of a scenario, and is run as its file would be.
    pub fn of_file(scenario: &Scenario, era: &Era, seed: u64) -> Case {
        Case::of_steps(scenario, era, seed, scenario.steps.clone())
    }

    fn of_steps(scenario: &Scenario, era: &Era, seed: u64, steps: Vec<Step>) -> Case {
        let mut plan = Scenario {
            schema: None,
            what_if: Vec::new(),
            challenge: None,
            control: None,
            expect_notes: Vec::new(),
            story_release: None,
            impossible_since: Table::default(),
            trace: None,
            steps,
            phases: scenario.phases_from(seed),
            seed: None,
            ..scenario.clone()
        };
        remove_ignored(&mut plan, era);
        plan.verdicts = Table(vec![(era.release.to_string(), Verdict::default())]);
        Case { plan, release: era.release, rules: Vec::new(), seed }
    }

    /// Returns a copy of the test case in which some Kafka behaviours differ from those of its release. Each element of
    /// `rules` is the name of a behaviour and the value to use for it, which replaces any earlier override.
    #[must_use]
    pub fn with(&self, rules: &[Override]) -> Case {
        let mut case = self.clone();
        case.rules.retain(|(own, _)| rules.iter().all(|(rule, _)| original_name(rule) != original_name(own)));
        case.rules.extend_from_slice(rules);
        case
    }

    /// Returns a copy of the test case with this plan, or `None` if it has that plan already.
    pub(super) fn with_other_plan(&self, plan: Scenario) -> Option<Case> {
        (plan != self.plan).then(|| Case {
            plan,
            release: self.release,
            rules: self.rules.clone(),
            seed: self.seed,
        })
    }

    /// Returns a copy of the test case for another release.
    #[must_use]
    pub fn in_release(&self, release: Release) -> Case {
        let mut case = self.clone();
        case.release = release;
        case.plan.verdicts = Table(vec![(release.to_string(), Verdict::default())]);
        case
    }

    /// Returns a copy of the test case with another seed.
    #[must_use]
    pub fn with_seed(&self, seed: u64) -> Case {
        Case { seed, ..self.clone() }
    }

    /// Returns a copy of the test case with the settings that `--set` would give it.
    ///
    /// # Errors
    /// If the scenario is not valid with these settings.
    pub fn with_settings(&self, settings: &[Given]) -> Result<Case, Problem> {
        if settings.is_empty() {
            return Ok(self.clone());
        }
        let ready = self.ready_with(settings)?;
        let mut plan = ready.scenario().clone();
        name_producers(&mut plan.steps, &ready.names, &Path::default().key("steps"));
        // `--set` changes the clients only in the validated names, which also have the clients that steps create.
        let clients = ready.names.simulated_clients().map(|it| (it.name.clone(), it.spec.clone()));
        plan.cluster.clients = Table(clients.collect());
        for step in &mut plan.steps {
            if let Step::Call(Call { by, method: Method::Create(created), .. }) = step.bare_mut()
                && let Some(client) = ready.names.client(by)
            {
                created.settings.clone_from(&client.spec.settings);
            }
        }
        Ok(Case { plan, ..self.clone() })
    }

    /// Validates the test case.
    ///
    /// # Errors
    /// If the scenario is not valid with the release and the rule overrides of the test case.
    pub fn ready(&self) -> Result<ValidScenario, Problem> {
        self.ready_with(&[])
    }

    /// Validates the test case with the settings of `--set`.
    ///
    /// # Errors
    /// If the scenario is not valid with these settings.
    pub fn ready_with(&self, settings: &[Given]) -> Result<ValidScenario, Problem> {
        let parsed = Parsed::generated("plan", self.plan.clone());
        validate_with(parsed, Some(&Era::of(self.release)), &self.rules, settings)
    }

    /// Runs the test case from the start. Returns `None` if the case is invalid.
    pub fn run(&self, going: Going<'_>) -> Option<Gone> {
        let ready = self.ready().ok()?;
        let Going { record, budget, forgiving, keep, .. } = going;
        let going = Going { record, budget, forgiving, keep, ..Going::default() };
        Some(go(&ready, era_of(&ready), self.seed, going))
    }

    /// Runs the test case from the start within `budget`, calling `onlooker` after every event; the callback can stop
    /// the run. Returns `None` if the case is invalid.
    pub fn watched(&self, budget: Budget, onlooker: Onlooker<'_>) -> Option<Gone> {
        self.go(Going { budget, ..Going::default() }, onlooker, None)
    }

    /// Runs the test case with the options in `going`, such as limits and a saved simulation state to start from. Calls
    /// `onlooker` after every event; that callback can stop the run. With `passes`, the run may end once the cluster
    /// has recovered. Returns `None` if the test case is invalid.
    pub(super) fn go(
        &self,
        going: Going<'_>,
        onlooker: Onlooker<'_>,
        passes: Option<Passes<'_>>,
    ) -> Option<Gone> {
        let ready = self.ready().ok()?;
        let Going { record, count_notes, budget, from, continuing, reseed, keep, .. } = going;
        let going = Going {
            record,
            count_notes,
            budget,
            forgiving: true,
            from,
            continuing,
            reseed,
            keep,
            onlooker: Some(onlooker),
            passes,
        };
        Some(go(&ready, era_of(&ready), self.seed, going))
    }

    /// Returns whether the test case fails with `failure`, or `None` if it is invalid or cannot run to its end.
    pub fn fails(&self, failure: &Failure, budget: Budget) -> Option<bool> {
        let gone = self.run(Going { budget, forgiving: true, ..Going::default() })?;
        (gone.result.unmet.is_none()).then(|| failure.is_in(&gone.result))
    }

    /// Returns the limits for reruns of a test case whose first run took `events` events.
    pub fn budget(events: u64) -> Budget {
        Budget { events: events * RERUN_BUDGET.0 + RERUN_BUDGET.1, ..Budget::default() }
    }

    /// Runs the test case once with the default limits. With `record`, the events are kept so that the run can be
    /// printed.
    ///
    /// # Errors
    /// If the case is invalid.
    pub fn first(&self, record: bool) -> Result<Gone, Problem> {
        let ready = self.ready()?;
        let going = Going { record, forgiving: true, ..Going::default() };
        Ok(go(&ready, era_of(&ready), self.seed, going))
    }
}

impl Failure {
    /// Returns the test case for this failure of a run of `scenario`.
    pub fn case_of(&self, scenario: &Scenario, result: &RunResult) -> Case {
        match self.unmet_step(result) {
            Some(unmet) => Case::until_unmet(scenario, &result.era, result.seed, unmet),
            None => Case::of(scenario, &result.era, result.seed),
        }
    }
}

/// Returns the Kafka release that a validated test case runs on, including its release-dependent behaviours ([`Era`]).
pub fn era_of(ready: &ValidScenario) -> &Era {
    ready.asked.as_ref().expect("a test case is validated with its Kafka release")
}

/// Writes the producer into each `produce` step. A step may have selected it by an `acks` value that it no longer has.
fn name_producers(steps: &mut [Step], names: &Names, path: &Path) {
    for (index, step) in steps.iter_mut().enumerate() {
        let path = path.index(index);
        match step {
            Step::Produce(produce) => produce.by = Some(names.doers.of(&path.key("produce")).to_owned()),
            Step::When(when) => name_producers(&mut when.steps, names, &path.key("when").key("do")),
            _ => {}
        }
    }
}

/// Returns whether a step of a scenario is also one of its test case.
pub fn affects_run(step: &Step) -> bool {
    !steps_without_remarks(std::slice::from_ref(step), false).is_empty()
}

fn steps_without_remarks(steps: &[Step], keeps_expectations: bool) -> Vec<Step> {
    let mut left = Vec::new();
    for step in steps {
        // A scenario step can be marked as allowed to have no effect. `bare()` removes that mark, because the reruns
        // that analyse a failure allow every step to have no effect.
        match step.bare() {
            step if step.kind() == Kind::Words && !(keeps_expectations && step.is_expectation()) => {}
            // Drop a step that waits for an empty list of conditions, because such a wait ends at once.
            Step::RunUntil(until) if until.condition == Condition::All(Vec::new()) => {}
            Step::When(when) => {
                let steps = steps_without_remarks(&when.steps, keeps_expectations);
                if !steps.is_empty() {
                    let mut when = when.clone();
                    when.steps = steps;
                    left.push(Step::When(when));
                }
            }
            step => left.push(step.clone()),
        }
    }
    left
}
