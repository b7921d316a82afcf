//! A reassignment can delete a broker's replica of `__consumer_offsets` while the coordinator has a batch that is not
//! appended yet (`CoordinatorRuntime.freeCurrentBatch`).

use crate::era::Release;

rule! {
    /// How the new group coordinator unloads a deleted partition for which it has an open batch.
    OpenBatch("open-batch", Coordinators) {
        /// Waiting JoinGroup and SyncGroup requests get NOT_COORDINATOR.
        Unloads("unloads", "KAFKA-20115", [
            (Release::FIRST, Release::new(4, 0, 1)),
            (Release::new(4, 0, 2), Release::new(4, 1, 0)),
            (Release::new(4, 1, 2), Release::NEXT),
        ]),
        /// An exception ends the unloading, so waiting JoinGroup and SyncGroup requests get no response.
        Throws("throws", "KAFKA-19427", [
            (Release::new(4, 0, 1), Release::new(4, 0, 2)),
            (Release::new(4, 1, 0), Release::new(4, 1, 2)),
        ]),
    }
}

impl OpenBatch {
    /// Returns whether the classic groups respond to their waiting requests.
    pub(crate) fn responds(self) -> bool {
        self == OpenBatch::Unloads
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in [
            (Release::new(4, 0, 0), true),
            (Release::new(4, 0, 1), false),
            (Release::new(4, 1, 1), false),
            (Release::new(4, 1, 2), true),
        ] {
            let rule = OpenBatch::of(release);
            assert_eq!(rule.responds(), expected, "{release}");
        }
    }
}
