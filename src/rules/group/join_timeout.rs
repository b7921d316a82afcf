//! The coordinator responds to JoinGroup only when all members have joined, which may take `max.poll.interval.ms`.

use crate::era::Release;
use crate::time::Micros;

rule! {
    /// How long a consumer waits for the JoinGroup response.
    JoinTimeout("join-timeout", Members) {
        /// The consumer waits for the JoinGroup response for `request.timeout.ms` (30 s in 2.0.0, 305 s before). If a
        /// rebalance takes longer, the consumer rejoins as a new member, and leaves a stale member in the group.
        OfRequests("of-requests", "before KAFKA-7050", [(Release::FIRST, Release::new(2, 0, 1))]),
        /// The consumer waits for the JoinGroup response for `max.poll.interval.ms` plus five seconds, or for
        /// `request.timeout.ms` if that is longer.
        OfRebalance("of-rebalance", "KAFKA-7231, KAFKA-13126", [
            (Release::new(2, 0, 1), Release::new(2, 6, 0)),
            (Release::new(3, 1, 0), Release::NEXT),
        ]),
        /// The consumer waits for the JoinGroup response for at least `max.poll.interval.ms` plus five seconds. If that
        /// sum overflows an int, the consumer waits only for `request.timeout.ms`.
        Overflows("overflows", "before KAFKA-13126", [(Release::new(2, 6, 0), Release::new(3, 1, 0))]),
    }
}

impl JoinTimeout {
    /// Returns the timeout of a JoinGroup request. `usual` is `request.timeout.ms`, and `rebalance` is the rebalance
    /// timeout plus a margin.
    pub fn wait(self, usual: Micros, rebalance: Micros) -> Micros {
        match self {
            JoinTimeout::OfRequests => usual,
            JoinTimeout::Overflows if i32::try_from(rebalance.millis()).is_err() => usual,
            JoinTimeout::OfRebalance | JoinTimeout::Overflows => usual.max(rebalance),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        let (short, long) = (Micros(30), Micros(305));
        assert_eq!(JoinTimeout::OfRequests.wait(short, long), short);
        assert_eq!(JoinTimeout::OfRebalance.wait(short, long), long);
        assert_eq!(JoinTimeout::OfRebalance.wait(long, short), long);
        let largest = Micros::from_millis(i64::from(i32::MAX));
        let beyond = largest + Micros::from_millis(1);
        assert_eq!(JoinTimeout::Overflows.wait(short, largest), largest);
        assert_eq!(JoinTimeout::Overflows.wait(short, beyond), short);
        assert_eq!(JoinTimeout::OfRebalance.wait(short, beyond), beyond);
    }
}
