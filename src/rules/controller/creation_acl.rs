//! A permission on the cluster lets an application create any topic, and not only its own.

use crate::era::Release;

rule! {
    /// Which permission the creation of a topic needs.
    CreationAcl("creation-acl", Administering) {
        /// The client needs Create on the cluster.
        Cluster("cluster", "before KIP-277", [(Release::FIRST, Release::new(2, 0, 0))]),
        /// Create on the topic is also enough.
        ClusterOrTopic("cluster-or-topic", "KIP-277", [(Release::new(2, 0, 0), Release::NEXT)]),
    }
}

impl CreationAcl {
    /// Returns whether Create on a topic allows its creation.
    pub fn accepts_topic_permission(self) -> bool {
        self == CreationAcl::ClusterOrTopic
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_2_0() {
        for (release, expected) in [(Release::new(1, 1, 1), false), (Release::new(2, 0, 0), true)] {
            assert_eq!(CreationAcl::of(release).accepts_topic_permission(), expected, "{release}");
        }
    }
}
