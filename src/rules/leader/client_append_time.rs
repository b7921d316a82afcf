//! Only a broker should give a batch the timestamp type `LogAppendTime`, but a client can set that flag too.

use crate::era::Release;

rule! {
    /// What a leader does with a client's batch that has the timestamp type `LogAppendTime`, in a `CreateTime` topic.
    ClientAppendTime("client-append-time", RealClients) {
        /// The leader rejects the batch with INVALID_TIMESTAMP.
        Rejected("rejected", "before 3.6", [(Release::FIRST, Release::new(3, 6, 0))]),
        /// The leader clears the flag, and appends the batch.
        Accepted("accepted", "Kafka 3.6", [(Release::new(3, 6, 0), Release::NEXT)]),
    }
}

impl ClientAppendTime {
    /// Returns whether the leader accepts such a batch.
    pub fn is_accepted(self) -> bool {
        self == ClientAppendTime::Accepted
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_3_6() {
        for (release, expected) in [(Release::new(3, 5, 2), false), (Release::new(3, 6, 0), true)] {
            assert_eq!(ClientAppendTime::of(release).is_accepted(), expected, "{release}");
        }
    }
}
