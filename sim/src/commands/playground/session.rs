//! A learner's session: a scenario file, the switches that they have changed, and the faults that they have injected.
//!
//! The page keeps the session, and sends it with every request. Each request makes an ordinary scenario of it and runs
//! that, so no answer depends on an earlier request, and a saved file repeats the run that the learner saw.

use super::subject::Subject;
use crate::input::parse::read_text;
use kafka::era::Era;
use kafka::time::{Micros, Time};
use serde::Deserialize;
use simulator::checkers::PROPERTIES;
use simulator::language::check::broker_settings::remove_ignored;
use simulator::language::check::challenge::{allows_changes, allows_kind, allows_step, is_liveness};
use simulator::language::check::names::Client;
use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::challenge::{Challenge, FaultKind, Solution};
use simulator::language::grammar::cluster::ClientSpec;
use simulator::language::grammar::file::{Phases, Scenario};
use simulator::language::grammar::step::{Kind, Step};
use simulator::language::grammar::words::{Setting, Span, Table};
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::Path;
use simulator::runner::played::{Observe, Played, PlayedCopies, play};
use simulator::runner::{first_era, seed_of};

/// The copies of the latest runs. They save time, and change no answer.
pub(super) static COPIES: PlayedCopies = PlayedCopies::for_playing();

/// How long a scenario runs after its last fault, unless the learner watches for longer.
pub(super) const AFTERWARDS: Micros = Micros(30_000_000);

/// The page ends a session this long after the file's steps.
pub(super) const LONGEST: Micros = Micros(1_800_000_000);

#[derive(Clone, Deserialize, Default, Debug)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Session {
    /// The file. Its options `era` and `set` have the changed switches.
    pub subject: Subject,
    /// How many of the file's steps run, counted without its narration. Default: all.
    pub keeps: Option<usize>,
    /// The learner's faults and the waits between them. They follow the file's steps.
    pub steps: Vec<Step>,
}

/// The scenario of a session.
pub(super) struct Prepared {
    /// The file as it is written, in the chosen release.
    pub file: ValidScenario,
    pub ready: ValidScenario,
    pub seed: u64,
    /// The number of steps that prepare the cluster. No fault can replace them.
    pub setup: usize,
    /// The number of the file's steps in `ready`.
    pub keeps: usize,
    /// The sum of the waits at the end of the file, which are left to the learner unless they prepare a challenge.
    pub last_wait: Micros,
}

impl Session {
    /// Makes the scenario of the session.
    ///
    /// # Errors
    /// If the file is invalid with the switches or the faults, or if its challenge does not allow them.
    pub fn prepare(&self) -> Result<Prepared, Problem> {
        let subject = &self.subject;
        let file = Subject { set: Vec::new(), ..subject.clone() }.validated()?;
        self.check_allowed(&file)?;
        let era = first_era(&file);
        let seed = subject.seed_for(&file)?;
        let changed = match subject.set.is_empty() {
            true => file.clone(),
            false => read_text(subject.source(), Some(era), &subject.overrides()?, &subject.given()?)?,
        };
        let mut scenario = without_story(&changed, era, seed);
        write_clients(&mut scenario, &file, &changed);
        for (rule, value) in subject.overrides()? {
            scenario.rules.put(&rule, value);
        }
        scenario.steps.retain(|step| !only_comments(step));
        let challenge = file.scenario().challenge.as_deref();
        let mut last_wait = Micros::ZERO;
        match challenge {
            Some(challenge) => check_properties_of(challenge, &mut scenario),
            None => {
                while let Some(Step::RunFor(Span(time))) = scenario.steps.last() {
                    last_wait = last_wait + *time;
                    scenario.steps.pop();
                }
            }
        }
        let all = scenario.steps.len();
        let setup = scenario.steps.iter().position(ends_setup).filter(|_| challenge.is_none()).unwrap_or(all);
        let keeps = self.keeps.unwrap_or(all).clamp(setup, all);
        scenario.steps.truncate(keeps);
        scenario.steps.extend(self.steps.iter().cloned());
        let ready = ValidScenario::of(scenario, &subject.name).map_err(without_place)?;
        Ok(Prepared { file, ready, seed, setup, keeps, last_wait })
    }

    /// Returns the session that goes on for longer.
    pub fn extended(&self, time: Micros) -> Session {
        let mut longer = self.clone();
        wait(&mut longer.steps, time);
        longer
    }

    /// Returns the session that a challenge's solution describes.
    pub fn of_solution(file: &Subject, solution: &Solution) -> Session {
        let set = solution.set.0.iter().map(|(name, Setting(value))| format!("{name}={value}")).collect();
        let subject = Subject { era: solution.era.clone().unwrap_or_default(), set, ..file.clone() };
        Session { subject, keeps: None, steps: solution.steps.clone() }
    }

    fn check_allowed(&self, file: &ValidScenario) -> Result<(), Problem> {
        let Some(challenge) = &file.scenario().challenge else {
            let is_of_network = |step: &Step| {
                matches!(step, Step::SlowLink(_) | Step::Restart(_) | Step::Advertise(_) | Step::DnsOutage(_))
            };
            let mut others = self.steps.iter().filter(|step| !is_of_network(step));
            return others.try_for_each(|step| allows_kind(&FaultKind::ALL, step));
        };
        for step in &self.steps {
            allows_step(challenge, &file.names, step)?;
        }
        let release = Some(first_era(file).release).filter(|release| *release != file.eras[0].release);
        allows_changes(challenge, release, &self.subject.given()?)
    }
}

