//! `trial confirm` for scenarios: runs each on both sides, and prints the comparison.

use super::arguments::{ConfirmArguments, asked_era};
use super::output::{NOT_REPEATABLE, new_directory, repetition, table_of, with_logs};
use crate::cli::files::files_of;
use crate::cli::interrupt;
use crate::cli::options::Format;
use crate::cli::out::Out;
use crate::cli::outcome::CommandOutcome;
use crate::harness::confirm::{ConfirmedCase, RealRun, Row, prepare};
use crate::harness::real::{Build, Installations, RealKafka};
use crate::scenarios::text::parse;
use crate::search::jobs;
use kafka::era::Era;
use serde_json::{Value, json};
use simulator::observers::trace::layout::harmless;
use simulator::scenarios::problem::Problem;
use simulator::scenarios::run::{first_era, seed_of};
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;

/// The result of one scenario.
struct Confirmation {
    /// The name of the installation.
    kafka: String,
    real: RealRun,
    rows: Vec<Row>,
    /// Whether a second run had the same hash.
    repeats: Option<bool>,
    kept: Option<PathBuf>,
}

pub(super) fn confirm(arguments: &ConfirmArguments, out: &mut Out) -> Result<CommandOutcome, Problem> {
    let build = arguments.kafka.as_deref().map(Build::find).transpose()?;
    let asked = asked_era(arguments, build.as_ref(), out)?;
    let files = files_of(&arguments.files, "scenario")?;
    let mut tally = Tally { format: arguments.format, files: files.len(), passed: 0, problems: Vec::new() };
    let mut cases = Vec::new();
    for file in &files {
        match read_case(file, asked.as_ref(), arguments) {
            Ok(case) => cases.push(case),
            Err(problem) => tally.add_problem(&file.to_string_lossy(), problem, out),
        }
    }
    if arguments.check {
        for case in &cases {
            tally.passed += 1;
            out.line(&match arguments.format {
                Format::Text => format!("{}: can be played on Kafka {}", name_of(case), case.era.release),
                Format::Json => json_of_case(case).to_string(),
            });
        }
        return tally.finish("can be played", out);
    }

    let stop = interrupt::flag()?;
    let is_cancelled = || stop.load(Ordering::Relaxed);
    let mut installations = Installations::new();
    for case in &cases {
        let progress = |line: &str| out.error(&format!("{line}\n"));
        let prepared =
            prepare(&mut installations, (&case.ready, &case.era), build.as_ref(), &progress, &is_cancelled);
        if is_cancelled() {
            return Ok(CommandOutcome::Interrupted);
        }
        prepared?;
    }
    let mut has_differed = false;
    let run = |index: usize| {
        let case = &cases[index];
        (case, run_case(case, &installations, arguments, &is_cancelled))
    };
    jobs::in_order_on(arguments.workers.jobs, cases.len(), run, |(case, result)| {
        match result {
            Err(_) if is_cancelled() => return false,
            Err(problem) => tally.add_problem(name_of(case), problem, out),
            Ok(confirmation) => {
                has_differed |= confirmation.objection(case).is_some();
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

fn read_case(
    file: &Path,
    asked: Option<&Era>,
    arguments: &ConfirmArguments,
) -> Result<ConfirmedCase, Problem> {
    let ready = parse::read(file, asked, &arguments.overrides.rule)?;
    let era = first_era(&ready).clone();
    let seed = seed_of(&ready, arguments.which.seed);
    ConfirmedCase::new(ready, era, seed)
}

fn name_of(case: &ConfirmedCase) -> &str {
    &case.ready.parsed.source.name
}

fn run_case(
    case: &ConfirmedCase,
    installations: &Installations,
    arguments: &ConfirmArguments,
    is_cancelled: &dyn Fn() -> bool,
) -> Result<Confirmation, Problem> {
    let kept = arguments.keep.then(|| new_directory(name_of(case), case.era.release)).transpose()?;
    let kafka = RealKafka { installations, keep: kept.as_deref(), is_cancelled };
    let real = case.run(kafka).map_err(|problem| with_logs(problem, name_of(case), kafka.keep))?;
    let mut repeats = None;
    if arguments.twice {
        repeats = Some(case.run(RealKafka { keep: None, ..kafka })?.facts.hash == real.facts.hash);
    }
    Ok(Confirmation {
        kafka: installations[&case.era.release].name.clone(),
        rows: case.compare(&real),
        real,
        repeats,
        kept,
    })
}

fn json_of_case(case: &ConfirmedCase) -> Value {
    json!({
        "version": env!("CARGO_PKG_VERSION"),
        "scenario": name_of(case),
        "runnable": true,
        "era": case.era.release.to_string(),
        "seed": case.seed,
    })
}

impl Confirmation {
    /// Returns why the scenario is not confirmed.
    fn objection(&self, case: &ConfirmedCase) -> Option<String> {
        let differing =
            Vec::from_iter(self.rows.iter().filter(|row| row.agrees == Some(false)).map(|row| &*row.subject));
        let sides = [("in Trial", case.simulated()), ("on real Kafka", &self.real.facts)];
        let unmet = sides
            .iter()
            .filter_map(|(side, facts)| Some(format!("NOT REACHED {side}: {}", facts.not_reached.as_ref()?)));
        let unmet = Vec::from_iter(unmet);
        let places = sides.map(|(_, facts)| facts.not_reached.as_ref().map(|step| &step.place));
        if places[0].is_some() && places[0] == places[1] && differing.is_empty() {
            Some(format!("{}\nboth runs stop at this step, and agree in all rows", unmet.join("\n")))
        } else if !unmet.is_empty() {
            Some(unmet.join("\n"))
        } else if !differing.is_empty() {
            Some(format!("DIFFERS: {}", differing.join(", ")))
        } else if self.repeats == Some(false) {
            Some(NOT_REPEATABLE.to_owned())
        } else if self.real.conditions_met == 0 && self.rows.iter().all(|row| row.agrees.is_none()) {
            Some("NOT JUDGED: the scenario has no record, assignment or condition to compare".to_owned())
        } else {
            None
        }
    }

    fn text(&self, case: &ConfirmedCase) -> String {
        let mut text = table_of(&self.rows, &self.kafka);
        for limit in case.limits(&self.real) {
            text += &format!("note: {limit}\n");
        }
        if let Some(kept) = &self.kept {
            text += &format!("the logs and data are in {}\n", kept.display());
        }
        let repetition = repetition(self.repeats, &self.real.account.doubts, case.seed);
        match self.objection(case) {
            None => format!("{text}CONFIRMED; {repetition}\n"),
            Some(objection) => format!("{text}{objection}\n{repetition}\n"),
        }
    }

    fn json(&self, case: &ConfirmedCase) -> Value {
        let objection = self.objection(case);
        let mut object = json_of_case(case);
        object["kafka"] = self.kafka.as_str().into();
        object["confirmed"] = objection.is_none().into();
        object["reason"] = objection.into();
        object["hash"] = format!("{:016x}", self.real.facts.hash).into();
        object["repeats"] = self.repeats.into();
        object["rows"] = json!(self.rows);
        object["conditions_met"] = self.real.conditions_met.into();
        object["notes"] = [case.limits(&self.real), self.real.account.doubts.clone()].concat().into();
        object["kept"] = self.kept.as_ref().map(|kept| kept.to_string_lossy()).into();
        object
    }
}

/// Prints the result of each file, and counts them.
struct Tally {
    format: Format,
    files: usize,
    passed: usize,
    problems: Vec<Problem>,
}

impl Tally {
    fn add(&mut self, case: &ConfirmedCase, confirmation: &Confirmation, out: &mut Out) {
        self.passed += usize::from(confirmation.objection(case).is_none());
        match self.format {
            Format::Json => out.line(&confirmation.json(case).to_string()),
            Format::Text if self.files == 1 => out.text(&confirmation.text(case)),
            Format::Text => out.line(&format!("{}\n{}", harmless(name_of(case)), confirmation.text(case))),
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
