//! Builds the table that shows the state of all replicas of a partition in the story.

use super::names::Names;
use crate::base::nodes::{Nodes, Status};
use kafka::broker::replica::view::Role;
use kafka::collections::SortedMap;
use kafka::collections::map::Entry;
use kafka::ids::{LeaderEpoch, NodeId, Offset, TopicPartition};
use kafka::log::partition_log::{BatchInfo, PartitionLog};
use std::sync::Arc;

/// When a replica's log is printed, at most this many batches from the end of the log are shown.
const SHOWN: usize = 9;

/// The mark for the last stable offset in a log's table row. `read_committed` consumers stop there.
pub const LAST_STABLE: &str = "~";

/// The state that a replica had when its broker was last running. The broker's disk still holds this state, unless the
/// disk has lost data since then.
#[derive(Clone, Debug)]
struct Last {
    epoch: LeaderEpoch,
    /// The last batches of the replica's log, for printing. Holds one more batch than is printed, so that the output
    /// can tell whether earlier batches were omitted.
    batches: Vec<BatchInfo>,
    start: Offset,
    /// Whether a power failure or disk damage may have destroyed some of the replica's data after this state was
    /// stored.
    lost: bool,
}

/// The last known state of each partition replica. It lets the story show the replicas of brokers that are down.
#[derive(Clone, Default, Debug)]
pub struct Replicas {
    last: Arc<SortedMap<(NodeId, TopicPartition), Last>>,
    /// The offset of the batch that fails its CRC check, for each replica that has one.
    damaged: Arc<SortedMap<(NodeId, TopicPartition), Offset>>,
}

impl Replicas {
    /// Stores the current state of a replica after it has changed.
    pub(crate) fn observe(&mut self, node: NodeId, partition: TopicPartition, nodes: &Nodes) {
        let Some(view) = nodes.broker(node).and_then(|broker| broker.replica(partition)) else { return };
        let (batches, start) = (last_batches(view.log), view.log.start_offset());
        let (epoch, lost) = (view.leader_epoch, false);
        match Arc::make_mut(&mut self.last).entry((node, partition)) {
            Entry::Occupied(mut known) => {
                let last = known.get_mut();
                last.batches.clear();
                last.batches.extend_from_slice(batches);
                (last.epoch, last.start, last.lost) = (epoch, start, lost);
            }
            Entry::Vacant(unknown) => {
                unknown.insert(Last { epoch, batches: batches.to_vec(), start, lost });
            }
        }
    }

    /// Marks the contents of a node's logs as unknown, because of a power failure or disk damage. The contents stay
    /// unknown until the broker restarts.
    pub fn lose(&mut self, node: NodeId) {
        for (_, last) in Arc::make_mut(&mut self.last).iter_mut().filter(|((at, _), _)| *at == node) {
            last.lost = true;
        }
    }

    /// Records that the batch at `offset` on a node's disk fails its CRC check.
    pub fn damaged(&mut self, node: NodeId, partition: TopicPartition, offset: Offset) {
        Arc::make_mut(&mut self.damaged).insert((node, partition), offset);
    }

    /// Stops marking a batch as corrupted once the replica has removed that batch by truncating its log.
    pub fn cut(&mut self, node: NodeId, partition: TopicPartition, nodes: &Nodes) {
        let Some(offset) = self.damaged.get(&(node, partition)) else { return };
        let view = nodes.broker(node).and_then(|broker| broker.replica(partition));
        if view.is_some_and(|view| view.log.end_offset() <= *offset) {
            Arc::make_mut(&mut self.damaged).remove(&(node, partition));
        }
    }

