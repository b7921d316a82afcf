//! The released, closed command types, and their conversions to and from [`NodeCommand`].
//!
//! [`Command`] has no place for some values. A record's timestamp is stored in a reserved header. Three admin commands
//! wait in the [`Operator`] until an empty command of another kind starts them.

use crate::admin::Operator;
use crate::command::{
    MemberCommand, NodeCommand, Placement, ProducerRecord, SendId, StartAt, TransactionCommand,
};
use crate::common::{AfterException, ApplicationBehaviour, Voter};
use crate::consumer::Consumer;
use crate::ids::{BrokerId, DirectoryId, NodeId, Offset, Topic, TopicPartition};
use crate::messages::alter_client_quotas::AlterClientQuotasRequest;
use crate::messages::alter_replica_log_dirs::AlterReplicaLogDirsRequest;
use crate::messages::update_features::UpgradeType;
use crate::time::{Micros, Timestamp};
use bytes::Bytes;
use std::collections::BTreeMap;
use std::sync::Arc;

/// A command from an application or an operator to a node.
#[derive(Clone, PartialEq, Debug)]
pub enum Command {
    /// Shut down cleanly. A broker handles this like SIGTERM: it runs a controlled shutdown, flushes its logs, writes
    /// the clean shutdown file and exits. A producer calls `close()`.
    ShutDown,
    /// ZooKeeper: expire every session of this node, as if the sessions had timed out.
    ExpireSession(NodeId),
    /// Producer: send these records, in one batch if they fit, to this partition.
    Produce {
        /// The identifier of this command. The producer includes it when it reports whether the records were
        /// acknowledged or failed.
        send: SendId,
        /// The target partition. If its number is unknown, the producer chooses one based on the first record.
        partition: TopicPartition,
        /// The records to send.
        records: Vec<ProducerRecord>,
    },
    /// Makes a producer call `send()` once for each record. The producer chooses each record's partition. It reports
    /// the records that it has accepted with [`crate::command::Delivery::Taken`].
    ProduceEach {
        /// The application's identifier for the first record. The other records get consecutive identifiers.
        first: SendId,
        /// The target topic.
        topic: Topic,
        /// The records to send.
        records: Vec<ProducerRecord>,
    },
    /// Producer: call a method of the transaction API.
    Transaction(TransactionCommand),
    /// Consumer: replace the assignment with these partitions and start positions.
    Assign(Vec<(TopicPartition, StartAt)>),
    /// Consumer: seek to this position in the partition.
    Seek(TopicPartition, StartAt),
    /// Consumer: change its group membership, or how its application polls and processes records.
    Member(MemberCommand),
    /// Admin tool: create a topic.
    CreateTopic {
        /// The name of the topic.
        topic: Topic,
        /// The replica assignment, or the number of partitions and the replication factor.
        placement: Placement,
        /// The topic settings, by their Kafka names.
        settings: BTreeMap<String, String>,
    },
    /// Admin tool: add partitions to a topic.
    AddPartitions {
        /// The topic to add partitions to.
        topic: Topic,
        /// The total number of partitions after the change.
        partitions: i32,
        /// The replicas of the new partitions. If `None`, Kafka's replica placement chooses them.
        assignment: Option<Vec<Vec<BrokerId>>>,
    },
    /// Admin tool: change the settings of a topic.
    AlterTopicConfig {
        /// The topic whose settings change.
        topic: Topic,
        /// The new values, by setting name. `None` removes a setting.
        settings: BTreeMap<String, Option<String>>,
    },
    /// Admin tool: delete a topic.
    DeleteTopic(Topic),
    /// Admin tool: delete the records of a partition below an offset.
    DeleteRecords {
        /// The partition to delete records from.
        partition: TopicPartition,
        /// The first offset to keep. -1 means the high watermark.
        before: Offset,
    },
    /// Admin tool: abort the oldest open transaction in a partition, whatever its state on the coordinator (KIP-664).
    AbortTransaction(TopicPartition),
    /// Admin tool: list the transactional ids of all coordinators (KIP-664).
    ListTransactions,
    /// Admin tool: describe a transactional id (KIP-664).
    DescribeTransaction(String),
    /// Admin tool: describe the producers that the leader of a partition knows (KIP-664).
    DescribeProducers(TopicPartition),
    /// Admin tool: elect the preferred leaders of these partitions, or of all partitions if the list is empty.
    ElectPreferredLeaders(Vec<TopicPartition>),
    /// Admin tool: elect any live replica for each of these partitions that has no leader, even if that loses records
    /// (KIP-460).
    ElectUncleanLeaders(Vec<TopicPartition>),
    /// Admin tool: reassign partitions to these replicas.
    ReassignPartitions(BTreeMap<TopicPartition, Vec<BrokerId>>),
    /// Admin tool: cancel the reassignments of these partitions (KIP-455).
    CancelReassignments(Vec<TopicPartition>),
    /// Admin tool: list the reassignments in progress (KIP-455).
    ListReassignments,
    /// Admin tool: change the settings of running brokers (KIP-226).
    AlterBrokerConfig {
        /// The id and address of the broker to change, or `None` for the cluster-wide default.
        broker: Option<(BrokerId, NodeId)>,
        /// The new values, by setting name. `None` removes a setting.
        settings: BTreeMap<String, Option<String>>,
    },
    /// Admin tool: change the level of a feature.
    UpdateFeature {
        /// The name of the feature.
        feature: Arc<str>,
        /// The new feature level.
        level: i16,
        /// Whether the change is an upgrade, a safe downgrade or an unsafe downgrade.
        upgrade_type: UpgradeType,
    },
    /// Admin tool: add a voter to the metadata quorum.
    AddVoter(Voter),
    /// Admin tool: remove the voter with this node id and directory id from the metadata quorum.
    RemoveVoter(BrokerId, DirectoryId),
    /// Admin tool: delete a znode, whatever its version.
    DeleteZnode(String),
}

