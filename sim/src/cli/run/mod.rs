//! `trial run`: runs one scenario file, prints its story, and checks the file's verdicts. Given many files, the command
//! checks them all and prints a summary of each.

pub mod arguments;
mod charts;
pub mod seeds;
mod single;
pub mod summary;
pub mod timings;
pub mod verdicts;

use super::disks::Disks;
use super::files::files_of;
use super::identity::identity;
use super::options::Format;
use super::out::Out;
use super::outcome::CommandOutcome;
use super::run::arguments::{Level, RunArguments};
use super::run::charts::{check_charts, run_as_asked};
use super::run::verdicts::{AS_WRITTEN, comparison_with_file, demanded, difference_lines, eras_of, outcome};
use crate::commands::variants::Variants;
use crate::input::control::controls_of;
use crate::input::parse::read_for_playing;
use crate::output::grouping::grouped;
use crate::output::outline_text;
use crate::output::run_report;
use kafka::era::Era;
use serde_json::Value;
use simulator::base::layout::{PAGE, table, wrapped};
use simulator::language::check::eras;
use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::file::Verdict;
use simulator::language::syntax::problem::Problem;
use simulator::runner::compare::possible_cause;
use simulator::runner::{RunResult, seed_of};
use simulator::story;
use std::path::PathBuf;

/// Runs `trial run`.
pub fn run(arguments: &RunArguments, out: &mut Out) -> Result<CommandOutcome, Problem> {
    let asked = arguments.which.era.as_deref().map(eras::read).transpose()?;
    let overrides = &arguments.overrides.rule;
    let read = |path: PathBuf| read_for_playing(&path, asked.as_ref(), overrides, &arguments.settings.set);
    let mut all: Vec<ValidScenario> =
        files_of(&arguments.files, "scenario")?.into_iter().map(read).collect::<Result<_, _>>()?;
    if arguments.control {
        all = controls_of(&all, overrides, &arguments.settings.set)?;
    }
    let is_one = all.len() == 1 && arguments.seeds.is_none() && arguments.format == Format::Text;
    // The notes and warnings about a single file follow its story.
    if !is_one || arguments.summary || arguments.timings {
        if arguments.format == Format::Text {
            all.iter().for_each(|ready| out.notes(ready));
        }
        all.iter().for_each(|ready| out.warnings(&ready.warnings()));
    }
    if arguments.timings {
        return timings::run(arguments, &all, out);
    }
    if !arguments.chart.is_empty() && !is_one && arguments.format == Format::Text {
        return Err(Problem::new("`--chart` draws the run of one scenario file, but several were given")
            .help("give one file, or add `--format json`"));
    }
    all.iter().try_for_each(|ready| check_charts(&arguments.chart, ready))?;
    let disks = arguments.disks.as_deref().map(|folder| Disks::prepare(folder, !is_one, out)).transpose()?;
    let disks = disks.as_ref();
    if let Some(seeds) = &arguments.seeds {
        return seeds::run(arguments, &all, seeds.clone(), disks, out);
    }
    match &all[..] {
        _ if arguments.summary && arguments.format == Format::Text => {
            summary::run(arguments, &all, disks, out)
        }
        [one] if is_one => single::run(arguments, one, disks, out),
        many => list(arguments, many, disks, out),
    }
}

