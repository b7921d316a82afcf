//! `trial shrink`: finds a small scenario that has the same failure, with the same cause.

use super::failing::{Failing, subject};
use super::interrupt;
use super::options::time;
use super::out::Out;
use super::outcome::CommandOutcome;
use super::session::{Session, lifted};
use crate::commands::jobs::{Meter, Watch};
use crate::commands::processors::Threads;
use crate::commands::search::found::{is_stream, link_target, write_whole};
use crate::commands::shrink::order::{CountUnwanted, Order, Progress, Shrunk};
use crate::commands::shrink::shrink_avoiding;
use crate::harness::confirmation::ConfirmedCase;
use crate::harness::real::support;
use crate::harness::simulated;
use crate::harness::simulated::failure::SessionFailure;
use crate::harness::simulated::journal::Journal;
use crate::harness::simulated::shrink::Part;
use clap::Args;
use simulator::base::layout::{PAGE, counted, wrapped};
use simulator::causes::case::{Case, era_of};
use simulator::causes::failure::Failure;
use simulator::causes::fixing_changes::Reason;
use simulator::language::grammar::file::{Scenario, executed_steps};
use simulator::language::grammar::write::write;
use simulator::language::syntax::problem::Problem;
use simulator::runner::RunResult;
use std::fs::OpenOptions;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::time::Duration;

/// The message printed after the first Ctrl-C.
const STOPPED: &str = "shrinking stopped. Trial keeps the smallest failing scenario found so far. It now runs this \
    scenario in every Kafka release and with several seeds, and then writes it. Press Ctrl-C again to exit without \
    writing it.\n";

const HIDDEN_FROM_ROWS: &str = ". The failure changes none of the rows that it compares, so add an `expect` step that \
    shows the failure";

/// Shrink a failing scenario to a small one that has the same failure.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  trial shrink truncation/high-watermark -o what-it-shows.json
  trial shrink truncation/high-watermark --era 0.10.2 --property leader-completeness --budget 10s

`shrink` makes a failing scenario smaller without changing how it fails. The shrunk scenario has the same \
failure: a violation, a loss, a false expectation, a step that is not met, or damage. The Kafka change that fixes the \
original also fixes the shrunk scenario. If the original does not fail without its faults, neither does the result.

The file for an expectation, a step or damage is a regression test: `trial run` fails on it until the cause is removed.

To shrink a failure that `trial explore` found, give its file or the arguments of its `trial replay` line:
  trial shrink found/2.8.0-elections-4711.json
  trial shrink era=2.8.0 profile=elections seed=4711

After shrinking a violation or a loss, Trial runs the scenario in every Kafka release. Where the result changes from one release to the \
next, both results are saved as verdicts in the output file. A result is omitted if too few \
random seeds reproduce it. Your --rule options are also saved in the file.

For a session file of `trial serve --record`, `shrink` writes a smaller session to NAME-shrunk.session. It also writes \
a scenario if the failure occurs with built-in clients. --budget and --tries apply to each of the two.

The same input always gives the same output, unless shrinking runs out of time. `shrink` tells you if that happens.
Exit codes: 0 the scenario was shrunk, 2 bad input, such as a scenario that does not fail.")]
pub struct ShrinkArguments {
    /// The scenario to shrink, and the failure that the smaller scenario must still have.
    #[command(flatten)]
    pub failing: Failing,
    /// The time limit for shrinking. It excludes the search for the failure's cause, and the final runs of the shrunk
    /// scenario, in every Kafka release and with 100 seeds. Only 20 seeds are used if shrinking stopped early.
    #[arg(long, default_value = "60s", default_value_if("for_confirm", "true", "10m"), value_name = "TIME", value_parser = time)]
    pub budget: Duration,
    /// The maximum number of smaller candidate scenarios to try while shrinking.
    #[arg(long, default_value_t = 100_000, value_name = "TRIES", value_parser = clap::value_parser!(u64).range(1..))]
    pub tries: u64,
    /// Prefer the steps and settings that `trial confirm` can play on real Kafka, and add holds and conditions until
    /// the failure occurs with every seed. The default of --budget is then 10m.
    #[arg(long)]
    pub for_confirm: bool,
    /// The file for the shrunk scenario. By default it goes to standard output.
    #[arg(long, short, value_name = "FILE")]
    pub output: Option<PathBuf>,
}

/// Runs `trial shrink`.
pub fn shrink(arguments: &ShrinkArguments, out: &mut Out) -> Result<CommandOutcome, Problem> {
    if let Some(session) = Session::of_failing(&arguments.failing)? {
        return session.shrink(arguments, out);
    }
    let (subject, name) = subject(&arguments.failing, &[], out)?;
    arguments.output.as_deref().map(probe).transpose()?;
    let failure = subject.chosen(name).map_err(|problem| problem.help(arguments.failing.place()))?;
    let steps = executed_steps(&subject.file.plan);
    shrink_case(subject.case_for(&failure), failure, steps, arguments, out)
}

