//! One run of `trial test`: a cluster with the user's command, and what it has shown.

use crate::cli::served::with_service;
use crate::serve::chaos::{Fault, Faults, Profile};
use crate::serve::program::{Program, last_lines};
use crate::serve::security::Security;
use crate::serve::session::file::{Ending, SessionFile};
use crate::serve::session::journal::Journal;
use crate::serve::session::lift::lift;
use crate::serve::session::service::life::Explanation;
use crate::serve::session::service::{Kind, ServiceFailure};
use crate::serve::session::verdict::Verdict;
use crate::serve::session::{Setup, Snapshot};
use crate::serve::{self, Caveat, Clock, Command, Event, Options, Stopped};
use kafka::time::Micros;
use serde_json::{Value, json};
use simulator::base::nodes::is_feeder;
use simulator::observers::trace::layout::{counted, harmless};
use simulator::scenarios::file::Scenario;
use simulator::scenarios::parse::parse;
use simulator::scenarios::problem::Problem;
use simulator::scenarios::run::RunResult;
use simulator::scenarios::source::Source;
use simulator::scenarios::step::{Service, Step};
use simulator::scenarios::text::write::write;
use simulator::scenarios::words::{Span, Table};
use simulator::search::jobs;
use simulator::search::why::causes::causes;
use simulator::search::why::failure::Failure as KafkaFailure;
use simulator::simulation::incidents::{Incident, What};
use simulator::simulation::instances::InstanceId;
use std::ffi::OsString;
use std::net::Ipv4Addr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

/// The size in bytes at which the recording of a run stops.
const LARGEST_SESSION: u64 = 1 << 30;

/// The number of lines at the end of an instance's output that a message shows.
const LAST_LINES: usize = 12;

/// The failures of a session that are the result of the application or of its settings, and not of a flaw of Kafka.
const OF_THE_USER: [&str; 4] = ["at-least-once", "acks=0", "acks=1", "unclean-election"];

const FATAL_ERRORS: &str = "the faults included errors that a client may not retry; for a test that does not \
    handle them, use `--chaos everything`";

/// The most failures of Kafka in one run whose cause is searched.
const MOST_FLAWS: usize = 3;

/// What every run of one `trial test` has in common.
pub struct Subject<'a> {
    pub setup: Setup,
    pub security: Security,
    pub profile: Profile,
    pub clock: Clock,
    pub command: &'a [OsString],
    /// The memory limit in bytes.
    pub memory: u64,
}

/// A run that has ended by itself.
pub struct Run {
    pub setup: Setup,
    /// Has the session file and the instances' output.
    pub program: Program,
    /// The cluster that has failed, or else the last one. Only a test that resets the cluster has several.
    pub snapshot: Snapshot,
    cluster: usize,
    pub was_reset: bool,
    pub verdict: Verdict,
    /// The random faults of that cluster.
    pub faults: Vec<Fault>,
    /// The number of random faults in all clusters.
    fault_count: u64,
    pub warnings: Vec<String>,
    pub caveats: Vec<Caveat>,
    /// The hash and the duration of all clusters together.
    pub hash: u64,
    virtual_ms: u64,
    pub took: Duration,
}

/// How a run has failed. Two runs with the same value count as having the same failure.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Failure {
    Service(Kind),
    /// A step has failed, or the application's reports show a failure.
    Other,
}

