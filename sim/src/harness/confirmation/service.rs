//! Runs the user's programs with the faults of a file on both kinds of cluster, and compares how they fail.

use super::comparison::Row;
use crate::harness::checks::failure::{Kind, ServiceFailure};
use crate::harness::checks::{Judged, SeedFailure, SeedOutcome};
use crate::harness::explain::{FailureReport, marks_for};
use crate::harness::real::{Account, RealKafka, support};
use crate::harness::run::{Calls, Control, FinishedRun, run, run_on_real_kafka};
use crate::harness::run_history::{ClusterHistory, RunHistory};
use crate::harness::schedules::{Chaos, Profile, Schedule};
use crate::harness::seeds::{SeedSearch, WithoutFaults};
use crate::host::Concern;
use kafka::era::Era;
use simulator::base::facts;
use simulator::base::real_programs::incident::{Incident, Moment, What};
use simulator::language::syntax::problem::Problem;
use std::path::Path;

/// The most faults of one run that are listed.
const MOST_FAULTS: usize = 10;

const ENDED_EARLY: &str = "the real run ended when the service had finished its input and its output was overdue; only \
    the run in Trial has waited for the whole time";

const KAFKA_HAS_FAILED: &str = "in Trial, Kafka broke a guarantee, and the affected records were not judged";

/// One run, as it is compared.
struct Side {
    run: FinishedRun,
    judged: Judged,
}

/// A file for the user's programs, with their run on the simulated cluster.
pub(crate) struct ServiceCase<'a> {
    search: &'a SeedSearch<'a>,
    calm: WithoutFaults,
    simulated: Side,
}

/// Of several seeds, the one with the first of these results is reported.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Agreement {
    SameFailure,
    BothPass,
    /// The programs fail on real Kafka in a way in which they do not in Trial.
    OtherFailure,
    FailsOnlyInTrial,
    /// One of the runs says nothing about the programs, for this reason.
    NotJudged(String),
}

/// The result of one seed on real Kafka.
pub(crate) struct ServiceComparison {
    pub seed: u64,
    pub hash: u64,
    pub agreement: Agreement,
    pub rows: Vec<Row>,
    /// The errors that the relay has given in place of a broker.
    pub injected: Vec<String>,
    /// The lines that explain the failure on real Kafka.
    pub explanation: Vec<String>,
    pub account: Account,
}

impl<'a> ServiceCase<'a> {
    /// Refuses a file that real Kafka cannot play. This starts no process.
    pub fn check(search: &SeedSearch<'_>) -> Result<(), Problem> {
        let ready = search.plan.setup.validate()?;
        if search.chaos.profile != Profile::None {
            let problem =
                Problem::new(format!("`trial test` would add random faults to {}", ready.parsed.source.name));
            let help = r#"give a file that `trial test` has saved, or one with a `service` step that has "chaos": "none""#;
            return Err(problem.help(help));
        }
        support::check(&ready, &search.plan.setup.era).map_err(|found| ready.place(found))
    }

