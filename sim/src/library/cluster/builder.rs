//! The builder with which a Rust test describes its cluster, and is run with each seed.

use super::driver::{Cluster, Ending};
use super::report::Report;
use super::setup::Setup;
use crate::library::aftermath::{Aftermath, Failed, failure_files};
use crate::library::seeds;
use serde_json::{Map, Value, json};
use simulator::observers::trace::layout::harmless;
use simulator::scenarios::problem::Problem;
use simulator::scenarios::run::driven::{DrivenRun, StepError, Tracking};
use std::collections::BTreeSet;
use std::fmt::Display;
use std::ops::Range;
use std::panic::{Location, resume_unwind};

/// A builder for a test that drives a cluster step by step. [`crate::cluster()`] creates it.
#[derive(Clone, Debug)]
#[must_use = "this test does not run until you call `check` or `try_check`"]
pub struct ClusterCheck {
    setup: Setup,
    seeds: Range<u64>,
    aftermath: Aftermath,
}

/// The reason why a check has not passed.
enum Stopped {
    BadInput(Problem),
    Run(Box<Report>),
}

impl ClusterCheck {
    pub(in crate::library) fn new(caller: &'static Location<'static>) -> ClusterCheck {
        ClusterCheck { setup: Setup::default(), seeds: 0..1, aftermath: Aftermath::new(caller) }
    }

    /// Sets the release: `2.8.1`, or `2.8` for the last 2.8.x. The default is the newest release with ZooKeeper (3.9).
    pub fn era(mut self, era: &str) -> Self {
        self.setup.era = Some(era.to_owned());
        self
    }

    /// Sets the number of brokers, which are called `broker-0`, `broker-1` and so on. The default is 3.
    pub fn brokers(self, count: u32) -> Self {
        self.with(json!({ "brokers": count }))
    }

    /// Adds a topic. Before the first step, each of its partitions has a leader and a full ISR.
    pub fn topic(self, name: &str, partitions: u32, replication_factor: u32) -> Self {
        let topic = json!({ "partitions": partitions, "replication-factor": replication_factor });
        self.with(json!({ "topics": { name: topic } }))
    }

    /// Adds a producer such as `producer-2`, or a consumer such as `consumer-1`, with these Kafka settings. A cluster
    /// that is given no producer has `producer-1`, with the defaults of its release.
    pub fn client(self, name: &str, settings: &[(&str, &str)]) -> Self {
        let settings: Map<String, Value> =
            settings.iter().map(|(setting, value)| ((*setting).to_owned(), json!(value))).collect();
        self.with(json!({ "clients": { name: settings } }))
    }

    /// Changes a setting wherever it applies, such as `min.insync.replicas` or `acks`. With a prefix, as in
    /// `orders.retention.ms` or `producer-1.acks`, it changes one topic, broker or client.
    pub fn set(mut self, setting: &str, value: &str) -> Self {
        self.setup.settings.push((setting.to_owned(), value.to_owned()));
        self
    }

    /// Adds any keys of a scenario file's `cluster`, as a JSON object: for example
    /// `{"topics": {"orders": {"assignment": [[0, 2, 1]]}}}`. They are merged with those of earlier calls.
    pub fn with(mut self, json: impl Display) -> Self {
        self.setup.parts.push(json.to_string());
        self
    }

    /// Overrides one rule. `trial eras --list` lists the rules.
    pub fn rule(mut self, rule: &str, value: &str) -> Self {
        self.setup.rules.push((rule.to_owned(), value.to_owned()));
        self
    }

    /// Also checks a property that Kafka does not promise with this release and these settings, such as
    /// `consumer-progress`.
    pub fn also_check(mut self, property: &str) -> Self {
        self.setup.also_check.push(property.to_owned());
        self
    }

    /// Allows steps without effect, such as a cut on which no message was sent. By default, such a step fails the test.
    /// Random faults usually need this.
    pub fn allow_no_effect(mut self) -> Self {
        self.setup.allows_no_effect = true;
        self
    }

    /// Sets the seeds. The default is only seed 0, with which latencies and timers have no random part.
    pub fn seeds(mut self, seeds: Range<u64>) -> Self {
        self.seeds = seeds;
        self
    }

    failure_files!();

    /// Calls `test` with a new cluster for each seed, until one run fails.
    ///
    /// # Panics
    /// If a run fails, or if the cluster is invalid. The panic is that of the test's assertion or step. The last
    /// events, the saved scenario and the command that repeats the seed are printed after it.
    #[track_caller]
    pub fn check(&self, mut test: impl FnMut(&mut Cluster<'_>)) {
        match self.run_seeds(&mut test) {
            Ok(_) => {}
            Err(Stopped::BadInput(problem)) => panic!("{problem}"),
            Err(Stopped::Run(report)) => match report.panic {
                Some(payload) => {
                    // The panic has already printed its message, with the line of the test.
                    eprintln!("\n{}", report.details);
                    resume_unwind(payload)
                }
                None => panic!("{}", report.finding),
            },
        }
    }

    /// Like [`ClusterCheck::check`], but returns the failure instead of panicking. If all runs pass, returns their
    /// number.
    ///
    /// # Errors
    /// Returns the first run that fails, after its scenario was written to a file. Also returns an error if a parameter
    /// that was set on this builder is invalid.
    pub fn try_check(&self, mut test: impl FnMut(&mut Cluster<'_>)) -> Result<u64, Failed> {
        self.run_seeds(&mut test).map_err(|stopped| match stopped {
            Stopped::BadInput(problem) => Failed::BadInput(Box::new(problem)),
            Stopped::Run(report) => Failed::Run(Box::new(report.finding)),
        })
    }

    fn run_seeds(&self, test: &mut dyn FnMut(&mut Cluster<'_>)) -> Result<u64, Stopped> {
        let bad_input = |problem: Problem| Stopped::BadInput(self.aftermath.bad_input(problem));
        let ready = self.setup.validate().map_err(bad_input)?;
        let seeds = seeds::asked_or(self.seeds.clone()).map_err(bad_input)?;
        let mut printed = BTreeSet::new();
        let mut print_once = |line: String| {
            if printed.insert(line.clone()) {
                eprintln!("trial: {}", harmless(&line));
            }
        };
        ready.warnings().into_iter().chain(ready.notes()).for_each(&mut print_once);
        let mut tracking = Tracking::default();
        let mut runs = 0;
        for seed in seeds {
            let run = DrivenRun::start(&ready, seed, tracking).map_err(|error| match error {
                StepError::Invalid(problem) => bad_input(problem),
                StepError::Unmet(unmet) => {
                    bad_input(Problem::new(format!("with seed {seed}, {}", unmet.what)))
                }
            })?;
            let mut cluster = Cluster::new(run);
            match cluster.run_test(test) {
                Ending::Passed { warnings } => warnings.into_iter().for_each(&mut print_once),
                Ending::Failed(failure) => {
                    return Err(Stopped::Run(Box::new(Report::new(&cluster, failure, &self.aftermath))));
                }
            }
            // The next seed probably needs the same, and need not execute its first steps twice then.
            tracking = cluster.run.tracking();
            runs += 1;
        }
        Ok(runs)
    }
}