impl Subject<'_> {
    /// Returns the session of a seed with random faults.
    pub fn of_seed(&self, seed: u64) -> Result<Setup, Problem> {
        // With the clients' default timeouts, a group waits for 45 s after a kill, and later faults would find no
        // traffic. So only every fourth seed waits.
        let expires = self.profile != Profile::None && seed % 4 != 3;
        let change = |service: Option<Service>| {
            Ok(service
                .map(|it| Service { expire_on_exit: it.expire_on_exit || expires && it.is_fed(), ..it }))
        };
        Ok(Setup {
            scenario: with_service(Arc::clone(&self.setup.scenario), change)?,
            seed,
            ..self.setup.clone()
        })
    }

    /// Runs a session. Returns `None` if it was cancelled.
    pub fn run(
        &self,
        setup: Setup,
        profile: Profile,
        is_cancelled: &dyn Fn() -> bool,
    ) -> Result<Option<Run>, Problem> {
        let (ready, mut program) = (setup.validate()?, Program::new(self.command, setup.seed, true)?);
        let options = Options {
            listen: Ipv4Addr::LOCALHOST.into(),
            port: None,
            advertise: None,
            token: None,
            security: &self.security,
            memory: self.memory,
            record: Some((program.temporary_file("session"), LARGEST_SESSION)),
            command: Command::Instances(&program),
            clock: self.clock,
            chaos: Faults::new(profile, (setup.seed, self.clock), &ready, &setup.era)?,
            is_cancelled: Some(is_cancelled),
        };
        let (mut warnings, mut clusters, mut fault_count) = (Vec::new(), 0, 0);
        let (mut caveats, mut hash, mut virtual_ms) = (Vec::new(), 0u64, 0);
        let mut kept: Option<(Snapshot, Verdict, Vec<Fault>, usize)> = None;
        let mut on_event = |event: Event<'_>| match event {
            Event::Ready { .. } => {}
            Event::Warning(warning) => warnings.push(warning),
            Event::Caveat(caveat) => caveats.push(caveat),
            Event::Ended { snapshot, faults, .. } => {
                hash = hash.rotate_left(7) ^ snapshot.result.hash;
                virtual_ms += snapshot.result.ended.millis();
                (clusters, fault_count) = (clusters + 1, fault_count + faults.len() as u64);
                if kept.as_ref().is_none_or(|(snapshot, verdict, ..)| failure(snapshot, verdict).is_none()) {
                    let verdict = Verdict::of(&snapshot);
                    kept = Some((*snapshot, verdict, faults, clusters - 1));
                }
            }
        };
        let brokers = crate::cli::served::brokers_of(&ready);
        let (stopped, took) = jobs::timed(|| serve::serve(setup.clone(), &brokers, &options, &mut on_event));
        program.remove_data();
        program.hide_passwords(&self.security.users)?;
        Ok(match (stopped?, kept) {
            (Stopped::Service, Some((snapshot, verdict, faults, cluster))) => {
                if fault_count == 0 && profile != Profile::None && failure(&snapshot, &verdict).is_none() {
                    warnings.push(
                        "no random fault was injected; the first comes a few seconds after the first request"
                            .to_owned(),
                    );
                }
                let was_reset = clusters > 1;
                Some(Run {
                    setup,
                    program,
                    snapshot,
                    cluster,
                    was_reset,
                    verdict,
                    faults,
                    fault_count,
                    warnings,
                    caveats,
                    hash,
                    virtual_ms,
                    took,
                })
            }
            _ => None,
        })
    }
}

/// Returns the guarantees that Kafka itself has broken in a run.
fn kafka_failures(result: &RunResult) -> Vec<KafkaFailure> {
    KafkaFailure::all(result).into_iter().filter(|failure| !OF_THE_USER.contains(&failure.name())).collect()
}

/// Returns how a run has failed. What happened to records does not count if Kafka has broken a guarantee of its own.
fn failure(snapshot: &Snapshot, verdict: &Verdict) -> Option<Failure> {
    let result = &snapshot.result;
    let is_judged = kafka_failures(result).is_empty();
    let is_of_process =
        |kind| matches!(kind, Kind::NeverConnected | Kind::KeepsCrashing | Kind::CommandFailed);
    let mut kinds =
        verdict.service().into_iter().flat_map(|service| &service.failures).map(|failure| failure.kind);
    let has_other = !result.not_reached.is_empty() || is_judged && !verdict.is_ok();
    kinds
        .find(|kind| is_judged || is_of_process(*kind))
        .map(Failure::Service)
        .or(has_other.then_some(Failure::Other))
}

impl Run {
    pub fn failure(&self) -> Option<Failure> {
        failure(&self.snapshot, &self.verdict)
    }

    fn service_failure(&self) -> Option<&ServiceFailure> {
        self.verdict.service()?.failures.iter().find(|one| Some(Failure::Service(one.kind)) == self.failure())
    }

    pub fn session_file(&self) -> PathBuf {
        self.program.temporary_file("session")
    }

    /// Returns the recorded inputs, unless the recording is incomplete.
    fn journal(&self) -> Option<Journal> {
        let recorded =
            SessionFile::read(&self.session_file()).ok()?.clusters.into_iter().nth(self.cluster)?;
        matches!(recorded.ending, Ending::Complete(_)).then_some(recorded.journal)
    }

