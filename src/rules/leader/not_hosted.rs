//! A client with stale metadata can reach a broker that does not host the partition. The error should not suggest that
//! the partition is gone.

use crate::era::Release;
use crate::error::ErrorCode;

rule! {
    /// Which error a broker returns for a partition of which it has no replica.
    NotHosted("not-hosted", Answering) {
        /// A non-replica broker returns UNKNOWN_TOPIC_OR_PARTITION.
        Unknown("unknown", "before KAFKA-6796", [(Release::FIRST, Release::new(2, 0, 0))]),
        /// The broker returns NOT_LEADER_OR_FOLLOWER if the partition is in its metadata cache.
        NotLeader("not-leader", "KAFKA-6796", [(Release::new(2, 0, 0), Release::NEXT)]),
    }
}

impl NotHosted {
    /// Returns the error that a broker sends for a partition of which it has no replica. `in_metadata` is true if the
    /// partition is in the broker's metadata cache.
    pub fn error(self, in_metadata: bool) -> ErrorCode {
        match self {
            NotHosted::NotLeader if in_metadata => ErrorCode::NOT_LEADER_OR_FOLLOWER,
            NotHosted::NotLeader | NotHosted::Unknown => ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
        }
    }

    /// Returns whether a broker's initial check of a Produce or Fetch request requires only the topic to be in its
    /// metadata cache. If false, the partition must be in the cache too.
    pub(crate) fn checks_only_topic(self) -> bool {
        self == NotHosted::Unknown
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_partition_on_other_brokers_is_not_unknown() {
        let (unknown, not_leader) =
            (ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, ErrorCode::NOT_LEADER_OR_FOLLOWER);
        for (in_metadata, before, since) in [(false, unknown, unknown), (true, unknown, not_leader)] {
            assert_eq!(NotHosted::Unknown.error(in_metadata), before);
            assert_eq!(NotHosted::NotLeader.error(in_metadata), since);
        }
    }
}
