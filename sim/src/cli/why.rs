//! `trial why`: explains what led to a failure, what would have prevented it, and when it became likely.

use super::failing::{Failing, subject};
use super::options::{Format, futures, moments, time};
use super::out::Out;
use super::outcome::CommandOutcome;
use super::session::{Session, lifted};
use crate::commands::jobs::{Spinner, Watch, sampled};
use crate::commands::processors::Threads;
use crate::commands::subject::Subject;
use crate::commands::why::analysis::{self, Depth, Request, Section, Why};
use crate::commands::why::answer::{self, event_data, event_lines, section_text};
use crate::harness::explain::Explanation;
use crate::harness::simulated;
use clap::Args;
use serde_json::{Value, json};
use simulator::base::layout::{PAGE, harmless, wrapped};
use simulator::causes::limit::Limit;
use simulator::history::waits::WaitKind;
use simulator::language::syntax::problem::Problem;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// The default of `--budget`. It leaves time for the runs that cannot be interrupted, so that the command ends within
/// 30 seconds of processor time.
pub(super) const BUDGET: Duration = Duration::from_secs(25);

/// The number of reruns that are made at a time, unless the user asks for the slow analyses. Each has its own cluster,
/// so more would let the memory grow with the number of processors.
const RERUNS_AT_A_TIME: usize = 2;

/// The interval at which the processor time is measured.
const TICK: Duration = Duration::from_millis(50);

/// Explain why a scenario fails, or where the time of its longest wait went.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  trial why truncation/high-watermark --era 0.10.2
  trial why clients/all-brokers-replaced --era 3.9 --failure write-wait
  trial why groups/double-ownership --moments 200 --futures 50 --format json

A failure is a violated property, a loss of records, a false expectation, a step that is not met, or damage such as a \
failed send. `why` explains the most severe one, and names the others. Without any, it explains the longest wait.

The report has:
1. The event that decided the failure, and the events that led to it. For damage, the life of one record.
2. The parts of a wait, each with its cause and the setting that decides it.
3. The cause of the failure: a flaw of Kafka, or a setting, a default or a step of the scenario.
4. The results of the file with the fix, with another setting, or without a step. \"The run passes\" means that the \
changed file is valid, reaches its end, and has no failure.

--all adds slower analyses: a rerun with each change of a later Kafka release, and a chart of when the failure became \
likely. For the chart, the run is continued with other seeds from several points in time. Look for a sharp rise.

The same input always gives the same output, unless the time runs out. `why` tells you if that happens.
Exit codes: 0 the analysis was printed, with or without a cause, 2 bad input, or a run with nothing to explain.")]
pub struct WhyArguments {
    /// The failing scenario, and the failure to explain.
    #[command(flatten)]
    pub failing: Failing,
    /// Also make the slower analyses, and print more events. With `--format json`, they are always made for a violation
    /// or a loss.
    #[arg(long)]
    pub all: bool,
    /// The approximate number of points in time at which to estimate how likely the failure is. From each point, the
    /// run is continued several times with other random seeds [default: 72, or fewer for a long run].
    #[arg(long, value_name = "N", allow_negative_numbers = true, value_parser = moments)]
    pub moments: Option<u64>,
    /// How many times to continue the run with another random seed from each point in time (see --moments). 0 skips
    /// this estimate of how likely the failure is [default: 12, or fewer for a long run].
    #[arg(long, value_name = "N", allow_negative_numbers = true, value_parser = futures)]
    pub futures: Option<u32>,
    /// The limit on processor time for reruns [default: 25s]. The default does not limit the reruns that --moments or
    /// --futures ask for.
    #[arg(long, value_name = "TIME", value_parser = time)]
    pub budget: Option<Duration>,
    /// The output format: text, or one JSON object.
    #[arg(long, default_value = "text")]
    pub format: Format,
}

/// Runs `trial why`.
pub fn why(arguments: &WhyArguments, out: &mut Out) -> Result<CommandOutcome, Problem> {
    if let Some(session) = Session::of_failing(&arguments.failing)? {
        return session.why(arguments, out);
    }
    let (subject, name) = subject(&arguments.failing, &WaitKind::ALL.map(WaitKind::name), out)?;
    let explanation = analyse(&subject, name, arguments, out)?;
    if arguments.format == Format::Json {
        out.line(&harmless(&data(&explanation).to_string()));
    }
    Ok(CommandOutcome::AsExpected)
}

fn data(explanation: &analysis::Explanation) -> Value {
    match explanation {
        analysis::Explanation::OfFailure(why) => answer::data(why),
        analysis::Explanation::OfWait(overview, wait) => answer::wait_data(overview, wait),
    }
}

