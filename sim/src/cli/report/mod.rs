//! `trial report`: runs standard incidents against the user's cluster, and reports what they cost its clients.
//!
//! 1. `incidents` builds one scenario for each incident from the user's file.
//! 2. `costs` runs them with several seeds, and keeps the worst figures.
//! 3. `remedies` tries single settings on the worst incidents, and runs all incidents again with the best one.
//! 4. `upgrade` runs the incidents in another release, and selects the known changes that apply to the file.
//! 5. `risks` finds the settings that allow a loss or an outage which the incidents may not show.
//! 6. `markdown` and `json` write the report. The HTML page is the rendered Markdown.

mod costs;
mod incidents;
mod json;
mod markdown;
mod remedies;
mod risks;
mod upgrade;

use super::Outcome;
use super::new::quoted;
use super::options::{Settings, seed, seeds};
use super::out::Out;
use super::view::{may_write, written};
use crate::observers::trace::Zoom;
use crate::scenarios::problem::Problem;
use crate::scenarios::run::{Budget, first_era, run_within};
use crate::scenarios::source::Source;
use crate::scenarios::validate::{validate, validate_with};
use crate::scenarios::{eras, given, parse, report, write};
use crate::search::explore::found::write_whole;
use clap::{Args, ValueEnum};
use costs::Row;
use incidents::{Incident, Subject};
use remedies::Advice;
use std::ops::Range;
use std::path::PathBuf;
use upgrade::Upgraded;

/// The most seeds of a report.
const MOST_SEEDS: u64 = 100;
/// The end of the name of an incident that runs in the release of `--upgrade-to`.
const AFTER_UPGRADE: &str = "-after-upgrade";

/// Run standard incidents against your cluster, and report what they cost its clients.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  trial report replication/min-isr --seeds 1..2 -o report.html
  trial report replication/min-isr --replay broker-crash --seed 1

The report takes the cluster, the applications and the traffic from FILE, but not its faults. `trial new` writes such \
a file. The incidents are: no-incident, rolling-restart, broker-crash, frozen-broker, rack-loss, controller-loss, \
slow-disk and consumer-deployment, and with --upgrade-to also rolling-upgrade.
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
    /// The output format [default: html or json if the output file ends so, otherwise markdown].
    #[arg(long, value_enum)]
    format: Option<Format>,
    /// Write the report to this file instead of standard output.
    #[arg(long, short, value_name = "FILE")]
    output: Option<PathBuf>,
    /// Print the story of one incident instead of the report. Each row of the report has this command.
    #[arg(long, value_name = "INCIDENT", conflicts_with_all = ["seeds", "format", "output"])]
    replay: Option<String>,
    /// The seed of the replayed run [default: 1].
    #[arg(long, requires = "replay", allow_negative_numbers = true, value_parser = seed)]
    seed: Option<u64>,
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
}

impl Report {
    /// Returns the command that replays one run. `also` is a further setting.
    fn replay_command(
        &self,
        incident: Incident,
        is_upgraded: bool,
        seed: u64,
        also: Option<&given::Given>,
    ) -> String {
        let mut words = vec!["trial".to_owned(), "report".to_owned(), self.file.display().to_string()];
        let mut option = |name: &str, value: String| words.extend([name.to_owned(), value]);
        self.era.iter().for_each(|era| option("--era", era.clone()));
        let target = self.upgrade_to.iter().filter(|_| is_upgraded || incident == Incident::RollingUpgrade);
        target.for_each(|release| option("--upgrade-to", release.clone()));
        let set = remedies::with(&self.settings.set, also);
        set.iter().for_each(|(name, value)| option("--set", format!("{name}={value}")));
        option("--replay", format!("{}{}", incident.name(), if is_upgraded { AFTER_UPGRADE } else { "" }));
        option("--seed", seed.to_string());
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
    let (subject, target) = read(arguments, out)?;
    if let Some(name) = &arguments.replay {
        return replay(name, arguments, &subject, target.as_ref(), out);
    }
    let rows =
        costs::rows(&subject, &Incident::STANDARD, &arguments.settings.set, &arguments.seeds, "incidents");
    let advice = remedies::advice(&subject, &rows, &arguments.settings.set, &arguments.seeds);
    let upgraded = target.map(|target| Upgraded::of(&subject, target, &rows, arguments));
    let findings = Findings { arguments, subject: &subject, rows, advice, upgraded };
    let text = match format {
        Format::Markdown => markdown::text(&findings),
        Format::Html => markdown::html(&findings),
        Format::Json => json::text(&findings),
    };
    written(&text, place, "", out)?;
    Ok(Outcome::AsExpected)
}

/// Reads the user's file. Returns its cluster, and the cluster after the upgrade.
fn read(arguments: &Report, out: &Out) -> Result<(Subject, Option<Subject>), Problem> {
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
    let subject = Subject::of(&validate(parsed, Some(&era), &[])?, target.as_ref(), &arguments.settings.set)?;
    let upgraded = target.map(|target| subject.upgraded(&target, &arguments.settings.set)).transpose()?;
    Ok((subject, upgraded))
}

fn replay(
    name: &str,
    arguments: &Report,
    subject: &Subject,
    target: Option<&Subject>,
    out: &mut Out,
) -> Result<Outcome, Problem> {
    let plain = name.strip_suffix(AFTER_UPGRADE);
    let mut all = Incident::STANDARD.into_iter().chain([Incident::RollingUpgrade]);
    let Some(incident) = all.clone().find(|incident| incident.name() == plain.unwrap_or(name)) else {
        return Err(Problem::new(format!("there is no incident `{name}`"))
            .near_or_list(name, all.by_ref().map(Incident::name)));
    };
    let subject = if plain.is_some() { target } else { Some(subject) };
    let subject =
        subject.ok_or_else(|| Problem::new(format!("`--replay {name}` requires `--upgrade-to`")))?;
    let ready = subject.scenario(incident, &arguments.settings.set);
    let ready = ready.map_err(|why| Problem::new(format!("`{name}` cannot run: {why}")))?;
    let seed = arguments.seed.unwrap_or(1);
    if let Some(file) = &arguments.save {
        if file.exists() {
            return Err(Problem::new(format!("{} already exists", file.display())));
        }
        write_whole(file, &write::write(&incidents::to_save(&ready, seed)))?;
        out.about_file(file, &format!("written to {}", file.display()));
        return Ok(Outcome::AsExpected);
    }
    let result = run_within(&ready, first_era(&ready), seed, true, Budget::default())?;
    out.text(&report::story(&ready, &result, Zoom::Story, out.color()));
    Ok(Outcome::AsExpected)
}
