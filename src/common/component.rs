//! The components of a broker process that send requests.

use crate::ids::CallId;

/// A broker component that sends requests. Each request id ([`CallId`]) contains the number of the sending component.
/// The broker uses that number to route the response.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Component {
    /// The ZooKeeper client.
    ZooKeeperSession = 1,
    /// The controller of a cluster with ZooKeeper.
    ZooKeeperController = 2,
    /// The replica fetchers.
    Fetchers = 3,
    /// The broker component that sends requests to the controller in ZooKeeper mode.
    ZooKeeperControllerChannel = 4,
    /// The Raft client of the metadata log.
    Raft = 5,
    /// The broker component that sends requests to the KRaft controller.
    KRaftControllerChannels = 6,
    /// The broker component that sends transaction markers to partition leaders, and transaction verification requests
    /// to coordinators.
    Transactions = 7,
    /// The broker component that sends requests to share coordinators.
    SharePersister = 8,
}

impl Component {
    /// Returns the component that sent a request.
    #[inline]
    pub fn of(call: CallId) -> Component {
        match call.part() {
            1 => Component::ZooKeeperSession,
            2 => Component::ZooKeeperController,
            3 => Component::Fetchers,
            4 => Component::ZooKeeperControllerChannel,
            5 => Component::Raft,
            6 => Component::KRaftControllerChannels,
            7 => Component::Transactions,
            8 => Component::SharePersister,
            part => unreachable!("a broker has no component {part}"),
        }
    }

    /// Returns the number that identifies this broker component in the ids of its requests ([`CallId`]).
    pub fn number(self) -> u8 {
        self as u8
    }
}
