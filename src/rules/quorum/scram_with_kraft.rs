//! SCRAM credentials were stored in ZooKeeper, so the first KRaft releases had no place for them.

use crate::era::Release;

rule! {
    /// Whether a client can log in to a KRaft cluster with SCRAM.
    ScramWithKraft("scram-with-kraft", RealClients) {
        /// Every SCRAM login fails.
        Unsupported("unsupported", "before KIP-900", [(Release::FIRST, Release::new(3, 5, 0))]),
        /// The metadata log stores the credentials.
        Supported("supported", "KIP-900", [(Release::new(3, 5, 0), Release::NEXT)]),
    }
}

impl ScramWithKraft {
    /// Returns whether a KRaft cluster can store SCRAM credentials.
    pub fn is_supported(self) -> bool {
        self == ScramWithKraft::Supported
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_3_5() {
        for (release, expected) in [(Release::new(3, 4, 1), false), (Release::new(3, 5, 0), true)] {
            assert_eq!(ScramWithKraft::of(release).is_supported(), expected, "{release}");
        }
    }
}
