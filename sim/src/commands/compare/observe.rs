//! Reads the state of the simulated cluster, for comparison with a recording of a real cluster.

use super::answers;
use super::facts::{self, About, Facts, NOTHING};
use super::observe_quorum;
use kafka::common::znode::ZnodeData;
use kafka::disk::Disk;
use kafka::ids::{BrokerId, LeaderEpoch, NodeId, Offset, TopicPartition};
use kafka::log::batch::RecordBatch;
use kafka::log::log_manager::{LOG_DIRECTORY, METADATA_TOPIC};
use kafka::log::{checkpoint, inspect};
use kafka::messages::metadata::{MetadataRequest, PartitionMetadata};
use kafka::messages::offsets_for_leader_epoch::{EpochQuestion, OffsetsForLeaderEpochResponse};
use kafka::messages::{ApiKey, Message};
use simulator::base::nodes::Status;
use simulator::runner::observe::ClusterView;
use simulator::simulation::World;
use std::collections::BTreeMap;

/// The text that is put before the description of a partition if the running brokers return different metadata for that
/// partition.
const DISAGREE: &str = "the live brokers return different metadata: ";

/// Reads the simulated cluster's state, such as leaders, ISRs and logs, for comparison with a recording of a real
/// cluster. Records of the KRaft metadata log are included from offset `since` on.
pub(super) fn facts(world: &World, since: Offset) -> Facts {
    let mut found = Facts::new();
    alive(world, &mut found);
    match world.nodes.has_zookeeper() {
        true => zookeeper(world, &mut found),
        false => observe_quorum::facts(world, since, &mut found),
    }
    metadata(world, &mut found);
    for (broker, node) in world.nodes.broker_nodes() {
        logs(world, node, broker, &mut found);
    }
    found
}

/// Adds the lists of running and paused brokers to the collected cluster state.
pub(super) fn alive(world: &World, found: &mut Facts) {
    let with_status = |wanted: Status| {
        let of = |(broker, node): (BrokerId, NodeId)| {
            (world.nodes.slot(node).status == wanted).then_some(broker.0)
        };
        let mut ids: Vec<i32> = world.nodes.broker_nodes().filter_map(of).collect();
        ids.sort_unstable();
        facts::list(ids)
    };
    found.insert(About::Alive, with_status(Status::Up));
    found.insert(About::Paused, with_status(Status::Paused));
}

fn zookeeper(world: &World, found: &mut Facts) {
    let look = ClusterView(world);
    let (controller, epoch) = look.controller();
    let or_nothing = |number: Option<i32>| number.map_or(NOTHING.to_owned(), |number| number.to_string());
    found.insert(About::Controller, or_nothing(controller.map(|broker| broker.0)));
    found.insert(About::ControllerEpoch, or_nothing(epoch.map(|epoch| epoch.0)));
    let mut ids: Vec<i32> = world
        .nodes
        .broker_nodes()
        .map(|(id, _)| id)
        .filter(|id| look.is_registered(*id))
        .map(|id| id.0)
        .collect();
    ids.sort_unstable();
    found.insert(About::BrokerIds, facts::list(ids));
    for of in world.nodes.control_plane().partitions() {
        if let Some((state, version)) = look.state(of) {
            found.insert(About::State(of), ZnodeData::PartitionState(state.clone()).to_string());
            found.insert(About::StateVersion(of), version.to_string());
        }
    }
}

/// Adds the Metadata responses of live brokers to the collected cluster state.
fn metadata(world: &World, found: &mut Facts) {
    for (node, broker) in world.nodes.brokers() {
        if world.nodes.slot(node).status != Status::Up {
            continue;
        }
        let version = ApiKey::Metadata.newest_version(world.nodes.slot(node).era.release).unwrap_or(0);
        let answer = broker.metadata(&MetadataRequest::of(None), version);
        for topic in answer.topics {
            for partition in topic.partitions.into_iter().flatten() {
                let about =
                    About::Metadata(TopicPartition { topic: topic.topic, partition: partition.partition });
                let reported = partition_metadata(&partition);
                if !world.nodes.has_zookeeper()
                    && let About::Metadata(of) = about
                {
                    found.insert(About::MetadataOf(of, broker.id().0), reported.clone());
                }
                let known = found.entry(about).or_insert_with(|| reported.clone());
                if *known != reported {
                    let head = if known.starts_with(DISAGREE) { "" } else { DISAGREE };
                    *known = format!("{head}{known}; {reported}");
                }
            }
        }
    }
}

fn partition_metadata(reported: &PartitionMetadata) -> String {
    let ids = |brokers: &[BrokerId]| facts::list(brokers.iter().map(|broker| broker.0));
    let epoch = reported.leader_epoch.map(|epoch| epoch.0);
    let leader = reported.leader.map_or(-1, |leader| leader.0);
    let text = facts::metadata(leader, epoch, ids(&reported.replicas), ids(&reported.isr));
    facts::with_error(text, reported.error.map(|error| i64::from(error.code())))
}

