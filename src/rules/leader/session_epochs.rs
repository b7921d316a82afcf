//! If a fetch session does not cache the leader epoch, a fetcher that misses an election is not fenced.
//!
//! With KIP-320 every fetch carries the fetcher's current leader epoch, and a leader in another epoch rejects it. Fetch
//! sessions (KIP-227) are older, and cached every field of a partition except that one. Up to 2.4 the leader therefore
//! checks only the request that creates a session.

use crate::era::Release;
use crate::messages::fetch::FetchPartition;

rule! {
    /// Whether a leader's fetch session caches the leader epoch that the fetcher sent for a partition.
    SessionEpochs("session-epochs", Answering) {
        /// The fetch session does not cache the fetcher's leader epoch, so the leader checks the epoch only when the
        /// session is created.
        Forgotten("forgotten", "before KAFKA-9338", [(Release::FIRST, Release::new(2, 5, 0))]),
        /// The session caches the leader epoch, so the leader checks it on every fetch.
        Kept("kept", "KAFKA-9338", [(Release::new(2, 5, 0), Release::NEXT)]),
    }
}

impl SessionEpochs {
    /// Returns the fields of a partition in a Fetch request that the leader caches in the fetch session.
    pub fn remembered(self, asked: FetchPartition) -> FetchPartition {
        match self {
            SessionEpochs::Forgotten => FetchPartition { current_leader_epoch: None, ..asked },
            SessionEpochs::Kept => asked,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::{LeaderEpoch, Offset, TopicPartition};
    use crate::rules::Rule;

    #[test]
    fn the_epoch_alone_is_forgotten() {
        let asked = FetchPartition {
            topic_id: None,
            partition: TopicPartition::new("t", 0),
            fetch_offset: Offset(7),
            log_start_offset: Some(Offset(3)),
            max_bytes: 100,
            current_leader_epoch: Some(LeaderEpoch(2)),
            last_fetched_epoch: None,
        };
        for (release, epoch) in [
            (Release::new(1, 1, 0), None),
            (Release::new(2, 4, 1), None),
            (Release::new(2, 5, 0), Some(LeaderEpoch(2))),
        ] {
            let kept = SessionEpochs::of(release).remembered(asked);
            assert_eq!(kept, FetchPartition { current_leader_epoch: epoch, ..asked }, "{release}");
        }
    }
}
