//! `trial replay`, `view`, `follow`, `why` and `shrink` for a session file of `trial test` or `trial serve --record`.

use super::Outcome;
use super::args::{Failing, Format, Replay, Shrink, Why};
use super::disks::Disks;
use super::out::Out;
use crate::harness::checks::Verdict;
use crate::harness::checks::failure::ServiceFailure;
use crate::harness::explain::{Explanation, Life};
use crate::harness::history::ClusterHistory;
use crate::harness::simulated::failure::SessionFailure;
use crate::harness::simulated::file::{Ending, Recorded, SessionFile, is_session};
use crate::harness::simulated::journal::{Journal, Observer};
use crate::harness::simulated::lift::{NotLifted, lift};
use crate::harness::simulated::replay::Replayed;
use crate::harness::simulated::shrink::Part;
use crate::harness::simulated::{self, Snapshot};
use serde_json::json;
use simulator::observers::trace::Zoom;
use simulator::observers::trace::layout::{PAGE, counted, harmless, wrapped};
use simulator::observers::trace::recorder::Recorder;
use simulator::scenarios::problem::Problem;
use simulator::scenarios::report;
use simulator::scenarios::run::RunResult;
use simulator::search::jobs::Watch;
use simulator::search::why::case::Case;
use simulator::search::why::failure::Failure;
use simulator::search::why::report::{data as why_data, event_data, event_lines};
use simulator::simulation::World;
use std::path::{Path, PathBuf};

/// A session file, and the cluster that the user has selected.
pub struct Session {
    path: PathBuf,
    file: SessionFile,
    /// The index of the cluster that `--cluster` names.
    selected: Option<usize>,
}

impl Session {
    /// Reads the session file that the command-line arguments `what` name. Returns `None` if they name no session file.
    /// `others` lists the options that are invalid with a session file, and whether the user gave each.
    pub fn open(
        what: &[String],
        cluster: Option<u64>,
        others: &[(&str, bool)],
    ) -> Result<Option<Session>, Problem> {
        let path = Path::new(&what[0]);
        let name = path.display();
        if !is_session(path) {
            return match cluster {
                None => Ok(None),
                Some(_) => Err(only_for_sessions("--cluster", what)),
            };
        }
        if let Some((option, _)) = others.iter().find(|(_, is_given)| *is_given) {
            return Err(Problem::new(format!(
                "{name} is a session file, to which `{option}` does not apply"
            )));
        }
        if what.len() > 1 {
            return Err(Problem::new(format!("expected one session file, but `{}` follows {name}", what[1])));
        }
        let file = SessionFile::read(path)?;
        let count = file.clusters.len() as u64;
        if let Some(number) = cluster.filter(|number| *number > count) {
            let count = counted(count, "cluster", "clusters");
            return Err(Problem::new(format!("`--cluster {number}`: {name} has only {count}")));
        }
        Ok(Some(Session { path: path.to_owned(), file, selected: cluster.map(|number| number as usize - 1) }))
    }

    /// Opens the session that `trial shrink` or `trial why` is given, if it is given one.
    pub fn of_failing(failing: &Failing) -> Result<Option<Session>, Problem> {
        let others = [
            ("--era", failing.which.era.is_some()),
            ("--seed", failing.which.seed.is_some()),
            ("--rule", !failing.overrides.rule.is_empty()),
        ];
        Session::open(&failing.what, failing.cluster, &others)
    }

    /// Replays one cluster, and warns if its recording is incomplete.
    fn replay_cluster(
        &self,
        index: usize,
        prepare: &dyn Fn(&mut World),
        observer: Observer<'_>,
        out: &Out,
    ) -> Result<Replayed, Problem> {
        let name = self.path.display();
        let cluster = &self.file.clusters[index];
        let replayed =
            cluster.replay(prepare, observer).map_err(|problem| problem.help(format!("in {name}")))?;
        let reason = match cluster.ending {
            Ending::Complete(_) => return Ok(replayed),
            Ending::Limit => "recording stopped at the size limit",
            Ending::Cut => "the file is cut off, for example because the server was killed",
        };
        let end = replayed.snapshot.result.virtual_millis();
        out.error(&format!(
            "warning: {name}: {reason}. The replay ends at its last whole entry, at {end} ms\n"
        ));
        Ok(replayed)
    }

    /// Describes where a replay differs from the recording, if it does.
    fn difference(&self, replayed: &Replayed) -> Option<String> {
        let difference = replayed.difference.as_ref()?;
        if self.is_of_this_version() {
            return Some(difference.to_string());
        }
        let version = &self.file.version;
        Some(format!(
            "the hash is not the recorded one, because Trial {version} recorded the session: {difference}. Replay \
             it with that version for the same responses"
        ))
    }

    fn is_of_this_version(&self) -> bool {
        self.file.version == env!("CARGO_PKG_VERSION")
    }

