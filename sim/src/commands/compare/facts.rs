//! The observable state of a cluster, as a set of text values called [`Facts`]. The recorded real cluster and the
//! simulated cluster use the same format.

use kafka::collections::SortedMap;
use kafka::ids::TopicPartition;
use std::fmt;

/// Identifies one item of cluster state, such as a partition's leader or a replica's log. The real and the simulated
/// cluster are compared item by item.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum About {
    /// The brokers that are running and not paused.
    Alive,
    /// The ids of the brokers whose processes are paused.
    Paused,
    /// The id of the controller broker, according to the `/controller` znode.
    Controller,
    /// The value of the `/controller_epoch` znode.
    ControllerEpoch,
    /// The children of `/brokers/ids`.
    BrokerIds,
    /// The state znode of a partition.
    State(TopicPartition),
    /// The version of a partition's state znode.
    StateVersion(TopicPartition),
    /// A partition as the Metadata responses of live brokers describe it.
    Metadata(TopicPartition),
    /// The record batches in the log of one replica, identified by partition and broker id.
    Log(TopicPartition, i32),
    /// The log end offset of a replica.
    LogEndOffset(TopicPartition, i32),
    /// The lines of a replica's `leader-epoch-checkpoint`.
    Epochs(TopicPartition, i32),
    /// A replica's line in `replication-offset-checkpoint`.
    HighWatermark(TopicPartition, i32),
    /// The result of an operation, such as success or an error. The `usize` is the operation's index within its step.
    Told(usize),
    /// A partition as the Metadata response of one broker describes it.
    MetadataOf(TopicPartition, i32),
    /// The active controller of a quorum.
    ActiveController,
    /// A controller's process status and its `quorum-state` file.
    QuorumState(i32),
    /// A broker's registration with the controllers.
    Registration(i32),
    /// The state of a partition that results from applying the records of the KRaft metadata log.
    Agreed(TopicPartition),
    /// The records about one partition, topic or broker that were appended to the metadata log during one recorded
    /// step.
    Appended(String),
    /// The leader of a partition.
    Leader(TopicPartition),
    /// The batches in the leader's log of a partition, with their producers.
    Batches(TopicPartition),
    /// The follower logs of a partition that differ from the leader's log.
    OtherReplicas(TopicPartition),
    /// The `.txnindex` of a partition's leader.
    AbortedIndex(TopicPartition),
    /// The `.txnindex` files of a partition's followers, for each follower whose index differs from the leader's index.
    OtherIndexes(TopicPartition),
    /// The records that were appended to `__transaction_state` during one recorded step.
    TransactionState,
    /// The records that were appended to `__consumer_offsets` during one recorded step.
    ConsumerOffsets,
    /// The records that a consumer with this isolation level receives from a partition.
    Reader(String, TopicPartition),
    /// The committed offset that a group fetches for a partition.
    Committed(String, TopicPartition),
    /// The exception that a consumer gets when it fetches committed offsets.
    CommittedOffsets,
}

impl fmt::Display for About {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            About::Alive => f.write_str("running brokers"),
            About::Paused => f.write_str("paused brokers"),
            About::Controller => f.write_str("/controller"),
            About::ControllerEpoch => f.write_str("/controller_epoch"),
            About::BrokerIds => f.write_str("/brokers/ids"),
            About::State(partition) => write!(f, "state znode of {partition}"),
            About::StateVersion(partition) => write!(f, "version of the state znode of {partition}"),
            About::Metadata(partition) => write!(f, "Metadata response for {partition}"),
            About::Log(partition, broker) => write!(f, "log of {partition} at broker-{broker}"),
            About::LogEndOffset(partition, broker) => {
                write!(f, "log end offset of {partition} at broker-{broker}")
            }
            About::Epochs(partition, broker) => {
                write!(f, "leader-epoch-checkpoint of {partition} at broker-{broker}")
            }
            About::HighWatermark(partition, broker) => {
                write!(f, "replication-offset-checkpoint of {partition} at broker-{broker}")
            }
            About::Told(_) => f.write_str("result of the recorded operation"),
            About::MetadataOf(partition, broker) => {
                write!(f, "Metadata response for {partition} from broker-{broker}")
            }
            About::ActiveController => f.write_str("active controller"),
            About::QuorumState(id) => write!(f, "quorum-state file of controller {id}"),
            About::Registration(id) => write!(f, "registration of broker-{id}"),
            About::Agreed(partition) => write!(f, "state of {partition} in the metadata log"),
            About::Appended(subject) => write!(f, "metadata log records about {subject}"),
            About::Leader(partition) => write!(f, "leader of {partition}"),
            About::Batches(partition) => write!(f, "log of {partition} at its leader"),
            About::OtherReplicas(partition) => {
                write!(f, "follower logs of {partition} that differ from the leader's")
            }
            About::AbortedIndex(partition) => write!(f, ".txnindex of {partition} at its leader"),
            About::OtherIndexes(partition) => {
                write!(f, "follower .txnindex files of {partition} that differ from the leader's")
            }
            About::TransactionState => f.write_str("records appended to __transaction_state"),
            About::ConsumerOffsets => f.write_str("records appended to __consumer_offsets"),
            About::Reader(isolation, partition) => {
                write!(f, "records of {partition} consumed with isolation level {isolation}")
            }
            About::Committed(group, partition) => {
                write!(f, "committed offset of group {group} for {partition}")
            }
            About::CommittedOffsets => f.write_str("exception thrown when fetching committed offsets"),
        }
    }
}

