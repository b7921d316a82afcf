//! `trial shrink`: finds a small scenario that has the same failure, with the same cause.

use super::args::{Failing, Shrink};
use super::jobs::Meter;
use super::options::{Overrides, Which};
use super::out::Out;
use super::replay::from_line;
use super::session::Session;
use super::{Outcome, interrupt};
use simulator::observers::trace::layout::{PAGE, wrapped};
use simulator::scenarios::eras;
use simulator::scenarios::parse;
use simulator::scenarios::problem::Problem;
use simulator::scenarios::run::{first_era, seed_of};
use simulator::scenarios::write::write;
use simulator::search::explore::found::{is_stream, link_target, write_whole};
use simulator::search::explore::line;
use simulator::search::processors::Processors;
use simulator::search::shrink::{Order, shrink as search};
use simulator::search::why::case::Case;
use simulator::search::why::failure::Failure;
use std::fs::OpenOptions;
use std::path::Path;
use std::sync::atomic::Ordering;

/// The message printed after the first Ctrl-C.
const STOPPED: &str = "shrinking stopped. Trial keeps the smallest failing scenario found so far. It now runs this \
    scenario in every Kafka release and with several seeds, and then writes it. Press Ctrl-C again to exit without \
    writing it.\n";

/// Runs `trial shrink`.
pub fn shrink(arguments: &Shrink, out: &mut Out) -> Result<Outcome, Problem> {
    match Session::of_failing(&arguments.failing)? {
        Some(session) => session.shrink(arguments, out),
        None => shrink_case(subject(&arguments.failing, out)?, arguments, out),
    }
}

/// Shrinks a failing run, as [`subject`] returns it, and writes the scenario.
pub fn shrink_case(
    (case, failure, steps): (Case, Option<Failure>, usize),
    arguments: &Shrink,
    out: &mut Out,
) -> Result<Outcome, Problem> {
    let place = arguments.output.as_deref().map(probe).transpose()?;
    let mut meter = Meter::new(arguments.budget);
    let stop = interrupt::flag()?;
    let (mut is_announced, to) = (false, &*out);
    let mut go_on = |progress: &simulator::search::shrink::Progress| {
        let stopped = stop.load(Ordering::Relaxed);
        if stopped && !std::mem::replace(&mut is_announced, true) {
            meter.suspend(|| to.error(STOPPED));
        }
        meter.report_progress(progress) && !stopped
    };
    let order = Order { case, failure, most_tries: arguments.tries, go_on: &mut go_on };
    let found = search(order, &Processors);
    meter.finish();
    let shrunk = found.map_err(|problem| problem.help(arguments.failing.place()))?;
    let text = write(&shrunk.scenario);
    let mut lines = shrunk.in_words(steps);
    let early_stop_note = match shrunk.cut_short {
        true if stop.load(Ordering::Relaxed) => {
            "; shrinking was interrupted, so a smaller failing scenario may exist"
        }
        true if meter.is_over() => {
            "; shrinking reached its time limit (--budget), so a smaller failing scenario may exist"
        }
        true => {
            "; shrinking reached its limit on attempts (--tries), so a smaller failing scenario may exist"
        }
        false => "",
    };
    let (saved, run) = shrunk.saved;
    lines.push(format!(
        "the shrinker tried {count} candidate scenarios in {seconds:.1} s; it skipped {percent} % of their \
         events by resuming from saved simulation states{early_stop_note}",
        count = shrunk.tries,
        seconds = meter.elapsed().as_secs_f64(),
        percent = saved * 100 / (saved + run).max(1)
    ));
    lines.push("`trial confirm FILE` plays the scenario on real Kafka".to_owned());
    let lines: Vec<String> = lines.iter().flat_map(|line| wrapped(line, PAGE)).collect();
    match place {
        Some(place) => {
            write_whole(place, &text)?;
            lines.iter().for_each(|line| out.about_file(place, line));
            out.about_file(place, &format!("written to {path}", path = place.display()));
        }
        None => {
            lines.iter().for_each(|line| out.error(&format!("{line}\n")));
            out.text(&text);
        }
    }
    Ok(Outcome::AsExpected)
}

impl Failing {
    /// Returns the line of an error message that names the failing run: "in FILE", or "in ARGUMENTS" if the user gave
    /// the run as `KEY=VALUE` arguments.
    pub fn place(&self) -> String {
        format!("in {}", self.what.join(" "))
    }
}

/// Loads the failing run that the user wants to examine. The user gives either a scenario file, or the `era=RELEASE
/// seed=N …` arguments that `trial explore` printed.
///
/// Returns the run, the failure that the user selected, and the number of steps in the scenario.
pub fn subject(failing: &Failing, out: &Out) -> Result<(Case, Option<Failure>, usize), Problem> {
    let Failing { what, which: Which { era, seed }, overrides: Overrides { rule }, property, .. } = failing;
    let mut failure = property.as_deref().map(Failure::named).transpose()?;
    let ready = if line::is_line(what) {
        if era.is_some() || seed.is_some() || !rule.is_empty() {
            return Err(Problem::new(
                "--era, --seed and --rule cannot be used when the failing run is given as `era=… seed=…` arguments",
            )
            .help("replace --era, --seed and --rule with arguments, as in era=2.8.0 seed=7 rule=NAME=VALUE"));
        }
        let asked = line::read(what)?;
        if let (None, [name, ..]) = (&failure, &asked.question.properties[..]) {
            failure = Some(Failure::named(name)?);
        }
        from_line(&asked)?.0
    } else {
        let asked = era.as_deref().map(eras::read).transpose()?;
        let ready = parse::read(Path::new(&what[0]), asked.as_ref(), rule)?;
        out.notes(&ready);
        ready
    };
    out.warnings(&ready.warnings());
    let mut case = Case::of(ready.scenario(), first_era(&ready), seed_of(&ready, *seed));
    case.rules = rule.clone();
    Ok((case, failure, simulator::search::shrink::executed_steps(ready.scenario())))
}

/// Creates and removes the output file, so that an unwritable path is reported before shrinking starts.
pub fn probe(path: &Path) -> Result<&Path, Problem> {
    if is_stream(path) {
        return Ok(path);
    }
    if path.exists() {
        return Err(Problem::new(format!("{} already exists", path.display()))
            .help("`trial shrink` does not overwrite files; choose another name"));
    }
    let target = link_target(path);
    let made = OpenOptions::new().write(true).create_new(true).open(&target);
    made.and_then(|_| std::fs::remove_file(&target)).map(|()| path).map_err(|error| {
        Problem::new(format!("{} cannot be written: {error}", path.display()))
            .help("the directory must exist and be writable")
    })
}
