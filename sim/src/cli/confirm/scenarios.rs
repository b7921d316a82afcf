//! `trial confirm` for scenarios: runs each on both sides, and prints the comparison.

use super::arguments::{ConfirmArguments, asked_era};
use super::output::{new_directory, with_logs};
use super::progress::ProgressLines;
use super::result::{Comparison, Confirmation, name_of};
use crate::cli::files::files_of;
use crate::cli::interrupt;
use crate::cli::options::Format;
use crate::cli::out::Out;
use crate::cli::outcome::CommandOutcome;
use crate::commands::variants::Variants;
use crate::harness::confirmation::{ConfirmedCase, ControlCase, Experiment, prepare};
use crate::harness::real::{Build, Installations, RealKafka};
use crate::input::parse;
use kafka::era::Era;
use serde_json::json;
use simulator::base::layout::harmless;
use simulator::language::syntax::problem::Problem;
use std::path::Path;
use std::sync::atomic::Ordering;

pub(super) fn confirm(arguments: &ConfirmArguments, out: &mut Out) -> Result<CommandOutcome, Problem> {
    let build = arguments.kafka.as_deref().map(Build::find).transpose()?;
    let asked = asked_era(arguments, build.as_ref(), out)?;
    let files = files_of(&arguments.files, "scenario")?;
    let mut tally = Tally { format: arguments.format, files: files.len(), passed: 0, problems: Vec::new() };
    let mut experiments = Vec::new();
    for file in &files {
        match read_experiment(file, asked.as_ref(), arguments) {
            Ok(experiment) => experiments.push(experiment),
            Err(problem) => tally.add_problem(&file.to_string_lossy(), problem, out),
        }
    }
    if arguments.check {
        for experiment in &experiments {
            let case = &experiment.case;
            tally.passed += 1;
            out.line(&match arguments.format {
                Format::Text => format!("{}: can be played on Kafka {}", name_of(case), case.era.release),
                Format::Json => Confirmation::json_of_case(experiment).to_string(),
            });
        }
        return tally.finish("can be played", out);
    }

    let stop = interrupt::flag()?;
    let is_cancelled = || stop.load(Ordering::Relaxed);
    let mut installations = Installations::new();
    for Experiment { case, .. } in &experiments {
        let progress = |line: &str| out.error(&format!("{line}\n"));
        let prepared =
            prepare(&mut installations, (&case.ready, &case.era), build.as_ref(), &progress, &is_cancelled);
        if is_cancelled() {
            return Ok(CommandOutcome::Interrupted);
        }
        prepared?;
    }
    let mut has_differed = false;
    let run = |experiment| run_experiment(experiment, &installations, arguments, &is_cancelled);
    Variants::new(&experiments, arguments.workers.jobs).each_while(run, |Experiment { case, .. }, result| {
        match result {
            Err(_) if is_cancelled() => return false,
            Err(problem) => tally.add_problem(name_of(case), problem, out),
            Ok(confirmation) => {
                has_differed |= confirmation.objection().is_some();
                tally.add(case, &confirmation, out);
            }
        }
        true
    });
    if is_cancelled() && !has_differed {
        return Ok(CommandOutcome::Interrupted);
    }
    tally.finish("are confirmed", out)
}

fn read_experiment(
    file: &Path,
    asked: Option<&Era>,
    arguments: &ConfirmArguments,
) -> Result<Experiment, Problem> {
    let overrides = &arguments.overrides.rule;
    let ready = parse::read_with(file, asked, overrides, &arguments.set)?;
    Experiment::new(ready, overrides, &arguments.set, arguments.which.seed)
}

fn run_experiment<'a>(
    experiment: &'a Experiment,
    installations: &Installations,
    arguments: &ConfirmArguments,
    is_cancelled: &dyn Fn() -> bool,
) -> Result<Confirmation<'a>, Problem> {
    let scenario = run_case(&experiment.case, installations, arguments, is_cancelled)?;
    // A control adds nothing to a scenario that is not confirmed.
    let control = match &experiment.control {
        Some(ControlCase { case, .. }) if scenario.objection().is_none() => {
            Some(run_case(case, installations, arguments, is_cancelled)?)
        }
        _ => None,
    };
    Ok(Confirmation { experiment, scenario, control })
}

fn run_case<'a>(
    case: &'a ConfirmedCase,
    installations: &Installations,
    arguments: &ConfirmArguments,
    is_cancelled: &dyn Fn() -> bool,
) -> Result<Comparison<'a>, Problem> {
    let name = name_of(case);
    let kept = arguments.keep.then(|| new_directory(name, case.era.release)).transpose()?;
    let lines = ProgressLines::new(name);
    let on_progress = &|progress| lines.report(progress);
    let kafka = RealKafka { installations, keep: kept.as_deref(), is_cancelled, on_progress };
    let real = case.run(kafka).map_err(|problem| with_logs(problem, name, kafka.keep))?;
    let mut repeats = None;
    if arguments.twice {
        repeats = Some(case.run(RealKafka { keep: None, ..kafka })?.facts.hash == real.facts.hash);
    }
    Ok(Comparison {
        case,
        kafka: installations[&case.era.release].name.clone(),
        rows: case.compare(&real),
        limits: case.limits(&real),
        real,
        repeats,
        kept,
    })
}

/// Prints the result of each file, and counts them.
struct Tally {
    format: Format,
    files: usize,
    passed: usize,
    problems: Vec<Problem>,
}

impl Tally {
    fn add(&mut self, case: &ConfirmedCase, confirmation: &Confirmation<'_>, out: &mut Out) {
        self.passed += usize::from(confirmation.objection().is_none());
        match self.format {
            Format::Json => out.line(&confirmation.json().to_string()),
            Format::Text if self.files == 1 => out.text(&confirmation.text()),
            Format::Text => out.line(&format!("{}\n{}", harmless(name_of(case)), confirmation.text())),
        }
    }

    fn add_problem(&mut self, file: &str, problem: Problem, out: &mut Out) {
        if self.format == Format::Json {
            let object = json!({
                "version": env!("CARGO_PKG_VERSION"),
                "scenario": file,
                "runnable": false,
                "confirmed": false,
                "reason": problem.what,
                "hash": null,
            });
            out.line(&object.to_string());
        }
        // The problem of a single file is the error of the command.
        if self.files > 1 {
            out.error(&problem.render(out.color_errors()));
        }
        self.problems.push(problem);
    }

    fn finish(mut self, passing: &str, out: &mut Out) -> Result<CommandOutcome, Problem> {
        if self.files > 1 && self.format == Format::Text {
            out.line(&format!("{} of {} scenarios {passing}", self.passed, self.files));
        }
        match self.problems.len() {
            0 if self.passed == self.files => Ok(CommandOutcome::AsExpected),
            0 => Ok(CommandOutcome::Differs),
            _ if self.files == 1 => Err(self.problems.remove(0)),
            count => Err(Problem::new(format!(
                "{count} of {} scenarios cannot be played on real Kafka",
                self.files
            ))),
        }
    }
}
