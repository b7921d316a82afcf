//! `trial replay`: reruns a failing trial and prints the events before the violation. The input is the trial's scenario
//! file, or the line that `trial explore` printed for it. The rerun has the same hash and the same violation as the
//! original run. If the failure does not occur, the module `reproduce` reports that and tries other seeds.

use super::disks::Disks;
use super::identity::identity;
use super::options::{Format, event, lines};
use super::out::Out;
use super::outcome::CommandOutcome;
use super::replay_line::from_line;
use super::reproduce::{Recorded, with_seed};
use super::session::{Session, only_for_sessions, record_every_event};
use crate::commands::search::line_reading;
use crate::harness::checks::SessionVerdict;
use crate::harness::simulated::Snapshot;
use crate::harness::simulated::file::Ending;
use crate::input::parse;
use crate::output::run_report;
use clap::Args;
use serde_json::json;
use simulator::base::layout::harmless;
use simulator::checkers::Violation;
use simulator::language::check::validate::ValidScenario;
use simulator::language::syntax::problem::Problem;
use simulator::runner::compare::possible_cause;
use simulator::runner::{RunResult, first_era, run_watched, seed_of};
use simulator::simulation::World;
use simulator::story::Zoom;
use simulator::trials::trial::check_properties;
use std::path::{Path, PathBuf};

/// How many of the last lines of a run's timeline `trial replay` prints if `--last` is not given. Three times as many
/// are printed if `--zoom` asks for more detail.
const LAST: usize = 60;

/// Rerun a failing trial that `trial explore` found, or a session of `trial serve`.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  trial replay era=2.8.0 profile=elections seed=4711
  trial replay truncation/high-watermark --zoom messages
  trial replay truncation/high-watermark --until 500 --last 100
  trial replay truncation/high-watermark --property leader-completeness

`replay` repeats a failing run that `trial explore` found. Give it the `trial replay era=…` line that `explore` \
printed, or the scenario file that it wrote (`found/2.8.0-elections-4711.json`). Both give the same run.
From a line, Trial generates the plan again. The plan is the same on every machine, but another \
version of Trial may generate a different one. A file lists the steps that ran, so nothing has to be generated.

`replay` expects the run to fail if the line has a `plan=` or `fails=` argument, or if the file lists a violation \
in its verdict. If the failure does not occur, `replay` reports that, and looks for other random seeds \
with which the scenario still fails.

A session file, which `trial serve --record` writes, is repeated without its clients. The exit code is 1 if its \
verdict is not ok, or if the replay does not have the recorded hash.
Exit codes: 0 no property is violated, 1 a property is violated or an expected failure is not reproduced, 2 bad \
input, such as a line for which this version of Trial generates a different plan.")]
pub struct ReplayArguments {
    /// A scenario file, a session file, or the arguments of a `trial replay` command that `trial explore` printed.
    #[arg(required = true, value_name = "WORDS|FILE", value_parser = line_reading::argument)]
    pub what: Vec<String>,
    /// Run the same plan with a different random seed. Changing the `seed=` argument instead would generate a different
    /// plan.
    #[arg(long, allow_negative_numbers = true, value_parser = super::options::seed)]
    pub seed: Option<u64>,
    /// Print the run's events up to this event number. By default the output ends at the first property violation.
    #[arg(long, value_name = "EVENT", allow_negative_numbers = true, value_parser = event)]
    pub until: Option<u64>,
    /// Print only the last N lines of the run's events.
    #[arg(long, value_name = "N", allow_negative_numbers = true, value_parser = lines)]
    pub last: Option<usize>,
    /// Stop printing events at the first violation of this property. May be given several times. Not needed with a
    /// command line copied from `trial explore`, which already names the property.
    #[arg(long, value_name = "NAME")]
    pub property: Vec<String>,
    /// How much detail to print about the run's events.
    #[arg(long, default_value = "story", value_enum)]
    pub zoom: Zoom,
    /// Write the contents of every simulated disk into a directory, in Kafka's file format. The disks are saved as they
    /// are when the run stops.
    #[arg(long, value_name = "DIR")]
    pub disks: Option<PathBuf>,
    /// For a session file with resets: the number of the cluster, from 1 [default: all].
    #[arg(long, value_name = "N", allow_negative_numbers = true, value_parser = super::options::cluster)]
    pub cluster: Option<u64>,
    /// For a session file: text, or one JSON object for each cluster.
    #[arg(long, default_value = "text")]
    pub format: Format,
}

