//! What a cluster shows, fact by fact, in words that are the same for a recording and for ours.

use kafka::ids::TopicPartition;
use std::collections::BTreeMap;
use std::fmt;

/// What a fact is about.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum About {
    /// Brokers that run and are not paused.
    Alive,
    /// Brokers that are paused.
    Paused,
    /// The broker that `/controller` names.
    Controller,
    /// `/controller_epoch`.
    ControllerEpoch,
    /// The children of `/brokers/ids`.
    BrokerIds,
    /// The state znode of a partition.
    State(TopicPartition),
    /// Its version.
    StateVersion(TopicPartition),
    /// What live brokers answer to Metadata about a partition.
    Metadata(TopicPartition),
    /// The batches of a replica.
    Log(TopicPartition, i32),
    /// Its log end offset.
    LogEndOffset(TopicPartition, i32),
    /// The lines of its `leader-epoch-checkpoint`.
    Epochs(TopicPartition, i32),
    /// Its line in `replication-offset-checkpoint`.
    HighWatermark(TopicPartition, i32),
    /// What the caller of an operation was told: which operation of the step.
    Told(usize),
    /// What one broker answers to Metadata about a partition.
    MetadataOf(TopicPartition, i32),
    /// The active controller of a quorum.
    ActiveController,
    /// A controller's process, and its `quorum-state`.
    QuorumState(i32),
    /// A broker's registration with the controllers.
    Registration(i32),
    /// A partition as the metadata log adds up to it.
    Agreed(TopicPartition),
    /// What a step has appended to the metadata log about a partition, a topic, a broker.
    Appended(String),
    /// Who leads a partition.
    Leader(TopicPartition),
    /// The batches of its leader, with their producers.
    Batches(TopicPartition),
    /// The logs of its other replicas that differ.
    OtherReplicas(TopicPartition),
    /// Its leader's `.txnindex`.
    AbortedIndex(TopicPartition),
    /// Those of its other replicas that differ.
    OtherIndexes(TopicPartition),
    /// What a step has appended to `__transaction_state`.
    TransactionState,
    /// What a step has appended to `__consumer_offsets`.
    ConsumerOffsets,
    /// What a consumer of this isolation level is given of a partition.
    Reader(String, TopicPartition),
    /// What a group is told that it has committed.
    Committed(String, TopicPartition),
    /// The exception that whoever asks for committed offsets gets.
    CommittedOffsets,
}

impl fmt::Display for About {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            About::Alive => f.write_str("brokers that run"),
            About::Paused => f.write_str("paused brokers"),
            About::Controller => f.write_str("/controller"),
            About::ControllerEpoch => f.write_str("/controller_epoch"),
            About::BrokerIds => f.write_str("/brokers/ids"),
            About::State(of) => write!(f, "state znode of {of}"),
            About::StateVersion(of) => write!(f, "version of the state znode of {of}"),
            About::Metadata(of) => write!(f, "Metadata of {of}"),
            About::Log(of, at) => write!(f, "log of {of} at broker-{at}"),
            About::LogEndOffset(of, at) => write!(f, "log end offset of {of} at broker-{at}"),
            About::Epochs(of, at) => write!(f, "leader-epoch-checkpoint of {of} at broker-{at}"),
            About::HighWatermark(of, at) => {
                write!(f, "replication-offset-checkpoint of {of} at broker-{at}")
            }
            About::Told(_) => f.write_str("the answer"),
            About::MetadataOf(of, broker) => write!(f, "Metadata of {of} from broker-{broker}"),
            About::ActiveController => f.write_str("active controller"),
            About::QuorumState(id) => write!(f, "quorum-state of controller {id}"),
            About::Registration(id) => write!(f, "registration of broker-{id}"),
            About::Agreed(of) => write!(f, "state of {of} in the metadata log"),
            About::Appended(subject) => write!(f, "metadata log about {subject}"),
            About::Leader(of) => write!(f, "leader of {of}"),
            About::Batches(of) => write!(f, "log of {of} at its leader"),
            About::OtherReplicas(of) => write!(f, "other logs of {of}"),
            About::AbortedIndex(of) => write!(f, ".txnindex of {of} at its leader"),
            About::OtherIndexes(of) => write!(f, "other .txnindex of {of}"),
            About::TransactionState => f.write_str("new in __transaction_state"),
            About::ConsumerOffsets => f.write_str("new in __consumer_offsets"),
            About::Reader(isolation, of) => write!(f, "{isolation} of {of}"),
            About::Committed(group, of) => write!(f, "what group {group} is told of {of}"),
            About::CommittedOffsets => f.write_str("the exception of whoever asks for committed offsets"),
        }
    }
}

/// Facts by what they are about.
pub type Facts = BTreeMap<About, String>;

/// What a fact says when there is nothing.
pub const NOTHING: &str = "nothing";

/// Ids in their order.
pub fn list(ids: impl IntoIterator<Item = i32>) -> String {
    let ids: Vec<String> = ids.into_iter().map(|id| id.to_string()).collect();
    format!("[{}]", ids.join(","))
}

/// A partition as Metadata tells it.
pub fn metadata(leader: i32, epoch: Option<i32>, replicas: String, isr: String) -> String {
    let epoch = epoch.filter(|epoch| *epoch >= 0).map_or("-".to_owned(), |epoch| epoch.to_string());
    format!("leader {leader}, leader epoch {epoch}, replicas {replicas}, ISR {isr}")
}

/// What precedes the error code of a partition in Metadata.
const ERROR: &str = ", error ";

/// Appends a partition's error code to the text from [`metadata`].
pub(super) fn with_error(metadata: String, code: Option<i64>) -> String {
    match code {
        None | Some(0) => metadata,
        Some(code) => format!("{metadata}{ERROR}{code}"),
    }
}

/// Removes what [`with_error`] has appended.
pub(super) fn without_error(metadata: &str) -> &str {
    metadata.split_once(ERROR).map_or(metadata, |(before, _)| before)
}

/// Appends the producer epoch to the text from [`batch`], if the batch has a sequence number and the epoch is not 0.
pub(super) fn with_producer_epoch(batch: String, sequence: Option<i64>, epoch: i64) -> String {
    match epoch != 0 && sequence.is_some_and(|sequence| sequence >= 0) {
        true => format!("{batch}(producer epoch {epoch})"),
        false => batch,
    }
}

/// A batch: its offsets, its epoch, its values, and the sequence number of its first record if its producer counts them.
pub fn batch(first: i64, last: i64, epoch: Option<i64>, values: &[String], sequence: Option<i64>) -> String {
    let epoch = epoch.filter(|epoch| *epoch >= 0).map_or("-".to_owned(), |epoch| epoch.to_string());
    let sequence = sequence.filter(|sequence| *sequence >= 0);
    let sequence = sequence.map_or(String::new(), |sequence| format!("#{sequence}"));
    match first == last {
        true => format!("{first}:{}@{epoch}{sequence}", values.join(" ")),
        false => format!("{first}..{last}:{}@{epoch}{sequence}", values.join(" ")),
    }
}

/// The lines of a checkpoint of leader epochs; `None`: there is no such file.
pub fn epochs(lines: Option<Vec<String>>) -> String {
    lines.map_or(NOTHING.to_owned(), |lines| format!("[{}]", lines.join(", ")))
}
