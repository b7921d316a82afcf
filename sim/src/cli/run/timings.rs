//! `trial run --timings`: a profiler that shows where a run spends real (wall-clock) time.
//!
//! Several thousand times per second, another thread samples what the simulator is doing ([`Probe`]). A short run is
//! repeated until there are enough samples. The simulated events are counted exactly, not sampled.

use super::arguments::RunArguments;
use super::verdicts::{demanded, outcome};
use crate::cli::identity::identity;
use crate::cli::options::Format;
use crate::cli::out::Out;
use crate::cli::outcome::CommandOutcome;
use crate::commands::jobs::{Watch, sampled};
use crate::output::run_report;
use serde_json::{Value, json};
use simulator::base::layout::table;
use simulator::engine::kernel::probe::{Activity, Probe};
use simulator::language::check::validate::ValidScenario;
use simulator::language::syntax::problem::Problem;
use simulator::runner::{RunResult, first_era, run_probed, seed_of};
use simulator::trials::progress::number;
use std::cmp::Reverse;
use std::sync::Arc;
use std::time::Duration;

/// The `--timings` profiler repeats a simulation until this much wall-clock time has passed, so that it has enough
/// samples.
const AT_LEAST: Duration = Duration::from_secs(1);
/// How often the `--timings` profiler samples what the simulator is doing.
const EVERY: Duration = Duration::from_micros(200);
/// The maximum number of simulator activities (such as a broker handling one request type) that `--timings` lists
/// individually. The remaining activities are summed up in one more row.
const ROWS: usize = 16;

struct Timings {
    runs: u32,
    /// The average real time of one run.
    time: Duration,
    /// The time spent on each activity of the simulator (such as a broker handling one request type), longest first.
    /// Each activity also has its number of events in a single run.
    activities: Vec<Activity>,
}

/// Runs `trial run --timings`: profiles each scenario, and prints its result and where the simulator spent real time.
pub fn run(
    arguments: &RunArguments,
    all: &[ValidScenario],
    out: &mut Out,
) -> Result<CommandOutcome, Problem> {
    let mut worst = CommandOutcome::AsExpected;
    for ready in all {
        let (result, timings) = measure(ready, seed_of(ready, arguments.which.seed))?;
        let wanted = demanded(arguments, ready, &result.era);
        let ends = outcome(wanted, &result);
        worst = worst.max(ends);
        out.not_judged(result.unmodelled.as_ref());
        match arguments.format {
            Format::Json => {
                let mut run = run_report::json(ready, &result, wanted);
                run["timings"] = timings.json();
                out.line(&run.to_string());
            }
            Format::Text => {
                let remark = if ends == CommandOutcome::Differs { "UNEXPECTED RESULT: " } else { "" };
                out.line(&identity(ready, &result.era, result.seed));
                out.line(&format!("{remark}{}\n\n{}", run_report::in_full(&result), timings.text(&result)));
            }
        }
    }
    Ok(worst)
}

fn measure(ready: &ValidScenario, seed: u64) -> Result<(RunResult, Timings), Problem> {
    let (probe, watch, mut runs) = (Arc::new(Probe::default()), Watch::start(), 0);
    let repeat = || loop {
        let result = run_probed(ready, first_era(ready), seed, &probe);
        runs += 1;
        if result.is_err() || watch.elapsed() >= AT_LEAST {
            return result;
        }
    };
    let result = sampled(EVERY, || probe.look(), repeat)?;
    let mut activities = probe.activities();
    activities.iter_mut().for_each(|activity| activity.events /= u64::from(runs));
    activities.sort_by_key(|activity| Reverse((activity.looks, activity.events)));
    Ok((result, Timings { runs, time: watch.elapsed() / runs, activities }))
}

impl Timings {
    fn samples(&self) -> u64 {
        self.activities.iter().map(|activity| activity.looks).sum()
    }

    fn share(&self, activity: &Activity) -> f64 {
        activity.looks as f64 / self.samples().max(1) as f64
    }

    fn text(&self, result: &RunResult) -> String {
        let millis = self.time.as_secs_f64() * 1e3;
        let (first, rest) = self.activities.split_at(ROWS.min(self.activities.len()));
        let rest = (!rest.is_empty()).then(|| Activity {
            who: "",
            what: format!("{} more", rest.len()),
            events: rest.iter().map(|activity| activity.events).sum(),
            looks: rest.iter().map(|activity| activity.looks).sum(),
        });
        let mut rows = vec![["share", "ms", "events", "component", "activity"].map(str::to_owned).to_vec()];
        rows.extend(first.iter().chain(&rest).map(|activity| {
            let (share, Activity { who, what, events, .. }) = (self.share(activity), activity);
            let events = if *events > 0 { number(*events) } else { String::new() };
            vec![
                format!("{:.0} %", share * 100.0),
                format!("{:.2}", share * millis),
                events,
                (*who).to_owned(),
                what.clone(),
            ]
        }));
        format!(
            "{activity_table}\n{millis:.2} ms of real time were needed to simulate {event_count} events and \
             {virtual_millis} ms of virtual time; the profiler took {sample_count} samples in {runs}\n",
            activity_table = table(&rows, &[]),
            event_count = number(result.events),
            virtual_millis = number(result.virtual_millis()),
            sample_count = number(self.samples()),
            runs = if self.runs == 1 { "one run".to_owned() } else { format!("{} runs", self.runs) },
        )
    }

    fn json(&self) -> Value {
        let each = |one: &Activity| json!({ "who": one.who, "what": one.what, "events": one.events, "share": self.share(one) });
        let activities: Vec<Value> = self.activities.iter().map(each).collect();
        json!({ "runs": self.runs, "samples": self.samples(), "run_us": self.time.as_micros() as u64, "activities": activities })
    }
}