/// Defines the conversions in both directions. The listed variants have the same fields in both types.
macro_rules! conversions {
    ($($name:ident $(($($value:ident),*))? $({ $($field:ident),* })?,)*) => {
        impl From<Command> for NodeCommand {
            fn from(command: Command) -> NodeCommand {
                match command {
                    $(Command::$name $(($($value),*))? $({ $($field),* })? => {
                        NodeCommand::$name $(($($value),*))? $({ $($field),* })?
                    })*
                    Command::Produce { send, partition, mut records } => {
                        let timestamp = take_timestamps(&mut records).first().copied().flatten();
                        NodeCommand::Produce { send, partition, records, timestamp }
                    }
                    Command::ProduceEach { first, topic, mut records } => {
                        let timestamps = take_timestamps(&mut records);
                        NodeCommand::ProduceEach { first, topic, records, timestamps }
                    }
                }
            }
        }

        impl NodeCommand {
            /// Returns the released form of this command.
            ///
            /// # Panics
            /// If the command has none.
            pub(crate) fn into_released(self) -> Command {
                match self {
                    $(NodeCommand::$name $(($($value),*))? $({ $($field),* })? => {
                        Command::$name $(($($value),*))? $({ $($field),* })?
                    })*
                    NodeCommand::Produce { send, partition, mut records, timestamp } => {
                        set_timestamps(&mut records, std::iter::repeat(timestamp));
                        Command::Produce { send, partition, records }
                    }
                    NodeCommand::ProduceEach { first, topic, mut records, timestamps } => {
                        set_timestamps(&mut records, timestamps);
                        Command::ProduceEach { first, topic, records }
                    }
                    other => panic!("only a node that implements `step_command` can receive {other:?}"),
                }
            }
        }
    };
}

conversions! {
    ShutDown,
    ExpireSession(node),
    Transaction(call),
    Assign(partitions),
    Seek(partition, start),
    Member(command),
    CreateTopic { topic, placement, settings },
    AddPartitions { topic, partitions, assignment },
    AlterTopicConfig { topic, settings },
    DeleteTopic(topic),
    DeleteRecords { partition, before },
    AbortTransaction(partition),
    ListTransactions,
    DescribeTransaction(id),
    DescribeProducers(partition),
    ElectPreferredLeaders(partitions),
    ElectUncleanLeaders(partitions),
    ReassignPartitions(targets),
    CancelReassignments(partitions),
    ListReassignments,
    AlterBrokerConfig { broker, settings },
    UpdateFeature { feature, level, upgrade_type },
    AddVoter(voter),
    RemoveVoter(voter, directory),
    DeleteZnode(path),
}

/// The name of the header that holds a record's timestamp, as eight big-endian bytes.
const TIMESTAMP_HEADER: &str = "\0timestamp";

impl ProducerRecord {
    /// Gives the record a timestamp, which the producer uses instead of its wall clock. All records of one
    /// `Command::Produce` get the timestamp of the first record. Call this after adding the record's headers.
    pub fn set_timestamp(&mut self, timestamp: Timestamp) {
        self.take_timestamp();
        let value = Bytes::copy_from_slice(&timestamp.0.to_be_bytes());
        self.headers.push((TIMESTAMP_HEADER.to_owned(), Some(value)));
    }

