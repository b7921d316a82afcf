//! The events that the ZooKeeper-mode controller processes (`ControllerEvent` in Kafka). Kafka 0.10.2 has no such
//! events, and does the same work in listeners that run under the controller's lock.

use crate::common::znode;
use crate::era::{Era, Release};
use crate::error::ErrorCode;
use crate::ids::{BrokerId, Topic, TopicPartition};
use crate::messages::alter_partition::AlterPartitionRequest;
use crate::messages::controlled_shutdown::ControlledShutdownRequest;
use crate::messages::zookeeper::{WatchEvent, WatchKind};
use crate::messages::{ApiKey, Request};
use crate::node::ReplyTo;

/// A controller event. Events are handled one at a time, in the order of their arrival.
#[derive(Clone, Debug)]
pub(super) enum Event {
    /// The broker has started.
    Startup,
    /// `/controller` was deleted.
    Reelect,
    /// A new ZooKeeper session was established after an expiry.
    NewSession,
    /// The ZooKeeper session has expired.
    Expire,
    /// `/controller` was written.
    ControllerChange,
    /// `/brokers/ids` changed.
    BrokerChange,
    /// `/brokers/topics` changed.
    TopicChange,
    /// A topic's replica assignment changed in ZooKeeper.
    PartitionModifications(Topic),
    /// `/admin/delete_topics` changed.
    TopicDeletion,
    /// `/admin/reassign_partitions` was created.
    PartitionReassignment,
    /// The leader of a partition under reassignment has changed the partition's state znode.
    PartitionReassignmentIsrChange(TopicPartition),
    /// Leaders have reported ISR changes in `/isr_change_notification`.
    IsrChangeNotification,
    /// A broker has reported a failed log directory in `/log_dir_event_notification`.
    LogDirEventNotification,
    /// `/admin/preferred_replica_election` was created.
    PreferredReplicaElection,
    /// The periodic check for leader imbalance is due.
    AutoPreferredReplicaElection,
    /// Unclean leader election was enabled for a topic.
    TopicUncleanElectionEnable(Topic),
    /// A broker has requested a controlled shutdown.
    ControlledShutdown {
        /// The broker's ControlledShutdown request.
        request: ControlledShutdownRequest,
        /// Where the controller sends its response to the request.
        reply_to: ReplyTo,
    },
    /// A partition leader has requested an ISR change.
    AlterPartition {
        /// The AlterPartition request from the partition leader.
        request: AlterPartitionRequest,
        /// Where the controller sends its response to the request.
        reply_to: ReplyTo,
    },
    /// An admin client has sent a request.
    Admin {
        /// The admin client's request.
        request: Request,
        /// Where the controller sends its response to the request.
        reply_to: ReplyTo,
    },
    /// A broker has responded to a LeaderAndIsr request. The response may show that some of the broker's replicas are
    /// in offline log directories, or are online again.
    LeaderAndIsrResponseReceived {
        /// The broker that responded.
        broker: BrokerId,
        /// Replicas whose log directory is offline.
        offline: Vec<TopicPartition>,
        /// The partitions for which the LeaderAndIsr response has no error.
        online: Vec<TopicPartition>,
    },
    /// A broker has responded to a StopReplica request that was sent to delete a topic.
    TopicDeletionStopReplicaResponse {
        /// The broker that responded.
        broker: BrokerId,
        /// The partitions in the StopReplica response. A partition has an error if the broker could not delete its
        /// replica.
        replicas: Vec<(TopicPartition, Option<ErrorCode>)>,
    },
}

impl Event {
    /// Returns the name that this Kafka release uses for the controller event. Kafka 0.10.2 has no controller events,
    /// so for that release the name is that of the corresponding listener.
    pub fn name(&self, era: &Era) -> &'static str {
        const V0_10: Release = Release::FIRST;
        const V0_11: Release = Release::new_0(11, 0, 0);
        const V1_1: Release = Release::new(1, 1, 0);
        const V2_4: Release = Release::new(2, 4, 0);
        const V3_2: Release = Release::new(3, 2, 0);
        let names: &[(Release, &'static str)] = match self {
            Event::Startup => &[(V0_10, "Startup")],
            Event::Reelect => &[(V0_10, "LeaderChangeListener"), (V0_11, "Reelect")],
            Event::NewSession => &[
                (V0_10, "SessionExpirationListener"),
                (V0_11, "Reelect"),
                (V1_1, "RegisterBrokerAndReelect"),
            ],
            Event::Expire => &[(V0_10, "Expire")],
            Event::ControllerChange => &[(V0_10, "LeaderChangeListener"), (V0_11, "ControllerChange")],
            Event::BrokerChange => &[(V0_10, "BrokerChangeListener"), (V0_11, "BrokerChange")],
            Event::TopicChange => &[(V0_10, "TopicChangeListener"), (V0_11, "TopicChange")],
            Event::PartitionModifications(_) => {
                &[(V0_10, "PartitionModificationsListener"), (V0_11, "PartitionModifications")]
            }
            Event::TopicDeletion => &[(V0_10, "DeleteTopicsListener"), (V0_11, "TopicDeletion")],
            Event::PartitionReassignment => &[
                (V0_10, "PartitionsReassignedListener"),
                (V0_11, "PartitionReassignment"),
                (V2_4, "ZkPartitionReassignment"),
            ],
            Event::PartitionReassignmentIsrChange(_) => {
                &[(V0_10, "ReassignedPartitionsIsrChangeListener"), (V0_11, "PartitionReassignmentIsrChange")]
            }
            Event::IsrChangeNotification => {
                &[(V0_10, "IsrChangeNotificationListener"), (V0_11, "IsrChangeNotification")]
            }
            Event::LogDirEventNotification => &[(V0_10, "LogDirEventNotification")],
            Event::PreferredReplicaElection => &[
                (V0_10, "PreferredReplicaElectionListener"),
                (V0_11, "PreferredReplicaLeaderElection"),
                (V2_4, "ReplicaLeaderElection"),
            ],
            Event::AutoPreferredReplicaElection => {
                &[(V0_10, "partition-rebalance-thread"), (V0_11, "AutoPreferredReplicaLeaderElection")]
            }
            Event::TopicUncleanElectionEnable(_) => &[(V0_10, "TopicUncleanLeaderElectionEnable")],
            Event::ControlledShutdown { .. } => &[(V0_10, "ControlledShutdown")],
            Event::AlterPartition { .. } => &[(V0_10, "AlterIsrReceived"), (V3_2, "AlterPartitionReceived")],
            Event::Admin { request, .. } if request.api() == ApiKey::ElectLeaders => {
                &[(V0_10, "ReplicaLeaderElection")]
            }
            Event::Admin { request, .. } if request.api() == ApiKey::AlterPartitionReassignments => {
                &[(V0_10, "ApiPartitionReassignment")]
            }
            Event::Admin { .. } => &[(V0_10, "ListPartitionReassignments")],
            Event::LeaderAndIsrResponseReceived { .. } => &[(V0_10, "LeaderAndIsrResponseReceived")],
            Event::TopicDeletionStopReplicaResponse { .. } => &[
                (V0_10, "delete-topics-thread"),
                (V0_11, "TopicDeletionStopReplicaResult"),
                (V1_1, "TopicDeletionStopReplicaResponseReceived"),
            ],
        };
        era.release.look_up(names).expect("every table of event names starts with the first release")
    }

