//! Facts about the metadata quorum, and what its controller decides.

use super::{Decided, notes};
use crate::ids::{BrokerEpoch, BrokerId, LeaderEpoch, Offset, Topic, TopicPartition};
use crate::metadata::image::{Change, MetadataImage};
use crate::metadata::records::{MetadataRecord, PartitionChangeRecord};

notes! {
    /// A fact about the quorum.
    QuorumNote {
        /// This member has another role, another epoch, or believes in another leader.
        BecameMember {
            /// Its role: `Leader`, `Follower`, `Candidate` …
            role: &'static str,
            /// The epoch.
            epoch: LeaderEpoch,
            /// Who leads, if it knows.
            leader: Option<BrokerId>,
        },
        /// Its controller is the active one.
        BecameController {
            /// In this epoch.
            epoch: LeaderEpoch,
        },
        /// It is not, any more.
        Resigned,
        /// It leads, and the metadata log says that others vote from now on.
        VotersChanged {
            /// All voters.
            voters: Vec<BrokerId>,
        },
        /// It has written down what the metadata log adds up to.
        SnapshotMade {
            /// The offset of the first record that it does not stand for.
            end: Offset,
        },
        /// The leader's log begins behind its own end: it copies a snapshot.
        SnapshotNeeded {
            /// The offset of the first record that the snapshot does not stand for.
            end: Offset,
        },
        /// A snapshot on its disk is not whole.
        SnapshotUnreadable {
            /// The offset of the first record that it should not stand for.
            end: Offset,
        },
        /// The leader tells it to truncate its metadata log below what it knows to be committed.
        TruncationRefused {
            /// Where the leader's log diverges from its own.
            to: Offset,
            /// Its high watermark.
            committed: Offset,
        },
        /// Its metadata log was cut at the start.
        LogCut {
            /// Its first offset now.
            start: Offset,
        },
        /// The controller writes that a broker is registered.
        BrokerRegistered {
            /// Which.
            broker: BrokerId,
            /// Its epoch.
            epoch: BrokerEpoch,
        },
        /// The controller does not take in a broker that has started, since an old process of it counts as alive.
        RegistrationRefused {
            /// Which.
            broker: BrokerId,
            /// Whether the old process is fenced.
            fenced: bool,
            /// The rule.
            decided: Decided,
        },
        /// The controller writes that a broker may lead nothing (`true`), or may again.
        BrokerFenced {
            /// Which.
            broker: BrokerId,
            /// Whether it is fenced.
            fenced: bool,
        },
        /// The controller writes that a broker is leaving.
        BrokerLeaves {
            /// Which.
            broker: BrokerId,
        },
        /// The controller writes a partition's new state.
        PartitionChanged {
            /// Which.
            partition: TopicPartition,
            /// Who leads.
            leader: BrokerId,
            /// The leader's epoch.
            leader_epoch: LeaderEpoch,
            /// Who is in sync.
            isr: Vec<BrokerId>,
            /// At this offset of the metadata log.
            at: Offset,
        },
        /// The controller writes in which log directories replicas are.
        ReplicasPlaced {
            /// Whose.
            partition: TopicPartition,
        },
        /// The controller writes that a topic is there.
        TopicCreated {
            /// Which.
            topic: Topic,
        },
        /// The controller writes that a topic is gone.
        TopicDeleted {
            /// Which.
            topic: Topic,
        },
    }
}

impl QuorumNote {
    /// The rule that decided, if one did.
    pub fn decided(&self) -> Option<Decided> {
        match self {
            QuorumNote::RegistrationRefused { decided, .. } => Some(*decided),
            _ => None,
        }
    }

    /// What a record says that has just been taken in, if it is worth telling.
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
            (MetadataRecord::PartitionChange(it), Change::Partition(partition)) if only_places(it) => {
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

/// Whether a change says where replicas are, and nothing else.
fn only_places(change: &PartitionChangeRecord) -> bool {
    let PartitionChangeRecord { partition_id, topic_id, directories, .. } = change.clone();
    let only = PartitionChangeRecord { partition_id, topic_id, directories, ..Default::default() };
    change.directories.is_some() && *change == only
}