    /// Replays the selected cluster, or else the first that has the failure `asked` or any failure, or else the last.
    fn replay_one(
        &self,
        asked: Option<&str>,
        prepare: &dyn Fn(&mut World),
        observer: Observer<'_>,
        out: &Out,
    ) -> Result<(&Recorded, Snapshot), Problem> {
        let clusters = &self.file.clusters;
        let fails = |cluster: &Recorded| {
            let snapshot = cluster.journal.replay(&|_| ());
            snapshot.is_ok_and(|snapshot| SessionFailure::of(&snapshot.result, asked).is_ok())
        };
        let last = clusters.len() - 1;
        let is_not_ok = |cluster: &Recorded| {
            cluster.journal.replay(&|_| ()).is_ok_and(|snapshot| !Verdict::of(&snapshot.history()).is_ok)
        };
        let first_failing =
            || clusters.iter().position(fails).or_else(|| clusters.iter().position(is_not_ok));
        let index = self.selected.or_else(|| (last > 0).then(first_failing)?).unwrap_or(last);
        if self.selected.is_none() && last > 0 {
            let number = index + 1;
            let count = clusters.len();
            out.error(&format!("note: this is cluster {number} of {count}; `--cluster N` selects another\n"));
        }
        let replayed = self.replay_cluster(index, prepare, observer, out)?;
        out.warnings(self.difference(&replayed).map(|text| format!("warning: {text}")).as_slice());
        Ok((&clusters[index], replayed.snapshot))
    }

    /// Replays the cluster that `trial view` shows.
    pub fn to_view(&self, out: &Out) -> Result<(&Journal, Snapshot), Problem> {
        let (cluster, snapshot) = self.replay_one(None, &World::keep_moments, &mut |_, _| (), out)?;
        Ok((&cluster.journal, snapshot))
    }

    /// Runs `trial follow`.
    pub fn follow(&self, id: &str, format: Format, out: &mut Out) -> Result<Outcome, Problem> {
        let name = self.path.display();
        let (Recorded { journal, .. }, snapshot) = self.replay_one(None, &|_| (), &mut |_, _| (), out)?;
        let Some(record_id) = &journal.setup.record_id else {
            let problem = Problem::new(format!("{name} does not say where records have their id"));
            return Err(problem.help("record the session with `--record-id`"));
        };
        let history = ClusterHistory { recording: Some(Box::new(journal.clone())), ..snapshot.history() };
        let Some(Life { explanation, places }) = Life::of(id, &history) else {
            let problem = Problem::new(format!("no record of {name} has the id `{id}`"));
            return Err(problem.help(format!("give the id that a record has in its {record_id}")));
        };
        if format == Format::Json {
            let fields = json!({ "record": id, "events": explanation.events, "places": places });
            out.line(&harmless(&super::one_run::json_of_run(&snapshot.ready, &snapshot.result, fields)));
            return Ok(Outcome::AsExpected);
        }
        out.line(&harmless(&format!("record {id}")));
        for line in explanation.lines() {
            out.line(&format!("  {}", harmless(&line)));
        }
        let places = if places.is_empty() { "never acknowledged".to_owned() } else { places.join("; ") };
        out.line(&harmless(&format!("at the end: {places}")));
        Ok(Outcome::AsExpected)
    }

    /// Replays the cluster that `trial shrink` or `trial why` examines, and returns it with its failure.
    fn failing(
        &self,
        failing: &Failing,
        observer: Observer<'_>,
        out: &Out,
    ) -> Result<(&Journal, Snapshot, SessionFailure), Problem> {
        let asked = failing.property.as_deref().map(SessionFailure::named).transpose()?;
        let (cluster, snapshot) = self.replay_one(asked, &record_every_event, observer, out)?;
        let failure =
            SessionFailure::of(&snapshot.result, asked).map_err(|problem| problem.help(failing.place()))?;
        Ok((&cluster.journal, snapshot, failure))
    }

