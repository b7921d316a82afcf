//! Estimates how likely a run's failure was at each point of the run. A jump in the probability shows where the outcome
//! was decided.
//!
//! The simulation state is saved at regular intervals, counted in events, while a scenario step is waiting. The run is
//! then resumed several times from each saved state. The code calls these reruns "futures". Each rerun executes the
//! same remaining steps, with another seed for latencies and tie-breaks. The fraction of reruns that fail is the
//! estimate for that saved state.

use kafka::time::Time;
use simulator::causes::case::{Case, era_of};
use simulator::causes::executor::Executor;
use simulator::causes::failure::Failure;
use simulator::causes::rerun::{Reruns, ViolationWatch};
use simulator::language::syntax::problem::Problem;
use simulator::runner::{Fork, Going, Keep, go};
use simulator::simulation::World;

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

/// The number of reruns that an estimate makes.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Sampling {
    /// The approximate number of points in time.
    pub moments: u64,
    /// The number of reruns from each point.
    pub futures: u32,
}

impl Sampling {
    const FULL: Sampling = Sampling { moments: 72, futures: 12 };
    const LEAST: Sampling = Sampling { moments: 12, futures: 4 };
    /// The number of events that the reruns of a chart should not exceed together. It takes a few seconds.
    const EVENTS: u64 = 2_000_000;

    /// Returns the sampling for a run of so many events, with the numbers that the user has chosen. A long run gets
    /// fewer points, and then fewer reruns from each.
    pub(super) fn for_run(events: u64, moments: Option<u64>, futures: Option<u32>) -> Sampling {
        // An average rerun starts in the middle of the run.
        let reruns = 2 * Sampling::EVENTS / events.max(1);
        let fitting_moments = reruns / u64::from(Sampling::FULL.futures);
        let fitting_futures = (reruns / Sampling::LEAST.moments) as u32;
        Sampling {
            moments: moments
                .unwrap_or(fitting_moments.clamp(Sampling::LEAST.moments, Sampling::FULL.moments)),
            futures: futures
                .unwrap_or(fitting_futures.clamp(Sampling::LEAST.futures, Sampling::FULL.futures)),
        }
    }
}

/// Estimates the probability of `failure` at several points of the run. If the time is used up, all points have the
/// same, smaller number of reruns, or there are no points.
///
/// # Errors
/// If the case is invalid.
pub fn chances<C: Executor>(
    case: &Case,
    failure: &Failure,
    Reruns { budget, limit }: Reruns<'_>,
    sampling: Sampling,
    executor: &C,
) -> Result<Vec<Chance>, Problem> {
    let ready = case.ready()?;
    if sampling.futures == 0 {
        return Ok(Vec::new());
    }
    let with_forks = |keep: Keep| {
        let onlooker = &mut |_: &World| !limit.is_reached();
        let going = Going { forgiving: true, budget, keep, onlooker: Some(onlooker), ..Going::default() };
        go(&ready, era_of(&ready), case.seed, going)
    };
    let first = with_forks(Keep::BeforeStep(0));
    // Estimate the probability of the failure only for points after cluster startup, because the printed report omits
    // the events of the startup.
    let from = first.forks.first().map_or(0, |fork| fork.world.events());
    let every = ((first.result.events - from) / sampling.moments.max(1)).max(1);
    let mut forks: Vec<Fork> = with_forks(Keep::Events(every)).forks;
    forks.retain(|fork| fork.world.events() >= from);
    let fails = |fork: &Fork, seed: u64| {
        if limit.is_reached() {
            return false;
        }
        let mut watch = ViolationWatch::of(failure);
        let onlooker = &mut |world: &World| !watch.sees_it(world) && !limit.is_reached();
        let going = Going {
            forgiving: true,
            budget,
            from: Some(fork),
            reseed: Some(seed),
            onlooker: Some(onlooker),
            ..Going::default()
        };
        failure.is_in(&go(&ready, era_of(&ready), case.seed, going).result)
    };
    let without_reruns = |fork: &Fork| Chance {
        at: fork.world.now(),
        events: fork.world.events(),
        step: fork.step,
        failed: 0,
        futures: 0,
    };
    let mut chances = Vec::from_iter(forks.iter().map(without_reruns));
    // The seeds start at 1, because seed 0 disables network jitter.
    for seed in 1..=u64::from(sampling.futures) {
        let failed = executor.all(forks.len(), &|index| fails(&forks[index], seed));
        if limit.is_reached() {
            break;
        }
        for (chance, has_failed) in chances.iter_mut().zip(failed) {
            chance.failed += u32::from(has_failed);
            chance.futures += 1;
        }
    }
    chances.retain(|chance| chance.futures > 0);
    Ok(chances)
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
    fn a_long_run_gets_fewer_reruns_unless_the_user_has_chosen_them() {
        assert_eq!(Sampling::for_run(1_000, None, None), Sampling::FULL);
        assert_eq!(Sampling::for_run(10_000_000, None, None), Sampling::LEAST);
        assert_eq!(
            Sampling::for_run(10_000_000, Some(200), Some(50)),
            Sampling { moments: 200, futures: 50 }
        );
    }

    #[test]
    fn the_jump_is_where_it_rises_most() {
        let chance = |failed| Chance { at: Time(0), events: 0, step: 0, failed, futures: 10 };
        let all = [1, 1, 3, 9, 9, 10].map(chance);
        assert_eq!(jump(&all), Some((3, 30, 90)));
        assert_eq!(jump(&[1, 2, 3].map(chance)), None);
        assert_eq!(jump(&[]), None);
    }
}
