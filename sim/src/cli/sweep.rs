//! `trial sweep`: runs one scenario with each value of a setting, and prints a row for each value.

use super::identity::identity;
use super::options::{MOST_SEEDS, Overrides, Which, Workers, seeds, settings};
use super::out::Out;
use super::outcome::CommandOutcome;
use super::view::{destination, written};
use crate::commands::variants::Variants;
use crate::commands::view::bars;
use crate::formats::tables;
use crate::input::parse::read_with;
use crate::output::run_report;
use crate::output::sweep::{Row, Sample, Sheet, Spread, each_run, example, grid, sheet_of, sheet_of_seeds};
use clap::{Args, ValueEnum};
use simulator::base::layout::{PAGE, wrapped};
use simulator::language::check::validate::ValidScenario;
use simulator::language::check::{eras, given};
use simulator::language::syntax::problem::Problem;
use simulator::runner::validation::validate_with;
use simulator::runner::{Aborted, RunResult, first_era, run_measured, seed_of};
use std::ops::{Range, RangeInclusive};
use std::path::PathBuf;

/// Run one scenario with each value of a setting.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  trial sweep replication/min-isr --set min.insync.replicas=1,2,3
  trial sweep replication/min-isr --set acks=0,1,all --set min.insync.replicas=1,2
  trial sweep replication/min-isr --set min.insync.replicas=1,2 --seeds 0..20
  trial sweep replication/min-isr --set producer-1.acks=1,all --era 2.8 --format json
  trial sweep replication/min-isr --set acks=1,all --format html    writes min-isr-sweep.html

`sweep` runs the scenario with each value of the setting, and prints a table with a row for each value. With \
several --set options, there is a row for each combination of values. The first columns count the records that \
were lost, failed, or got no response. The verdict column names the violated properties. The columns \
are explained below the table.
With --seeds, the table shows the median, maximum and minimum over all seeds. The number in brackets is the seed \
that gave the worst result.
Exit codes: 0 the table is complete (even if it shows violations), 2 bad input, or every run was aborted.")]
pub struct SweepArguments {
    /// A scenario file, or the name of a built-in scenario.
    #[arg(value_name = "FILE")]
    pub file: PathBuf,
    /// A Kafka setting and the values to compare. By default the setting is changed on every topic, broker or client
    /// that has it. To change it on only one of them, give its name as a prefix: `NAME.SETTING=V1,V2`. Also takes
    /// the keys of `machines` and `application`, such as `cores`.
    #[arg(long, required = true, value_name = "[TARGET.]SETTING=V1,V2,...", value_parser = settings)]
    pub set: Vec<(String, Vec<String>)>,
    /// The release and seed of the runs.
    #[command(flatten)]
    pub which: Which,
    /// Run the scenario with each value of the setting and with every seed from A up to, but not including, B.
    #[arg(long, value_name = "A..B", allow_hyphen_values = true, value_parser = seeds, conflicts_with = "seed")]
    pub seeds: Option<Range<u64>>,
    /// The number of threads for the runs.
    #[command(flatten)]
    pub workers: Workers,
    /// The rules to override.
    #[command(flatten)]
    pub overrides: Overrides,
    /// The output format.
    #[arg(long, value_enum, default_value = "text")]
    pub format: Format,
    /// The file for the HTML page, or `-` for standard output. By default the file is named after the scenario.
    #[arg(short, long, value_name = "FILE")]
    pub output: Option<PathBuf>,
}

/// The output format of `trial sweep`.
#[derive(Copy, Clone, PartialEq, Eq, Debug, ValueEnum)]
pub enum Format {
    /// A human-readable table.
    Text,
    /// JSON, one object per line.
    Json,
    /// An HTML page with bar charts.
    Html,
    /// The table in Markdown, without a limit on its width.
    Markdown,
    /// CSV with all figures, one row per run.
    Csv,
}