impl Prepared {
    pub fn challenge(&self) -> Option<&Challenge> {
        self.file.scenario().challenge.as_deref()
    }

    pub fn play<'a>(&'a self, observe: Observe<'a>) -> Result<Played, Problem> {
        play(&self.ready, self.seed, observe)
    }

    /// Returns when the cluster was prepared in a run of the session.
    pub fn begins(&self, played: &Played) -> Time {
        played.step_times.get(self.setup).copied().unwrap_or(played.result.ended)
    }

    /// Plays the session without the steps at some indexes, and records what its costs are computed from.
    pub fn record_without(&self, indexes: &[usize]) -> Result<Played, Problem> {
        let mut scenario = self.ready.scenario().clone();
        let steps = scenario.steps.into_iter().enumerate();
        scenario.steps = steps.filter(|(index, _)| !indexes.contains(index)).map(|(_, step)| step).collect();
        let ready = ValidScenario::of(scenario, &self.ready.parsed.source.name).map_err(without_place)?;
        play(
            &ready,
            self.seed,
            Observe { window: Some(Time::ZERO..Time::ZERO), copies: Some(&COPIES), ..Observe::default() },
        )
    }
}

/// Returns a copy of a scenario that names one release and seed, and says nothing about how its run goes.
fn without_story(ready: &ValidScenario, era: &Era, seed: u64) -> Scenario {
    let mut scenario = Scenario {
        seed: (seed != 0).then_some(seed),
        // A run with another seed than that of its file starts its timers at random points.
        phases: if seed == seed_of(ready, None) { ready.scenario().phases } else { Phases::Drawn },
        // A kept step may have had its effect after the click, and a cut link may have no traffic.
        allow_no_effect: true,
        // The run ends at an arbitrary time, so liveness cannot be judged.
        also_check: ready.scenario().also_check.iter().filter(|name| !is_liveness(name)).cloned().collect(),
        lesson: None,
        about: Vec::new(),
        what_if: Vec::new(),
        challenge: None,
        control: None,
        expect_notes: Vec::new(),
        story_release: None,
        trace: None,
        impossible_since: Table::default(),
        ..ready.scenario().clone()
    };
    remove_ignored(&mut scenario, era);
    scenario.verdicts = Table(vec![(era.to_string(), Default::default())]);
    scenario
}

/// Makes a scenario check the properties that the goals of its challenge name, even if Kafka does not promise them.
fn check_properties_of(challenge: &Challenge, scenario: &mut Scenario) {
    for name in challenge.goals.iter().flat_map(|goal| goal.causes.iter().chain(&goal.avoids)) {
        if PROPERTIES.iter().any(|property| property.name == name) && !scenario.also_check.contains(name) {
            scenario.also_check.push(name.clone());
        }
    }
}

/// Gives each client its own entry in `scenario`, if a switch has changed a client or a step introduces one. `--set`
/// does not change the entries of clients, and a click may replace the step that introduces one.
fn write_clients(scenario: &mut Scenario, file: &ValidScenario, changed: &ValidScenario) {
    let entry = |client: &Client| (client.name.clone(), client.spec.clone());
    let before = Vec::from_iter(file.names.simulated_clients().map(entry));
    let after = Vec::from_iter(changed.names.simulated_clients().map(entry));
    let are_declared = after.iter().all(|(name, _)| scenario.cluster.clients.get(name).is_some());
    if before != after || !are_declared {
        scenario.cluster.consumers = ClientSpec::default();
        for (name, spec) in after {
            scenario.cluster.clients.put(&name, spec);
        }
    }
}

/// Returns whether a step only describes or checks the run. What it says may be false after a change.
fn only_comments(step: &Step) -> bool {
    let step = step.bare();
    matches!(step, Step::Say(_) | Step::Ask(_) | Step::Answer(_) | Step::Show(_) | Step::Introduce(_))
        || matches!(step, Step::Expect(_) | Step::ExpectNoDamage(_))
}

fn ends_setup(step: &Step) -> bool {
    matches!(step.bare(), Step::RunFor(_)) || matches!(step.kind(), Kind::Fault | Kind::Operator)
}

/// The scenario of a session has no text, so a position in it would say nothing.
fn without_place(problem: Problem) -> Problem {
    Problem { place: None, ..problem }
}

/// Calls `visit` for each step that was impossible in a run, or whose condition stayed false. Leaves out the steps for
/// which the file allows that.
pub(super) fn for_each_missed(steps: &mut [Step], played: &Played, visit: &mut dyn FnMut(&mut Step, &Path)) {
    fn within(steps: &mut [Step], path: &Path, played: &Played, visit: &mut dyn FnMut(&mut Step, &Path)) {
        for (index, step) in steps.iter_mut().enumerate() {
            let path = path.index(index);
            if let Step::When(when) = step.bare_mut() {
                within(&mut when.steps, &path.key("when").key("do"), played, visit);
            }
            if played.missed_steps.contains(&path.to_string()) && !matches!(step, Step::AllowNoEffect(_)) {
                visit(step, &path);
            }
        }
    }
    within(steps, &Path::default().key("steps"), played, visit);
}

/// Appends a wait, or extends the wait at the end.
fn wait(steps: &mut Vec<Step>, time: Micros) {
    match steps.last_mut() {
        Some(Step::RunFor(Span(last))) => *last = *last + time,
        _ if time > Micros::ZERO => steps.push(Step::RunFor(Span(time))),
        _ => {}
    }
}