    /// Returns what the run has shown.
    pub fn report(&self) -> Report {
        let (result, mut lines) = (&self.snapshot.result, Vec::new());
        let (service, broken) = (self.verdict.service(), kafka_failures(result));
        let mut explanation = None;
        let headline = match (self.service_failure(), self.failure()) {
            (Some(failure), _) => {
                explanation =
                    self.journal().and_then(|journal| Explanation::of(failure, &journal, &result.world).ok());
                lines.extend(explanation.iter().flat_map(Explanation::lines));
                lines.extend(self.output(failure));
                lines.extend(self.has_fatal_errors(failure).then(|| FATAL_ERRORS.to_owned()));
                let others = service
                    .iter()
                    .flat_map(|it| &it.failures)
                    .filter(|other| other.message != failure.message);
                lines.extend(others.map(|other| format!("also: {}", other.message)));
                failure.message.clone()
            }
            (None, Some(_)) => self.verdict.lines().swap_remove(0).trim_end_matches(':').to_owned(),
            (None, None) => self.totals(!broken.is_empty()),
        };
        match (self.service_failure(), self.failure()) {
            (None, Some(_)) => lines.extend(self.verdict.lines().into_iter().skip(1)),
            _ => {
                lines.extend(self.verdict.damage());
                lines.extend(service.iter().flat_map(|it| it.notes()).cloned());
            }
        }
        if self.failure().is_some() {
            let cluster =
                format!("this is the verdict of cluster {}; each `/reset` begins another", self.cluster + 1);
            lines.extend(self.was_reset.then_some(cluster));
            let caveat = self.caveats.iter().find(|caveat| !caveat.is_minor);
            lines
                .extend(caveat.map(|it| format!("`--clock real` shows whether it matters that {}", it.text)));
        }
        lines.extend(broken.iter().take(MOST_FLAWS).map(|failure| self.flaw(failure)));
        lines.extend(self.warnings.iter().map(|warning| format!("warning: {warning}")));
        let data = json!({
            "seed": self.setup.seed,
            "ok": self.failure().is_none(),
            "hash": format!("{:016x}", self.hash),
            "virtual_ms": self.virtual_ms,
            "era": result.era.to_string(),
            "faults": self.fault_count,
            "summary": headline,
            "details": lines,
            "explanation": explanation,
            "kafka_failures": broken.iter().map(KafkaFailure::name).collect::<Vec<_>>(),
            "caveats": self.caveats.iter().map(|caveat| &caveat.text).collect::<Vec<_>>(),
            "verdict": self.verdict,
        });
        let lines = lines.iter().map(|line| harmless(line).into_owned()).collect();
        Report { headline: harmless(&headline).into_owned(), lines, explanation, data }
    }

    /// Returns what a run without a failure has checked.
    fn totals(&self, has_kafka_failed: bool) -> String {
        let (world, service) = (&self.snapshot.result.world, self.verdict.service());
        let mut clauses = match service.filter(|service| has_kafka_failed && !service.failures.is_empty()) {
            Some(service) => {
                vec![format!("not judged, because Kafka broke a guarantee: {}", service.failures[0].message)]
            }
            None if !world.checks.has_external_requests() => {
                vec!["not judged: the command sent no request".to_owned()]
            }
            None => service.map_or(Vec::new(), |service| service.totals()),
        };
        if has_kafka_failed && service.is_none_or(|service| service.failures.is_empty()) {
            clauses.insert(0, "Kafka broke a guarantee".to_owned());
        }
        if self.fault_count > 0
            || self.snapshot.ready.scenario().service().is_some_and(|it| it.chaos.as_deref() != Some("none"))
        {
            clauses.push(counted(self.fault_count, "random fault", "random faults"));
        }
        let missed = world.request_faults.never_applied() as u64;
        clauses.extend(
            (missed > 0)
                .then(|| format!("{} no matching request", counted(missed, "fault found", "faults found"))),
        );
        clauses.join("; ")
    }

    /// Returns whether a test has failed after a random fault that its client library may not have absorbed.
    fn has_fatal_errors(&self, failure: &ServiceFailure) -> bool {
        let is_fatal = |incident: &Incident| match incident.what {
            What::Refused { error, .. } => !error.is_retriable(),
            What::Evicted { .. } | What::Fenced { .. } | What::TimedOut { .. } => true,
            _ => false,
        };
        failure.kind == Kind::CommandFailed
            && !self.faults.is_empty()
            && self.snapshot.result.world.incidents.iter().any(is_fatal)
    }

