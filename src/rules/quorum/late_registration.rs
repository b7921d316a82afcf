//! What a controller does whose registration has not reached the active controller within five seconds.
//!
//! Controllers register from 3.7 on (KIP-919). No feature can be raised while one of the configured voters has never
//! registered.

use crate::era::Release;
use crate::time::Micros;

rule! {
    /// What a controller does whose registration has not reached the active controller within five seconds.
    LateRegistration("late-registration", Electing) {
        /// It takes the request for pending, and sends no other until it is restarted.
        GivenUp("given-up", "before KAFKA-20247", [(Release::FIRST, Release::new(4, 2, 1))]),
        /// It sends it again.
        SentAgain("sent-again", "KAFKA-20247", [(Release::new(4, 2, 1), Release::NEXT)]),
    }
}

impl LateRegistration {
    /// Whether it has stopped asking, so long after it began.
    pub fn has_given_up(self, waited: Micros) -> bool {
        self == LateRegistration::GivenUp && waited >= Micros::from_millis(5_000)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in
            [(Release::new(4, 2, 0), [false, true]), (Release::new(4, 2, 1), [false, false])]
        {
            let rule = LateRegistration::of(release);
            assert_eq!(
                [4_000, 5_000].map(|waited| rule.has_given_up(Micros::from_millis(waited))),
                expected,
                "{release}"
            );
        }
    }
}
