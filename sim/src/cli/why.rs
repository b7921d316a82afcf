//! `trial why`: explains what led to a failure, what would have prevented it, and when it became likely.

use super::Outcome;
use super::args::{Format, Why as Arguments};
use super::jobs::{Spinner, Watch, sampled};
use super::out::Out;
use super::session::Session;
use super::shrink::subject;
use simulator::scenarios::problem::Problem;
use simulator::search::processors::Processors;
use simulator::search::why::analysis::{self, Request, Section, Why};
use simulator::search::why::case::Case;
use simulator::search::why::failure::Failure;
use simulator::search::why::limit::Limit;
use simulator::search::why::report::{data, section_text};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// The default of `--budget`. It leaves time for the runs that cannot be interrupted, so that the command ends within
/// 30 seconds of processor time.
const BUDGET: Duration = Duration::from_secs(25);

/// The interval at which the processor time is measured.
const TICK: Duration = Duration::from_millis(50);

/// Runs `trial why`.
pub fn why(arguments: &Arguments, out: &mut Out) -> Result<Outcome, Problem> {
    if let Some(session) = Session::of_failing(&arguments.failing)? {
        return session.why(arguments, out);
    }
    let (case, failure, _) = subject(&arguments.failing, out)?;
    let why = analyse(&case, failure, arguments, out)?;
    if arguments.format == Format::Json {
        out.line(&data(&why).to_string());
    }
    Ok(Outcome::AsExpected)
}

/// Analyses the failures of a test case. If the format is text, prints each section as soon as it is known.
pub fn analyse(
    case: &Case,
    failure: Option<Failure>,
    arguments: &Arguments,
    out: &mut Out,
) -> Result<Why, Problem> {
    let used_millis = AtomicU64::new(0);
    let limit = Limit::new(&used_millis, millis(arguments.budget.unwrap_or(BUDGET)));
    let is_chart_chosen = arguments.moments.is_some() || arguments.futures.is_some();
    let chart_limit = if is_chart_chosen && arguments.budget.is_none() { Limit::NONE } else { limit };
    let request =
        Request { failure, moments: arguments.moments, futures: arguments.futures, limit, chart_limit };
    let spinner = Spinner::new("running the scenario");
    let watch = Watch::start();
    let used_before = processor_time(&watch);
    let measure = || {
        used_millis.store(millis(processor_time(&watch).saturating_sub(used_before)), Ordering::Relaxed);
        spinner.tick();
    };
    let mut on_section = |section: Section, why: &Why| {
        if arguments.format == Format::Text {
            spinner.suspend(|| out.text(&section_text(why, section)));
        }
        spinner.say(work_after(section));
    };
    let why = sampled(TICK, measure, || analysis::analyse(case, &request, &Processors, &mut on_section));
    why.map_err(|problem| problem.help(arguments.failing.place()))
}

/// Returns what the analysis does once it has finished a section.
fn work_after(section: Section) -> &'static str {
    match section {
        Section::Failures => "rerunning without each step",
        Section::Events => "searching for the cause",
        Section::Causes => "rerunning with each change of a later release",
        Section::Variations => "estimating when the failure became likely",
        Section::Chances => "finishing",
    }
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

/// Returns the processor time of all threads of this process. If the system does not report it, returns the real time.
fn processor_time(watch: &Watch) -> Duration {
    #[cfg(unix)]
    {
        use nix::sys::resource::{UsageWho, getrusage};
        use nix::sys::time::TimeValLike;
        if let Ok(usage) = getrusage(UsageWho::RUSAGE_SELF) {
            let micros = (usage.user_time() + usage.system_time()).num_microseconds();
            return Duration::from_micros(micros.unsigned_abs());
        }
    }
    watch.elapsed()
}
