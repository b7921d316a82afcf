//! A reassignment to a broker that does not exist never completes, and blocks further reassignments.

use crate::era::Release;

rule! {
    /// Whether the tool that writes a reassignment to ZooKeeper checks the target replicas.
    ReassignmentChecks("reassignment-checks", Administering) {
        /// The tool accepts any list of brokers.
        None("none", "before KAFKA-5161", [(Release::FIRST, Release::new_0(11, 0, 0))]),
        /// The tool rejects an empty list, and brokers that are not registered.
        RegisteredBrokers("registered-brokers", "KAFKA-5161", [(Release::new_0(11, 0, 0), Release::NEXT)]),
    }
}

impl ReassignmentChecks {
    /// Returns whether the tool rejects empty replica lists and unregistered brokers.
    pub fn checks_brokers(self) -> bool {
        self == ReassignmentChecks::RegisteredBrokers
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_0_11() {
        for (release, expected) in [(Release::new_0(10, 2, 2), false), (Release::new_0(11, 0, 0), true)] {
            assert_eq!(ReassignmentChecks::of(release).checks_brokers(), expected, "{release}");
        }
    }
}