/// The observed state of a cluster: a text value for each part of the state, such as a partition's leader or a
/// replica's log.
pub type Facts = SortedMap<About, String>;

/// The text that is shown for an item of cluster state, such as a replica's log, if the item is absent or empty.
pub const NOTHING: &str = "nothing";

/// Formats node ids as a list such as `[1,2,3]`, keeping their order.
pub fn list(ids: impl IntoIterator<Item = i32>) -> String {
    let ids: Vec<String> = ids.into_iter().map(|id| id.to_string()).collect();
    format!("[{}]", ids.join(","))
}

/// Formats a partition of a Metadata response.
pub fn metadata(leader: i32, epoch: Option<i32>, replicas: String, isr: String) -> String {
    let epoch = epoch.filter(|epoch| *epoch >= 0).map_or("-".to_owned(), |epoch| epoch.to_string());
    format!("leader {leader}, leader epoch {epoch}, replicas {replicas}, ISR {isr}")
}

/// The text that precedes a partition's error code in a formatted Metadata response.
const ERROR: &str = ", error ";

/// Appends a partition's error code from a Metadata response to the text that [`metadata`] has formatted.
pub(super) fn with_error(metadata: String, code: Option<i64>) -> String {
    match code {
        None | Some(0) => metadata,
        Some(code) => format!("{metadata}{ERROR}{code}"),
    }
}

/// Returns the text that describes a partition in a Metadata response, without the error code that [`with_error`] may
/// have appended.
pub(super) fn without_error(metadata: &str) -> &str {
    metadata.split_once(ERROR).map_or(metadata, |(before, _)| before)
}

/// Appends the producer epoch to the text that describes a record batch (see [`batch`]). Appends nothing if the batch
/// has no sequence number, or if the producer epoch is 0.
pub(super) fn with_producer_epoch(batch_description: String, sequence: Option<i64>, epoch: i64) -> String {
    match epoch != 0 && sequence.is_some_and(|sequence| sequence >= 0) {
        true => format!("{batch_description}(producer epoch {epoch})"),
        false => batch_description,
    }
}

/// Formats a batch: its offsets, values and leader epoch, and its base sequence number if it has one.
pub fn batch(first: i64, last: i64, epoch: Option<i64>, values: &[String], sequence: Option<i64>) -> String {
    let epoch = epoch.filter(|epoch| *epoch >= 0).map_or("-".to_owned(), |epoch| epoch.to_string());
    let sequence = sequence.filter(|sequence| *sequence >= 0);
    let sequence = sequence.map_or(String::new(), |sequence| format!("#{sequence}"));
    match first == last {
        true => format!("{first}:{}@{epoch}{sequence}", values.join(" ")),
        false => format!("{first}..{last}:{}@{epoch}{sequence}", values.join(" ")),
    }
}

/// Formats the lines of a `leader-epoch-checkpoint`. `None` means that the file does not exist.
pub fn epochs(lines: Option<Vec<String>>) -> String {
    lines.map_or(NOTHING.to_owned(), |lines| format!("[{}]", lines.join(", ")))
}
