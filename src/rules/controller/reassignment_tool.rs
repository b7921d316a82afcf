//! A tool that writes `/admin/reassign_partitions` cannot change a running reassignment, or start another beside it.
//!
//! The controller still watches that znode in every release with ZooKeeper. The admin client has the new API from 2.4
//! on, but `kafka-reassign-partitions.sh` uses it only from 2.6 on. Override the rule to simulate the older script.

use crate::era::Release;
use crate::rules::Rule;

rule! {
    /// How an operator starts a reassignment in a ZooKeeper cluster.
    ReassignmentTool("reassignment-tool", Administering) {
        /// The tool writes a znode, and fails while another reassignment is running.
        Znode("znode", "before KIP-455", [(Release::FIRST, Release::new(2, 4, 0))]),
        /// The tool sends AlterPartitionReassignments to the controller, which also accepts a new target for a
        /// running reassignment. In 2.4 and 2.5 only the admin client does so, and not Kafka's script.
        AdminApi("admin-api", "KIP-455", [(Release::new(2, 4, 0), Release::NEXT)]),
        /// The tool writes a znode. While another reassignment is running, it uses the admin API if the release has
        /// that. Some scenarios of format 2 get this value.
        ZnodeThenApi("znode-then-api", "no release", []),
    }
}

impl ReassignmentTool {
    /// Returns the tool that writes a znode, and that `falls_back` to the admin API or not.
    pub fn with_znode(falls_back: bool) -> ReassignmentTool {
        if falls_back { ReassignmentTool::ZnodeThenApi } else { ReassignmentTool::Znode }
    }

    /// Returns whether the tool sends a request to the controller.
    pub fn uses_admin_api(self) -> bool {
        self == ReassignmentTool::AdminApi
    }

    /// Returns whether the tool uses the admin API in a release whose own script does not yet.
    pub fn differs_from_script(self, release: Release) -> bool {
        self.uses_admin_api() && release.is_in(&[(Release::FIRST, Release::new(2, 6, 0))])
    }

    /// Returns whether the tool sends a request to the controller when it finds that the znode exists.
    pub(crate) fn falls_back_to_admin_api(self, release: Release) -> bool {
        self == ReassignmentTool::ZnodeThenApi && ReassignmentTool::of(release).uses_admin_api()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_behaviour_changes_in_2_4() {
        for (release, expected) in [(Release::new(2, 3, 1), false), (Release::new(2, 4, 0), true)] {
            assert_eq!(ReassignmentTool::of(release).uses_admin_api(), expected, "{release}");
        }
    }
}