/// Runs `trial replay`.
pub fn replay(arguments: &ReplayArguments, out: &mut Out) -> Result<CommandOutcome, Problem> {
    let others = [
        ("--seed", arguments.seed.is_some()),
        ("--until", arguments.until.is_some()),
        ("--property", !arguments.property.is_empty()),
    ];
    if let Some(session) = Session::open(&arguments.what, arguments.cluster, &others)? {
        return session.replay(arguments, out);
    }
    if arguments.format == Format::Json {
        return Err(only_for_sessions("--format json", &arguments.what));
    }
    check_properties(&arguments.property)?;
    let mut properties = arguments.property.clone();
    let (validated, expected, recorded) = if line_reading::is_line(&arguments.what) {
        let mut asked = line_reading::read(&arguments.what)?;
        let recorded = Recorded::of_line(&asked, &arguments.what);
        properties.append(&mut asked.question.properties);
        let (validated, expected) = from_line(&asked)?;
        (validated, expected, recorded)
    } else {
        let validated = parse::read_for_playing(Path::new(&arguments.what[0]), None, &[], &[])?;
        out.notes(&validated);
        let recorded = Recorded::of_file(&validated);
        (validated, None, recorded)
    };
    out.warnings(&validated.warnings());
    let (validated, expected, recorded) = match arguments
        .seed
        .filter(|seed| *seed != seed_of(&validated, None))
    {
        Some(seed) => {
            (ValidScenario::of(with_seed(&validated, seed)?.1, &validated.parsed.source.name)?, None, None)
        }
        None => (validated, expected, recorded),
    };
    let (era, seed) = (first_era(&validated), seed_of(&validated, None));
    let run = |record: bool, until: Option<u64>| -> Result<RunResult, Problem> {
        // If `until` is given, stop the simulation after the event with that number, once the correctness checks for
        // that event have run.
        let mut onlooker = |world: &World| until.is_none_or(|event| world.events() <= event);
        Ok(run_watched(&validated, era, seed, record, &mut onlooker)?)
    };
    let result = run(false, None)?;
    if let Some(hash) = expected {
        assert_eq!(
            result.hash, hash,
            "rerunning the executed steps must give the same run hash as the generated scenario"
        );
    }
    if arguments.until.is_some_and(|event| event > result.events) {
        return Err(Problem::new(format!(
            "`--until` is past the end of the run, whose last event is number {last_event}",
            last_event = result.events
        )));
    }
    // By default, `trial replay` stops at the first violation of a property. If the user named specific properties,
    // only their violations count.
    let is_asked = |violation: &&Violation| {
        properties.is_empty() || properties.iter().any(|name| name == violation.property)
    };
    let first = result.violations.iter().find(is_asked);
    out.line(&identity(&validated, era, seed));
    let until = arguments.until.or_else(|| first.map(|violation| violation.event.0));
    let recorded_run = run(true, until)?;
    if let Some(folder) = &arguments.disks {
        Disks::prepare(folder, false, out)?.write(&validated, era, seed, &recorded_run.world)?;
    }
    let color = out.color();
    let story = if until.is_some() { run_report::story_until } else { run_report::story };
    print_story(&story(&validated, &recorded_run, arguments.zoom, color), arguments, out);
    out.line("");
    // If the user asked with `--until` to stop the run at an event, leave out the property violations that come after
    // that event. Otherwise print all violations.
    let is_printed = |violation: &&Violation| arguments.until.is_none_or(|event| violation.event.0 <= event);
    for violation in result.violations.iter().filter(is_printed) {
        let is_first =
            result.violations.iter().find(|other| other.property == violation.property) == Some(violation);
        if is_first {
            out.line(&format!(
                "{property} was violated at {millis} ms, event {event_number}:",
                property = violation.property,
                millis = violation.at.millis(),
                event_number = violation.event.0
            ));
            violation.report.iter().for_each(|line| out.line(&format!("  {line}")));
        }
    }
    if let Some(unmet) = &result.unmet {
        out.line(&unmet.to_string());
    }
    out.line(&format!(
        "Kafka {kafka_release}  seed {seed}  hash {run_hash:016x}  {event_count} events  \
         {millis} ms of virtual time  {run_result}",
        kafka_release = era,
        run_hash = result.hash,
        event_count = result.events,
        millis = result.virtual_millis(),
        run_result = run_report::in_full(&result),
    ));
    out.possible_cause(&validated, possible_cause(&validated, &result));
    out.not_judged(result.unmodelled.as_ref());
    let recorded = recorded.filter(|_| result.unmodelled.is_none());
    let is_lost =
        recorded.is_some_and(|recorded| recorded.report_if_lost(&validated, &result, &arguments.what, out));
    Ok(if is_lost || run_report::is_broken(&result) {
        CommandOutcome::Differs
    } else {
        CommandOutcome::AsExpected
    })
}

