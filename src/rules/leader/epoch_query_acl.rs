//! At first only followers asked for the end offset of a leader epoch. Consumers do so too in order to detect
//! truncation, and they have no permissions on the cluster.

use crate::era::Release;

rule! {
    /// Which permission an OffsetsForLeaderEpoch request needs.
    EpochQueryAcl("epoch-query-acl", Answering) {
        /// The request needs ClusterAction on the cluster.
        ClusterAction("cluster-action", "before KIP-320", [(Release::FIRST, Release::new(2, 1, 0))]),
        /// Describe on a topic is also enough for that topic.
        DescribeTopic("describe-topic", "KIP-320", [(Release::new(2, 1, 0), Release::NEXT)]),
    }
}

impl EpochQueryAcl {
    /// Returns whether the whole request fails without ClusterAction on the cluster.
    pub fn needs_cluster_action(self) -> bool {
        self == EpochQueryAcl::ClusterAction
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_2_1() {
        for (release, expected) in [(Release::new(2, 0, 1), true), (Release::new(2, 1, 0), false)] {
            assert_eq!(EpochQueryAcl::of(release).needs_cluster_action(), expected, "{release}");
        }
    }
}
