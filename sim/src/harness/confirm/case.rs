//! One scenario with its release and its seed: checks it, runs it on both sides, and compares the results.

use super::comparison::{Row, compare, has_workload};
use crate::harness::history::facts::Facts;
use crate::harness::real::layout::releases_of;
use crate::harness::real::{Account, Build, Installation, Installations, RealKafka, Start, support};
use crate::harness::simulated::facts::Simulation;
use crate::host::{Date, supervised};
use crate::scenarios::text::parse::parse;
use kafka::era::Era;
use kafka::time::{Micros, Time};
use simulator::scenarios::plan::plan;
use simulator::scenarios::problem::Problem;
use simulator::scenarios::source::Source;
use simulator::scenarios::step::Step;
use simulator::scenarios::validate::{ValidScenario, validate};
use simulator::scenarios::words::Span;
use std::collections::btree_map::Entry;
use std::sync::Arc;

/// Both runs continue this long after the last step, so that a message in flight decides nothing.
const SETTLING: Micros = Micros(200_000);

/// An idle cluster costs about a CPU minute for five virtual ones.
const LONGEST_RUN: Time = Time(30 * 60 * 1_000_000);

const DAY_MILLIS: i64 = 86_400_000;

/// A scenario that real Kafka can play, with Trial's result.
pub(crate) struct ConfirmedCase {
    pub ready: ValidScenario,
    pub era: Era,
    pub seed: u64,
    simulation: Simulation,
}

pub(crate) struct RealRun {
    pub facts: Facts,
    pub conditions_met: u64,
    pub account: Account,
}

/// Makes the releases of a scenario ready to run. The first time, each takes a download and a short run. A `build`
/// stands for the release of `era`.
pub(crate) fn prepare(
    installations: &mut Installations,
    (ready, era): (&ValidScenario, &Era),
    build: Option<&Build>,
    progress: &dyn Fn(&str),
    is_cancelled: &dyn Fn() -> bool,
) -> Result<(), Problem> {
    for release in releases_of(ready, era) {
        let Entry::Vacant(entry) = installations.entry(release) else { continue };
        supervised::check()
            .map_err(|error| Problem::new(format!("real Kafka cannot run in virtual time here: {error}")))?;
        entry.insert(Installation::open(release, build.filter(|_| release == era.release), progress)?);
        installations[&release].ensure_archive(|| {
            progress(&format!("making a class archive for Kafka {release}, once"));
            let era = Era::of(release);
            let training = validate(
                parse(Source::of("training.json", include_str!("training.json")))?,
                Some(&era),
                &[],
            )?;
            let kafka = RealKafka { installations, keep: None, is_cancelled };
            Ok(ConfirmedCase::new(training, era, 0)?.run(kafka)?.account.loaded_classes)
        })?;
    }
    Ok(())
}

impl ConfirmedCase {
    /// Runs the scenario on Trial, and starts no process.
    ///
    /// # Errors
    /// If a part of the scenario has no real counterpart.
    pub fn new(mut ready: ValidScenario, era: Era, seed: u64) -> Result<ConfirmedCase, Problem> {
        support::check(&ready, &era).map_err(|found| ready.place(found))?;
        Arc::make_mut(&mut ready.parsed.scenario).steps.push(Step::RunFor(Span(SETTLING)));
        let simulation = Simulation::run(&ready, &era, seed, LONGEST_RUN)?;
        if simulation.facts.ended > LONGEST_RUN {
            let problem = Problem::new(format!("{} lasts too long for real Kafka", ready.parsed.source.name));
            return Err(
                problem.help(format!("a real run can last {} of virtual time", Span(Micros(LONGEST_RUN.0))))
            );
        }
        Ok(ConfirmedCase { ready, era, seed, simulation })
    }

    pub fn simulated(&self) -> &Facts {
        &self.simulation.facts
    }

    /// Plays the scenario on real Kafka.
    pub fn run(&self, kafka: RealKafka<'_>) -> Result<RealRun, Problem> {
        let millis = plan(&self.ready, &self.era).spec.epoch_millis;
        // The run begins at midnight, so that the logs of the nodes show its virtual time.
        let date = Date::from_millis(millis - millis % DAY_MILLIS);
        let start =
            Start { ready: &self.ready, era: &self.era, seed: self.seed, date, simulation: &self.simulation };
        let ((facts, conditions_met), account) = kafka.run(start, |player| {
            let not_reached = player.play()?;
            Ok((Facts { not_reached, ..player.facts() }, player.conditions_met))
        })?;
        Ok(RealRun { facts, conditions_met, account })
    }

    pub fn compare(&self, real: &RealRun) -> Vec<Row> {
        compare(&self.ready, self.simulated(), &real.facts)
    }

    /// Returns what a confirmation of this case does not establish.
    pub fn limits(&self, real: &RealRun) -> Vec<String> {
        let mut limits = real.account.notes.clone();
        if !self.simulated().violated.is_empty() {
            limits.push(format!(
                "violated in Trial, and not checked on real Kafka: {}",
                self.simulated().violated.join(", ")
            ));
        }
        if has_workload(&self.ready) {
            limits.push(
                "the counts of a workload depend on timing, so they must only both be zero or both not"
                    .to_owned(),
            );
        }
        limits
    }
}
