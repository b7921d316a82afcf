//! Encodes the commands that applications and operators give to nodes, for the run hash.

use super::{brokers, groups, head, option_bytes, quorum, topic, topic_partition, transactions, with_id};
use crate::engine::kernel::hash::RunningHash;
use kafka::command::{MemberCommand, NodeCommand, Placement, ProducerRecord, StartAt, TransactionCommand};
use kafka::common::calls::ConsumerCall;
use kafka::common::znode::ReplicaAssignment;
use kafka::ids::{BrokerId, Topic, TopicPartition};
use kafka::time::Timestamp;
use std::collections::BTreeMap;

#[inline]
fn record(hash: &mut RunningHash, record: &ProducerRecord, timestamp: Option<Timestamp>) {
    option_bytes(hash, record.key.as_deref());
    option_bytes(hash, record.value.as_deref());
    hash.put(record.headers.len() as u64);
    for (name, value) in &record.headers {
        hash.put_bytes(name.as_bytes());
        option_bytes(hash, value.as_deref());
    }
    if let Some(timestamp) = timestamp {
        hash.put(timestamp.0 as u64);
    }
}

/// Hashes a command. A command without an encoding of its own is hashed by its `Debug` text.
pub fn command(hash: &mut RunningHash, command: &NodeCommand) {
    if hash.is_mute() {
        return;
    }
    match command {
        NodeCommand::ShutDown => head(hash, 1, 0, 0),
        NodeCommand::ExpireSession(node) => head(hash, 2, 0, usize::from(node.0)),
        NodeCommand::Produce { send, partition, records, timestamp } => {
            head(hash, 3, 0, records.len());
            hash.put(send.0);
            topic_partition(hash, *partition);
            records.iter().for_each(|one| record(hash, one, *timestamp));
        }
        NodeCommand::ProduceEach { first, topic, records, timestamps } => {
            head(hash, 40, 0, records.len());
            hash.put(first.0);
            hash.put_bytes(topic.name().as_bytes());
            for (index, one) in records.iter().enumerate() {
                record(hash, one, timestamps.get(index).copied().flatten());
            }
        }
        NodeCommand::Transaction(command) => transactions::command(hash, command),
        NodeCommand::Assign(partitions) => {
            head(hash, 4, 0, partitions.len());
            for (partition, start) in partitions {
                topic_partition(hash, *partition);
                start_at(hash, *start);
            }
        }
        NodeCommand::Seek(partition, start) => {
            head(hash, 5, 0, 0);
            topic_partition(hash, *partition);
            start_at(hash, *start);
        }
        NodeCommand::Member(command) => groups::command(hash, command),
        NodeCommand::CreateTopic { topic: name, placement, settings } => {
            head(hash, 6, 0, settings.len());
            new_topic(hash, *name, placement, settings);
        }
        NodeCommand::AlterTopicConfig { topic: name, settings } => {
            head(hash, 7, 0, settings.len());
            topic(hash, *name);
            for (name, value) in settings {
                hash.put_bytes(name.as_bytes());
                option_bytes(hash, value.as_ref().map(|value| value.as_bytes()));
            }
        }
        NodeCommand::ElectPreferredLeaders(partitions) => of_partitions(hash, 8, partitions),
        NodeCommand::ReassignPartitions(partitions) => {
            head(hash, 9, 0, partitions.len());
            for (partition, replicas) in partitions {
                topic_partition(hash, *partition);
                brokers(hash, replicas);
            }
        }
        NodeCommand::AbortTransaction(partition) => of_partitions(hash, 26, &[*partition]),
        NodeCommand::DescribeProducers(partition) => of_partitions(hash, 61, &[*partition]),
        NodeCommand::DescribeTransaction(id) => {
            head(hash, 65, 0, 0);
            hash.put_bytes(id.as_bytes());
        }
        NodeCommand::ListTransactions => head(hash, 66, 0, 0),
        NodeCommand::ElectUncleanLeaders(partitions) => of_partitions(hash, 21, partitions),
        NodeCommand::CancelReassignments(partitions) => of_partitions(hash, 22, partitions),
        NodeCommand::ListReassignments => head(hash, 23, 0, 0),
        NodeCommand::AlterBrokerConfig { broker, settings } => {
            head(hash, 24, 0, settings.len());
            hash.put_two(broker.map_or(BrokerId::NONE, |(id, _)| id).0, 0);
            for (name, value) in settings {
                hash.put_bytes(name.as_bytes());
                option_bytes(hash, value.as_ref().map(|value| value.as_bytes()));
            }
        }
        NodeCommand::DeleteZnode(path) => {
            head(hash, 10, 0, 0);
            hash.put_bytes(path.as_bytes());
        }
        NodeCommand::UpdateFeature { feature, level, upgrade_type } => {
            head(hash, 14, *upgrade_type as u8, 0);
            hash.put_bytes(feature.as_bytes());
            hash.put(*level as u64);
        }
        NodeCommand::AddVoter(voter) => {
            head(hash, 15, 0, 0);
            quorum::voter(hash, voter);
        }
        NodeCommand::RemoveVoter(voter, directory) => {
            head(hash, 16, 0, 0);
            with_id(hash, *voter, directory.0);
        }
        NodeCommand::DeleteTopic(name) => {
            head(hash, 13, 0, 0);
            topic(hash, *name);
        }
        NodeCommand::DeleteRecords { partition, before } => {
            head(hash, 12, 0, 0);
            topic_partition(hash, *partition);
            hash.put(before.0 as u64);
        }
        NodeCommand::AddPartitions { topic: name, partitions, assignment } => {
            head(hash, 11, u8::from(assignment.is_some()), assignment.as_ref().map_or(0, Vec::len));
            topic(hash, *name);
            hash.put(*partitions as u64);
            for replicas in assignment.iter().flatten() {
                hash.put(replicas.len() as u64);
                replicas.iter().for_each(|broker| hash.put(broker.0 as u64));
            }
        }
        // The hash covers the other arguments of the next five commands through the requests that the node then sends.
        NodeCommand::CommitPrepared(_) => transactions::command(hash, &TransactionCommand::Commit),
        NodeCommand::SetApplication(behaviour) => {
            groups::command(hash, &MemberCommand::Process(behaviour.processing));
        }
        NodeCommand::MoveReplica { .. } => head(hash, 9, 0, 0),
        NodeCommand::AlterClientQuotas { .. } => {
            head(hash, 24, 0, 0);
            hash.put_two(BrokerId::NONE.0, 0);
        }
        NodeCommand::UnregisterBroker(_) => head(hash, 22, 0, 0),
        // Most calls are these two, for which the text below would be slow.
        NodeCommand::Call(_, ConsumerCall::Poll(timeout)) => {
            head(hash, 67, 0, 0);
            hash.put(timeout.0);
        }
        NodeCommand::Call(_, ConsumerCall::CommitSync(None)) => head(hash, 68, 0, 0),
        // The text of a compiled pattern is not stable.
        NodeCommand::Call(_, ConsumerCall::SubscribeToPattern { pattern, .. }) => {
            groups::command(hash, &MemberCommand::SubscribeToPattern(pattern.clone()));
        }
        other => hash.put_bytes(format!("{other:?}").as_bytes()),
    }
}

