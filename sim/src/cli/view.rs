//! `trial view`: writes a run as a single HTML page, or as data.

use super::options::{Overrides, Settings, Which};
use super::out::Out;
use super::outcome::CommandOutcome;
use super::replay_line::from_line;
use super::session::Session;
use super::why::{BUDGET, within};
use crate::commands::compare::comparison::play_kept;
use crate::commands::compare::file::Recording;
use crate::commands::jobs::Spinner;
use crate::commands::search::found::{is_stream, write_whole};
use crate::commands::search::line_reading;
use crate::commands::subject::Subject;
use crate::commands::view::beside::side_by_side;
use crate::commands::view::model::{ViewModel, run_for_page};
use crate::commands::view::{diagnosis, mermaid, page, perfetto, tour, trace};
use crate::harness::simulated::story;
use crate::input::parse;
use clap::{Args, ValueEnum};
use simulator::base::layout::harmless;
use simulator::language::builtin;
use simulator::language::check::eras;
use simulator::language::check::validate::ValidScenario;
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::Source;
use simulator::runner::{RunResult, seed_of};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Write a run as an HTML page, or as data.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  trial view truncation/high-watermark                       writes high-watermark.html: open it in a browser
  trial view truncation/high-watermark --era 0.11.0 -o later.html
  trial view truncation/high-watermark --beside 0.11.0       two releases side by side
  trial view tour -o tour.html                               all lessons of the tour in one file
  trial view era=2.8.0 profile=elections seed=4711 -o found.html
  trial view sim/vectors/clusters/2.8.2/leader-killed.json -o recorded.html
  trial view truncation/high-watermark --format trace        the data that the page reads, see docs/internals/trace.md

The page is a single file that opens from disk and loads nothing else. Its URL includes the selected moment, so you \
can send a link to that moment to a colleague who has the file.
Exit codes: 0 the output is written (even if the run has violations), 2 bad input or a file cannot be written.")]
pub struct ViewArguments {
    /// What to show: a scenario file, a built-in scenario's name, a session file, or a recording of a real cluster. You
    /// can also give the arguments of a `trial replay era=…` line from `trial explore`.
    #[arg(required = true, value_name = "FILE|WORDS", value_parser = line_reading::argument)]
    pub what: Vec<String>,
    /// The release and seed of the run.
    #[command(flatten)]
    pub which: Which,
    /// Overrides for rules.
    #[command(flatten)]
    pub overrides: Overrides,
    /// The Kafka settings to override.
    #[command(flatten)]
    pub settings: Settings,
    /// Show a second run next to the first, with another release (`2.8.1`) or another setting
    /// (`min.insync.replicas=1`).
    #[arg(long, value_name = "RELEASE|SETTING=VALUE")]
    pub beside: Option<String>,
    /// For a session file with resets: the number of the cluster, from 1 [default: the first that fails, or the last].
    #[arg(long, value_name = "N", allow_negative_numbers = true, value_parser = super::options::cluster)]
    pub cluster: Option<u64>,
    /// The output file, or `-` for standard output. By default a page goes into a file named after the scenario, and
    /// other formats go to standard output.
    #[arg(short, long, value_name = "FILE")]
    pub output: Option<PathBuf>,
    /// The output format.
    #[arg(long, value_enum, default_value = "html")]
    pub format: Format,
}

/// The output format of `trial view`.
#[derive(Copy, Clone, PartialEq, Eq, Debug, ValueEnum)]
pub enum Format {
    /// An interactive HTML page.
    Html,
    /// The JSON data that the HTML page reads.
    Trace,
    /// A trace for <https://ui.perfetto.dev>.
    Perfetto,
    /// A Mermaid sequence diagram.
    Mermaid,
}

