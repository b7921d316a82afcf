//! Two candidates that start an election at the same moment vote for themselves, and both lose. If their backoffs
//! are equal, they collide again.

use crate::era::Release;
use crate::time::Micros;

rule! {
    /// When a KRaft candidate retries after it has lost an election.
    LostElection("lost-election", Electing) {
        /// The candidate retries after a random exponential backoff, capped at
        /// `controller.quorum.election.backoff.max.ms`. At the cap, all candidates wait for the same time.
        BacksOffToTheCap("backs-off-to-the-cap", "KIP-595", [
            (Release::FIRST, Release::new(3, 9, 2)),
            (Release::new(4, 0, 0), Release::new(4, 0, 1)),
        ]),
        /// The candidate retries after a random exponential backoff, which has jitter even at its cap.
        BacksOffWithJitter("backs-off-with-jitter", "KAFKA-18345", [
            (Release::new(3, 9, 2), Release::new(4, 0, 0)),
            (Release::new(4, 0, 1), Release::new(4, 1, 0)),
        ]),
        /// The candidate retries when the random election timeout that it chose at the start of the election expires.
        WaitsForItsTimeout("waits-for-its-timeout", "KAFKA-18345", [(Release::new(4, 1, 0), Release::NEXT)]),
    }
}

/// The base of the election backoff in milliseconds (`RETRY_BACKOFF_BASE_MS`).
const BASE: u64 = 100;

impl LostElection {
    /// Returns how long a KRaft candidate backs off after `losses` consecutive lost elections (at least one). Returns
    /// `None` if the candidate waits for its election timeout instead.
    pub fn back_off(self, losses: u32, longest: Micros, mut draw: impl FnMut() -> u64) -> Option<Micros> {
        let doublings = losses.max(1) - 1;
        let longest = longest.millis();
        let wait = match self {
            LostElection::BacksOffToTheCap => (BASE * (draw() % (2 << doublings.min(20)))).min(longest),
            LostElection::BacksOffWithJitter => {
                let steps = 1 + draw() % ((2 << doublings.min(10)) - 1);
                (BASE * steps).min(longest + draw() % BASE)
            }
            LostElection::WaitsForItsTimeout => return None,
        };
        Some(Micros(wait * 1000))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn waits_differ_below_the_cap_and_above_it_only_with_jitter() {
        let waits = |rule: LostElection, losses| {
            let of = |first: u64| {
                let mut next = first;
                let wait = rule.back_off(losses, Micros::from_millis(1000), || {
                    next += 17;
                    next
                });
                wait.map(Micros::millis)
            };
            [of(0), of(1000), of(1001)]
        };
        for (rule, losses, expected) in [
            (LostElection::BacksOffToTheCap, 1, [Some(100), Some(100), Some(0)]),
            (LostElection::BacksOffToTheCap, 12, [Some(1000), Some(1000), Some(1000)]),
            (LostElection::BacksOffWithJitter, 1, [Some(100), Some(100), Some(100)]),
            (LostElection::BacksOffWithJitter, 12, [Some(1034), Some(1034), Some(1035)]),
            (LostElection::WaitsForItsTimeout, 3, [None, None, None]),
        ] {
            assert_eq!(waits(rule, losses), expected, "{rule} after {losses}");
        }
    }
}