    /// Runs the programs on the simulated cluster. Returns `None` if that was cancelled.
    pub fn new(search: &'a SeedSearch<'a>) -> Result<Option<ServiceCase<'a>>, Problem> {
        let is_cancelled = || search.is_interrupted();
        let Some(calm) = WithoutFaults::new(&search.plan, &search.pool(2), &is_cancelled)? else {
            return Ok(None);
        };
        let seed = search.seeds.first;
        let schedule = Schedule::random(&Chaos::NONE, seed);
        let ran = run(
            &search.plan,
            &schedule,
            seed,
            &calm.groundwork,
            Calls::Untraced,
            Control::until(&is_cancelled),
        )?;
        Ok(ran.map(|run| ServiceCase { search, calm, simulated: Side::of(run) }))
    }

    /// Returns why the simulated run leaves nothing to compare.
    pub fn why_not_judged(&self) -> Option<String> {
        self.simulated.why_not_judged()
    }

    pub fn fails_in_trial(&self) -> bool {
        self.simulated.judged.outcome.is_failure()
    }

    /// Runs the programs on real Kafka. Returns `None` if that was cancelled.
    pub fn compare(&self, seed: u64, kafka: RealKafka<'_>) -> Result<Option<ServiceComparison>, Problem> {
        let Some((run, mut account)) =
            run_on_real_kafka(&self.search.plan, seed, &self.calm.groundwork, kafka, &|history| {
                self.may_end(history)
            })?
        else {
            return Ok(None);
        };
        if let Some(directory) = kafka.keep {
            save_output(&run, directory)?;
        }
        let doubts =
            run.history.caveats.iter().filter(|it| matches!(it.concern, Concern::Repeat | Concern::RealData));
        account.doubts.extend(doubts.map(|caveat| caveat.text.clone()));
        account.notes.extend_from_slice(&run.history.warnings);
        if run.is_cut_short {
            account.notes.push(ENDED_EARLY.to_owned());
        }
        if !self.simulated.cluster().kafka_failures.is_empty() {
            account.notes.push(KAFKA_HAS_FAILED.to_owned());
        }
        let real = Side::of(run);
        let agreement = self.agreement(&real);
        let rows = self.rows(&real, &agreement);
        let explanation = real.report().split_lines().0.to_vec();
        let hash = real.run.history.hash();
        Ok(Some(ServiceComparison {
            seed,
            hash,
            agreement,
            rows,
            injected: real.injected(),
            explanation,
            account,
        }))
    }

    /// Returns whether a real run whose output is overdue ends at once, because the long wait takes minutes there. A
    /// service that has input left often recovers, so its run goes on.
    fn may_end(&self, history: &RunHistory) -> bool {
        let outcome = Judged::of(history).outcome;
        let has_finished_input = matches!(
            outcome,
            SeedOutcome::Failed(SeedFailure::Service(Kind::Lost | Kind::Differs | Kind::CheckFailed))
        );
        has_finished_input && outcome == self.simulated.judged.outcome
    }

    fn agreement(&self, real: &Side) -> Agreement {
        let simulated = &self.simulated;
        if let Some(why) = real.why_not_judged() {
            return Agreement::NotJudged(why);
        }
        let has_missed_step =
            real.cluster().missed_steps.iter().any(|place| !simulated.cluster().missed_steps.contains(place));
        match (simulated.kinds().first(), real.kinds()) {
            (Some(first), all) if all.contains(first) => Agreement::SameFailure,
            (_, all) if !all.is_empty() => Agreement::OtherFailure,
            // A program that has not met a fault has not survived it.
            _ if real.cluster().applied_faults < simulated.cluster().applied_faults => {
                Agreement::NotJudged("a fault has found its message only in Trial".to_owned())
            }
            _ if has_missed_step => Agreement::NotJudged("a step has had an effect only in Trial".to_owned()),
            (Some(_), _) => Agreement::FailsOnlyInTrial,
            (None, _) => Agreement::BothPass,
        }
    }

    fn rows(&self, real: &Side, agreement: &Agreement) -> Vec<Row> {
        let agrees = match agreement {
            Agreement::SameFailure | Agreement::BothPass => Some(true),
            Agreement::OtherFailure | Agreement::FailsOnlyInTrial => Some(false),
            Agreement::NotJudged(_) => None,
        };
        let row = |subject: String, cell: &dyn Fn(&Side) -> String, agrees| Row {
            subject,
            trial: cell(&self.simulated),
            kafka: cell(real),
            agrees,
        };
        let mut rows = rows_of_faults(&self.simulated.faults(), &real.faults());
        let mut kinds = Vec::new();
        for kind in [self.simulated.kinds(), real.kinds()].concat() {
            if !kinds.contains(&kind) {
                // The first failure decides. Others may depend on timing.
                rows.push(row(
                    kind.name(),
                    &|side| side.failure_in_words(&kind),
                    agrees.filter(|_| kinds.is_empty()),
                ));
                kinds.push(kind);
            }
        }
        if kinds.is_empty() {
            rows.push(row("result".to_owned(), &Side::result, agrees));
        }
        rows
    }
}

/// What two runs must have in common to fail in the same way. Their records may differ.
#[derive(Clone, PartialEq, Eq)]
enum FailureKind {
    OfService { kind: Kind, expectation: Option<String> },
    ReusedSequence,
}

impl FailureKind {
    fn of(failure: &ServiceFailure) -> FailureKind {
        FailureKind::OfService { kind: failure.kind, expectation: failure.expectation.clone() }
    }

    fn name(&self) -> String {
        match self {
            FailureKind::OfService { kind, .. } => {
                serde_json::json!(kind).as_str().expect("a kind is a word").to_owned()
            }
            FailureKind::ReusedSequence => "reused-sequence".to_owned(),
        }
    }
}

impl Side {
    fn of(run: FinishedRun) -> Side {
        Side { judged: Judged::of(&run.history), run }
    }

    fn cluster(&self) -> &ClusterHistory {
        &self.run.history.clusters[self.judged.cluster]
    }

    fn report(&self) -> FailureReport {
        FailureReport::of(&self.run.history, &self.judged, false)
    }

    fn result(&self) -> String {
        if self.why_not_judged().is_some() { "not judged".to_owned() } else { "passed".to_owned() }
    }

    fn failures(&self) -> impl Iterator<Item = &ServiceFailure> {
        self.judged.verdict.service.iter().flat_map(|service| &service.failures)
    }

    /// Returns the ways in which the run has failed, the most specific first.
    fn kinds(&self) -> Vec<FailureKind> {
        let reused =
            (self.cluster().audit.records.dropped_as_duplicates > 0).then_some(FailureKind::ReusedSequence);
        reused
            .into_iter()
            .chain(self.failures().filter(|it| it.kind != Kind::NotJudged).map(FailureKind::of))
            .collect()
    }