impl Format {
    /// Returns the prefix that starts every file written in this format. `trial view` uses it to recognise its own
    /// files, which it may overwrite.
    fn begins(self) -> &'static str {
        match self {
            Format::Html => page::MARK,
            Format::Trace => r#"{"format":"trial-trace""#,
            Format::Perfetto => r#"{"otherData":{"written_by":"trial view""#,
            Format::Mermaid => mermaid::MARK,
        }
    }

    /// Renders a run in this output format (such as HTML). `beside` is an optional second run to show for comparison.
    fn write(self, model: &ViewModel<'_>, beside: Option<&ViewModel<'_>>) -> String {
        self.write_with(model, || {
            let mut data = trace::trace(model);
            if let Some(other) = beside {
                data["beside"] = trace::trace(other);
            }
            data
        })
    }

    /// Renders a single run of a scenario. Its page also names the cause of a violation.
    fn write_run(
        self,
        ready: &ValidScenario,
        result: &RunResult,
        subject: impl FnOnce() -> Result<Subject, Problem>,
    ) -> Result<String, Problem> {
        let model = ViewModel::from_run(ready, result);
        let Some(failure) = diagnosis::unexplained(ready, result).filter(|_| self == Format::Html) else {
            return Ok(self.write(&model, None));
        };
        let subject = subject()?;
        let spinner = Spinner::new("searching for the cause");
        let mut data = trace::trace(&model);
        data["diagnosis"] =
            within(BUDGET, &spinner, |limit| diagnosis::diagnosis(&subject, &failure, limit))?;
        Ok(page::page(&data))
    }

    /// Renders a run whose trace `data` returns.
    fn write_with(self, model: &ViewModel<'_>, data: impl Fn() -> serde_json::Value) -> String {
        match self {
            Format::Html => page::page(&data()),
            Format::Trace => json_line(&data()),
            Format::Perfetto => json_line(&perfetto::perfetto(model)),
            Format::Mermaid => mermaid::mermaid(model),
        }
    }
}

/// Formats JSON on one line, with control characters and bidirectional overrides escaped.
fn json_line(data: &serde_json::Value) -> String {
    format!("{}\n", harmless(&data.to_string()))
}

/// Runs `trial view`.
pub fn view(arguments: &ViewArguments, out: &mut Out) -> Result<CommandOutcome, Problem> {
    let ViewArguments {
        what,
        which: Which { era, seed },
        overrides,
        settings,
        beside,
        cluster,
        output,
        format,
    } = arguments;
    let (rule, set) = (&overrides.rule, &settings.set);
    let default = (*format == Format::Html).then(|| Path::new(&name(what)).with_extension("html"));
    // Before the run starts, check that writing the output will not overwrite a file that some other program wrote.
    let place = destination(output.clone().or(default), format.begins())?;
    if beside.is_some() && !matches!(format, Format::Html | Format::Trace) {
        return Err(Problem::new("`--beside` works only with `--format html` or `--format trace`")
            .help("remove `--format`, or remove `--beside` and write each of the two runs to its own file"));
    }
    let is_plain = beside.is_none() && era.is_none() && seed.is_none() && rule.is_empty() && set.is_empty();
    let others = [
        ("--era", era.is_some()),
        ("--seed", seed.is_some()),
        ("--rule", !rule.is_empty()),
        ("--set", !set.is_empty()),
        ("--beside", beside.is_some()),
    ];
    let text = if is_tour(what) {
        if !is_plain || cluster.is_some() || *format != Format::Html {
            return Err(Problem::new(
                "the whole tour can be written only as a page, and with no option but `-o`",
            )
            .help("name one lesson instead, as in `tour/04-failover`"));
        }
        tour::handout()?
    } else if let Some(session) = Session::open(what, *cluster, &others)? {
        let (journal, snapshot) = session.to_view(out)?;
        out.not_judged(snapshot.result.unmodelled.as_ref());
        let model = story::view_model(&snapshot);
        format.write_with(&model, || story::trace(journal, &snapshot, &model))
    } else if line_reading::is_line(what) {
        if !is_plain {
            return Err(Problem::new(
                "--era, --seed, --rule, --set and --beside cannot be used when the run is given as \
                     `era=… seed=…` arguments",
            )
            .help(
                "replace --era, --seed and --rule with arguments, as in era=2.8.0 seed=7 rule=NAME=VALUE",
            ));
        }
        let (ready, _) = from_line(&line_reading::read(what)?)?;
        let result = run_for_page(&ready, seed_of(&ready, None))?;
        let subject = || Subject::of_file(&ready, result.seed, &[], &[]);
        format.write_run(&ready, &result, subject)?
    } else {
        // Read the input file only once: it may be a pipe, which cannot be read a second time.
        let source = Source::read(Path::new(&what[0]))?;
        match recording(&source)? {
            Some(recording) => of_recording(arguments, &recording, is_plain)?,
            None => of_scenario(arguments, source, out)?,
        }
    };
    if *format == Format::Mermaid {
        out.warnings(mermaid::size_warning(&text).as_slice());
    }
    let usage_hint = if *format == Format::Html { ": open this HTML page in a browser" } else { "" };
    written(&text, place.as_deref(), usage_hint, out)?;
    Ok(CommandOutcome::AsExpected)
}