    /// Returns the end of the output of the instances that may show the cause of a failure.
    fn output(&self, failure: &ServiceFailure) -> Vec<String> {
        let instances = match (failure.instance, failure.kind) {
            (Some(instance), _) => vec![instance],
            (None, Kind::Behind | Kind::NotJudged) => self.program.instances().collect(),
            _ => Vec::new(),
        };
        let of = |instance: InstanceId| {
            let who = if failure.kind == Kind::CommandFailed {
                "the command".to_owned()
            } else {
                instance.to_string()
            };
            let lines = last_lines(&self.program.output_of(instance), LAST_LINES);
            let heading = if lines.is_empty() {
                format!("{who} printed nothing")
            } else {
                format!("the output of {who} ends with:")
            };
            [heading]
                .into_iter()
                .chain(lines.into_iter().map(|line| format!("| {}", line.replace('\t', "    "))))
        };
        instances.into_iter().flat_map(of).collect()
    }

    /// Returns a line that says which flaw of Kafka has caused `failure`, as far as a scenario can show it.
    fn flaw(&self, failure: &KafkaFailure) -> String {
        let name = failure.name();
        if matches!(failure, KafkaFailure::Loses(_)) {
            return format!("{name}: Kafka allows this loss, so it is not the service's failure");
        }
        let names = |result: &RunResult| KafkaFailure::all(result).iter().map(KafkaFailure::name).collect();
        let case = self.journal().and_then(|journal| lift(&journal, failure).ok());
        let attribution = case.map(|case| causes(&case, &[name], &names));
        let causes = attribution
            .iter()
            .flat_map(|it| it.causes())
            .map(|it| format!("{} ({})", it.name(), it.source()));
        match causes.collect::<Vec<_>>().join(", ") {
            known if known.is_empty() => {
                format!(
                    "{name}: this is Kafka's failure and not the service's; Trial could not name its cause"
                )
            }
            known => format!("{name}: this is a known flaw of Kafka and not the service's: {known}"),
        }
    }

    /// Returns a session that has this run's cluster and service, and `faults` as steps. With `is_short`, the feed
    /// ends soon after the last fault.
    pub fn with_faults(&self, faults: &[Fault], is_short: bool) -> Result<Setup, Problem> {
        let mut scenario = Scenario::clone(self.snapshot.ready.scenario());
        scenario.cluster.clients.0.retain(|(name, _)| !is_feeder(name));
        let wait = |span: Micros| json!({ "run_for": Span(span).to_string() });
        let mut steps = Vec::new();
        for fault in faults {
            // A fault can be in the list several times, and each of its steps needs a name of its own.
            let name = format!("fault-{}", scenario.steps.len() + steps.len());
            steps.push(wait(fault.pause));
            steps.extend(fault.steps.iter().cloned().map(|step| renamed(step, &name)));
        }
        let text = json!({ "format": 2, "title": "faults", "cluster": { "brokers": 1 }, "steps": steps, "verdicts": {} });
        scenario.steps.extend(parse(Source::of("faults", &text.to_string()))?.scenario.steps.iter().cloned());
        let waits = scenario
            .steps
            .iter()
            .filter_map(|step| if let Step::RunFor(span) = step { Some(span.0.0) } else { None });
        // A consumer that commits automatically does so every 5 s, and a fault may wait for that request.
        let needed = Micros(waits.sum::<u64>().next_multiple_of(1_000_000) + 8_000_000);
        for step in &mut scenario.steps {
            if let Step::Service(service) = step.bare_mut() {
                service.chaos = Some(Profile::None.name().to_owned());
                service.span = if is_short && service.is_fed() { Some(Span(needed)) } else { service.span };
            }
        }
        let (seed, release) = (self.setup.seed, self.setup.era.release.to_string());
        let verdicts = Table(vec![(release, simulator::scenarios::file::Verdict::default())]);
        let title = format!("The faults under which a program failed in `trial test` with seed {seed}");
        let about = vec![
            "Run this file with: trial test FILE -- COMMAND".to_owned(),
            "`verdicts` names the release, and is about Kafka's own guarantees.".to_owned(),
        ];
        let text = write(&Scenario {
            title,
            about,
            seed: Some(seed),
            verdicts,
            told: None,
            trace: None,
            ..scenario
        });
        Ok(Setup { scenario: Source::of("the saved scenario", &text), set: Vec::new(), ..self.setup.clone() })
    }
}

/// Replaces the name that a step gives itself or releases.
fn renamed(mut step: Value, name: &str) -> Value {
    for (verb, argument) in step.as_object_mut().into_iter().flatten() {
        let own = if verb == "release" { Some(argument) } else { argument.get_mut("as") };
        own.into_iter().for_each(|own| *own = name.into());
    }
    step
}

/// What a run has shown, for a reader and for a program.
pub struct Report {
    pub headline: String,
    pub lines: Vec<String>,
    pub explanation: Option<Explanation>,
    pub data: Value,
}
