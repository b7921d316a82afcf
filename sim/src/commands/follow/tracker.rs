//! Observes a run after every event: finds the leaders' appends of the traced record, its transaction marker, its
//! acknowledgement, and what consumers do with it.

use super::causes::Removal;
use super::record::{Append, Event, Target};
use super::replica::{Observation, Replica, locate};
use crate::commands::inspect::segment_file::{describe, records};
use crate::commands::inspect::snapshot::fault_time;
use kafka::broker::replica::view::Role;
use kafka::collections::{SortedMap, SortedSet};
use kafka::command::{Delivery, SendId};
use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::log::batch::RecordBatch;
use kafka::log::records::{Record, TRANSACTIONAL};
use kafka::time::Time;
use simulator::base::layout::{counted, offset_range};
use simulator::engine::kernel::changes::LooksAt;
use simulator::simulation::World;
use simulator::story::names::marker;

/// `trial follow` traces the records that have a given value. If leaders append more records with that value than this
/// limit, the further ones are only counted.
const MOST_APPENDS: usize = 20;

/// Collects the history of the record that `trial follow` traces, while the scenario runs.
pub(super) struct Tracker {
    pub target: Target,
    pub appends: Vec<Append>,
    /// The number of times that a leader appended the requested record after the limit of [`MOST_APPENDS`] traced
    /// appends had been reached.
    pub untraced: u64,
    pub events: Vec<Event>,
    /// The cases in which a replica removed the traced record from its log for a reason that is not known yet. The
    /// scenario is run a second time to find the reasons.
    pub removals: Vec<Removal>,
    /// The `send()` calls that were acknowledged with the offset of the traced record.
    pub acknowledged: SortedSet<SendId>,
    /// The highest log end offset seen while searching for the traced record. If the user asks for an offset that does
    /// not exist, the error message uses this to state the valid range.
    pub highest_end: Option<Offset>,
    /// The state of the traced record on each broker, separately for each time that a leader appended the record. The
    /// key is (index in `appends`, broker).
    replicas: SortedMap<(usize, NodeId), Replica>,
    /// The log end offset of each replica at the previous search for the traced record. The next search starts there.
    ends: SortedMap<(NodeId, TopicPartition), Offset>,
    /// The cluster's change counter (`World::version`) when the traced record's history was last updated. The logs are
    /// searched for new batches only if the counter has increased since then.
    version: u64,
    /// The number of events that the simulator had handled when the traced record's history was last updated.
    seen_events: u64,
    /// The number of entries in the story when the traced record's history was last updated.
    seen_entries: usize,
}

impl Tracker {
    pub fn new(target: Target) -> Tracker {
        Tracker {
            target,
            appends: Vec::new(),
            untraced: 0,
            events: Vec::new(),
            removals: Vec::new(),
            acknowledged: SortedSet::new(),
            highest_end: None,
            replicas: SortedMap::new(),
            ends: SortedMap::new(),
            version: 0,
            seen_events: 0,
            seen_entries: 0,
        }
    }

    /// Adds to the traced record's history everything that has happened to the record since the previous call.
    pub fn observe(&mut self, world: &World) {
        let version = world.version(LooksAt::ALL);
        let has_changed = std::mem::replace(&mut self.version, version) != version;
        if has_changed {
            self.read_new_batches(world);
        }
        // Detect whether a fault was injected since the previous call. This method is called after every event except a
        // fault. So if the event count has grown by more than one, there was a fault.
        let has_fault = world.events() > self.seen_events + 1;
        for (index, append) in self.appends.iter().enumerate() {
            for (_, node) in world.nodes.broker_nodes() {
                let fault = has_fault.then(|| fault_time(world, self.seen_entries, node)).flatten();
                let mut observation = Observation {
                    world,
                    node,
                    append,
                    fault,
                    previous_event: self.seen_events,
                    events: &mut self.events,
                    removals: &mut self.removals,
                };
                self.replicas
                    .entry((index, node))
                    .or_default()
                    .observe(&mut observation, has_changed || has_fault);
            }
        }
        if world.events() > self.seen_events {
            world.deliveries().iter().for_each(|(node, delivery)| self.on_delivery(world, *node, delivery));
        }
        (self.seen_events, self.seen_entries) = (world.events(), world.recorder.entries().len());
    }

    /// Searches for the record that `trial follow` traces, and for the marker that ends its transaction. Only the
    /// batches that partition leaders have appended since the previous search are read.
    fn read_new_batches(&mut self, world: &World) {
        for (node, broker) in world.nodes.brokers() {
            let partitions = match self.target {
                Target::Offset(partition, _) => vec![partition],
                Target::Value(_) => broker.partitions(),
            };
            for partition in partitions {
                let Some(view) = broker.replica(partition) else { continue };
                let end = view.log.end_offset();
                self.highest_end = self.highest_end.max(Some(end));
                let mut next = self.ends.insert((node, partition), end).unwrap_or(view.log.start_offset());
                while view.role == Role::Leader && next < end {
                    let Some(info) = view.log.batches_from(next).first() else { break };
                    next = info.last_offset + 1;
                    if let Some(stored) = locate(view.log, info.base_offset, world.disk(node)) {
                        self.on_batch(world, node, partition, &stored.batch, &stored.path);
                    }
                }
            }
        }
    }

