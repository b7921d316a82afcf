//! The events that the metadata quorum and the KRaft controller report to the simulator.

use super::{Decided, notes};
use crate::ids::{BrokerEpoch, BrokerId, LeaderEpoch, Offset, Topic, TopicPartition};
use crate::metadata::image::{Change, MetadataImage};
use crate::metadata::records::{MetadataRecord, PartitionChangeRecord};

notes! {
    /// An event that a member of the metadata quorum or the KRaft controller reports to the simulator.
    QuorumNote {
        /// The role, the epoch or the known leader of this quorum member changed.
        BecameMember {
            /// The member's role: `Leader`, `Follower`, `Candidate` …
            role: &'static str,
            /// The member's current epoch.
            epoch: LeaderEpoch,
            /// The quorum leader, if the member knows it.
            leader: Option<BrokerId>,
        },
        /// This node became the active controller.
        BecameController {
            /// The epoch in which the controller is active.
            epoch: LeaderEpoch,
        },
        /// This node stopped being the active controller.
        Resigned,
        /// The voter set in the metadata log changed while this node is the quorum leader.
        VotersChanged {
            /// All voters of the new voter set.
            voters: Vec<BrokerId>,
        },
        /// The node wrote a snapshot of the metadata log.
        SnapshotMade {
            /// The offset of the first record that the snapshot does not cover.
            end: Offset,
        },
        /// The leader's log starts after this node's log end offset, so the node fetches a snapshot.
        SnapshotNeeded {
            /// The offset of the first record that the snapshot does not cover.
            end: Offset,
        },
        /// A snapshot on the node's disk is incomplete.
        SnapshotUnreadable {
            /// The end offset (exclusive) of the unreadable snapshot.
            end: Offset,
        },
        /// This node refused to truncate its metadata log, because the leader's fetch response asked it to truncate
        /// below its high watermark.
        TruncationRefused {
            /// The offset at which the leader's log diverges from this node's log.
            to: Offset,
            /// This node's high watermark.
            committed: Offset,
        },
        /// The node deleted the oldest records of its metadata log.
        LogCut {
            /// The new log start offset.
            start: Offset,
        },
        /// The controller writes a broker's registration.
        BrokerRegistered {
            /// The registered broker.
            broker: BrokerId,
            /// The new broker epoch.
            epoch: BrokerEpoch,
        },
        /// A controller rejects a fetch of the metadata log, because the broker was formatted with another cluster id.
        ClusterIdRefused {
            /// The broker that sent the fetch.
            broker: BrokerId,
        },
        /// A controller has read a `metadata.version` that its release does not support, and must exit.
        MetadataVersionUnsupported {
            /// The feature level.
            level: i16,
        },
        /// The controller rejects the registration of a restarted broker, because its previous incarnation still counts
        /// as alive.
        RegistrationRefused {
            /// The broker that tried to register.
            broker: BrokerId,
            /// Whether the broker's previous incarnation (its process before the restart) is fenced.
            fenced: bool,
            /// The condition under which the controller rejects a restarted broker whose previous session has not
            /// expired. The condition depends on the Kafka release (rule `valid-session`).
            decided: Decided,
        },
        /// The controller fences or unfences a broker. A fenced broker cannot lead partitions.
        BrokerFenced {
            /// The broker that is fenced or unfenced.
            broker: BrokerId,
            /// True if the broker is fenced, false if it is unfenced.
            fenced: bool,
        },
        /// The controller writes a metadata record that marks a broker as being in controlled shutdown.
        BrokerLeaves {
            /// The broker that is shutting down.
            broker: BrokerId,
        },
        /// The controller writes a partition's new state.
        PartitionChanged {
            /// The partition that changed.
            partition: TopicPartition,
            /// The partition's leader.
            leader: BrokerId,
            /// The leader's epoch.
            leader_epoch: LeaderEpoch,
            /// The partition's ISR.
            isr: Vec<BrokerId>,
            /// The offset of the record in the metadata log.
            at: Offset,
        },
        /// The controller writes a metadata record that assigns a partition's replicas to log directories.
        ReplicasPlaced {
            /// The partition whose replicas were assigned to directories.
            partition: TopicPartition,
        },
        /// The controller writes the metadata record that creates a topic.
        TopicCreated {
            /// The created topic.
            topic: Topic,
        },
        /// The controller writes the metadata record that deletes a topic.
        TopicDeleted {
            /// The deleted topic.
            topic: Topic,
        },
        /// The controller rejects a broker heartbeat with `STALE_BROKER_EPOCH`.
        HeartbeatRejected {
            /// The broker that sent the heartbeat.
            broker: BrokerId,
            /// The broker epoch in the heartbeat.
            epoch: BrokerEpoch,
        },
    }
}

impl QuorumNote {
    /// If this quorum event happened because of a behaviour that differs between Kafka releases, returns that
    /// behaviour.
    pub fn decided(&self) -> Option<Decided> {
        match self {
            QuorumNote::RegistrationRefused { decided, .. } => Some(*decided),
            _ => None,
        }
    }

    /// Returns the event to report for a metadata record that has just been applied, or `None` if there is none.
    pub fn of(
        record: &MetadataRecord,
        change: &Change,
        after: &MetadataImage,
        at: Offset,
    ) -> Option<QuorumNote> {
        Some(match (record, change) {
            (MetadataRecord::RegisterBroker(it), _) => {
                QuorumNote::BrokerRegistered { broker: it.broker_id, epoch: it.broker_epoch }
            }
            (MetadataRecord::BrokerRegistrationChange(it), _) if it.in_controlled_shutdown => {
                QuorumNote::BrokerLeaves { broker: it.broker_id }
            }
            (MetadataRecord::BrokerRegistrationChange(it), _) => {
                QuorumNote::BrokerFenced { broker: it.broker_id, fenced: it.fenced? }
            }
            (MetadataRecord::Topic(it), _) => QuorumNote::TopicCreated { topic: it.name },
            (_, Change::TopicRemoved(topic, _)) => QuorumNote::TopicDeleted { topic: *topic },
            (MetadataRecord::PartitionChange(it), Change::Partition(partition))
                if changes_only_directories(it) =>
            {
                QuorumNote::ReplicasPlaced { partition: *partition }
            }
            (_, Change::Partition(partition)) => {
                let state = after.partition(*partition)?;
                let (partition, leader, leader_epoch) = (*partition, state.leader, state.leader_epoch);
                QuorumNote::PartitionChanged { partition, leader, leader_epoch, isr: state.isr.clone(), at }
            }
            _ => return None,
        })
    }
}

/// Returns whether a `PartitionChangeRecord` changes the replicas' log directories and nothing else.
fn changes_only_directories(change: &PartitionChangeRecord) -> bool {
    let PartitionChangeRecord { partition_id, topic_id, directories, .. } = change.clone();
    let only = PartitionChangeRecord { partition_id, topic_id, directories, ..Default::default() };
    change.directories.is_some() && *change == only
}
