//! Whether `poll` keeps to its time-out while the consumer waits for its group.
//!
//! An application with worker threads commits between two calls of `poll`.

use crate::era::Release;

rule! {
    /// Whether `poll` keeps to its time-out while the consumer waits for its group.
    PollTimeout("poll-timeout", Members) {
        /// No. It returns only when the consumer has a coordinator and an assignment.
        Blocks("blocks", "before KAFKA-5697", [(Release::FIRST, Release::new(2, 0, 0))]),
        /// Yes. `poll(Duration)` returns nothing when its time is over.
        Kept("kept", "KAFKA-5697", [(Release::new(2, 0, 0), Release::NEXT)]),
    }
}

impl PollTimeout {
    /// Whether `poll` returns when its time is over.
    pub fn returns(self, is_settled: bool) -> bool {
        self == PollTimeout::Kept || is_settled
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        let rules = [PollTimeout::Blocks, PollTimeout::Kept];
        assert_eq!(rules.map(|rule| rule.returns(true)), [true, true]);
        assert_eq!(rules.map(|rule| rule.returns(false)), [false, true]);
    }
}