/// Hashes a new topic: its name, replica placement and settings.
fn new_topic(
    hash: &mut RunningHash,
    name: Topic,
    placement: &Placement,
    settings: &BTreeMap<String, String>,
) {
    topic(hash, name);
    match placement {
        Placement::Assigned(partitions) => {
            hash.put(partitions.len() as u64);
            for (number, held) in partitions {
                hash.put(*number as u64);
                assignment(hash, held);
            }
        }
        Placement::Counted { partitions, replication_factor } => {
            hash.put(u64::MAX);
            hash.put_two(*partitions, i32::from(*replication_factor));
        }
    }
    for (name, value) in settings {
        hash.put_bytes(name.as_bytes());
        hash.put_bytes(value.as_bytes());
    }
}

/// Adds an admin command whose only argument is a list of partitions, such as a preferred leader election, to the run
/// hash.
fn of_partitions(hash: &mut RunningHash, command: u8, partitions: &[TopicPartition]) {
    head(hash, command, 0, partitions.len());
    partitions.iter().for_each(|partition| topic_partition(hash, *partition));
}

fn start_at(hash: &mut RunningHash, start: StartAt) {
    match start {
        StartAt::Reset => head(hash, 1, 0, 0),
        StartAt::Earliest => head(hash, 2, 0, 0),
        StartAt::Latest => head(hash, 3, 0, 0),
        StartAt::Offset(offset) => {
            head(hash, 4, 0, 0);
            hash.put(offset.0 as u64);
        }
        StartAt::Ago(span) => {
            head(hash, 5, 0, 0);
            hash.put(span.0);
        }
    }
}

pub(super) fn assignment(hash: &mut RunningHash, assignment: &ReplicaAssignment) {
    brokers(hash, &assignment.replicas);
    brokers(hash, &assignment.adding);
    brokers(hash, &assignment.removing);
}