/// Returns whether a simulated state value matches the real cluster's value. A partition's metadata matches if at least
/// one simulated broker gives a matching Metadata response. The partition's error code is compared only if the
/// recording has one.
pub(super) fn same(about: &About, recorded: &str, ours: &str) -> bool {
    if recorded == ours {
        return true;
    }
    // A partition's error code is compared only if one was recorded on the real cluster.
    let matches = |one: &str| one == recorded || facts::without_error(one) == recorded;
    match about {
        // The real cluster's Metadata response came from only one broker, so accept a match with the response of any
        // simulated broker.
        About::Metadata(_) => ours.strip_prefix(DISAGREE).unwrap_or(ours).split("; ").any(matches),
        About::MetadataOf(..) => matches(ours),
        _ => false,
    }
}

fn logs(world: &World, node: NodeId, broker: BrokerId, found: &mut Facts) {
    let mut disk = world.disk(node).to_look_at();
    let Ok(partitions) = inspect::log_directory(LOG_DIRECTORY, &mut disk) else { return };
    let high_watermarks = checkpointed_high_watermarks(&mut disk);
    for (of, inspection) in partitions {
        if of.topic.name() == METADATA_TOPIC {
            continue;
        }
        let directory = format!("{LOG_DIRECTORY}/{of}");
        let batches = ClusterView(world).batches_on_disk(node, of);
        let cells: Vec<String> = batches.iter().map(cell).collect();
        let end = batches
            .last()
            .map_or_else(|| base_offset(&directory, &mut disk), |last| last.header.last_offset().0 + 1);
        found.insert(About::Log(of, broker.0), cells.join(" "));
        found.insert(About::LogEndOffset(of, broker.0), end.to_string());
        let lines = disk.read_path(&format!("{directory}/leader-epoch-checkpoint")).map(|_| {
            inspection.epochs.iter().map(|entry| format!("{} {}", entry.epoch, entry.start)).collect()
        });
        found.insert(About::Epochs(of, broker.0), facts::epochs(lines));
        if let Some(offset) = high_watermarks.get(&of) {
            found.insert(About::HighWatermark(of, broker.0), offset.to_string());
        }
    }
}

/// The contents of a broker's `replication-offset-checkpoint`.
pub(super) fn checkpointed_high_watermarks(disk: &mut dyn Disk) -> BTreeMap<TopicPartition, Offset> {
    let path = format!("{LOG_DIRECTORY}/replication-offset-checkpoint");
    checkpoint::read_offsets(&path, disk).unwrap_or_default()
}

/// Returns the base offset of the newest log segment in a replica's directory, or 0 if there is no segment.
fn base_offset(directory: &str, disk: &mut dyn Disk) -> i64 {
    let names = disk.list(directory).unwrap_or_default();
    let bases = names.iter().filter_map(|name| name.strip_suffix(".log")?.parse().ok());
    bases.max().unwrap_or(0)
}

fn cell(batch: &RecordBatch) -> String {
    // Format a record value that is not text as `null`, as recordings of real clusters do.
    let text = |value: Option<bytes::Bytes>| {
        let text = value.as_ref().and_then(|value| std::str::from_utf8(value).ok());
        text.filter(|text| !text.contains(char::is_control)).unwrap_or("null").to_owned()
    };
    let values: Vec<String> =
        batch.records().map_while(Result::ok).map(|record| text(record.value)).collect();
    let header = &batch.header;
    let epoch = i64::from(header.partition_leader_epoch.0);
    let sequence = Some(i64::from(header.base_sequence));
    let text = facts::batch(header.base_offset.0, header.last_offset().0, Some(epoch), &values, sequence);
    facts::with_producer_epoch(text, sequence, i64::from(header.producer_epoch))
}

/// Formats the leader's OffsetsForLeaderEpoch result for an epoch. Returns `None` if the partition has no leader.
pub(super) fn epoch_end(world: &World, of: TopicPartition, epoch: i32) -> Option<String> {
    let node = world.nodes.broker_node(ClusterView(world).leader(of)?)?;
    let question =
        EpochQuestion { partition: of, current_leader_epoch: None, leader_epoch: LeaderEpoch(epoch) };
    let partitions = vec![(of, world.nodes.broker(node)?.epoch_end(&question))];
    let release = world.nodes.slot(node).era.release;
    let version = ApiKey::OffsetsForLeaderEpoch.newest_version(release)?;
    let answer = OffsetsForLeaderEpochResponse { partitions }.for_version(version);
    let (_, end) = answer.partitions.into_iter().next()?;
    Some(match end {
        Ok(end) => {
            let epoch = end.leader_epoch.map(|epoch| i64::from(epoch.0));
            answers::epoch_end(0, epoch, end.end_offset.0)
        }
        Err(error) => answers::epoch_end(i64::from(error.code()), None, -1),
    })
}

/// Returns the high watermark of a partition's leader.
pub(super) fn high_watermark(world: &World, of: TopicPartition) -> Option<Offset> {
    let node = world.nodes.broker_node(ClusterView(world).leader(of)?)?;
    Some(ClusterView(world).replica(node, of)?.high_watermark)
}
