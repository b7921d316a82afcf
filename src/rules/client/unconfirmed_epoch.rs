//! What a consumer makes of the leader epoch of an offset if its metadata has no epochs.
//!
//! Records carry epochs from 0.11 on, but the metadata of old brokers has none that a client believes. The consumer sees an
//! epoch whenever its application calls `commitAsync`.

use crate::era::Release;

rule! {
    /// What a consumer makes of the leader epoch of an offset if its metadata has no epochs.
    UnconfirmedEpoch("unconfirmed-epoch", Clients) {
        /// It takes its leader for outdated. It throws away what it has fetched, and waits for metadata.
        DoubtsLeader("doubts-leader", "KIP-320", [(Release::new(2, 3, 0), Release::new(2, 5, 1))]),
        /// Nothing.
        Ignored("ignored", "KAFKA-9724", [
            (Release::FIRST, Release::new(2, 3, 0)),
            (Release::new(2, 5, 1), Release::NEXT),
        ]),
    }
}

impl UnconfirmedEpoch {
    /// Whether the leader counts as outdated.
    pub fn doubts(self, metadata_has_epoch: bool) -> bool {
        self == UnconfirmedEpoch::DoubtsLeader && !metadata_has_epoch
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        let rules = [UnconfirmedEpoch::DoubtsLeader, UnconfirmedEpoch::Ignored];
        assert_eq!(rules.map(|rule| rule.doubts(false)), [true, false]);
        assert_eq!(rules.map(|rule| rule.doubts(true)), [false, false]);
    }
}
