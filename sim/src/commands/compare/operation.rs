//! Parses the operations in a recording of a real cluster, and their recorded results.
//!
//! An operation is a JSON object in which one key, such as `kill`, names the operation. The arguments are in the value
//! of that key, or in other keys of the same object. Topic and producer settings are validated against Kafka's own
//! definitions before anything is replayed.

use super::operation_transactions::TransactionOperation;
use kafka::collections::SortedMap;
use kafka::ids::{Topic, TopicPartition};
use kafka::time::Micros;
use simulator::language::syntax::source::Path;

/// A recorded operation and its result.
#[derive(Clone, Debug)]
pub struct Done {
    /// The operation, such as killing a broker, that was performed on the real cluster while it was recorded.
    pub operation: Operation,
    /// The result that the operation returned on the real cluster, if it was recorded.
    pub told: Option<String>,
    /// How long the operation took to return its result on the real cluster. The next operation started only after this
    /// one had returned.
    pub took: Micros,
    /// The JSON path at which the operation appears in the real cluster's recording file.
    pub path: Path,
}

/// An operation that was performed on a real cluster while it was recorded, such as killing a broker.
#[derive(Clone, PartialEq, Debug)]
pub enum Operation {
    /// A topic is created.
    CreateTopic {
        /// The name of the topic.
        topic: Topic,
        /// How the replicas of the new topic are assigned. `Ok` holds an explicit list of replicas for each partition.
        /// `Err` holds only a partition count and a replication factor, and does not mean a failure.
        assignment: Result<Vec<Vec<i32>>, (i32, i16)>,
        /// The configuration of the topic that is created.
        settings: Vec<(String, String)>,
    },
    /// A topic is deleted.
    DeleteTopic(Topic),
    /// A producer sends records to a partition, one at a time. Each send starts after the previous send has completed.
    Produce {
        /// The partition to which the producer sends its records.
        to: TopicPartition,
        /// The configuration of the producer that sends the records.
        settings: Vec<(String, String)>,
        /// The values of the records.
        values: Vec<String>,
        /// Whether a new producer sent the records to the real cluster. `Some(false)` means that an earlier producer
        /// was reused. `None` means that this is unknown.
        fresh: Option<bool>,
    },
    /// The listed brokers or controllers are killed with SIGKILL.
    Kill(Vec<i32>),
    /// The listed brokers or controllers are shut down with SIGTERM.
    Shutdown(Vec<i32>),
    /// One or more brokers or controllers are restarted.
    Restart {
        /// The ids of the brokers or controllers to restart.
        brokers: Vec<i32>,
        /// Whether the broker is restarted immediately, without waiting for the session of its previous process to
        /// expire.
        at_once: bool,
    },
    /// The processes of the listed nodes are paused with SIGSTOP.
    Pause(Vec<i32>),
    /// The paused processes of the listed nodes are resumed with SIGCONT.
    Resume(Vec<i32>),
    /// The disks of the listed KRaft controllers are wiped, and then formatted as for a new cluster.
    WipeAndFormat(Vec<i32>),
    /// The script that records a real cluster pauses for the given duration before it continues.
    Wait(Micros),
    /// The settings of a topic are changed. A value of `None` removes the setting.
    Set(Topic, Vec<(String, Option<String>)>),
    /// A preferred leader election is requested for these partitions.
    ElectPreferred(Vec<TopicPartition>),
    /// An unclean leader election is requested for these partitions.
    ElectUnclean(Vec<TopicPartition>),
    /// A controller is made a voter of the quorum.
    AddVoter(i32),
    /// A controller is removed from the voters of the quorum.
    RemoveVoter(i32),
    /// The znode at this path is deleted directly in ZooKeeper.
    DeleteZnode(String),
    /// The leader of the given partition is sent one OffsetsForLeaderEpoch request for each of the listed leader
    /// epochs.
    EpochEnds(TopicPartition, Vec<i32>),
    /// Partitions are reassigned to other replicas. `None` cancels a reassignment.
    Reassign(SortedMap<TopicPartition, Option<Vec<i32>>>),
    /// The script that records the real cluster lists the ongoing partition reassignments.
    ListReassignments,
    /// A new consumer reads a partition from the beginning. The `bool` is true if the recording of the real cluster
    /// also has the end offset that the consumer saw.
    ReadAll(TopicPartition, bool),
    /// The script that records the real cluster lists the replica directories on each broker's disk.
    Directories,
    /// The end offset of each node's metadata log is read.
    MetadataLogEnds,
    /// The settings of a topic are read from each broker.
    SettingsOf(Topic),
    /// A consumer joins a group.
    Join {
        /// The name of the consumer that joins the group.
        member: String,
        /// The id of the group.
        group: String,
        /// The topic that the member subscribes to.
        topic: Topic,
    },
    /// A consumer leaves its group.
    Leave(String),
    /// The consumer group with this id is described: its state, coordinator, members, assignments and committed
    /// offsets.
    DescribeGroup(String),
    /// An operation of a transactional producer, or on transaction markers.
    Transaction(TransactionOperation),
}

impl Operation {
    /// Returns whether this is an admin operation, which reports success or an error.
    pub fn is_tool(&self) -> bool {
        matches!(
            self,
            Operation::CreateTopic { .. }
                | Operation::DeleteTopic(_)
                | Operation::Set(..)
                | Operation::ElectPreferred(_)
                | Operation::ElectUnclean(_)
                | Operation::AddVoter(_)
                | Operation::RemoveVoter(_)
                | Operation::DeleteZnode(_)
                | Operation::Reassign(_)
        )
    }
}
