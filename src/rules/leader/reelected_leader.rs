//! A leader that misses an election can advance its high watermark over records that its followers have truncated.
//!
//! A broker resets the recorded log end offsets of its followers when it becomes the leader (`Partition.makeLeader`,
//! `isNewLeader`, since KAFKA-2721). A broker that is re-elected while it is already the leader keeps these offsets,
//! and assumes that no follower has truncated. The assumption is wrong if another broker was the leader in between.
//! KIP-320 fences fetches by epoch, but does not invalidate offsets that were recorded earlier. No release fixes this,
//! and it has no KAFKA number. With KRaft, a leader misses an election if it reads two elections in one metadata delta.

use crate::era::Release;
use crate::ids::LeaderEpoch;

rule! {
    /// Whether a leader that is elected again keeps its followers' log positions.
    ReelectedLeader("reelected-leader", Committing) {
        /// A re-elected leader keeps the follower positions that it recorded in its previous leader epoch.
        Remembers("remembers", "KAFKA-2721", [(Release::FIRST, Release::NEXT)]),
        /// A re-elected leader resets the recorded positions of its followers if another broker may have been the
        /// leader in between. No release does this.
        Forgets("forgets", "no release", []),
    }
}

/// Returns whether a leader that moves from epoch `from` to epoch `to` keeps its followers' positions.
pub fn remembers_followers(rule: ReelectedLeader, from: LeaderEpoch, to: LeaderEpoch) -> bool {
    match rule {
        ReelectedLeader::Remembers => true,
        ReelectedLeader::Forgets => to == from || to == from.next(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn only_a_skipped_epoch_resets_follower_positions() {
        let keeps = |rule, to| remembers_followers(rule, LeaderEpoch(3), LeaderEpoch(to));
        for to in [3, 4, 5, 9] {
            assert!(keeps(ReelectedLeader::Remembers, to), "epoch 3 to {to}");
            assert_eq!(keeps(ReelectedLeader::Forgets, to), to <= 4, "epoch 3 to {to}");
        }
    }

    #[test]
    fn no_release_forgets() {
        for release in [Release::FIRST, Release::new(2, 8, 0), Release::new(3, 9, 2)] {
            assert_eq!(ReelectedLeader::of(release), ReelectedLeader::Remembers, "{release}");
        }
    }
}
