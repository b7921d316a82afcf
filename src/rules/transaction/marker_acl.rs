//! An operator aborts a hanging transaction with WriteTxnMarkers, a request that otherwise only brokers send.

use crate::era::Release;

rule! {
    /// Which permission on the cluster a WriteTxnMarkers request needs.
    MarkerAcl("marker-acl", Administering) {
        /// The request needs ClusterAction.
        ClusterAction("cluster-action", "before KIP-1037", [(Release::FIRST, Release::new(3, 8, 0))]),
        /// Alter is also enough.
        Alter("alter", "KIP-1037", [(Release::new(3, 8, 0), Release::NEXT)]),
    }
}

impl MarkerAcl {
    /// Returns whether Alter on the cluster allows the request.
    pub fn accepts_alter(self) -> bool {
        self == MarkerAcl::Alter
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_3_8() {
        for (release, expected) in [(Release::new(3, 7, 2), false), (Release::new(3, 8, 0), true)] {
            assert_eq!(MarkerAcl::of(release).accepts_alter(), expected, "{release}");
        }
    }
}
