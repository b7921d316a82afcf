//! Up to ZooKeeper 3.4.12, the client looks up the servers when it is created (`StaticHostProvider`). A broker creates
//! another client only after a server has told it that its session has expired.

use crate::era::Release;

rule! {
    /// When a broker looks up ZooKeeper's host name.
    ZooKeeperAddress("zookeeper-address", Storing) {
        /// The broker keeps the address. It never finds a ZooKeeper that returns with another one. A starting
        /// broker exits at once if the lookup fails.
        Kept("kept", "before KAFKA-4041", [(Release::FIRST, Release::new(2, 0, 0))]),
        /// The broker looks the name up for each attempt to connect.
        LookedUp("looked-up", "KAFKA-4041", [(Release::new(2, 0, 0), Release::NEXT)]),
    }
}

impl ZooKeeperAddress {
    /// Returns whether one ZooKeeper client uses one address for all its connections.
    pub(crate) fn is_kept(self) -> bool {
        self == ZooKeeperAddress::Kept
    }
}