    fn why_not_judged(&self) -> Option<String> {
        let says_nothing = match self.judged.outcome {
            SeedOutcome::Passed => false,
            SeedOutcome::NotJudged(_) | SeedOutcome::Failed(SeedFailure::Service(Kind::NeverConnected)) => {
                true
            }
            SeedOutcome::Failed(_) => self.kinds().is_empty(),
        };
        let failed_step = self.cluster().audit.failed_steps.first().cloned();
        failed_step.or_else(|| says_nothing.then(|| self.report().headline))
    }

    fn failure_in_words(&self, kind: &FailureKind) -> String {
        let words = if *kind == FailureKind::ReusedSequence {
            let lost = self.cluster().audit.records.lost.iter().find(|record| record.has_reused_sequence);
            lost.map(|it| {
                format!("{} in {}-{}", it.id.as_deref().unwrap_or("a record"), it.topic, it.partition)
            })
        } else {
            self.failures()
                .find(|failure| FailureKind::of(failure) == *kind)
                .map(|failure| failure.message.clone())
        };
        words.unwrap_or_else(|| "none".to_owned())
    }

    /// Returns the faults that have happened, in their order.
    fn faults(&self) -> Vec<String> {
        let cluster = self.cluster();
        let mut all = Vec::new();
        for incident in &cluster.incidents {
            let is_end_of_fault = matches!(incident.what, What::Resumed | What::Stopped(_));
            let is_timeout = matches!(incident.what, What::Evicted { .. } | What::TimedOut { .. });
            let mut together = cluster
                .incidents
                .iter()
                .filter(|it| (it.at, it.instance) == (incident.at, incident.instance));
            let follows_exit = is_timeout && together.any(|other| other.what.is_ending());
            if incident.what.is_fault() && !is_end_of_fault && !follows_exit {
                all.push((incident.at, in_few_words(incident, &cluster.era)));
            }
        }
        let steps = cluster.recording.iter().flat_map(|recording| recording.faults());
        all.extend(
            steps.filter(|fault| cluster.is_fault_of_cluster(fault)).map(|fault| (fault.at, fault.step)),
        );
        all.sort_by_key(|(at, _)| *at);
        let mut texts = Vec::from_iter(all.iter().take(MOST_FAULTS).map(|(_, text)| text.clone()));
        if all.len() > MOST_FAULTS {
            texts.push(format!("and {} more", all.len() - MOST_FAULTS));
        }
        texts
    }

    fn injected(&self) -> Vec<String> {
        let era = &self.cluster().era;
        let mut all = Vec::new();
        for incident in &self.cluster().incidents {
            if let What::Refused { api, error, .. } = incident.what {
                all.push(format!("{} for {}", error.name(era), api.name_in(era)));
            }
        }
        all.sort();
        all.dedup();
        all
    }
}

fn save_output(run: &FinishedRun, directory: &Path) -> Result<(), Problem> {
    for log in run.program.logs() {
        let marks = log.instance.map_or(Vec::new(), |instance| marks_for(instance, &run.history));
        let path = directory.join(format!("program.{}", log.name));
        let copied = run.program.copy_log(&log, &marks, &path);
        copied.map_err(|error| Problem::new(format!("{} cannot be written: {error}", path.display())))?;
    }
    Ok(())
}

/// The faults are only shown, because real Kafka needs a pause for some, and their order may differ.
fn rows_of_faults(trial: &[String], kafka: &[String]) -> Vec<Row> {
    let cell = |all: &[String], index: usize| match all.get(index) {
        Some(fault) => fault.clone(),
        None if index == 0 => "none".to_owned(),
        None => String::new(),
    };
    let row = |index| Row {
        subject: "fault".to_owned(),
        trial: cell(trial, index),
        kafka: cell(kafka, index),
        agrees: None,
    };
    (0..trial.len().max(kafka.len()).max(1)).map(row).collect()
}

fn in_few_words(incident: &Incident, era: &Era) -> String {
    let fault = match &incident.what {
        What::Killed | What::KilledAfterGrace => "kill",
        What::LostPower => "power failure",
        What::Terminated => "SIGTERM",
        What::Paused => "pause",
        What::Added => "new instance",
        What::Evicted { .. } => "eviction",
        What::Fenced { .. } => "fencing",
        What::TimedOut { .. } => "transaction timeout",
        What::Refused { api, error, .. } => {
            return format!("injected: {} for {}", error.name(era), api.name_in(era));
        }
        _ => return incident.text("a client", era),
    };
    match incident.moment {
        None => fault.to_owned(),
        Some(Moment { side: facts::Side::Request, api }) => format!("{fault} before {}", api.name_in(era)),
        Some(Moment { side: facts::Side::Response, api }) => format!("{fault} after {}", api.name_in(era)),
    }
}
