//! Clients that use Produce up to version 3 do not know KAFKA_STORAGE_ERROR, and do not retry after it.

use crate::era::Release;

rule! {
    /// Which error a Produce response up to version 3 has for a failed log directory.
    StorageErrorCode("storage-error-code", RealClients) {
        /// The broker sends NOT_LEADER_OR_FOLLOWER, after which the client retries.
        NotLeader("not-leader", "before 2.8", [(Release::FIRST, Release::new(2, 8, 0))]),
        /// The broker sends KAFKA_STORAGE_ERROR.
        StorageError("storage-error", "Kafka 2.8", [(Release::new(2, 8, 0), Release::NEXT)]),
    }
}

impl StorageErrorCode {
    /// Returns whether NOT_LEADER_OR_FOLLOWER replaces KAFKA_STORAGE_ERROR in those versions.
    pub fn is_replaced(self) -> bool {
        self == StorageErrorCode::NotLeader
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_2_8() {
        for (release, expected) in [(Release::new(2, 7, 2), true), (Release::new(2, 8, 0), false)] {
            assert_eq!(StorageErrorCode::of(release).is_replaced(), expected, "{release}");
        }
    }
}
