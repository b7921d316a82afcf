//! Collects the transaction state of the simulated cluster.

use super::then_transactions::committed_offset;
use super::transaction_facts::{AbortedShown, BatchShown, Holds, PartitionShown, Shown, StateShown};
use bytes::Bytes;
use kafka::disk::Disk;
use kafka::group::OFFSETS_TOPIC;
use kafka::group::records::{Key, OffsetAndMetadata};
use kafka::ids::{BrokerId, NodeId, Offset, TopicPartition};
use kafka::log::batch::RecordBatch;
use kafka::log::log_manager::{LOG_DIRECTORY, METADATA_TOPIC};
use kafka::log::records::{ControlRecord, Record, TRANSACTIONAL};
use kafka::log::transaction_index::{self, IndexedAbort};
use kafka::messages::schema::{Malformed, Reader};
use kafka::transaction::TRANSACTION_STATE_TOPIC;
use kafka::transaction::records::{TransactionLogValue, read_key};
use simulator::runner::observe::ClusterView;
use simulator::simulation::World;

/// The end offsets that `__transaction_state` and `__consumer_offsets` had when the cluster state was last read.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Ends {
    state: i64,
    offsets: i64,
}

fn state_partition() -> TopicPartition {
    TopicPartition::new(TRANSACTION_STATE_TOPIC, 0)
}

fn offsets_partition() -> TopicPartition {
    TopicPartition::new(OFFSETS_TOPIC, 0)
}

/// Returns the partitions of all non-internal topics.
pub(super) fn partitions(world: &World) -> Vec<TopicPartition> {
    let internal = [TRANSACTION_STATE_TOPIC, OFFSETS_TOPIC, METADATA_TOPIC];
    let all = world.nodes.control_plane().partitions().into_iter();
    all.filter(|of| !internal.contains(&of.topic.name())).collect()
}

/// Returns the current end offsets of the internal topics.
pub(super) fn ends(world: &World) -> Ends {
    let end = |of| leaders_log(world, of).last().map_or(0, |last| last.header.last_offset().0 + 1);
    Ends { state: end(state_partition()), offsets: end(offsets_partition()) }
}

/// Reads the simulated cluster's partition logs, and the new records in `__transaction_state` and `__consumer_offsets`.
/// `since` holds the offset of the first new record in each of those two topics. The result's `readers` field (the
/// records that consumers receive) is left empty.
pub(super) fn shown(world: &World, since: Ends) -> Shown {
    let states = leaders_log(world, state_partition());
    let states = states.iter().filter(|batch| batch.header.last_offset().0 >= since.state);
    let offsets = leaders_log(world, offsets_partition());
    let offsets = offsets.iter().filter(|batch| batch.header.base_offset.0 >= since.offsets);
    Shown {
        partitions: partitions(world).into_iter().map(|of| (of, partition(world, of))).collect(),
        states: states
            .flat_map(|batch| batch.records().map_while(Result::ok).map(move |record| (batch, record)))
            .filter(|(_, record)| record.offset.0 >= since.state)
            .filter_map(|(batch, record)| state(batch, &record).ok().flatten())
            .collect(),
        offsets: offsets.filter_map(|batch| commits(batch).ok()).collect(),
        readers: Default::default(),
    }
}

/// Returns the log of a partition's leader, or of its first replica if it has no leader.
fn leaders_log(world: &World, of: TopicPartition) -> Vec<RecordBatch> {
    let look = ClusterView(world);
    let leader = look.leader(of).or_else(|| look.assigned(of).first().copied());
    let node = leader.and_then(|leader| world.nodes.broker_node(leader));
    node.map_or(Vec::new(), |node| look.batches_on_disk(node, of))
}

fn partition(world: &World, of: TopicPartition) -> PartitionShown {
    let look = ClusterView(world);
    let leader = look.leader(of);
    let log = |node: NodeId| look.batches_on_disk(node, of).iter().map(batch).collect::<Vec<_>>();
    let node = |broker: BrokerId| world.nodes.broker_node(broker);
    let shown = leader.or_else(|| look.assigned(of).first().copied()).and_then(node);
    let batches = shown.map_or(Vec::new(), log);
    let index = shown.map_or(Vec::new(), |node| aborted(world, node, of));
    let mut partition = PartitionShown { leader: leader.map_or(-1, |id| id.0), ..PartitionShown::default() };
    for broker in look.assigned(of) {
        let Some(node) = node(*broker).filter(|node| Some(*node) != shown) else { continue };
        let (other, other_index) = (log(node), aborted(world, node, of));
        if other != batches {
            partition.other_replicas.insert(broker.0, other);
        }
        if other_index != index {
            partition.other_indexes.insert(broker.0, other_index);
        }
    }
    PartitionShown { batches, index, ..partition }
}

