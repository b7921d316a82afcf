//! A follower that truncates to a shorter leader log may delete the last copy of committed records.
//!
//! 1. The leader rejects a fetch with OFFSET_OUT_OF_RANGE. The follower requests the leader's log end offset
//!    (ListOffsets).
//! 2. If the leader's log is shorter, the follower truncates its own log. Up to Kafka 2.0.0, if unclean leader election
//!    is disabled, the follower's broker exits instead, so that an operator can save the data. KAFKA-7414 removed this
//!    exit.
//! 3. If the leader's log is not shorter, either the follower is too far behind, or the leader's log has grown in the
//!    meantime. See `overtaken_follower.rs`.

use crate::era::Release;
use crate::ids::Offset;
use crate::safety::ReplicaCheck;

rule! {
    /// What a follower does when its log is longer than its leader's log (OFFSET_OUT_OF_RANGE).
    FollowerOutOfRange("follower-out-of-range", Copying) {
        /// A follower whose log is longer than the leader's shuts down its broker. If unclean leader election is
        /// enabled, it truncates instead.
        HaltsUnlessUnclean("halts-unless-unclean", "before KAFKA-7414", [(Release::FIRST, Release::new(2, 0, 1))]),
        /// A follower whose log is longer than the leader's truncates to the leader's log end offset.
        Truncates("truncates", "KAFKA-7414", [(Release::new(2, 0, 1), Release::NEXT)]),
    }
}

/// What a follower does after OFFSET_OUT_OF_RANGE, once it has requested and received the leader's log end offset.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum OutOfRange {
    /// The follower shuts down its broker process.
    Halt,
    /// The follower truncates its log to this offset.
    TruncateTo(Offset),
    /// The leader's log is not shorter than the follower's, so the follower may be too far behind. To find out, the
    /// follower requests the leader's log start offset.
    AskLeaderStart,
}

/// Decides what a follower with log end offset `own_end` does when the leader's log end offset is `leader_end`.
pub fn decide(
    rule: FollowerOutOfRange,
    leader_end: Offset,
    own_end: Offset,
    unclean_leader_election: bool,
) -> OutOfRange {
    if !ReplicaCheck::FollowerAheadOfLeader.decides(leader_end < own_end) {
        return OutOfRange::AskLeaderStart;
    }
    match rule {
        FollowerOutOfRange::HaltsUnlessUnclean if !unclean_leader_election => OutOfRange::Halt,
        FollowerOutOfRange::HaltsUnlessUnclean | FollowerOutOfRange::Truncates => {
            OutOfRange::TruncateTo(leader_end)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_longer_follower_halts_or_truncates() {
        use FollowerOutOfRange::{HaltsUnlessUnclean, Truncates};
        let mut table = String::new();
        for (leader_end, unclean) in [(8, false), (8, true), (10, false), (12, false)] {
            table += &format!("leader ends at {leader_end}, unclean {unclean}:");
            for rule in [HaltsUnlessUnclean, Truncates] {
                table += &format!(" {:?}", decide(rule, Offset(leader_end), Offset(10), unclean));
            }
            table += "\n";
        }
        let expected = "\
leader ends at 8, unclean false: Halt TruncateTo(Offset(8))
leader ends at 8, unclean true: TruncateTo(Offset(8)) TruncateTo(Offset(8))
leader ends at 10, unclean false: AskLeaderStart AskLeaderStart
leader ends at 12, unclean false: AskLeaderStart AskLeaderStart
";
        assert_eq!(table, expected);
    }
}
