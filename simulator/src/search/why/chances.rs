//! Estimates how likely a run's failure was at each point of the run. A jump in the probability shows where the outcome
//! was decided.
//!
//! The simulation state is saved at regular intervals, counted in events, while a scenario step is waiting. The run is
//! then resumed several times from each saved state. The code calls these reruns "futures". Each rerun executes the
//! same remaining steps, with another seed for latencies and tie-breaks. The fraction of reruns that fail is the
//! estimate for that saved state.

use super::case::{Case, era_of};
use super::executor::Executor;
use super::failure::Failure;
use crate::scenarios::problem::Problem;
use crate::scenarios::run::{Budget, Fork, Going, Keep, go};
use kafka::time::Time;

/// An estimate of how likely a run is to fail if it continues from a given simulated time.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Chance {
    /// The simulated time for which the probability of a failure is estimated. The estimate comes from rerunning the
    /// test case from the simulation state that was saved at this time.
    pub at: Time,
    /// The number of simulation events that had occurred when the state was saved for the reruns.
    pub events: u64,
    /// The index of the scenario step that was in progress at the time for which the probability of a failure is
    /// estimated.
    pub step: usize,
    /// The number of reruns from one saved simulation state in which the failure occurred. The estimated probability of
    /// the failure is this number divided by the total number of reruns (`futures`).
    pub failed: u32,
    /// The number of reruns used for this estimate of a failure's probability. All start from the same saved simulation
    /// state, each with a different seed.
    pub futures: u32,
}

impl Chance {
    /// Returns the probability of the failure in percent.
    pub fn percent(&self) -> u32 {
        self.failed * 100 / self.futures.max(1)
    }
}

/// Estimates the probability of `failure` at several points of the run. `moments` is the approximate number of points.
/// From each point, the run is continued `futures` times with other seeds.
///
/// # Errors
/// If the case is invalid.
pub fn chances<C: Executor>(
    case: &Case,
    failure: &Failure,
    budget: Budget,
    (moments, futures): (u64, u32),
    executor: &C,
) -> Result<Vec<Chance>, Problem> {
    let ready = case.ready()?;
    let first = go(
        &ready,
        era_of(&ready),
        case.seed,
        Going { forgiving: true, budget, keep: Keep::Steps, ..Going::default() },
    );
    // Estimate the probability of the failure only for points after cluster startup, because the printed report omits
    // the events of the startup.
    let from = first.forks.first().map_or(0, |fork| fork.world.events());
    let events_after_start = first.result.events - from;
    let every = (events_after_start / moments.max(1)).max(1);
    let going = Going { forgiving: true, budget, keep: Keep::Events(every), ..Going::default() };
    let forks = go(&ready, era_of(&ready), case.seed, going).forks;
    let forks: Vec<Fork> = forks.into_iter().filter(|fork| fork.world.events() >= from).collect();
    let fails = |index: usize| {
        let (fork, future) = (&forks[index / futures as usize], index as u64 % u64::from(futures));
        let going = Going {
            forgiving: true,
            budget,
            from: Some(fork),
            // Give each rerun its own seed, so that it gets different network latencies. The seeds start at 1, because
            // seed 0 disables network jitter.
            reseed: Some(1 + future),
            ..Going::default()
        };
        failure.is_in(&go(&ready, era_of(&ready), case.seed, going).result)
    };
    let failed = executor.all(forks.len() * futures as usize, &fails);
    let count = |of: &[bool]| of.iter().filter(|failed| **failed).count() as u32;
    let chance = |(fork, of): (&Fork, &[bool])| Chance {
        at: fork.world.now(),
        events: fork.world.events(),
        step: fork.step,
        failed: count(of),
        futures,
    };
    Ok(forks.iter().zip(failed.chunks(futures.max(1) as usize)).map(chance).collect())
}

/// Finds the moment in a failing run at which the estimated probability of the failure rises most. `chances` has one
/// estimate per point in time, and consecutive estimates are compared. Returns the index of the estimate after the
/// rise, and the probabilities in percent before and after it. Returns `None` if no rise reaches 25 percentage points.
pub fn jump(chances: &[Chance]) -> Option<(usize, u32, u32)> {
    let rises =
        chances.windows(2).enumerate().map(|(index, pair)| (index + 1, pair[0].percent(), pair[1].percent()));
    let most = rises.filter(|(_, from, to)| to >= &(from + 25));
    // If the failure probability rises by the same largest amount at several points of the run, take the earliest
    // point.
    most.min_by_key(|(index, from, to)| (100 - (to - from), *index))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_jump_is_where_it_rises_most() {
        let chance = |failed| Chance { at: Time(0), events: 0, step: 0, failed, futures: 10 };
        let all = [1, 1, 3, 9, 9, 10].map(chance);
        assert_eq!(jump(&all), Some((3, 30, 90)));
        assert_eq!(jump(&[1, 2, 3].map(chance)), None);
        assert_eq!(jump(&[]), None);
    }
}