/// Shrinks a test case with a failure and with so many steps, and writes the scenario.
fn shrink_case(
    case: Case,
    failure: Failure,
    steps: usize,
    arguments: &ShrinkArguments,
    out: &mut Out,
) -> Result<CommandOutcome, Problem> {
    let place = arguments.output.as_deref().map(probe).transpose()?;
    let mut meter = Meter::new(arguments.budget);
    let stop = interrupt::flag()?;
    let (mut is_announced, to) = (false, &*out);
    let mut go_on = |progress: &Progress| {
        let stopped = stop.load(Ordering::Relaxed);
        if stopped && !std::mem::replace(&mut is_announced, true) {
            meter.suspend(|| to.error(STOPPED));
        }
        meter.report_progress(progress) && !stopped
    };
    let order = Order { case, failure: Some(failure), most_tries: arguments.tries, go_on: &mut go_on };
    let refused: CountUnwanted = |ready, era| support::refusals(ready, era).len();
    let found = shrink_avoiding(order, arguments.for_confirm.then_some(refused), &Threads::PER_PROCESSOR);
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
    lines.push(about_real_kafka(&shrunk, arguments)?);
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
    Ok(CommandOutcome::AsExpected)
}

fn about_real_kafka(shrunk: &Shrunk, arguments: &ShrinkArguments) -> Result<String, Problem> {
    // The file of a damage has one more step than its test case: the expectation.
    let plan = Scenario { steps: shrunk.scenario.steps.clone(), ..shrunk.case.plan.clone() };
    let case = Case { plan, ..shrunk.case.clone() };
    let ready = case.ready()?;
    let Err((_, refusal)) = support::check(&ready, era_of(&ready)) else {
        let is_rare = shrunk.seeds * 2 < shrunk.of_seeds;
        let warning =
            if is_rare { ", which will probably miss the timing that the failure needs" } else { "" };
        let is_hidden = arguments.for_confirm && is_hidden_from_rows(&case, &shrunk.reason);
        let limit = if is_hidden { HIDDEN_FROM_ROWS } else { "" };
        return Ok(format!("`trial confirm FILE` plays the scenario on real Kafka{warning}{limit}"));
    };
    let advice = if arguments.for_confirm { "no substitute was found" } else { "try --for-confirm" };
    Ok(format!("`trial confirm` refuses the scenario, because {}; {advice}", refusal.what))
}

/// Returns whether `trial confirm` would print the same rows for a run in which the failure is prevented.
fn is_hidden_from_rows(case: &Case, reason: &Reason) -> bool {
    let fixed = reason.fix().and_then(|fix| fix.applied_to(case)?.ready().ok());
    let (Some(fixed), Ok(ready)) = (fixed, case.ready()) else { return false };
    let era = era_of(&ready).clone();
    let fixed_era = era_of(&fixed).clone();
    ConfirmedCase::new(ready, era, case.seed).is_ok_and(|failing| failing.has_same_rows_as(fixed, &fixed_era))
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

impl Session {
    /// Runs `trial shrink`.
    pub fn shrink(&self, arguments: &ShrinkArguments, out: &mut Out) -> Result<CommandOutcome, Problem> {
        arguments.output.as_deref().map(probe).transpose()?;
        if self.service_failure(&arguments.failing)?.is_some() {
            let problem =
                Problem::new("a recording cannot show whether your program would fail with fewer faults");
            return Err(problem.help("`trial test` shrinks a failure by running the program again"));
        }
        let (journal, snapshot, failure) = self.failing(&arguments.failing, &mut |_, _| (), out)?;
        let stem = self.path.file_stem().unwrap_or_default().to_string_lossy();
        let path = PathBuf::from(format!("{stem}-shrunk.session"));
        let mut writer = simulated::record::Writer::create(&path, u64::MAX)?;
        let watch = Watch::start();
        let mut replays = 0;
        let mut is_cut_short = false;
        let smaller = simulated::shrink::shrink(journal, &failure, &mut || {
            replays += 1;
            is_cut_short |= replays > arguments.tries || watch.elapsed() >= arguments.budget;
            !is_cut_short
        });
        let after = size(&smaller, &writer.append(&smaller)?.result);
        let before = size(journal, &snapshot.result);
        // Standard output is reserved for the scenario.
        let say = |text: &str| wrapped(text, PAGE).iter().for_each(|line| out.error(&format!("{line}\n")));
        say(&format!("{failure}: the session is shrunk to {after} from {before}"));
        if let SessionFailure::Application(..) = failure {
            say("all steps are kept, because the recorded requests would fail without them too");
        }
        if is_cut_short {
            say("shrinking reached its limit (--budget or --tries), so a smaller failing session may exist");
        }
        say(&format!("written to {}", path.display()));
        match lifted(&[&smaller, journal], &failure) {
            Ok((case, failure)) => {
                say("the same failure occurs with built-in clients, so Trial shrinks that scenario");
                let steps = executed_steps(&case.plan);
                shrink_case(case, failure, steps, arguments, out)
            }
            Err(reason) => {
                say(&format!("{reason} No scenario is written."));
                Ok(CommandOutcome::AsExpected)
            }
        }
    }
}

/// Describes the size of a session.
pub(super) fn size(journal: &Journal, result: &RunResult) -> String {
    let parts = journal.parts();
    let clients = parts.iter().filter(|part| matches!(part, Part::Client(_))).count();
    format!(
        "{clients}, {step_lists}, {inputs} and {duration} ms",
        clients = counted(clients as u64, "client", "clients"),
        step_lists = counted((parts.len() - clients) as u64, "list of steps", "lists of steps"),
        inputs = counted(journal.inputs.len() as u64, "input", "inputs"),
        duration = result.virtual_millis()
    )
}