/// Runs `trial sweep`.
pub fn sweep(arguments: &SweepArguments, out: &mut Out) -> Result<CommandOutcome, Problem> {
    let asked = arguments.which.era.as_deref().map(eras::read).transpose()?;
    let points = grid(&arguments.set)?;
    // A scenario file may list several Kafka releases, and a setting given with `--set` may not exist in all of them.
    // Validate the setting only against the release that will run.
    let as_written = read_with(&arguments.file, asked.as_ref(), &arguments.overrides.rule, &[])?;
    out.warnings(&as_written.warnings());
    let era = Some(eras::read(&first_era(&as_written).to_string())?);
    // Validate every value that the user gave for the setting before the first run, so that an invalid one is reported
    // at once.
    let read = |point: &Vec<given::Given>| {
        validate_with(as_written.parsed.clone(), era.as_ref(), &arguments.overrides.rule, point)
    };
    let all: Vec<ValidScenario> = points.iter().map(read).collect::<Result<_, _>>()?;
    let first = &all[0];
    for (name, _) in &arguments.set {
        given::belongs_to_somebody(&first.names, name, first_era(first))?;
    }
    let seed = seed_of(first, arguments.which.seed);
    let place = place(arguments)?;
    if let Some(seeds) = &arguments.seeds {
        return from_seeds(arguments, &all, &points, seeds.start..=seeds.end - 1, out);
    }
    if arguments.format == Format::Csv {
        return from_seeds(arguments, &all, &points, seed..=seed, out);
    }
    if arguments.format == Format::Text {
        heading(first, &identity(first, first_era(first), seed), out);
    }
    let mut rows = Vec::new();
    let mut aborts = Aborts::default();
    Variants::new(&Vec::from_iter(all.iter().zip(&points)), arguments.workers.jobs).each(
        |&(ready, point)| {
            let run = run_measured(ready, first_era(ready), seed, false);
            let abort = abort_of(&run);
            let row = Row::new(point.clone(), run, |result| match arguments.format {
                Format::Json => run_report::json(ready, result, None),
                _ => serde_json::Value::Null,
            });
            (row, abort)
        },
        |_, (row, abort)| {
            aborts.add(abort);
            match arguments.format {
                Format::Json => out.line(&row.json().to_string()),
                _ => rows.push(row),
            }
        },
    );
    let note = format!("Each row is one run, with seed {seed}.");
    match arguments.format {
        Format::Text => {
            out.text(&sheet_of(&rows).text());
            out.line(&format!("\n{note} Other seeds may differ: try --seeds 0..20."));
        }
        Format::Markdown => markdown(first, &note, &sheet_of(&rows), out),
        Format::Html => {
            let about = identity(first, first_era(first), seed);
            let page = bars::page(&first.scenario().title, &about, &rows);
            written(&page, place.as_deref(), ": open this HTML page in a browser", out)?;
        }
        Format::Json | Format::Csv => {}
    }
    aborts.outcome()
}

/// The aborted runs of a sweep. A table in which all runs were aborted compares nothing.
#[derive(Default)]
struct Aborts {
    first: Option<Problem>,
    has_complete_run: bool,
}

impl Aborts {
    /// Counts a run, with the error that has aborted it, if any.
    fn add(&mut self, abort: Option<Problem>) {
        self.has_complete_run |= abort.is_none();
        self.first = self.first.take().or(abort);
    }

    fn outcome(self) -> Result<CommandOutcome, Problem> {
        match self.first {
            Some(problem) if !self.has_complete_run => Err(problem),
            _ => Ok(CommandOutcome::AsExpected),
        }
    }
}

fn abort_of(run: &Result<RunResult, Box<Aborted>>) -> Option<Problem> {
    run.as_ref().err().map(|aborted| aborted.problem.clone())
}

/// Prints the heading of the `trial sweep` output: any remarks about the scenario file, the line `identity` (which
/// names the scenario and the Kafka release), and the scenario's title.
fn heading(first: &ValidScenario, identity: &str, out: &mut Out) {
    out.notes(first);
    out.line(identity);
    wrapped(&first.scenario().title, PAGE).iter().for_each(|line| out.line(line));
    out.line("");
}

/// Prints a sweep as Markdown. `seeds` is a sentence about the seeds of the runs.
fn markdown(first: &ValidScenario, seeds: &str, sheet: &Sheet, out: &mut Out) {
    let (version, file, era) = (env!("CARGO_PKG_VERSION"), &first.parsed.source.name, first_era(first));
    out.line(&format!("### {}\n", tables::markdown_text(&first.scenario().title)));
    let (rows, notes) = sheet.in_full();
    out.text(&tables::markdown(&rows));
    let origin = format!("Simulated by trial {version} from {file}, as Kafka {era}. {seeds}");
    for note in notes.iter().chain([&origin]) {
        out.line(&format!("\n{}", tables::markdown_text(note)));
    }
}

