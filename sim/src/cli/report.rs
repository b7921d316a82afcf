//! `trial report`: reads the options, and prints the report or the story of one incident.

use super::name;
use super::options::{Settings, Workers, seed, seeds};
use super::out::Out;
use super::outcome::CommandOutcome;
use super::view::{destination, written};
use crate::commands::report::costs::WAITS;
use crate::commands::report::findings::{AFTER_UPGRADE, Findings};
use crate::commands::report::incidents::StandardIncident;
use crate::commands::report::input::{Input, ReportRequest, read};
use crate::commands::report::replay::run_to_replay;
use crate::commands::report::rolls::Roll;
use crate::commands::report::runs::RunOptions;
use crate::commands::report::{json, markdown, overrides, subject};
use crate::commands::search::found::write_whole;
use crate::output::run_report::story;
use clap::{Args, ValueEnum};
use simulator::language::grammar::words::Span;
use simulator::language::grammar::write;
use simulator::language::syntax::problem::Problem;
use simulator::runner::{Budget, first_era, run_within};
use simulator::story::Zoom;
use std::ops::Range;
use std::path::PathBuf;

/// The most seeds of a report.
const MOST_SEEDS: u64 = 100;

/// Run standard incidents against your cluster, and report what they cost its clients.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  trial report replication/min-isr --seeds 1..2 -o report.html
  trial report replication/min-isr --replay broker-crash --aim partition-leader --seed 1

The report takes the cluster, the applications and the traffic from FILE, but not its faults. `trial new` writes such \
a file. The incidents are: no-incident, rolling-restart, broker-crash, frozen-broker, rack-loss, controller-loss, \
slow-disk, consumer-deployment and consumer-crash, and with --upgrade-to also rolling-upgrade. The failure of a broker or a rack is \
aimed at each role in turn: partition-leader, group-coordinator, transaction-coordinator and active-controller. \
A consumer-crash is aimed at a group-member.
Exit codes: 0 the report is complete (even if it shows damage), 2 bad input.")]
pub struct ReportArguments {
    /// A scenario file, or the name of a built-in scenario.
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// The release that the cluster runs today [default: the one that `trial run` uses for the file].
    #[arg(long, value_name = "RELEASE")]
    era: Option<String>,
    /// Also upgrade the brokers and controllers to this release, and run the incidents again.
    #[arg(long, value_name = "RELEASE")]
    upgrade_to: Option<String>,
    /// Give each node a new address in a rolling restart, as Kubernetes does [default: if the file has `network.dns`,
    /// `network.vacant`, a `stable` listener, or a restart with a new address].
    #[arg(long)]
    new_addresses: bool,
    /// The time after a broker's start in a rolling restart for which clients cannot reach it [default: as in the
    /// file's restarts, or 15s with new addresses].
    #[arg(long, value_name = "TIME", value_parser = Span::parse)]
    ready_after: Option<Span>,
    /// The Kafka settings to override.
    #[command(flatten)]
    settings: Settings,
    /// Run each incident with every seed from A up to, but not including, B.
    #[arg(long, value_name = "A..B", default_value = "1..4", allow_hyphen_values = true, value_parser = seeds)]
    seeds: Range<u64>,
    /// The number of threads, which does not affect the report.
    #[command(flatten)]
    workers: Workers,
    /// The output format [default: html or json if the output file ends so, otherwise markdown].
    #[arg(long, value_enum)]
    format: Option<Format>,
    /// Write the report to this file instead of standard output.
    #[arg(long, short, value_name = "FILE")]
    output: Option<PathBuf>,
    /// Print the story of one incident instead of the report. The report has this command for each run.
    #[arg(long, value_name = "INCIDENT", conflicts_with_all = ["seeds", "format", "output"])]
    replay: Option<String>,
    /// The seed of the replayed run [default: 1].
    #[arg(long, requires = "replay", allow_negative_numbers = true, value_parser = seed)]
    seed: Option<u64>,
    /// The role that the replayed incident hits, such as `group-coordinator` [default: the one with the worst result].
    #[arg(long, value_name = "ROLE", requires = "replay")]
    aim: Option<String>,
    /// Save the replayed incident as a new scenario file, for `trial view`, `why` or `sweep`, instead of running it.
    #[arg(long, value_name = "FILE", requires = "replay")]
    save: Option<PathBuf>,
}