/// Checks the verdict of every run, without printing the runs' events. Used for many files, and for JSON output.
fn list(
    arguments: &RunArguments,
    all: &[ValidScenario],
    disks: Option<&Disks>,
    out: &mut Out,
) -> Result<CommandOutcome, Problem> {
    let jobs: Vec<(&ValidScenario, &Era)> = all
        .iter()
        .flat_map(|ready| eras_of(arguments, ready).into_iter().map(move |era| (ready, era)))
        .collect();
    let mut listing = Listing::default();
    let mut failed = None;
    let mut aborted_runs = 0;
    Variants::new(&jobs, arguments.workers.jobs).each(
        |&(ready, era)| {
            let level = arguments.zoom.filter(|_| arguments.format == Format::Json);
            let record = level.is_some() || !ready.scenario().expect_notes.is_empty();
            let result =
                match run_as_asked(arguments, ready, era, seed_of(ready, arguments.which.seed), record) {
                    Ok(result) => result,
                    Err(aborted) => return Err(Box::new((aborted.to_string(), Problem::from(aborted)))),
                };
            let written = disks.map_or(Ok(()), |disks| disks.write(ready, era, result.seed, &result.world));
            written.map_err(|problem| Box::new((problem.what.clone(), problem)))?;
            let wanted = demanded(arguments, ready, era);
            let differs = outcome(wanted, &result) == CommandOutcome::Differs;
            Ok(match arguments.format {
                Format::Json => {
                    let text = json(ready, &result, wanted, level).to_string();
                    RunReport { differs, text, unmodelled: result.unmodelled, ..RunReport::default() }
                }
                Format::Text => RunReport {
                    differs,
                    missed_expectation: !result.missed.is_empty(),
                    has_only_damage: run_report::damage_despite_verdict(&result).is_some(),
                    verdict: run_report::in_full(&result),
                    comparison_with_file: comparison_with_file(ready, wanted, &result),
                    possible_cause: possible_cause(ready, &result).map(str::to_owned),
                    text: difference_lines(wanted, &result)
                        .iter()
                        .map(|line| format!("    {line}\n"))
                        .collect(),
                    unmodelled: result.unmodelled,
                },
            })
        },
        |&(ready, era), run_report: Result<RunReport, Box<(String, Problem)>>| {
            let is_last = jobs.get(listing.runs + 1).is_none_or(|(next, _)| !std::ptr::eq(*next, ready));
            let run_report = run_report.unwrap_or_else(|both| {
                let (message, problem) = *both;
                aborted_runs += 1;
                failed.get_or_insert(problem);
                RunReport::aborted(arguments, ready, era, &message)
            });
            listing.take(arguments, ready, era, run_report, is_last, out);
        },
    );
    if arguments.format == Format::Text {
        let Listing { runs, differing, elsewhere: missed_runs, damaged, not_judged, .. } = listing;
        let is_compared = arguments.overrides.rule.is_empty() && arguments.settings.set.is_empty();
        let mut end = match differing - aborted_runs {
            0 if aborted_runs + not_judged > 0 => Vec::new(),
            0 if is_compared => vec!["all results are as expected".to_owned()],
            0 => vec!["no run violated a property".to_owned()],
            run_count if is_compared => vec![format!("{run_count} DID NOT HAVE THE EXPECTED RESULT")],
            run_count => {
                vec![format!("{run_count} VIOLATED A PROPERTY or stopped before the end of the scenario")]
            }
        };
        if damaged > 0 {
            end.push(format!("{damaged} broke no promise but had DAMAGE"));
        }
        if missed_runs > 0 {
            end.push(format!("{missed_runs} DID NOT MEET AN EXPECTATION in a step of the scenario"));
        }
        if not_judged > 0 {
            end.push(format!("{not_judged} NOT JUDGED"));
        }
        if aborted_runs > 0 {
            end.push(format!(
                "{aborted_runs} ABORTED because a step of the scenario could not be carried out"
            ));
        }
        out.line(&format!("\n{} scenarios, {runs} runs, {}", all.len(), end.join(", ")));
    }
    if let Some(problem) = failed {
        return Err(problem);
    }
    Ok(if listing.differing > 0 { CommandOutcome::Differs } else { CommandOutcome::AsExpected })
}