/// Returns whether the arguments name the whole tour. A user's file with that name takes precedence.
fn is_tour(what: &[String]) -> bool {
    let [name] = what else { return false };
    builtin::locate(Path::new(name)) == Path::new(builtin::SCENARIOS).join(tour::NAME)
}

/// Writes `text` to a file and prints the file's name, or writes it to standard output if there is no file.
pub fn written(text: &str, place: Option<&Path>, usage_hint: &str, out: &mut Out) -> Result<(), Problem> {
    match place {
        None => out.raw(text),
        Some(place) => {
            write_whole(place, text)?;
            out.about_file(place, &format!("written to {path}{usage_hint}", path = place.display()));
        }
    }
    Ok(())
}

fn of_recording(arguments: &ViewArguments, recording: &Recording, is_plain: bool) -> Result<String, Problem> {
    if !is_plain {
        return Err(Problem::new(format!(
            "{file} is a recording of a real cluster: --era, --seed, --rule, --set and --beside do not apply to it",
            file = arguments.what[0]
        )));
    }
    let played = play_kept(recording)?;
    Ok(arguments.format.write(&ViewModel::of_recording(recording, &played), None))
}

fn of_scenario(arguments: &ViewArguments, source: Arc<Source>, out: &mut Out) -> Result<String, Problem> {
    let ViewArguments { which: Which { era, seed }, overrides, settings, beside, format, .. } = arguments;
    let parsed = parse::to_run(source)?.for_playing();
    let asked = era.as_deref().map(eras::read).transpose()?;
    let (ready, other) =
        side_by_side(parsed, asked.as_ref(), &overrides.rule, &settings.set, beside.as_deref())?;
    let run = |ready: &ValidScenario| run_for_page(ready, seed_of(ready, *seed));
    out.notes(&ready);
    out.warnings(&ready.warnings());
    let result = run(&ready)?;
    out.warnings(&result.warnings());
    let beside = other.as_ref().map(run).transpose()?;
    std::iter::once(&result).chain(&beside).for_each(|result| out.not_judged(result.unmodelled.as_ref()));
    let Some((other, beside)) = other.as_ref().zip(beside.as_ref()) else {
        let subject = || Subject::of_file(&ready, result.seed, &overrides.rule, &settings.set);
        return format.write_run(&ready, &result, subject);
    };
    Ok(format.write(&ViewModel::from_run(&ready, &result), Some(&ViewModel::from_run(other, beside))))
}

/// Returns the default file name for the HTML page that `trial view` writes. It is derived from the scenario's name.
fn name(what: &[String]) -> String {
    let words: Vec<&str> =
        what.iter().filter_map(|word| word.split_once('=')).map(|(_, value)| value).collect();
    let stem = Path::new(&what[0]).file_stem().map(|stem| stem.to_string_lossy().into_owned());
    let name = if line_reading::is_line(what) { words.join("-") } else { stem.unwrap_or_default() };
    // Append `.html` as text. Setting the path's extension would replace the end of a name with dots, such as
    // `2.8.0-elections-7`.
    if name.is_empty() { "run.html".to_owned() } else { name.replace('/', "-") + ".html" }
}

/// Returns the file for an output, or `None` for standard output, which `-` also stands for.
///
/// # Errors
/// If writing would overwrite another program's file. The path must be new, a pipe, a device, an empty file, or a file
/// whose contents start with the prefix `begins`.
pub fn destination(given: Option<PathBuf>, begins: &str) -> Result<Option<PathBuf>, Problem> {
    let Some(place) = given.filter(|place| place.as_os_str() != "-") else { return Ok(None) };
    if is_stream(&place) {
        return Ok(Some(place));
    }
    let is_ours = |known: &[u8]| known.is_empty() || known.starts_with(begins.as_bytes());
    match std::fs::read(&place) {
        Ok(known) if !is_ours(&known) => Err(Problem::new(format!("{} already exists", place.display()))
            .help(
                "Trial overwrites only pages and data that it wrote itself; choose another name with `-o`",
            )),
        _ if place.is_dir() => Err(Problem::new(format!("{} is a directory", place.display()))
            .help("expected a file, as in `-o page.html`")),
        _ => Ok(Some(place)),
    }
}

/// Parses an input file as a recording of a real Kafka cluster. Returns `None` if it is another kind of file, such as a
/// scenario.
fn recording(source: &Arc<Source>) -> Result<Option<Recording>, Problem> {
    let value: serde_json::Value = serde_json::from_str(&source.text).unwrap_or_default();
    match value.get("kafka").is_some() && value.get("cluster").is_none() {
        true => Recording::parse(Arc::clone(source)).map(Some),
        false => Ok(None),
    }
}
