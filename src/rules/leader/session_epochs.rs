//! Whether a fetch session keeps the leader epoch of the first request for a partition.
//!
//! KIP-320 has every fetch name the epoch that the asker believes in, so that a leader of another epoch refuses. Sessions
//! (KIP-227) are older, and kept all of a partition but that: up to 2.4 only the request that begins a session is checked.
//! Who then misses an election goes on being served, as before KIP-320.

use crate::era::Release;
use crate::messages::fetch::FetchPartition;

rule! {
    /// Whether a fetch session keeps the leader epoch of the first request for a partition.
    SessionEpochs("session-epochs", Answering) {
        /// No. The leader checks the epoch when the session begins, and never again.
        Forgotten("forgotten", "before KAFKA-9338", [(Release::FIRST, Release::new(2, 5, 0))]),
        /// Yes. The leader checks it with every fetch.
        Kept("kept", "KAFKA-9338", [(Release::new(2, 5, 0), Release::NEXT)]),
    }
}

impl SessionEpochs {
    /// What a session keeps of what it was asked.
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
