//! What `poll` does while the consumer knows no coordinator.
//!
//! The consumer sends no heartbeats then, so one is soon due all the time (rule `poll-while-joining`).

use crate::era::Release;

rule! {
    /// What `poll` does while the consumer knows no coordinator.
    PollWithoutCoordinator("poll-without-coordinator", Members) {
        /// It goes on to its records. Once a heartbeat is due it does not wait at all, and uses a whole core.
        GoesOn("goes-on", "KAFKA-8421", [(Release::new(2, 5, 0), Release::new(2, 5, 1))]),
        /// It waits for a coordinator.
        Waits("waits", "KAFKA-10134", [
            (Release::FIRST, Release::new(2, 5, 0)),
            (Release::new(2, 5, 1), Release::NEXT),
        ]),
    }
}

impl PollWithoutCoordinator {
    /// Whether `poll` goes on to its records before its time is over.
    pub fn goes_on(self, knows_coordinator: bool) -> bool {
        self == PollWithoutCoordinator::GoesOn || knows_coordinator
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        let rules = [PollWithoutCoordinator::GoesOn, PollWithoutCoordinator::Waits];
        assert_eq!(rules.map(|rule| rule.goes_on(true)), [true, true]);
        assert_eq!(rules.map(|rule| rule.goes_on(false)), [true, false]);
    }
}
