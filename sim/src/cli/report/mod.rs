//! `trial report`: runs standard incidents against the user's cluster, and reports what they cost its clients.
//!
//! 1. `subject` takes the cluster and its applications from the user's file, and `incidents` adds the faults.
//! 2. `runs` runs each incident with several seeds, and at each role that `aims` finds. `costs` measures a run.
//! 3. `remedies` tries single settings on the worst incidents, and runs all incidents again with the best one.
//! 4. `upgrade` runs the incidents in another release, and selects the known changes that apply to the file.
//! 5. `risks` finds the settings that allow a loss or an outage, and `overrides` each `--set` without effect.
//! 6. `markdown` and `json` write the report. It begins with the `conclusions` and the `comparison`.

mod aims;
mod comparison;
mod conclusions;
mod costs;
mod incidents;
mod json;
mod markdown;
mod overrides;
mod remedies;
mod risks;
mod runs;
mod subject;
mod upgrade;

use super::Outcome;
use super::new::quoted;
use super::options::{Settings, Workers, seed, seeds};
use super::out::Out;
use super::view::{may_write, written};
use aims::Roles;
use clap::{Args, ValueEnum};
use costs::WAITS;
use incidents::Incident;
use remedies::Advice;
use runs::{Plan, Row, Run, Runs, all_runs};
use simulator::observers::trace::Zoom;
use simulator::scenarios::problem::Problem;
use simulator::scenarios::run::{Budget, first_era, run_within};
use simulator::scenarios::source::Source;
use simulator::scenarios::validate::{ValidScenario, validate, validate_with};
use simulator::scenarios::{eras, given, parse, report, write};
use simulator::search::explore::found::write_whole;
use std::ops::Range;
use std::path::PathBuf;
use subject::Subject;
use upgrade::Upgraded;

/// The most seeds of a report.
const MOST_SEEDS: u64 = 100;
/// The end of the name of an incident that runs in the release of `--upgrade-to`.
const AFTER_UPGRADE: &str = "-after-upgrade";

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
pub struct Report {
    /// A scenario file, or the name of a built-in scenario.
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// The release that the cluster runs today [default: the one that `trial run` uses for the file].
    #[arg(long)]
    era: Option<String>,
    /// Also upgrade the brokers and controllers to this release, and run the incidents again.
    #[arg(long, value_name = "RELEASE")]
    upgrade_to: Option<String>,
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

/// Everything that a report says.
struct Findings<'a> {
    arguments: &'a Report,
    subject: &'a Subject,
    rows: Vec<Row>,
    advice: Advice,
    upgraded: Option<Upgraded>,
    /// The ways in which the simulated cluster differs from what the user's file describes.
    caveats: Vec<String>,
    /// A sentence for each `--set` without effect.
    without_effect: Vec<String>,
}

/// The user's file, and the clusters that it describes.
struct Input {
    /// The file without the overridden settings.
    file: ValidScenario,
    subject: Subject,
    /// The cluster after the upgrade.
    upgraded: Option<Subject>,
    caveats: Vec<String>,
}

impl Findings<'_> {
    /// Returns the command that replays one run of a form of the cluster.
    fn replay_command(&self, subject: &Subject, run: &Run) -> String {
        let arguments = self.arguments;
        let is_roll = run.incident == Incident::RollingUpgrade;
        let is_upgraded = subject.era != self.subject.era;
        let mut words =
            vec![super::name::typed().to_owned(), "report".to_owned(), arguments.file.display().to_string()];
        let mut option = |name: &str, value: String| words.extend([name.to_owned(), value]);
        arguments.era.iter().for_each(|era| option("--era", era.clone()));
        let target = arguments.upgrade_to.iter().filter(|_| is_upgraded || is_roll);
        target.for_each(|release| option("--upgrade-to", release.clone()));
        subject.set.iter().for_each(|(name, value)| option("--set", format!("{name}={value}")));
        let suffix = if is_upgraded && !is_roll { AFTER_UPGRADE } else { "" };
        option("--replay", format!("{}{suffix}", run.incident.name()));
        run.target.aims.iter().take(1).for_each(|aim| option("--aim", aim.clone()));
        option("--seed", run.seed.to_string());
        words.iter().map(|word| quoted(word)).collect::<Vec<_>>().join(" ")
    }
}

/// Runs `trial report`.
pub fn report(arguments: &Report, out: &mut Out) -> Result<Outcome, Problem> {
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
    let place = arguments.output.as_deref().filter(|place| place.as_os_str() != "-");
    place.map_or(Ok(()), |place| may_write(place, mark))?;
    let input = read(arguments, out)?;
    if let Some(name) = &arguments.replay {
        return replay(name, arguments, &input, out);
    }
    let Input { file, subject, upgraded, caveats } = input;
    let plan = Plan { seeds: arguments.seeds.clone(), threads: arguments.workers.jobs };
    let rows = plan.rows(&subject, &Incident::STANDARD, "incidents");
    let of_first_seed = all_runs(&rows).filter(|run| run.seed == plan.seeds.start).collect();
    let without_effect = overrides::without_effect(&file, &subject, of_first_seed, &plan);
    warn(&without_effect, out);
    let advice = remedies::advice(&subject, &rows, &plan);
    let upgraded = upgraded.map(|after| Upgraded::of(&subject, after, &rows, &plan));
    let findings = Findings { arguments, subject: &subject, rows, advice, upgraded, caveats, without_effect };
    let text = match format {
        Format::Markdown => markdown::text(&findings),
        Format::Html => markdown::html(&findings),
        Format::Json => json::text(&findings),
    };
    written(&text, place, "", out)?;
    Ok(Outcome::AsExpected)
}

