//! Kafka 4.0 replaced the group coordinator, for classic groups too (`GroupCoordinatorService`, `CoordinatorRuntime`).
//! The new one answers a heartbeat only when all earlier writes to its partition of `__consumer_offsets` are committed.
//! While the high watermark of that partition does not advance, heartbeats therefore fail, which they did not before.

use crate::era::Release;

rule! {
    /// Which group coordinator a broker runs.
    GroupCoordinator("group-coordinator", Coordinators) {
        /// The coordinator has only classic groups. It appends each write at once, checks `min.insync.replicas` first,
        /// and answers heartbeats from memory.
        Old("old", "before KIP-848", [(Release::FIRST, Release::new(4, 0, 0))]),
        /// The coordinator also has consumer groups. It appends its writes in batches, and a heartbeat waits until all
        /// earlier writes to the partition are committed.
        New("new", "KIP-848", [(Release::new(4, 0, 0), Release::NEXT)]),
    }
}

impl GroupCoordinator {
    /// Returns whether the broker runs the coordinator of Kafka 4.0.
    pub fn is_new(self) -> bool {
        self == GroupCoordinator::New
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in [(Release::new(3, 9, 1), false), (Release::new(4, 0, 0), true)] {
            let rule = GroupCoordinator::of(release);
            assert_eq!(rule.is_new(), expected, "{release}");
        }
    }
}