    /// Runs `trial replay`.
    pub fn replay(&self, arguments: &Replay, out: &mut Out) -> Result<Outcome, Problem> {
        let count = self.file.clusters.len();
        let indexes = self.selected.map_or(0..count, |index| index..index + 1);
        if arguments.disks.is_some() && indexes.len() > 1 {
            return Err(Problem::new(format!("`--disks` writes one cluster, but the session has {count}"))
                .help("select one with `--cluster N`"));
        }
        let disks = arguments.disks.as_ref().map(|folder| Disks::prepare(folder, false, out)).transpose()?;
        let mut outcome = Outcome::AsExpected;
        for index in indexes {
            let prepare: fn(&mut World) =
                if arguments.zoom == Zoom::Story { |_| () } else { record_every_event };
            let replayed = self.replay_cluster(index, &prepare, &mut |_, _| (), out)?;
            let Snapshot { ready, result, .. } = &replayed.snapshot;
            disks.iter().try_for_each(|disks| disks.write(ready, &result.era, result.seed, &result.world))?;
            let verdict = Verdict::of(&replayed.snapshot.history());
            // Another version of Trial may model Kafka differently, and then has other hashes.
            if !verdict.is_ok || replayed.difference.is_some() && self.is_of_this_version() {
                outcome = Outcome::Differs;
            }
            let (ending, recorded_hash) = match self.file.clusters[index].ending {
                Ending::Complete(hashes) => ("complete", Some(format!("{:016x}", hashes.events))),
                Ending::Limit => ("limit", None),
                Ending::Cut => ("cut", None),
            };
            if arguments.format == Format::Json {
                let fields = json!({
                    "cluster": index + 1, "clusters": count, "recorded_by": self.file.version, "ending": ending,
                    "recorded_hash": recorded_hash, "difference": replayed.difference, "events": result.events,
                    "virtual_ms": result.virtual_millis(), "verdict": verdict,
                });
                out.line(&harmless(&super::one_run::json_of_run(ready, result, fields)));
                continue;
            }
            if count > 1 {
                out.line(&format!("cluster {} of {count}", index + 1));
            }
            let story = report::story_until(ready, result, arguments.zoom, out.color());
            super::replay::print_story(&story, arguments, out);
            out.line("");
            verdict.summary.iter().for_each(|line| out.line(line));
            out.line(&report::hash_line(ready, result));
            out.line(&self.difference(&replayed).unwrap_or_else(|| match recorded_hash {
                Some(_) => "the replay has the recorded hash".to_owned(),
                None => "the replay has the recorded hashes up to the last checkpoint".to_owned(),
            }));
        }
        Ok(outcome)
    }

    /// Returns the first failure of the service that a `service` step has started, unless another one is asked for.
    fn service_failure(
        &self,
        failing: &Failing,
    ) -> Result<Option<(&Journal, ClusterHistory, ServiceFailure)>, Problem> {
        let clusters = self.file.clusters.iter().enumerate();
        for (_, Recorded { journal, .. }) in
            clusters.filter(|(index, _)| self.selected.is_none_or(|it| it == *index))
        {
            if failing.property.is_some() || journal.setup.scenario.scenario.service().is_none() {
                break;
            }
            let mut history = journal.replay(&|_| ())?.history();
            if let Some(failure) =
                Verdict::of(&history).service.and_then(|service| service.failures.into_iter().next())
            {
                history.recording = Some(Box::new(journal.clone()));
                return Ok(Some((journal, history, failure)));
            }
        }
        Ok(None)
    }

    /// Runs `trial why`.
    pub fn why(&self, arguments: &Why, out: &mut Out) -> Result<Outcome, Problem> {
        if let Some((journal, history, failure)) = self.service_failure(&arguments.failing)? {
            let explanation = Explanation::of_service(&failure, &history).ok_or_else(|| {
                Problem::new(format!("{} does not say where records have their id", self.path.display()))
            })?;
            match arguments.format {
                Format::Json => {
                    let data = json!({
                        "failure": failure.kind, "era": journal.setup.era.to_string(), "seed": journal.setup.seed,
                        "message": failure.message, "explanation": explanation,
                    });
                    out.line(&harmless(&data.to_string()));
                }
                Format::Text => {
                    out.line(&harmless(&failure.message));
                    explanation.lines().iter().for_each(|line| out.line(&format!("  {}", harmless(line))));
                }
            }
            return Ok(Outcome::AsExpected);
        }
        let mut causes = simulated::why::Causes::default();
        let (journal, snapshot, failure) =
            self.failing(&arguments.failing, &mut |world, observed| causes.observe(world, observed), out)?;
        let events = causes.led_to(journal, &snapshot, &failure);
        let result = &snapshot.result;
        let lifted = lifted(&[journal], &failure);
        let analyse = |out: &mut Out| match &lifted {
            Ok((case, failure)) => super::why::analyse(case, Some(failure.clone()), arguments, out).map(Some),
            Err(_) => Ok(None),
        };
        if arguments.format == Format::Json {
            let data = json!({
                "failure": failure.name(), "era": result.era.to_string(), "seed": result.seed,
                "slice": events.iter().map(event_data).collect::<Vec<_>>(),
                "scenario": analyse(out)?.as_ref().map(why_data),
                "no_scenario": lifted.as_ref().err(),
            });
            out.line(&harmless(&data.to_string()));
            return Ok(Outcome::AsExpected);
        }
        let heading =
            format!("Failure of the session in Kafka {} with seed {}: {failure}", result.era, result.seed);
        out.line(&harmless(&heading));
        out.line("\nWhat led to the failure");
        event_lines(&events).iter().for_each(|line| out.line(line));
        out.line("");
        let limit = "Recorded requests cannot react to a changed cluster, so a replay cannot show what would have \
            prevented the failure.";
        let source = "The rest of this report is about another run with the same failure: a scenario in which \
            built-in clients replace the real ones.";
        let paragraph = format!("{limit} {}", lifted.as_ref().err().map_or(source, String::as_str));
        wrapped(&paragraph, PAGE).iter().for_each(|line| out.line(line));
        if lifted.is_ok() {
            out.line("");
        }
        analyse(out)?;
        Ok(Outcome::AsExpected)
    }