/// Runs `trial sweep --seeds`: runs the scenario with every combination of setting value and seed. For each value,
/// prints how the results vary across the seeds.
fn from_seeds(
    arguments: &SweepArguments,
    all: &[ValidScenario],
    points: &[Vec<given::Given>],
    seeds: RangeInclusive<u64>,
    out: &mut Out,
) -> Result<CommandOutcome, Problem> {
    let many = (seeds.end() - seeds.start()) as usize + 1;
    let range = format!("{}..{}", seeds.start(), u128::from(*seeds.end()) + 1);
    let runs = many.saturating_mul(all.len());
    if runs as u64 > MOST_SEEDS {
        return Err(Problem::new(format!(
            "`trial sweep` would need {runs} runs, but the limit is {MOST_SEEDS}"
        )));
    }
    let (first, era) = (&all[0], first_era(&all[0]));
    if arguments.format == Format::Text {
        let (version, source) = (env!("CARGO_PKG_VERSION"), &first.parsed.source);
        let header =
            format!("trial {version}  {} {:016x}  Kafka {era}  seeds {range}", source.name, source.hash());
        heading(first, &header, out);
    }
    let mut samples = Vec::new();
    let mut spreads = Vec::new();
    let mut aborts = Aborts::default();
    let value_and_seed = |index| (index / many, seeds.start() + (index % many) as u64);
    Variants::numbered(runs, arguments.workers.jobs, value_and_seed).each(
        |(value, seed)| {
            let run = run_measured(&all[value], first_era(&all[value]), seed, false);
            (abort_of(&run), Sample::new(seed, run))
        },
        |(value, _), (abort, sample)| {
            aborts.add(abort);
            samples.push(sample);
            if samples.len() == many {
                let spread = Spread::new(points[value].clone(), std::mem::take(&mut samples));
                if arguments.format == Format::Json {
                    let mut object = spread.json();
                    object["scenario"] = first.parsed.source.name.as_str().into();
                    object["era"] = era.to_string().into();
                    object["seeds"] = range.as_str().into();
                    out.line(&object.to_string());
                }
                spreads.push(spread);
            }
        },
    );
    if arguments.format == Format::Csv {
        out.text(&tables::csv(&each_run(&spreads)));
    }
    if arguments.format == Format::Markdown {
        let note =
            format!("Each value ran with seeds {range}. The seed of the worst result follows in brackets.");
        markdown(first, &note, &sheet_of_seeds(&spreads), out);
    }
    if arguments.format == Format::Text {
        out.text(&sheet_of_seeds(&spreads).text());
        let mut note = format!("The scenario was run with seeds {range} for each value of the setting.");
        if let Some((given, seed)) = example(&spreads) {
            let set: String = given.iter().map(|(name, value)| format!(" --set {name}={value}")).collect();
            let file = &first.parsed.source.name;
            note += " The number in brackets is the seed that gave the worst result. \
                     To repeat one of these runs, use:";
            out.line("");
            wrapped(&note, PAGE).iter().for_each(|line| out.line(line));
            out.line(&format!("trial run {file} --era {era}{set} --seed {seed}"));
        } else {
            out.line(&format!("\n{note}"));
        }
    }
    aborts.outcome()
}

/// Returns the path to which `trial sweep` writes its HTML page, or `None` if the output goes to standard output.
fn place(arguments: &SweepArguments) -> Result<Option<PathBuf>, Problem> {
    let SweepArguments { file, format, output, seeds, .. } = arguments;
    match (format, output) {
        (Format::Html, _) if seeds.is_some() => Err(Problem::new(
            "`--format html` cannot be combined with several seeds: the page shows one run for each \
             value of the setting",
        )
        .help("remove `--seeds`, or choose one seed with `--seed`")),
        (Format::Html, output) => {
            let stem = file.file_stem().map_or("run".into(), |stem| stem.to_string_lossy());
            let place = output.clone().unwrap_or_else(|| PathBuf::from(format!("{stem}-sweep.html")));
            destination(Some(place), bars::MARK)
        }
        (_, None) => Ok(None),
        (_, Some(_)) => {
            Err(Problem::new("`trial sweep` accepts `--output` only together with `--format html`")
                .help("redirect the output, or add `--format html` for a page of one seed"))
        }
    }
}