/// Explains a failure or a wait of a run. If the format is text, prints each section as soon as it is known.
fn analyse(
    subject: &Subject,
    name: Option<&'static str>,
    arguments: &WhyArguments,
    out: &mut Out,
) -> Result<analysis::Explanation, Problem> {
    let is_chart_chosen = arguments.moments.is_some() || arguments.futures.is_some();
    let depth = match (arguments.all, arguments.format) {
        (true, _) => Depth::Full,
        (false, Format::Json) => Depth::FullForVerdict,
        (false, Format::Text) => Depth::Quick,
    };
    let spinner = Spinner::new("running the scenario");
    let mut on_section = |section: Section, why: &Why| {
        if arguments.format == Format::Text {
            spinner.suspend(|| out.text(&section_text(why, section)));
        }
        spinner.say(work_after(section));
    };
    let threads = if arguments.all || is_chart_chosen {
        Threads::PER_PROCESSOR
    } else {
        Threads(Some(RERUNS_AT_A_TIME))
    };
    let explanation = within(arguments.budget.unwrap_or(BUDGET), &spinner, |limit| {
        let chart_limit = if is_chart_chosen && arguments.budget.is_none() { Limit::NONE } else { limit };
        let request = Request {
            name,
            depth,
            moments: arguments.moments,
            futures: arguments.futures,
            limit,
            chart_limit,
        };
        analysis::analyse(subject, &request, &threads, &mut on_section)
    });
    let explanation = explanation.map_err(|problem| problem.help(arguments.failing.place()))?;
    if let (analysis::Explanation::OfWait(overview, wait), Format::Text) = (&explanation, arguments.format) {
        spinner.suspend(|| out.text(&answer::wait_text(overview, wait)));
    }
    Ok(explanation)
}

/// Does `work` with a limit that is reached when the process has used this much more processor time.
pub(super) fn within<T>(budget: Duration, spinner: &Spinner, work: impl FnOnce(Limit<'_>) -> T) -> T {
    let used_millis = AtomicU64::new(0);
    let has_used =
        |percent: u64| used_millis.load(Ordering::Relaxed) >= millis(budget).saturating_mul(percent) / 100;
    let watch = Watch::start();
    let used_before = processor_time(&watch);
    let measure = || {
        used_millis.store(millis(processor_time(&watch).saturating_sub(used_before)), Ordering::Relaxed);
        spinner.tick();
    };
    sampled(TICK, measure, || work(Limit::new(&has_used)))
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

impl Session {
    /// Runs `trial why`.
    pub fn why(&self, arguments: &WhyArguments, out: &mut Out) -> Result<CommandOutcome, Problem> {
        if let Some((journal, history, failure)) = self.service_failure(&arguments.failing)? {
            let explanation = Explanation::of_service(&failure, &history).ok_or_else(|| {
                Problem::new(format!("{} does not say where records have their id", self.path.display()))
            })?;
            match arguments.format {
                Format::Json => {
                    let data = json!({
                        "failure": failure.kind, "era": journal.setup.era.to_string(), "seed": journal.setup.seed,
                        "message": failure.message, "explanation": explanation,
                    });
                    out.line(&harmless(&data.to_string()));
                }
                Format::Text => {
                    out.line(&harmless(&failure.message));
                    explanation.lines().iter().for_each(|line| out.line(&format!("  {}", harmless(line))));
                }
            }
            return Ok(CommandOutcome::AsExpected);
        }
        let mut causes = simulated::why::Causes::default();
        let (journal, snapshot, failure) =
            self.failing(&arguments.failing, &mut |world, observed| causes.observe(world, observed), out)?;
        let events = causes.led_to(journal, &snapshot, &failure);
        let result = &snapshot.result;
        let lifted = lifted(&[journal], &failure);
        let analyse = |out: &mut Out| match &lifted {
            Ok((case, failure)) => {
                analyse(&Subject::of_case(case.clone()), Some(failure.name()), arguments, out).map(Some)
            }
            Err(_) => Ok(None),
        };
        if arguments.format == Format::Json {
            let data = json!({
                "failure": failure.name(), "era": result.era.to_string(), "seed": result.seed,
                "slice": events.iter().map(event_data).collect::<Vec<_>>(),
                "scenario": analyse(out)?.as_ref().map(self::data),
                "no_scenario": lifted.as_ref().err(),
            });
            out.line(&harmless(&data.to_string()));
            return Ok(CommandOutcome::AsExpected);
        }
        let heading =
            format!("Failure of the session in Kafka {} with seed {}: {failure}", result.era, result.seed);
        out.line(&harmless(&heading));
        out.line("\nWhat led to the failure");
        event_lines(&events).iter().for_each(|line| out.line(line));
        out.line("");
        let limit = "Recorded requests cannot react to a changed cluster, so a replay cannot show what would have \
            prevented the failure.";
        let source = "The rest of this report is about another run with the same failure: a scenario in which \
            built-in clients replace the real ones.";
        let paragraph = format!("{limit} {}", lifted.as_ref().err().map_or(source, String::as_str));
        wrapped(&paragraph, PAGE).iter().for_each(|line| out.line(line));
        if lifted.is_ok() {
            out.line("");
        }
        analyse(out)?;
        Ok(CommandOutcome::AsExpected)
    }
}