/// The output format of `trial report`.
#[derive(Copy, Clone, PartialEq, Eq, Debug, ValueEnum)]
enum Format {
    /// Markdown.
    Markdown,
    /// One HTML page.
    Html,
    /// One JSON object.
    Json,
}

/// Runs `trial report`.
pub fn report(arguments: &ReportArguments, out: &mut Out) -> Result<CommandOutcome, Problem> {
    if arguments.seeds.end - arguments.seeds.start > MOST_SEEDS {
        return Err(Problem::new(format!("a report can have at most {MOST_SEEDS} seeds")));
    }
    let extension = arguments.output.as_deref().and_then(|place| place.extension()?.to_str());
    let format =
        arguments.format.or_else(|| Format::from_str(extension?, true).ok()).unwrap_or(Format::Markdown);
    let mark = match format {
        Format::Markdown => markdown::TITLE,
        Format::Html => markdown::HTML_START,
        Format::Json => json::START,
    };
    let place = destination(arguments.output.clone(), mark)?;
    let request = ReportRequest {
        program: name::typed(),
        file: &arguments.file,
        era: arguments.era.as_deref(),
        upgrade_to: arguments.upgrade_to.as_deref(),
        set: &arguments.settings.set,
        roll: Roll { has_new_addresses: arguments.new_addresses, ready_after: arguments.ready_after },
        seeds: arguments.seeds.clone(),
    };
    let input = read(&request, &|ready| out.notes(ready))?;
    if let Some(name) = &arguments.replay {
        return replay(name, arguments, &input, out);
    }
    let plan = RunOptions { seeds: arguments.seeds.clone(), threads: arguments.workers.jobs };
    let findings = Findings::of(&request, input, &plan, &|sentences| warn(sentences, out));
    let text = match format {
        Format::Markdown => markdown::text(&findings),
        Format::Html => markdown::html(&findings),
        Format::Json => json::text(&findings),
    };
    written(&text, place.as_deref(), "", out)?;
    Ok(CommandOutcome::AsExpected)
}

fn warn(sentences: &[String], out: &Out) {
    out.warnings(&sentences.iter().map(|sentence| format!("warning: {sentence}")).collect::<Vec<_>>());
}

fn replay(
    name: &str,
    arguments: &ReportArguments,
    input: &Input,
    out: &mut Out,
) -> Result<CommandOutcome, Problem> {
    let plain = name.strip_suffix(AFTER_UPGRADE);
    let Some(incident) = StandardIncident::all().find(|incident| incident.name() == plain.unwrap_or(name))
    else {
        return Err(Problem::new(format!("there is no incident `{name}`"))
            .near_or_list(name, StandardIncident::all().map(StandardIncident::name)));
    };
    let subject = if plain.is_some() { input.upgraded.as_ref() } else { Some(&input.subject) };
    let subject =
        subject.ok_or_else(|| Problem::new(format!("`--replay {name}` requires `--upgrade-to`")))?;
    if let Some(file) = arguments.save.as_ref().filter(|file| file.exists()) {
        return Err(Problem::new(format!("{} already exists", file.display())));
    }
    let seed = arguments.seed.unwrap_or(1);
    let plan = RunOptions { seeds: seed..seed.saturating_add(1), threads: arguments.workers.jobs };
    let run = run_to_replay(incident, arguments.aim.as_ref(), subject, &plan)?;
    warn(&overrides::without_effect(&input.file, subject, vec![&run], &plan), out);
    let ready = incident.scenario(subject, &run.target).map_err(Problem::new)?;
    if let Some(file) = &arguments.save {
        write_whole(file, &write::write(&subject::to_save(&ready, seed)))?;
        out.about_file(file, &format!("written to {}", file.display()));
        return Ok(CommandOutcome::AsExpected);
    }
    let result = run_within(&ready, first_era(&ready), seed, true, Budget::default())?;
    out.text(&story(&ready, &result, Zoom::Story, out.color()));
    let waits =
        WAITS.iter().zip(run.cost.waits_in_words()).map(|((name, _), wait)| format!("{name}: {wait}"));
    out.line(&format!("longest waits: {}", waits.collect::<Vec<_>>().join("; ")));
    Ok(CommandOutcome::AsExpected)
}
