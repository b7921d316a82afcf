//! Executes the steps that advance virtual time, wait for a condition, or assert one.

use super::Act;
use crate::language::grammar::condition::Condition;
use crate::language::grammar::step::time::{PATIENCE, RunUntil, When};
use crate::language::grammar::step::verb;
use crate::language::grammar::words::{Many, Span};
use crate::language::syntax::source::Path;
use crate::runner::{At, Runner, Stop};
use crate::story::entry::Voice;
use kafka::ids::TopicPartition;
use kafka::time::Micros;

/// Formats a duration for a heading. One that is not a whole number of milliseconds, such as the measured wait of a
/// Rust test, is easier to read as `8.242516s` than as `8242516us`.
fn with_fraction(duration: Span) -> String {
    let Span(Micros(micros)) = duration;
    match micros {
        _ if micros < 1_000 || micros.is_multiple_of(1_000) => duration.to_string(),
        ..1_000_000 => format!("{}.{:03}ms", micros / 1_000, micros % 1_000),
        _ => format!("{}.{:06}s", micros / 1_000_000, micros % 1_000_000),
    }
}

impl Act<Span> for verb::RunFor {
    fn act(duration: &Span, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        run.minor_heading(&format!("run for {}", with_fraction(*duration)));
        let until = run.wait(duration.0);
        run.wait_until(until, at.step)
    }
}

impl Act<RunUntil> for verb::RunUntil {
    fn act(until: &RunUntil, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let (began, within) = (run.world.now(), until.begin(run));
        let deadline = run.wait(within);
        match run.await_condition(&until.condition, began, deadline, at.step)? {
            true => Ok(()),
            false => Err(until.timed_out(run, at.step)),
        }
    }
}

impl RunUntil {
    fn timeout(&self) -> Micros {
        self.within.map_or(PATIENCE, |span| span.0)
    }

    /// Adds the step's heading to the story, and returns the longest time that the step waits.
    pub(crate) fn begin(&self, run: &mut Runner<'_>) -> Micros {
        let words: Vec<String> = self.condition.in_era(run.era).iter().map(Condition::to_string).collect();
        let holds = run.watch_since(run.world.now()).holds(&self.condition);
        run.minor_heading(&format!(
            "until {}{}",
            words.join(" and "),
            if holds { " (already true)" } else { "" }
        ));
        self.timeout()
    }

    /// Returns the error of the step at `path` when its condition was not met in time.
    pub(crate) fn timed_out(&self, run: &Runner<'_>, path: &Path) -> Stop {
        let (timeout, condition) = (Span(self.timeout()), &self.condition);
        let what = format!("condition not met within {timeout} of virtual time: {condition}");
        run.unmet(what, std::slice::from_ref(condition), path)
    }
}

impl Act<Many<Condition>> for verb::Expect {
    fn act(all: &Many<Condition>, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let own: Vec<Condition> = all.0.iter().flat_map(|one| one.in_era(run.era)).collect();
        if own.is_empty() {
            return Ok(());
        }
        run.minor_heading(&format!("expect {}", in_words(&own)));
        show(&own, run);
        let failing: Vec<Condition> = own.into_iter().filter(|one| !run.watch().holds(one)).collect();
        if failing.is_empty() {
            return Ok(());
        }
        let what =
            format!("expectation not met: {failed_conditions}", failed_conditions = in_words(&failing));
        Err(run.unmet(what, &failing, at.step))
    }
}

fn in_words(conditions: &[Condition]) -> String {
    conditions.iter().map(Condition::to_string).collect::<Vec<_>>().join("; ")
}

/// Prints the actual values that the conditions in `expected` test, as part of the run's output. A `replica` condition
/// prints a table of the partition's replicas. A `waited` or `metric` condition prints the measured value.
fn show(expected: &[Condition], run: &mut Runner<'_>) {
    let mut shown: Vec<TopicPartition> = Vec::new();
    for condition in expected {
        if let Condition::Replica(replica) = condition
            && !shown.contains(&replica.of.0)
        {
            let of = replica.of;
            let asks = |one: &Condition| matches!(one, Condition::Replica(is) if is.of == of && is.remembers.is_some());
            shown.push(of.0);
            run.world.recorder.table(of.0, expected.iter().any(asks), &run.world.nodes);
        }
    }
    for condition in expected {
        let measured = match condition {
            Condition::Waited(waited) => run.watch().longest_wait_in_words(waited.of.0),
            Condition::Metric(metric) | Condition::MetricPercent(metric) => {
                run.watch().metric_in_words(metric)
            }
            _ => continue,
        };
        run.world.recorder.say(Voice::Says, &measured);
    }
}

impl Act<When> for verb::When {
    fn act(when: &When, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        run.arm(when, at.argument.clone());
        Ok(())
    }
}