    /// Returns the timestamp that the application has given the record, if any.
    #[inline]
    pub fn timestamp(&self) -> Option<Timestamp> {
        let (_, value) = self.headers.last().filter(|(name, _)| name == TIMESTAMP_HEADER)?;
        Some(Timestamp(i64::from_be_bytes(value.as_deref()?.try_into().ok()?)))
    }

    fn take_timestamp(&mut self) -> Option<Timestamp> {
        let timestamp = self.timestamp()?;
        self.headers.pop();
        Some(timestamp)
    }
}

/// Removes the timestamp headers from the records, and returns the timestamps. The list is empty if no record has one.
fn take_timestamps(records: &mut [ProducerRecord]) -> Vec<Option<Timestamp>> {
    match records.iter().any(|record| record.timestamp().is_some()) {
        true => records.iter_mut().map(ProducerRecord::take_timestamp).collect(),
        false => Vec::new(),
    }
}

fn set_timestamps(records: &mut [ProducerRecord], timestamps: impl IntoIterator<Item = Option<Timestamp>>) {
    for (record, timestamp) in records.iter_mut().zip(timestamps) {
        if let Some(timestamp) = timestamp {
            record.set_timestamp(timestamp);
        }
    }
}

impl Operator {
    /// Removes and returns the oldest prepared command that `command` starts. Returns `command` if there is none.
    pub(crate) fn resolve_prepared(&mut self, command: NodeCommand) -> NodeCommand {
        let is_started = |prepared: &NodeCommand| match (prepared, &command) {
            (NodeCommand::MoveReplica { .. }, NodeCommand::ReassignPartitions(targets)) => targets.is_empty(),
            (NodeCommand::AlterClientQuotas(_), NodeCommand::AlterBrokerConfig { settings, .. }) => {
                settings.is_empty()
            }
            (NodeCommand::UnregisterBroker(_), NodeCommand::CancelReassignments(partitions)) => {
                partitions.is_empty()
            }
            _ => false,
        };
        match self.prepared.iter().position(is_started) {
            Some(index) => self.prepared.remove(index),
            None => command,
        }
    }

    /// Queues the move of a replica to another log directory of `broker`, and returns the command that starts the move.
    /// The command is an empty partition reassignment, like a `kafka-reassign-partitions.sh` JSON file that changes
    /// only `log_dirs`.
    pub fn prepare_move(&mut self, broker: NodeId, request: AlterReplicaLogDirsRequest) -> Command {
        self.prepared.push(NodeCommand::MoveReplica { broker, request });
        Command::ReassignPartitions(BTreeMap::new())
    }

    /// Queues a change of client quotas (`kafka-configs.sh --alter --entity-type clients`), and returns the command
    /// that starts the change. That command is an `AlterBrokerConfig` with an empty map of settings.
    pub fn prepare_quota_change(&mut self, request: AlterClientQuotasRequest) -> Command {
        self.prepared.push(NodeCommand::AlterClientQuotas(request));
        Command::AlterBrokerConfig { broker: None, settings: BTreeMap::new() }
    }

    /// Prepares `kafka-cluster.sh unregister`, and returns the command that starts it. That command is a cancellation
    /// of no reassignments.
    pub fn prepare_unregistration(&mut self, broker: BrokerId) -> Command {
        self.prepared.push(NodeCommand::UnregisterBroker(broker));
        Command::CancelReassignments(Vec::new())
    }
}

/// The options of a consumer's application beyond `Processing`: varying processing times, exceptions, and what it
/// commits.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub struct ApplicationOptions {
    /// The longest processing time of a record. Times are spread evenly from `Processing::per_record` up to this one.
    pub longest_processing: Option<Micros>,
    /// The seed from which the processing time of each record is derived.
    pub seed: u64,
    /// The values of the records whose processing throws an exception.
    pub throws_on: Vec<bytes::Bytes>,
    /// With the value N, processing also throws for every Nth offset of each partition.
    pub throws_every: Option<u32>,
    /// How often such a record throws before it succeeds. `None` if it always throws.
    pub throws_times: Option<u32>,
    /// What the application does when processing or `poll` throws.
    pub after_exception: AfterException,
    /// With [`AfterException::Retry`], how often a record is tried before it is skipped.
    pub attempts: u32,
    /// Whether the application commits the offset after its last processed record instead of the consumer's position.
    pub commits_last_record: bool,
    /// Whether the application stops before each commit until it is told to poll again. Its driver uses the pause to
    /// flush a producer.
    pub flushes_before_commit: bool,
}