fn text(value: Option<Bytes>) -> String {
    value.map_or("null".to_owned(), |value| String::from_utf8_lossy(&value).into_owned())
}

fn batch(batch: &RecordBatch) -> BatchShown {
    let header = &batch.header;
    let marker = |which: &str, epoch: i32| Holds::Marker(which.to_owned(), i64::from(epoch));
    let holds = match ControlRecord::of(batch) {
        Some(ControlRecord::Abort { coordinator_epoch }) => marker("ABORT", coordinator_epoch),
        Some(ControlRecord::Commit { coordinator_epoch }) => marker("COMMIT", coordinator_epoch),
        Some(ControlRecord::Other(type_id)) => marker(&format!("control record of type {type_id}"), -1),
        None => {
            Holds::Values(batch.records().map_while(Result::ok).map(|record| text(record.value)).collect())
        }
    };
    BatchShown {
        offsets: (header.base_offset.0, header.last_offset().0),
        epoch: i64::from(header.partition_leader_epoch.0),
        producer: (header.producer_id, i64::from(header.producer_epoch)),
        sequence: i64::from(header.base_sequence),
        is_transactional: header.attributes & TRANSACTIONAL != 0,
        holds,
    }
}

/// Decodes a batch of `__consumer_offsets`.
fn commits(of: &RecordBatch) -> Result<BatchShown, Malformed> {
    let shown = batch(of);
    if matches!(shown.holds, Holds::Marker(..)) {
        return Ok(shown);
    }
    let mut offsets = Vec::new();
    for record in of.records().map_while(Result::ok) {
        let (Some(key), Some(value)) = (&record.key, &record.value) else { continue };
        if let Key::Offset { group, partition } = Key::read(key)? {
            let offset = OffsetAndMetadata::read(value)?.offset;
            offsets.push(committed_offset(&group, &partition.to_string(), offset.0));
        }
    }
    Ok(BatchShown { holds: Holds::Offsets(offsets), ..shown })
}

/// Decodes a record of `__transaction_state`. Returns `None` for a tombstone.
fn state(batch: &RecordBatch, record: &Record) -> Result<Option<StateShown>, Malformed> {
    let (Some(key), Some(value)) = (&record.key, &record.value) else { return Ok(None) };
    let Some(id) = read_key(key)? else { return Ok(None) };
    let version = Reader::new(value).int16()?;
    let is = TransactionLogValue::read(value)?;
    let names = |all: &std::collections::BTreeSet<TopicPartition>| {
        let mut names: Vec<String> = all.iter().map(TopicPartition::to_string).collect();
        names.sort_unstable();
        names
    };
    Ok(Some(StateShown {
        offset: record.offset.0,
        leader_epoch: i64::from(batch.header.partition_leader_epoch.0),
        id: id.to_string(),
        version: i64::from(version),
        producer: (is.producer.0, i64::from(is.producer.1)),
        timeout: is.timeout.millis() as i64,
        state: is.state.name().to_owned(),
        partitions: is.partitions.as_ref().map(names),
        has_started: is.start.0 >= 0,
        previous: is.previous_producer_id,
        next: is.next_producer_id,
        client_version: (is.client_version != 0).then_some(i64::from(is.client_version)),
    }))
}

/// Returns the entries of the `.txnindex` files of all segments of a replica.
fn aborted(world: &World, node: NodeId, of: TopicPartition) -> Vec<AbortedShown> {
    let mut disk = world.disk(node).to_look_at();
    let directory = format!("{LOG_DIRECTORY}/{of}");
    let mut names = disk.list(&directory).unwrap_or_default();
    names.retain(|name| name.ends_with(transaction_index::SUFFIX));
    names.sort_unstable();
    let entries = names.iter().flat_map(|name| {
        let bytes = disk.read_path(&format!("{directory}/{name}")).unwrap_or_default();
        transaction_index::decode(&bytes, Offset::ZERO).unwrap_or_default()
    });
    let entry = |entry: IndexedAbort| AbortedShown {
        producer: entry.producer_id,
        first: entry.first.0,
        last: entry.marker.0,
        last_stable: entry.last_stable.0,
    };
    entries.map(entry).collect()
}