    /// Runs `trial shrink`.
    pub fn shrink(&self, arguments: &Shrink, out: &mut Out) -> Result<Outcome, Problem> {
        arguments.output.as_deref().map(super::shrink::probe).transpose()?;
        if self.service_failure(&arguments.failing)?.is_some() {
            let problem =
                Problem::new("a recording cannot show whether your program would fail with fewer faults");
            return Err(problem.help("`trial test` shrinks a failure by running the program again"));
        }
        let (journal, snapshot, failure) = self.failing(&arguments.failing, &mut |_, _| (), out)?;
        let stem = self.path.file_stem().unwrap_or_default().to_string_lossy();
        let path = PathBuf::from(format!("{stem}-shrunk.session"));
        let mut writer = simulated::record::Writer::create(&path, u64::MAX)?;
        let watch = Watch::start();
        let mut replays = 0;
        let mut is_cut_short = false;
        let smaller = simulated::shrink::shrink(journal, &failure, &mut || {
            replays += 1;
            is_cut_short |= replays > arguments.tries || watch.elapsed() >= arguments.budget;
            !is_cut_short
        });
        let after = size(&smaller, &writer.append(&smaller)?.result);
        let before = size(journal, &snapshot.result);
        // Standard output is reserved for the scenario.
        let say = |text: &str| wrapped(text, PAGE).iter().for_each(|line| out.error(&format!("{line}\n")));
        say(&format!("{failure}: the session is shrunk to {after} from {before}"));
        if let SessionFailure::Application(..) = failure {
            say("all steps are kept, because the recorded requests would fail without them too");
        }
        if is_cut_short {
            say("shrinking reached its limit (--budget or --tries), so a smaller failing session may exist");
        }
        say(&format!("written to {}", path.display()));
        match lifted(&[&smaller, journal], &failure) {
            Ok((case, failure)) => {
                say("the same failure occurs with built-in clients, so Trial shrinks that scenario");
                let steps = simulator::search::shrink::executed_steps(&case.plan);
                super::shrink::shrink_case((case, Some(failure), steps), arguments, out)
            }
            Err(reason) => {
                say(&format!("{reason} No scenario is written."));
                Ok(Outcome::AsExpected)
            }
        }
    }
}

/// Returns the error for an option that is given with something other than a session file.
pub fn only_for_sessions(option: &str, what: &[String]) -> Problem {
    Problem::new(format!("`{option}` applies only to a session file, and `{}` is not one", what.join(" ")))
        .help("`trial serve --record FILE` writes a session file")
}

/// Returns a scenario with the failure, from the first of `journals` that gives one. The error says why there is none.
fn lifted(journals: &[&Journal], failure: &SessionFailure) -> Result<(Case, Failure), String> {
    let SessionFailure::Cluster(failure, _) = failure else {
        return Err("The failure depends on your application, so a scenario cannot reproduce it, and a replay cannot \
            show which steps it needs. `trial test` finds them by running your command again with fewer faults."
            .to_owned());
    };
    let mut reason = String::new();
    for journal in journals {
        reason = match lift(journal, failure) {
            Ok(case) => return Ok((case, failure.clone())),
            Err(NotLifted::Passes) => {
                "The failure does not occur in a scenario with built-in clients, so it \
                depends on the real clients or on their exact timing."
                    .to_owned()
            }
            Err(NotLifted::Invalid(problem)) => {
                format!(
                    "The session cannot be turned into a scenario with built-in clients: {}.",
                    problem.what
                )
            }
        };
    }
    Err(reason)
}

/// Describes the size of a session.
fn size(journal: &Journal, result: &RunResult) -> String {
    let parts = journal.parts();
    let clients = parts.iter().filter(|part| matches!(part, Part::Client(_))).count();
    format!(
        "{clients}, {step_lists}, {inputs} and {duration} ms",
        clients = counted(clients as u64, "client", "clients"),
        step_lists = counted((parts.len() - clients) as u64, "list of steps", "lists of steps"),
        inputs = counted(journal.inputs.len() as u64, "input", "inputs"),
        duration = result.virtual_millis()
    )
}

/// Gives a replay the complete story of a scenario, instead of the short one of a running server.
fn record_every_event(world: &mut World) {
    world.recorder = Recorder::new(true);
}
