//! A broker that is not told about the new leaders during its controlled shutdown keeps acting as the leader.

use crate::era::Release;

rule! {
    /// Whether the controller tells a broker in controlled shutdown that its partitions have new leaders.
    LeavingLeader("leaving-leader", Controlling) {
        /// The controller sends LeaderAndIsr to a broker in controlled shutdown, so the broker becomes a follower
        /// before it stops.
        Told("told", "KAFKA-7482", [
            (Release::FIRST, Release::new(1, 1, 0)),
            (Release::new(2, 1, 0), Release::NEXT),
        ]),
        /// The controller sends no LeaderAndIsr to a broker in controlled shutdown, so the broker keeps acting as the
        /// leader.
        NotTold("not-told", "KAFKA-5642", [(Release::new(1, 1, 0), Release::new(2, 1, 0))]),
    }
}

impl LeavingLeader {
    /// Returns whether the controller also sends LeaderAndIsr to brokers that are shutting down.
    pub fn is_told(self) -> bool {
        match self {
            LeavingLeader::Told => true,
            LeavingLeader::NotTold => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_old_leader_gets_no_leader_and_isr_from_1_1_to_2_0() {
        for (release, expected) in
            [(Release::new(1, 0, 2), true), (Release::new(2, 0, 1), false), (Release::new(2, 1, 0), true)]
        {
            assert_eq!(LeavingLeader::of(release).is_told(), expected, "{release}");
        }
    }
}
