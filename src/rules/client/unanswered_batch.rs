//! How a batch fails whose last request got no answer within `request.timeout.ms`.
//!
//! The producer closes the connection in either case, and the batch may be in the log.

use crate::era::Release;

rule! {
    /// How a batch fails whose last request got no answer within `request.timeout.ms`.
    UnansweredBatch("unanswered-batch", Producing) {
        /// With NetworkException, as if the connection had broken.
        NetworkError("network-error", "before KAFKA-14317", [(Release::FIRST, Release::new(3, 5, 0))]),
        /// With TimeoutException.
        TimeOut("time-out", "KAFKA-14317", [(Release::new(3, 5, 0), Release::NEXT)]),
    }
}

impl UnansweredBatch {
    /// Whether the application hears of a time-out. `timed_out`: the producer closed the connection for that reason.
    pub fn tells_time_out(self, timed_out: bool) -> bool {
        self == UnansweredBatch::TimeOut && timed_out
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        let rules = [UnansweredBatch::NetworkError, UnansweredBatch::TimeOut];
        assert_eq!(rules.map(|rule| rule.tells_time_out(false)), [false, false]);
        assert_eq!(rules.map(|rule| rule.tells_time_out(true)), [false, true]);
    }
}