    /// Returns the rows of a partition's table: broker, role, leader epoch and log. In the log, `|` marks the high
    /// watermark, and `~` marks the last stable offset if an open transaction keeps it lower.
    pub fn table(&self, partition: TopicPartition, names: &Names, nodes: &Nodes) -> Vec<[String; 4]> {
        let assigned = nodes.control_plane().assignment(partition);
        let rows = assigned.iter().filter_map(|broker| {
            let node = nodes.broker_node(*broker)?;
            let name = nodes.name(node).to_owned();
            let view = nodes.broker(node).and_then(|broker| broker.replica(partition));
            // A running KRaft broker has no replicas until it has read the metadata log.
            let without = || match nodes.broker(node) {
                Some(broker) if broker.is_replica_offline(partition) => "offline".to_owned(),
                Some(_) => "none".to_owned(),
                None => "down".to_owned(),
            };
            Some(match (view, self.last.get(&(node, partition))) {
                (Some(view), _) => {
                    let role = match view.role {
                        Role::Leader => "leader",
                        Role::Follower(_) => "follower",
                        Role::Idle => "no role",
                    };
                    let paused = nodes.slot(node).status == Status::Paused;
                    let role = if paused { format!("{role}, paused") } else { role.to_owned() };
                    let (batches, start) = (last_batches(view.log), view.log.start_offset());
                    let of = (node, partition);
                    let stable = view.log.last_stable_offset(view.high_watermark);
                    let stable = Some(stable).filter(|stable| *stable < view.high_watermark);
                    let log = self.log(of, batches, start, [stable, Some(view.high_watermark)], names);
                    [name, role, known_epoch(view.leader_epoch), log]
                }
                (None, Some(last)) if last.lost => [name, without(), known_epoch(last.epoch), "?".to_owned()],
                (None, Some(last)) => {
                    let log = self.log((node, partition), &last.batches, last.start, [None; 2], names);
                    [name, without(), known_epoch(last.epoch), log]
                }
                (None, None) => [name, without(), String::new(), String::new()],
            })
        });
        rows.collect()
    }

    /// Formats the batches of a log for a table row. Batches below the log start offset are not shown, although they
    /// may still be on disk.
    fn log(
        &self,
        (node, partition): (NodeId, TopicPartition),
        batches: &[BatchInfo],
        start: Offset,
        ends: [Option<Offset>; 2],
        names: &Names,
    ) -> String {
        let damaged = self.damaged.get(&(node, partition));
        let mut cells = Vec::new();
        if start > Offset::ZERO {
            cells.push(format!("from {start}:"));
        }
        let hidden = batches.len().saturating_sub(SHOWN);
        if hidden > 0 {
            cells.push("…".to_owned());
        }
        let mut ends =
            ends.into_iter().zip([LAST_STABLE, "|"]).filter_map(|(at, mark)| Some((at?, mark))).peekable();
        for batch in &batches[hidden..] {
            while let Some((_, mark)) = ends.next_if(|(at, _)| *at <= batch.base_offset) {
                cells.push(mark.to_owned());
            }
            let mark = if damaged == Some(&batch.base_offset) { "!" } else { "" };
            cells.push(names.cell(partition, batch) + mark);
        }
        cells.extend(ends.map(|(_, mark)| mark.to_owned()));
        cells.join(" ")
    }
}

/// Formats a leader epoch for the printed table of a partition's replicas. Returns an empty string if the broker has
/// just started and does not know the epoch yet.
fn known_epoch(epoch: LeaderEpoch) -> String {
    if epoch == LeaderEpoch::NONE { String::new() } else { format!("epoch {epoch}") }
}

/// Returns the last batches of a log for printing, without those below the log start offset. Returns at most `SHOWN` +
/// 1 batches: the extra batch indicates that there are earlier ones.
fn last_batches(log: &PartitionLog) -> &[BatchInfo] {
    let batches = log.batches();
    let last = &batches[batches.len().saturating_sub(SHOWN + 1)..];
    &last[last.partition_point(|batch| batch.last_offset < log.start_offset())..]
}

/// Appends each follower's log end offset, as known to the leader, to the leader's row in a printed table of replicas.
pub fn add_remembered(partition: TopicPartition, nodes: &Nodes, rows: &mut [[String; 4]]) {
    for row in rows {
        let node = nodes.find(&row[0]);
        let view = node.and_then(|node| nodes.broker(node)).and_then(|broker| broker.replica(partition));
        let known = view.map_or(&[][..], |view| view.followers).iter().map(|follower| {
            let follower_name =
                nodes.broker_node(follower.broker).map_or("a broker", |node| nodes.name(node));
            match follower.log_end {
                Offset::NONE => format!("{follower_name} unknown"),
                log_end_offset => format!("{follower_name} at {log_end_offset}"),
            }
        });
        let known: Vec<String> = known.collect();
        if !known.is_empty() {
            row[3] += &format!("   followers: {}", known.join(", "));
        }
    }
}
