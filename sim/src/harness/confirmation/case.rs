//! One scenario with its release and its seed: checks it, runs it on both sides, and compares the results.

use super::comparison::{Row, compare, has_workload};
use crate::harness::real::layout::{only_prints, releases_of};
use crate::harness::real::{
    Account, Build, Installation, Installations, Progress, RealKafka, Start, support,
};
use crate::harness::run_history::facts::Facts;
use crate::harness::simulated::facts::Simulation;
use crate::host::{Date, supervised};
use crate::input::parse::parse;
use kafka::era::Era;
use kafka::time::{Micros, Time};
use simulator::language::check::plan::plan;
use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::fingerprint;
use simulator::language::grammar::step::Step;
use simulator::language::grammar::words::Span;
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::Source;
use simulator::runner::validation::validate;
use std::collections::btree_map::Entry;
use std::sync::Arc;

/// Both runs continue this long after the last step, so that a message in flight decides nothing.
const SETTLING: Micros = Micros(200_000);

/// An idle cluster costs about a CPU minute for five virtual ones.
const LONGEST_RUN: Time = Time(30 * 60 * 1_000_000);

/// The number of further simulated runs that show whether a difference depends on timing.
const OTHER_SEEDS: u64 = 20;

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
            let kafka = RealKafka { installations, keep: None, is_cancelled, on_progress: &|_| () };
            Ok(ConfirmedCase::new(training, era, 0)?.run(kafka)?.account.loaded_classes)
        })?;
    }
    Ok(())
}

fn add_settling(ready: &mut ValidScenario) {
    Arc::make_mut(&mut ready.parsed.scenario).steps.push(Step::RunFor(Span(SETTLING)));
}

impl ConfirmedCase {
    /// Runs the scenario on Trial, and starts no process.
    ///
    /// # Errors
    /// If a part of the scenario has no real counterpart.
    pub fn new(mut ready: ValidScenario, era: Era, seed: u64) -> Result<ConfirmedCase, Problem> {
        support::check(&ready, &era).map_err(|found| ready.place(found))?;
        add_settling(&mut ready);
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

    /// Returns a hash of the cluster and of the steps that do more than print. It tells whether a recorded result is
    /// that of today's file.
    pub fn fingerprint(&self) -> String {
        let scenario = self.ready.scenario();
        let steps = Vec::from_iter(scenario.steps.iter().filter(|step| !only_prints(step.bare())));
        format!("{:016x}", fingerprint::of_steps(&scenario.cluster, &steps))
    }

    /// Plays the scenario on real Kafka.
    pub fn run(&self, kafka: RealKafka<'_>) -> Result<RealRun, Problem> {
        let millis = plan(&self.ready, &self.era).spec.epoch_millis;
        // The run begins at midnight, so that the logs of the nodes show its virtual time.
        let date = Date::from_millis(millis - millis % DAY_MILLIS);
        let start =
            Start { ready: &self.ready, era: &self.era, seed: self.seed, date, simulation: &self.simulation };
        // The last step is the wait for messages in flight, which is not in the file.
        let on_progress = &|progress| match progress {
            Progress::Step { number, of, at } => {
                (kafka.on_progress)(Progress::Step { number: number.min(of - 1), of: of - 1, at })
            }
            other => (kafka.on_progress)(other),
        };
        let kafka = RealKafka { on_progress, ..kafka };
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
                "the counts of a workload depend on timing, so the failed sends must agree roughly, and the others \
                 must only both be zero or both not"
                    .to_owned(),
            );
        }
        limits.extend(self.effect_of_seeds(&real.facts));
        limits
    }

    /// Says whether Trial's own result depends on timing, if the real run has another one.
    fn effect_of_seeds(&self, real: &Facts) -> Option<String> {
        if self.is_same_result(self.simulated(), real) {
            return None;
        }
        let mut changed = 0;
        for seed in (1..=OTHER_SEEDS).map(|distance| self.seed.wrapping_add(distance)) {
            let mut other = Simulation::run(&self.ready, &self.era, seed, LONGEST_RUN).ok()?.facts;
            // A violation adds rows, and all runs must be compared in the same ones.
            other.violated.clone_from(&self.simulated().violated);
            if self.is_same_result(&other, real) {
                return Some(format!(
                    "the scenario has a race: with --seed {seed}, Trial has this result of real Kafka"
                ));
            }
            changed += u64::from(!self.is_same_result(self.simulated(), &other));
        }
        if changed == 0 {
            return Some(format!("Trial has the same result with {OTHER_SEEDS} other seeds"));
        }
        Some(format!(
            "Trial's result changes with {changed} of {OTHER_SEEDS} other seeds, but never to that of real Kafka"
        ))
    }

    /// Returns whether Trial's run of another scenario has the same rows, so that the comparison cannot tell the two
    /// apart.
    pub fn has_same_rows_as(&self, mut other: ValidScenario, era: &Era) -> bool {
        add_settling(&mut other);
        let Ok(mut facts) = Simulation::run(&other, era, self.seed, LONGEST_RUN).map(|run| run.facts) else {
            return false;
        };
        facts.violated.clone_from(&self.simulated().violated);
        self.is_same_result(self.simulated(), &facts)
    }

    fn is_same_result(&self, simulated: &Facts, other: &Facts) -> bool {
        let stops = [simulated, other].map(|facts| facts.not_reached.as_ref().map(|step| &step.place));
        stops[0] == stops[1]
            && compare(&self.ready, simulated, other).iter().all(|row| row.agrees != Some(false))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The follower needs more or less than `wait` to fetch the record, depending on the jitter.
    fn case(wait: &str) -> ConfirmedCase {
        let scenario = serde_json::json!({
            "format": 3, "title": "t", "verdicts": { "2.8": "holds" },
            "cluster": { "brokers": 2, "network": { "jitter": "20ms" }, "topics": { "t": { "assignment": [[0, 1]] } } },
            "steps": [
                { "produce": { "to": "t-0", "value": "m1" } }, { "run_until": { "acked": "m1" } }, { "run_for": "1s" },
                { "produce": { "to": "t-0", "value": "m2" } }, { "run_for": wait }, { "kill": "broker-1" },
                { "run_for": "1s" }
            ]
        });
        let ready = validate(parse(Source::of("t.json", &scenario.to_string())).unwrap(), None, &[]).unwrap();
        ConfirmedCase::new(ready, Era::parse("2.8").unwrap(), 0).unwrap()
    }

    #[test]
    fn a_difference_is_called_a_race_only_if_another_seed_has_the_real_result() {
        let not_replicated = case("1us").simulation.facts;
        let racing = case("20ms");
        assert_eq!(racing.effect_of_seeds(racing.simulated()), None);
        assert!(racing.effect_of_seeds(&not_replicated).unwrap().contains("has a race"));
        assert!(racing.effect_of_seeds(&Facts::default()).unwrap().contains("never to that of real Kafka"));
        assert!(case("1s").effect_of_seeds(&not_replicated).unwrap().contains("has the same result"));
    }
}