/// Copies the fields that [`ApplicationOptions`] and [`ApplicationBehaviour`] share.
macro_rules! copy_options {
    ($from:ident, $to:ident) => {
        $to.longest_processing = $from.longest_processing;
        $to.seed = $from.seed;
        $to.throws_on.clone_from(&$from.throws_on);
        $to.throws_every = $from.throws_every;
        $to.throws_times = $from.throws_times;
        $to.after_exception = $from.after_exception;
        $to.attempts = $from.attempts;
        $to.commits_last_record = $from.commits_last_record;
        $to.flushes_before_commit = $from.flushes_before_commit;
    };
}

impl ApplicationOptions {
    /// Returns the released view of an application's behaviour.
    pub(crate) fn of(behaviour: &ApplicationBehaviour) -> ApplicationOptions {
        let mut options = ApplicationOptions::default();
        copy_options!(behaviour, options);
        options
    }
}

impl Consumer {
    /// Returns the options of the consumer's application.
    pub fn application_options(&self) -> &ApplicationOptions {
        &self.released_options
    }

    /// Sets the options of the consumer's application. Send [`MemberCommand::Process`] afterwards, so that they also
    /// apply to the records that are waiting.
    pub fn set_application_options(&mut self, options: ApplicationOptions) {
        let mut behaviour = ApplicationBehaviour::clone(&self.behaviour);
        copy_options!(options, behaviour);
        self.set_behaviour(Arc::new(behaviour));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::ConsumerConfig;
    use crate::era::Era;

    fn record(timestamp: Option<i64>) -> ProducerRecord {
        let mut record = ProducerRecord { key: None, value: None, headers: vec![("h".to_owned(), None)] };
        timestamp.into_iter().for_each(|millis| record.set_timestamp(Timestamp(millis)));
        record
    }

    #[test]
    fn a_timestamp_moves_between_the_header_and_the_field() {
        let (send, partition) = (SendId(1), TopicPartition::new("t", 0));
        let (first, topic, records) = (send, partition.topic, vec![record(None); 2]);
        let pairs = [
            (
                Command::Produce { send, partition, records: vec![record(Some(7)); 2] },
                NodeCommand::Produce {
                    send,
                    partition,
                    records: records.clone(),
                    timestamp: Some(Timestamp(7)),
                },
            ),
            (
                Command::ProduceEach { first, topic, records: vec![record(None), record(Some(7))] },
                NodeCommand::ProduceEach {
                    first,
                    topic,
                    records: records.clone(),
                    timestamps: vec![None, Some(Timestamp(7))],
                },
            ),
            (
                Command::ProduceEach { first, topic, records: records.clone() },
                NodeCommand::ProduceEach { first, topic, records, timestamps: Vec::new() },
            ),
        ];
        for (released, open) in pairs {
            assert_eq!(NodeCommand::from(released.clone()), open);
            assert_eq!(open.into_released(), released);
        }
    }

    #[test]
    fn an_empty_command_starts_the_oldest_prepared_command_of_its_kind() {
        let mut operator = Operator::in_quorum(Era::parse("3.9").unwrap(), vec![NodeId(1)]);
        let start = NodeCommand::from(operator.prepare_unregistration(BrokerId(4)));
        operator.prepare_unregistration(BrokerId(5));
        let mut resolve = |command: &NodeCommand| operator.resolve_prepared(command.clone());
        for other in [
            NodeCommand::CancelReassignments(vec![TopicPartition::new("t", 0)]),
            NodeCommand::ReassignPartitions(BTreeMap::new()),
        ] {
            assert_eq!(resolve(&other), other);
        }
        assert_eq!(resolve(&start), NodeCommand::UnregisterBroker(BrokerId(4)));
        assert_eq!(resolve(&start), NodeCommand::UnregisterBroker(BrokerId(5)));
        assert_eq!(resolve(&start), start);
    }

    #[test]
    fn the_released_options_change_everything_but_the_processing() {
        let era = Era::parse("3.9").unwrap();
        let mut consumer = Consumer::new(ConsumerConfig::new(&era, &[]).unwrap(), era, vec![NodeId(1)]);
        let mut behaviour = ApplicationBehaviour { attempts: 9, ..ApplicationBehaviour::default() };
        behaviour.processing.threads = 2;
        consumer.set_behaviour(Arc::new(behaviour));
        assert_eq!(consumer.application_options().attempts, 9);
        let options = ApplicationOptions {
            longest_processing: Some(Micros(1)),
            seed: 2,
            throws_on: vec![Bytes::from_static(b"m")],
            throws_every: Some(3),
            throws_times: Some(4),
            after_exception: AfterException::Retry,
            attempts: 5,
            commits_last_record: true,
            flushes_before_commit: true,
        };
        consumer.set_application_options(options.clone());
        assert_eq!(consumer.application_options(), &options);
        assert_eq!(consumer.behaviour.processing.threads, 2);
    }
}
