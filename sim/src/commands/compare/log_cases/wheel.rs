//! Replays test cases that were recorded from Kafka's `TimingWheel`, on the timer of the simulated purgatories.

use super::play::Stopped;
use kafka::broker::replica::purgatory::SystemTimer;
use kafka::time::Time;
use serde::Deserialize;

/// The latest time that a test case may reach, in milliseconds.
const LATEST: u64 = 1 << 52;

/// One recorded test case: the tasks that were added to a timer, and when they fired. Times are in milliseconds.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct WheelCase {
    pub name: String,
    /// The time at which the timer was created.
    start: u64,
    /// The time at which each task was added, and its delay.
    tasks: Vec<(u64, u64)>,
    /// The time and the index of each task that fired, in order of time.
    fired: Vec<(u64, u32)>,
}

impl WheelCase {
    /// Replays the test case. Tasks that fire in the same millisecond may fire in any order, as Kafka promises none.
    pub fn play(&self) -> Result<(), Stopped> {
        if self.tasks.is_empty() {
            return Err(Stopped::Invalid("`tasks` is empty, so there is no result to compare".to_owned()));
        }
        let is_late = |(added, delay): &(u64, u64)| added.saturating_add(*delay) > LATEST;
        if self.start > LATEST || self.tasks.iter().any(is_late) {
            return Err(Stopped::Invalid(format!(
                "a time is after {LATEST} ms, the latest that is supported"
            )));
        }
        if let Some(task) = self.tasks.iter().position(|(added, _)| *added < self.start) {
            let (added, start) = (self.tasks[task].0, self.start);
            return Err(Stopped::Differs(format!(
                "task {task} is added at {added} ms, before the start at {start} ms"
            )));
        }
        let (simulated, mut recorded) = (self.simulate(), self.fired.clone());
        recorded.chunk_by_mut(|one, next| one.0 == next.0).for_each(<[_]>::sort_unstable);
        let mut places = 0..simulated.len().max(recorded.len());
        let Some(place) = places.find(|place| simulated.get(*place) != recorded.get(*place)) else {
            return Ok(());
        };
        let [kafka, trial] = [recorded, simulated].map(|fired| match fired.get(place) {
            Some((at, task)) => format!("task {task} at {at} ms"),
            None => "no further task".to_owned(),
        });
        Err(Stopped::Differs(format!(
            "the first {place} timer tasks expire in the same order; the next is {kafka} in Kafka, but {trial} in Trial"
        )))
    }

    /// Returns the time and the index of each task that the simulated timer fires, sorted.
    fn simulate(&self) -> Vec<(u64, u32)> {
        let mut timer = SystemTimer::new(Time(self.start * 1000));
        let mut fired = Vec::new();
        let mut run_until = |timer: &mut SystemTimer, end: Time| {
            while let Some(now) = timer.deadline().filter(|deadline| *deadline <= end) {
                fired.extend(timer.pop_due(now).map(|task| (now.millis(), task)));
            }
        };
        let mut tasks: Vec<(u32, (u64, u64))> = (0..).zip(self.tasks.iter().copied()).collect();
        tasks.sort_by_key(|(_, (added, _))| *added);
        for (task, (added, delay)) in tasks {
            run_until(&mut timer, Time(added * 1000));
            timer.advance_clock(Time(added * 1000));
            timer.add(task, Time((added + delay) * 1000));
        }
        run_until(&mut timer, Time::NEVER);
        fired.sort_unstable();
        fired
    }
}