/// Prints the last lines of a run's timeline of events, or the whole timeline if it is short enough.
pub fn print_story(story: &str, arguments: &ReplayArguments, out: &mut Out) {
    let lines: Vec<&str> = story.lines().collect();
    let most = match arguments.zoom {
        Zoom::Story => LAST,
        _ => 3 * LAST,
    };
    let most = arguments.last.unwrap_or(most);
    if lines.len() > most {
        out.line(&format!("… {} earlier lines are not shown (`--last N` shows more)", lines.len() - most));
    }
    lines[lines.len().saturating_sub(most)..].iter().for_each(|line| out.line(line));
}

impl Session {
    /// Runs `trial replay`.
    pub fn replay(&self, arguments: &ReplayArguments, out: &mut Out) -> Result<CommandOutcome, Problem> {
        let count = self.file.clusters.len();
        let indexes = self.selected.map_or(0..count, |index| index..index + 1);
        if arguments.disks.is_some() && indexes.len() > 1 {
            return Err(Problem::new(format!("`--disks` writes one cluster, but the session has {count}"))
                .help("select one with `--cluster N`"));
        }
        let disks = arguments.disks.as_ref().map(|folder| Disks::prepare(folder, false, out)).transpose()?;
        let mut outcome = CommandOutcome::AsExpected;
        for index in indexes {
            let prepare: fn(&mut World) =
                if arguments.zoom == Zoom::Story { |_| () } else { record_every_event };
            let replayed = self.replay_cluster(index, &prepare, &mut |_, _| (), out)?;
            let Snapshot { ready, result, .. } = &replayed.snapshot;
            disks.iter().try_for_each(|disks| disks.write(ready, &result.era, result.seed, &result.world))?;
            out.not_judged(result.unmodelled.as_ref());
            let verdict = SessionVerdict::of(&replayed.snapshot.history());
            // Another version of Trial may model Kafka differently, and then has other hashes.
            if !verdict.is_ok || replayed.difference.is_some() && self.is_of_this_version() {
                outcome = CommandOutcome::Differs;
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
            let story = run_report::story_until(ready, result, arguments.zoom, out.color());
            print_story(&story, arguments, out);
            out.line("");
            verdict.summary.iter().for_each(|line| out.line(line));
            out.line(&run_report::hash_line(ready, result));
            out.line(&self.difference(&replayed).unwrap_or_else(|| match recorded_hash {
                Some(_) => "the replay has the recorded hash".to_owned(),
                None => "the replay has the recorded hashes up to the last checkpoint".to_owned(),
            }));
        }
        Ok(outcome)
    }
}