    /// Returns whether this controller event is routine, so that the default timeline of a simulation run omits it. The
    /// routine events are ISR changes by partition leaders, and brokers' responses to control requests.
    pub fn is_routine(&self) -> bool {
        matches!(
            self,
            Event::IsrChangeNotification
                | Event::PartitionReassignmentIsrChange(_)
                | Event::AlterPartition { .. }
                | Event::LeaderAndIsrResponseReceived { .. }
                | Event::TopicDeletionStopReplicaResponse { .. }
        )
    }

    /// Returns the controller event for a ZooKeeper watch notification, if there is one.
    pub fn of_watch(event: &WatchEvent) -> Option<Event> {
        match (&*event.path, event.kind) {
            (znode::CONTROLLER, WatchKind::Deleted) => Some(Event::Reelect),
            (znode::CONTROLLER, _) => Some(Event::ControllerChange),
            (znode::BROKER_IDS, WatchKind::ChildrenChanged) => Some(Event::BrokerChange),
            (znode::TOPICS, WatchKind::ChildrenChanged) => Some(Event::TopicChange),
            (znode::DELETE_TOPICS, WatchKind::ChildrenChanged) => Some(Event::TopicDeletion),
            (znode::ISR_CHANGES, WatchKind::ChildrenChanged) => Some(Event::IsrChangeNotification),
            (znode::LOG_DIR_EVENTS, WatchKind::ChildrenChanged) => Some(Event::LogDirEventNotification),
            (znode::REASSIGN_PARTITIONS, WatchKind::Created) => Some(Event::PartitionReassignment),
            (znode::PREFERRED_REPLICA_ELECTION, WatchKind::Created) => Some(Event::PreferredReplicaElection),
            (path, WatchKind::DataChanged) => Event::of_topic_watch(path),
            _ => None,
        }
    }

    /// Returns the event for a change to `/brokers/topics/<topic>` or `/brokers/topics/<topic>/partitions/<n>/state`.
    fn of_topic_watch(path: &str) -> Option<Event> {
        let below = path.strip_prefix(znode::TOPICS)?.strip_prefix('/')?;
        let mut parts = below.split('/');
        let topic = Topic::new(parts.next()?);
        match (parts.next(), parts.next(), parts.next()) {
            (None, _, _) => Some(Event::PartitionModifications(topic)),
            (Some("partitions"), Some(number), Some("state")) => {
                let partition = number.parse().ok()?;
                Some(Event::PartitionReassignmentIsrChange(TopicPartition { topic, partition }))
            }
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_those_of_the_era() {
        let name = |event: Event, era: &str| event.name(&Era::parse(era).expect("a release"));
        assert_eq!(name(Event::BrokerChange, "0.10.2"), "BrokerChangeListener");
        assert_eq!(name(Event::BrokerChange, "0.11.0"), "BrokerChange");
        assert_eq!(name(Event::NewSession, "1.0"), "Reelect");
        assert_eq!(name(Event::NewSession, "1.1"), "RegisterBrokerAndReelect");
    }

    #[test]
    fn watches_become_events_by_path_and_kind() {
        let event = |path: &str, kind: WatchKind| {
            let watch = WatchEvent { path: path.into(), kind };
            Event::of_watch(&watch).map(|event| format!("{event:?}"))
        };
        let some = |text: &str| Some(text.to_owned());
        assert_eq!(event("/controller", WatchKind::Deleted), some("Reelect"));
        assert_eq!(event("/controller", WatchKind::Created), some("ControllerChange"));
        assert_eq!(event("/brokers/topics/a", WatchKind::DataChanged), some("PartitionModifications(a)"));
        assert_eq!(
            event("/brokers/topics/a/partitions/3/state", WatchKind::DataChanged),
            some("PartitionReassignmentIsrChange(a-3)")
        );
        assert_eq!(event("/brokers/ids/1", WatchKind::DataChanged), None);
        assert_eq!(event("/config/changes", WatchKind::ChildrenChanged), None);
        assert_eq!(event("/admin/reassign_partitions", WatchKind::Deleted), None);
    }
}
