//! An application without permissions on the cluster may still want to list its own groups.

use crate::era::Release;

rule! {
    /// Which permission a ListGroups request needs.
    ListGroupsAcl("list-groups-acl", Administering) {
        /// The request needs Describe on the cluster.
        Cluster("cluster", "before KIP-231", [(Release::FIRST, Release::new(2, 1, 0))]),
        /// Without that permission, the response lists the groups that the client may describe.
        OwnGroups("own-groups", "KIP-231", [(Release::new(2, 1, 0), Release::NEXT)]),
    }
}

impl ListGroupsAcl {
    /// Returns whether the request fails without Describe on the cluster.
    pub fn needs_cluster_permission(self) -> bool {
        self == ListGroupsAcl::Cluster
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_2_1() {
        for (release, expected) in [(Release::new(2, 0, 1), true), (Release::new(2, 1, 0), false)] {
            assert_eq!(ListGroupsAcl::of(release).needs_cluster_permission(), expected, "{release}");
        }
    }
}
