//! The events that the controller of a ZooKeeper cluster reports to the simulator.

use super::notes;
use crate::common::{PartitionState, ReplicaState};
use crate::ids::{BrokerId, ControllerEpoch, LeaderEpoch, TopicPartition};
use crate::messages::ApiKey;
use std::fmt;

/// Why the controller wrote a partition's leader and ISR.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum LeadershipReason {
    /// The partition was just created and gets its first leader.
    NewPartition,
    /// The partition's leader went offline.
    Offline,
    /// An operator requested an unclean leader election.
    Unclean,
    /// The partition is being reassigned to other replicas.
    Reassignment,
    /// The preferred replica becomes the leader.
    Preferred,
    /// The partition's leader is in a controlled shutdown.
    ControlledShutdown,
    /// A replica of the partition went offline.
    ReplicaOffline,
}

impl LeadershipReason {
    /// Returns the reason for a change of a partition's leader or ISR as a short phrase.
    pub fn name(self) -> &'static str {
        match self {
            LeadershipReason::NewPartition => "new partition",
            LeadershipReason::Offline => "offline",
            LeadershipReason::Unclean => "unclean",
            LeadershipReason::Reassignment => "reassignment",
            LeadershipReason::Preferred => "preferred",
            LeadershipReason::ControlledShutdown => "controlled shutdown",
            LeadershipReason::ReplicaOffline => "replica offline",
        }
    }
}

impl fmt::Display for LeadershipReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

notes! {
    /// An event that the controller of a ZooKeeper cluster reports to the simulator.
    ControllerNote {
        /// The broker created `/controller` and became the controller.
        Elected {
            /// The new controller epoch.
            epoch: ControllerEpoch,
        },
        /// The broker lost the race for `/controller`, or saw another broker win it.
        Follows {
            /// The broker that is the controller.
            controller: BrokerId,
        },
        /// The controller registered its watches and read the cluster state from ZooKeeper.
        Initialized {
            /// The live brokers.
            brokers: Vec<BrokerId>,
            /// The number of partitions in the cluster.
            partitions: usize,
        },
        /// The broker resigned as controller.
        Resigned {
            /// The controller epoch that the broker had.
            epoch: ControllerEpoch,
        },
        /// The controller takes an event from its queue: `BrokerChange`, `TopicChange`, `IsrChangeNotification`,
        /// `Reelect`, ...
        Event {
            /// The name that this Kafka release uses for the controller event, such as `TopicChange`.
            name: &'static str,
            /// Whether the controller event is routine: an ISR change, or a broker's response to a request from the
            /// controller. By default, the simulator omits routine events when it prints the timeline of a run.
            routine: bool,
        },
        /// The controller saw brokers start or fail.
        BrokersChanged {
            /// The name of the controller event, such as `BrokerChange`, that the controller was processing when it saw
            /// brokers start or fail. The name depends on the Kafka release.
            event: &'static str,
            /// The brokers that started.
            started: Vec<BrokerId>,
            /// The brokers that failed.
            failed: Vec<BrokerId>,
            /// The brokers that restarted before the controller noticed their failure (KIP-380).
            bounced: Vec<BrokerId>,
        },
        /// The controller starts to handle the failure of brokers (`onBrokerFailure`).
        BrokerFailure {
            /// The brokers that failed.
            brokers: Vec<BrokerId>,
        },
        /// The controller starts to handle brokers that have just started (`onBrokerStartup`).
        BrokerStartup {
            /// The brokers that started.
            brokers: Vec<BrokerId>,
        },
        /// A partition changed state: `NewPartition`, `OnlinePartition`, `OfflinePartition`, `NonExistentPartition`.
        PartitionState {
            /// The partition that changed state.
            partition: TopicPartition,
            /// The previous partition state.
            from: PartitionState,
            /// The new partition state.
            to: PartitionState,
        },
        /// A replica changed state: `NewReplica`, `OnlineReplica`, `OfflineReplica`, ...
        ReplicaState {
            /// The partition of the replica.
            partition: TopicPartition,
            /// The broker that hosts the replica.
            broker: BrokerId,
            /// The previous replica state.
            from: ReplicaState,
            /// The new replica state.
            to: ReplicaState,
        },
        /// The controller wrote a partition's leader and ISR to ZooKeeper.
        LeaderAndIsrWritten {
            /// The partition whose state was written.
            partition: TopicPartition,
            /// The leader; [`BrokerId::NONE`] for none.
            leader: BrokerId,
            /// The leader epoch.
            epoch: LeaderEpoch,
            /// The new ISR.
            isr: Vec<BrokerId>,
            /// The reason for the change.
            reason: LeadershipReason,
            /// Whether the leader was elected from outside the ISR, which accepts data loss.
            unclean: bool,
        },
        /// The controller's leader imbalance check found a broker that does not lead some of the partitions for which
        /// it is the preferred replica.
        Imbalance {
            /// The broker that does not lead all the partitions for which it is the preferred replica.
            broker: BrokerId,
            /// The number of partitions whose preferred replica is on this broker, but whose leader is another broker.
            led_elsewhere: usize,
            /// The number of partitions whose preferred replica is on this broker.
            preferred_of: usize,
            /// The setting `leader.imbalance.per.broker.percentage`. An imbalance above this percentage triggers
            /// preferred leader elections.
            allowed_percentage: u32,
        },
        /// The controller could not elect a leader for a partition.
        NotElected {
            /// The partition whose election failed.
            partition: TopicPartition,
            /// Kafka's reason for the failure, as text.
            reason: &'static str,
        },
        /// ZooKeeper rejected the controller's write because the znode version or the controller epoch has changed.
        WriteRefused {
            /// The path of the znode.
            path: String,
            /// The error that ZooKeeper returned.
            error: crate::messages::zookeeper::ZkError,
        },
        /// The controller rejected a broker's ControlledShutdown request.
        ShutdownRefused {
            /// The broker that sent the request.
            broker: BrokerId,
            /// The error that the controller returned.
            error: crate::error::ErrorCode,
        },
        /// The controller sent a control request to a broker.
        Sent {
            /// The API of the control request: LeaderAndIsr, StopReplica or UpdateMetadata.
            api: ApiKey,
            /// The broker that the request was sent to.
            to: BrokerId,
            /// The partitions in the control request, each with its leader and leader epoch. For StopReplica the leader
            /// and epoch are `None`.
            partitions: Vec<(TopicPartition, Option<(BrokerId, LeaderEpoch)>)>,
        },
    }
}
