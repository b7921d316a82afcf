//! How long a member waits for the answer to JoinGroup. It comes when all have joined, and they may take
//! `max.poll.interval.ms`.

use crate::era::Release;
use crate::time::Micros;

rule! {
    /// How long a member waits for the answer to JoinGroup.
    JoinTimeout("join-timeout", Members) {
        /// `request.timeout.ms`, which is 30 s in 2.0.0 and 305 s before: if a rebalance takes longer it breaks off,
        /// joins as somebody new, and leaves a ghost.
        OfRequests("of-requests", "before KAFKA-7050", [(Release::FIRST, Release::new(2, 0, 1))]),
        /// `max.poll.interval.ms` and five seconds, if that is longer.
        OfRebalance("of-rebalance", "KAFKA-7231, KAFKA-13126", [
            (Release::new(2, 0, 1), Release::new(2, 6, 0)),
            (Release::new(3, 1, 0), Release::NEXT),
        ]),
        /// The same, but the sum overflows if `max.poll.interval.ms` is close to the largest int. Then the member waits
        /// for `request.timeout.ms` only.
        Overflows("overflows", "before KAFKA-13126", [(Release::new(2, 6, 0), Release::new(3, 1, 0))]),
    }
}

impl JoinTimeout {
    /// How long; `usual`: `request.timeout.ms`, `rebalance`: for how long members may be away, and some more.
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