    fn on_batch(
        &mut self,
        world: &World,
        node: NodeId,
        partition: TopicPartition,
        batch: &RecordBatch,
        path: &str,
    ) {
        let header = batch.header;
        if let Some(commit_or_abort) = marker(batch) {
            for (index, append) in self.appends.iter_mut().enumerate() {
                let own = append.batch.header;
                // Check whether this marker ends the traced record's transaction. A new marker replaces a known one
                // only if its offset is the same or lower. In that case the known marker was truncated.
                if (append.partition, own.producer_id) == (partition, header.producer_id)
                    && own.attributes & TRANSACTIONAL != 0
                    && self::marker(&append.batch).is_none()
                    && append.marker.is_none_or(|known| header.base_offset <= known)
                    && self.replicas.get(&(index, node)).is_some_and(Replica::has_record)
                {
                    append.marker = Some(header.base_offset);
                    let text = format!(
                        "ends the record's transaction: {commit_or_abort} marker at offset {marker_offset}",
                        marker_offset = header.base_offset
                    );
                    let offset = Some(append.record.offset);
                    self.events.push(Event { at: world.now(), node, kind: "marker", offset, text });
                }
            }
        }
        let is_wanted = |record: &Record| match &self.target {
            Target::Value(value) => super::record::has_name(record, value),
            Target::Offset(_, offset) => record.offset == *offset,
        };
        for record in records(batch).filter(is_wanted).collect::<Vec<_>>() {
            let is_known = |known: &Append| {
                (known.partition, known.record.offset) == (partition, record.offset) && known.is_in(batch)
            };
            if self.appends.iter().any(is_known) {
                continue;
            }
            if self.appends.len() == MOST_APPENDS {
                self.untraced += 1;
                continue;
            }
            let is_stored = |(index, known): (usize, &Append)| {
                known.partition == partition
                    && self.replicas.get(&(index, node)).is_some_and(Replica::has_record)
            };
            let (kind, which_record) = match self.target {
                _ if self.appends.is_empty() => ("append", "it"),
                Target::Offset(..) => ("append", "ANOTHER record"),
                Target::Value(_) if self.appends.iter().enumerate().any(is_stored) => {
                    ("duplicate", "another record with the SAME value")
                }
                Target::Value(_) => ("append", "it again"),
            };
            let in_leader_epoch = match header.partition_leader_epoch.0 {
                ..0 => String::new(),
                leader_epoch => format!(" in epoch {leader_epoch}"),
            };
            let (offset, key_and_value) = (record.offset, describe(batch, &record));
            let segment_file = path.rsplit('/').next().unwrap_or(path);
            let offset_range = offset_range(header.base_offset.0, header.last_offset().0);
            let byte_count = counted(batch.size(), "byte", "bytes");
            let text = format!(
                "appends {which_record} as leader{in_leader_epoch}: {partition} offset {offset} \
                 ({key_and_value}), in {segment_file}; its batch has {offset_range} and {byte_count}"
            );
            self.events.push(Event { at: world.now(), node, kind, offset: Some(record.offset), text });
            self.replicas.insert((self.appends.len(), node), Replica::of_appending_leader());
            self.appends.push(Append { partition, batch: batch.clone(), record, marker: None });
        }
    }

    fn on_delivery(&mut self, world: &World, node: NodeId, delivery: &Delivery) {
        let at: Time = world.now();
        for (index, append) in self.appends.iter().enumerate() {
            let offset = append.record.offset;
            let covers = |partition: &TopicPartition, from: Offset, to: Offset| {
                *partition == append.partition && (from..to).contains(&offset)
            };
            let is_on = |broker| {
                let replica =
                    world.nodes.broker_node(broker).and_then(|node| self.replicas.get(&(index, node)));
                replica.is_some_and(Replica::has_record)
            };
            let has_read = || {
                let own = self
                    .events
                    .iter()
                    .rev()
                    .filter(|event| (event.node, event.offset) == (node, Some(offset)));
                own.map(|event| event.kind).find(|kind| *kind != "process") == Some("read")
            };
            let (kind, text) = match delivery {
                Delivery::Acked { send, partition, base_offset: Some(base), broker } => {
                    let count = world.checks.ledger.get(*send).map_or(1, |send| send.count);
                    if covers(partition, *base, *base + count as i64) && is_on(*broker) {
                        self.acknowledged.insert(*send);
                    }
                    continue;
                }
                Delivery::Polled { partition, from, position, batches, broker, .. }
                    if covers(partition, *from, *position) =>
                {
                    match batches.iter().any(|batch| append.is_in(batch)) && marker(&append.batch).is_none() {
                        true => ("read", format!("reads the record at offset {offset} from broker-{broker}")),
                        false => ("skip", format!("polls past offset {offset} without receiving the record")),
                    }
                }
                Delivery::Worked(range) if covers(&range.partition, range.from, range.to) && has_read() => {
                    ("process", format!("has processed the record (offset {offset})"))
                }
                Delivery::PositionReset { partition, from: Some(from), to }
                    if covers(partition, *from, *to) =>
                {
                    ("skip", format!("SKIPS offset {offset}: resets its position from {from} to {to}"))
                }
                _ => continue,
            };
            self.events.push(Event { at, node, kind, offset: Some(offset), text });
        }
    }
}
