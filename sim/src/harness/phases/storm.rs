//! Notices a storm of retries: many errors without progress, while nothing hinders the service. Each retry costs CPU
//! time, so such a run cannot be continued until a stall would count.

use kafka::time::{Micros, Time};
use std::collections::VecDeque;

/// The durations, each with the number of errors that are a storm in it. A client that waits for the default
/// `retry.backoff.ms` gets ten errors a second from each broker. Java's consumer can get thousands in the half second
/// until its metadata arrives.
const STORMS: [(Micros, u64); 2] = [(Micros(5_000_000), 10_000), (Micros(30_000_000), 3_000)];

/// The number of errors so far at each inspection since the service was last hindered, as far back as matters.
#[derive(Default)]
pub(super) struct Storm(VecDeque<(Time, u64)>);

impl Storm {
    pub fn on_hindered(&mut self) {
        self.0.clear();
    }

    /// `errors` counts from the start of the run, and a partition has not advanced for the time `stalled`. Returns the
    /// duration of a storm and its number of errors, if there is one.
    pub fn inspect(&mut self, now: Time, errors: u64, stalled: Micros) -> Option<(Micros, u64)> {
        self.0.push_back((now, errors));
        let (longest, _) = STORMS[STORMS.len() - 1];
        while self.0.get(1).is_some_and(|(at, _)| *at + longest <= now) {
            self.0.pop_front();
        }
        for (span, least) in STORMS.into_iter().filter(|(span, _)| stalled >= *span) {
            let (_, earlier) = self.0.iter().rfind(|(at, _)| *at + span <= now)?;
            // The errors of a short burst at the beginning of the time do not count, because it has ended by itself.
            let (_, recent) = self.0.iter().rfind(|(at, _)| *at + Micros(span.0 / 2) <= now)?;
            if recent - earlier >= least / 2 && errors - recent >= least / 2 {
                return Some((span, errors - earlier));
            }
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the second in which a storm is noticed. `errors` gives their number in each second.
    fn noticed(errors: impl Fn(u64) -> u64, is_stalled: bool) -> Option<u64> {
        let mut storm = Storm::default();
        let mut sum = 0;
        (0..100).find(|second| {
            sum += errors(*second);
            let elapsed = Micros(second * 1_000_000);
            storm
                .inspect(Time::ZERO + elapsed, sum, if is_stalled { elapsed } else { Micros::ZERO })
                .is_some()
        })
    }

    #[test]
    fn only_lasting_errors_without_progress_are_a_storm() {
        assert_eq!(noticed(|_| 2500, true), Some(5));
        assert_eq!(noticed(|_| 120, true), Some(30));
        assert_eq!(noticed(|_| 2500, false), None);
        assert_eq!(noticed(|_| 30, true), None);
        assert_eq!(noticed(|second| if second == 3 { 50_000 } else { 0 }, true), None);
    }
}