/// Reads the user's file.
fn read(arguments: &Report, out: &Out) -> Result<Input, Problem> {
    let parsed = parse::to_run(Source::read(&arguments.file)?)?;
    let target = arguments.upgrade_to.as_deref().map(eras::read).transpose()?;
    let as_written = validate(parsed.clone(), None, &[])?;
    // Of several releases in the file, an upgrade starts from the newest one below its target.
    let older = as_written
        .eras
        .iter()
        .filter(|era| target.as_ref().is_some_and(|it| era.release.is_older_than(it.release)));
    let era = match &arguments.era {
        Some(name) => eras::read(name)?,
        None => {
            kafka::era::Era::of(older.max_by_key(|era| era.release).unwrap_or(first_era(&as_written)).release)
        }
    };
    if target.as_ref().is_some_and(|target| !era.release.is_older_than(target.release)) {
        return Err(Problem::new(format!(
            "`--upgrade-to` must be newer than Kafka {era}, which the cluster runs"
        ))
        .help("give today's release with `--era`"));
    }
    let ready = validate_with(parsed.clone(), Some(&era), &[], &arguments.settings.set)?;
    for (name, _) in &arguments.settings.set {
        given::belongs_to_somebody(&ready.names, name, &era)?;
    }
    out.notes(&ready);
    let file = validate(parsed, Some(&era), &[])?;
    let subject = Subject::of(&file, target.as_ref(), &arguments.settings.set)?;
    let upgraded = target.map(|target| subject.upgraded(&target)).transpose()?;
    let own_notes = ready
        .scenario()
        .about
        .iter()
        .filter_map(|line| line.strip_prefix(super::new::NOTE))
        .map(str::to_owned);
    Ok(Input { file, subject, upgraded, caveats: own_notes.chain(ready.notes()).collect() })
}

fn warn(sentences: &[String], out: &Out) {
    out.warnings(&sentences.iter().map(|sentence| format!("warning: {sentence}")).collect::<Vec<_>>());
}

/// Returns the run that `--replay` shows: the most harmful one of those with the given seed and aim.
fn run_to_replay(
    incident: Incident,
    aim: Option<&String>,
    subject: &Subject,
    plan: &Plan,
) -> Result<Run, Problem> {
    let (name, seed) = (incident.name(), plan.seeds.start);
    let cannot_run = |why: String| Problem::new(format!("`{name}` cannot run: {why}"));
    let mut targets =
        Roles::of(subject, seed).and_then(|it| incident.targets(subject, &it)).map_err(cannot_run)?;
    if let Some(aim) = aim {
        let aims: Vec<String> = targets.iter().flat_map(|target| target.aims.clone()).collect();
        targets.retain(|target| target.aims.contains(aim));
        if targets.is_empty() {
            let problem = Problem::new(format!("`{name}` cannot be aimed at `{aim}` in this cluster"));
            return Err(match aims.is_empty() {
                true => problem.help("remove `--aim`: this incident always hits the same nodes"),
                false => problem.near_or_list(aim, aims.iter().map(String::as_str)),
            });
        }
    }
    let runs = plan.map(&targets, "each aim", |target| Run::of(incident, subject, target.clone(), seed));
    let runs = runs.into_iter().collect::<Result<Vec<Run>, String>>().map_err(cannot_run)?;
    Ok(Runs::of(runs).most_harmful().clone())
}

fn replay(name: &str, arguments: &Report, input: &Input, out: &mut Out) -> Result<Outcome, Problem> {
    let plain = name.strip_suffix(AFTER_UPGRADE);
    let Some(incident) = Incident::all().find(|incident| incident.name() == plain.unwrap_or(name)) else {
        return Err(Problem::new(format!("there is no incident `{name}`"))
            .near_or_list(name, Incident::all().map(Incident::name)));
    };
    let subject = if plain.is_some() { input.upgraded.as_ref() } else { Some(&input.subject) };
    let subject =
        subject.ok_or_else(|| Problem::new(format!("`--replay {name}` requires `--upgrade-to`")))?;
    if let Some(file) = arguments.save.as_ref().filter(|file| file.exists()) {
        return Err(Problem::new(format!("{} already exists", file.display())));
    }
    let seed = arguments.seed.unwrap_or(1);
    let plan = Plan { seeds: seed..seed.saturating_add(1), threads: arguments.workers.jobs };
    let run = run_to_replay(incident, arguments.aim.as_ref(), subject, &plan)?;
    warn(&overrides::without_effect(&input.file, subject, vec![&run], &plan), out);
    let ready = incident.scenario(subject, &run.target).map_err(Problem::new)?;
    if let Some(file) = &arguments.save {
        write_whole(file, &write::write(&subject::to_save(&ready, seed)))?;
        out.about_file(file, &format!("written to {}", file.display()));
        return Ok(Outcome::AsExpected);
    }
    let result = run_within(&ready, first_era(&ready), seed, true, Budget::default())?;
    out.text(&report::story(&ready, &result, Zoom::Story, out.color()));
    let waits =
        WAITS.iter().zip(run.cost.waits_in_words()).map(|((name, _), wait)| format!("{name}: {wait}"));
    out.line(&format!("longest waits: {}", waits.collect::<Vec<_>>().join("; ")));
    Ok(Outcome::AsExpected)
}
