//! Without unclean leader election, a partition stays offline until an ISR member returns or an operator intervenes.

use crate::era::Release;

rule! {
    /// Whether the KRaft controller honours `unclean.leader.election.enable`.
    UncleanElection("unclean-election", Controlling) {
        /// The controller ignores `unclean.leader.election.enable`. A replica that is not in sync is elected only if an
        /// operator requests an unclean election.
        ByCommandOnly("by-command-only", "before KAFKA-12670", [(Release::FIRST, Release::new(3, 9, 0))]),
        /// The controller honours `unclean.leader.election.enable` in every election. It also checks partitions without
        /// a leader every five minutes.
        BySetting("by-setting", "KAFKA-12670", [(Release::new(3, 9, 0), Release::NEXT)]),
    }
}

impl UncleanElection {
    /// Returns whether the controller may elect an out-of-sync replica. `setting` is the topic's
    /// `unclean.leader.election.enable`.
    pub fn is_allowed(self, setting: bool) -> bool {
        setting && self == UncleanElection::BySetting
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_setting_is_honoured_from_3_9_on() {
        for (rule, on) in [(UncleanElection::ByCommandOnly, false), (UncleanElection::BySetting, true)] {
            assert_eq!((rule.is_allowed(true), rule.is_allowed(false)), (on, false), "{rule}");
        }
    }
}
