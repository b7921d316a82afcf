//! When the controller of a quorum looks for brokers that are silent.

use crate::era::Release;
use crate::time::Micros;

rule! {
    /// When the controller of a quorum looks for brokers that are silent.
    StaleBrokers("stale-brokers", Controlling) {
        /// When the first session ends.
        WhenDue("when-due", "KIP-631", [(Release::FIRST, Release::new(4, 0, 0))]),
        /// Eight times per session, for one broker at a time. It fences a broker that has stopped cleanly a second time
        /// when its session ends.
        Periodically("periodically", "KAFKA-17793", [(Release::new(4, 0, 0), Release::NEXT)]),
    }
}

impl StaleBrokers {
    /// Whether a session that runs out counts though its broker is fenced already.
    pub fn fences_again(self) -> bool {
        self == StaleBrokers::Periodically
    }

    /// How long after the last look the next one comes; `None`: when a session runs out. `found`: whether there was one.
    pub fn period(self, session: Micros, found: bool) -> Option<Micros> {
        match self {
            StaleBrokers::WhenDue => None,
            StaleBrokers::Periodically if found => Some(Micros::from_millis(10)),
            StaleBrokers::Periodically => Some(Micros(session.0 / 8).max(Micros::from_millis(1))),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_dead_broker_is_found_up_to_an_eighth_of_a_session_late_from_4_0_on() {
        let session = Micros::from_millis(9000);
        for (rule, idle, found) in
            [(StaleBrokers::WhenDue, None, None), (StaleBrokers::Periodically, Some(1125), Some(10))]
        {
            let of = |found| rule.period(session, found).map(Micros::millis);
            assert_eq!((of(false), of(true)), (idle, found), "{rule}");
        }
    }
}