/// Returns the result of a run as JSON, with its events if `--zoom` has given a `level`.
fn json(ready: &ValidScenario, result: &RunResult, wanted: Option<&Verdict>, level: Option<Level>) -> Value {
    let mut object = run_report::json(ready, result, wanted);
    if let Some(zoom) = level.and_then(Level::zoom) {
        object["story"] =
            story::json::story(result.world.recorder.entries(), &result.world.nodes, zoom).into();
    } else if level == Some(Level::Outline) {
        object["outline"] = outline_text::json(result);
    }
    object
}

/// What `trial run` prints and counts for one run when it checks many scenario files or writes JSON.
#[derive(Default)]
struct RunReport {
    differs: bool,
    /// Whether the run continued although a condition that the scenario expects was not met. A run normally stops
    /// there, but continues if the user overrode the scenario's settings.
    missed_expectation: bool,
    /// Whether the run has damage, although it has violated and lost nothing.
    has_only_damage: bool,
    verdict: String,
    comparison_with_file: String,
    possible_cause: Option<String>,
    unmodelled: Option<Problem>,
    text: String,
}

impl RunReport {
    /// Creates the entry that `trial run` prints for a simulation that was aborted with the error `message`.
    fn aborted(arguments: &RunArguments, ready: &ValidScenario, era: &Era, message: &str) -> RunReport {
        let text = match arguments.format {
            Format::Json => serde_json::json!({
                "version": env!("CARGO_PKG_VERSION"),
                "scenario": ready.parsed.source.name,
                "era": era.to_string(),
                "seed": seed_of(ready, arguments.which.seed),
                "broken_off": message,
            })
            .to_string(),
            Format::Text => format!("    {message}\n"),
        };
        RunReport { differs: true, verdict: "run aborted".to_owned(), text, ..RunReport::default() }
    }
}

/// Prints the results when `trial run` checks many scenario files, one scenario after the other. Kafka releases in
/// which a scenario has the same result are listed together.
#[derive(Default)]
struct Listing {
    runs: usize,
    differing: usize,
    elsewhere: usize,
    damaged: usize,
    not_judged: usize,
    /// The cells for the result and for its comparison with the file, each with its release.
    eras: Vec<([String; 2], String)>,
    details: String,
    possible_cause: Option<String>,
}

impl Listing {
    fn take(
        &mut self,
        arguments: &RunArguments,
        ready: &ValidScenario,
        era: &Era,
        run_report: RunReport,
        is_last: bool,
        out: &mut Out,
    ) {
        self.runs += 1;
        self.differing += usize::from(run_report.differs);
        self.damaged += usize::from(run_report.has_only_damage);
        self.elsewhere += usize::from(run_report.missed_expectation);
        self.not_judged += usize::from(run_report.unmodelled.is_some());
        out.not_judged(run_report.unmodelled.as_ref());
        if arguments.format == Format::Json {
            out.line(&run_report.text);
            return;
        }
        let comparison = match run_report.comparison_with_file.strip_prefix(AS_WRITTEN) {
            Some(but) => but.trim_start_matches(", ").to_owned(),
            None => run_report.comparison_with_file,
        };
        self.eras.push(([run_report.verdict, comparison], era.to_string()));
        self.possible_cause = self.possible_cause.take().or(run_report.possible_cause);
        if run_report.differs || run_report.missed_expectation || run_report.unmodelled.is_some() {
            self.details += &format!(
                "  {}\n{}",
                identity(ready, era, seed_of(ready, arguments.which.seed)),
                run_report.text
            );
        }
        if is_last {
            let title = format!("{}: {}", ready.parsed.source.name, ready.scenario().title);
            wrapped(&title, PAGE).iter().for_each(|line| out.line(line));
            let rows = grouped(self.eras.drain(..)).into_iter().map(|([verdict, comparison], eras)| {
                vec![format!("  {}", eras.join(" ")), verdict, comparison]
            });
            out.text(&table(&Vec::from_iter(rows), &[0, 1]));
            out.text(&std::mem::take(&mut self.details));
            out.possible_cause(ready, self.possible_cause.take().as_deref());
        }
    }
}
