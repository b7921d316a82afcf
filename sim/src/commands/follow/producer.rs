//! The producer's part of a record's history: the `send()` call, each Produce request and response, and the result.

use super::record::{Event, Target};
use super::tracker::Tracker;
use crate::commands::inspect::segment_file::records;
use kafka::collections::{SortedMap, SortedSet};
use kafka::command::SendId;
use kafka::ids::{CallId, ConnectionId, NodeId, TopicPartition};
use kafka::log::batch::RecordBatch;
use kafka::messages::{Request, Response};
use kafka::note::value::Value;
use kafka::time::Time;
use simulator::base::layout::counted;
use simulator::engine::packet::Packet;
use simulator::engine::schedule::scheduler::Pending;
use simulator::history::accounts::ledger::{Outcome, acks_name};
use simulator::simulation::World;
use simulator::story::entry::Entry;

/// After each event, the latest entries of the story are searched for a retry or a duplicate of the traced record. This
/// is the number of entries to search.
const RECENT: usize = 32;

/// Returns two lists of events for the traced record's history: the producer's `send()` calls, and the results of those
/// calls.
pub(super) fn calls(sends: &SortedSet<SendId>, world: &World) -> (Vec<Event>, Vec<Event>) {
    let (mut calls, mut results) = (Vec::new(), Vec::new());
    for send in sends.iter().filter_map(|send| world.checks.ledger.get(*send)) {
        let event = |at, kind, text| Event { at, node: send.producer, kind, offset: None, text };
        let destination = if send.partition.is_known() {
            send.partition.to_string()
        } else {
            send.partition.topic.to_string()
        };
        let with_other_records = match send.count as u64 {
            ..=1 => String::new(),
            count => {
                let other_record_count = counted(count - 1, "other record", "other records");
                format!(", together with {other_record_count}")
            }
        };
        let acks = acks_name(send.acks);
        let text =
            format!("the application sends the record to {destination}{with_other_records}, acks={acks}");
        calls.push(event(send.at, "send", text));
        results.push(match send.outcome {
            Outcome::Acked(at, Some(_)) => {
                event(at, "ack", "tells the application that the record is acknowledged".to_owned())
            }
            Outcome::Acked(at, None) => event(
                at,
                "ack",
                "tells the application that send() succeeded, but returns no offset".to_owned(),
            ),
            Outcome::Failed(at, error, in_doubt) => {
                let error = error.name(&world.nodes.slot(send.producer).era);
                let maybe_appended = if in_doubt { "; the record may have been appended" } else { "" };
                event(
                    at,
                    "fail",
                    format!("tells the application that the send FAILED: {error}{maybe_appended}"),
                )
            }
            Outcome::Open => event(
                world.now(),
                "no_result",
                "has not told the application whether send() succeeded or failed".to_owned(),
            ),
        });
    }
    (calls, results)
}

/// Observes the network for the Produce requests that contain the record, and for their responses.
pub(super) struct Requests<'a> {
    tracker: &'a Tracker,
    sends: &'a SortedSet<SendId>,
    /// The start of the period in which the network is searched for Produce requests with the traced record, and for
    /// their responses. `until` is the end of that period.
    from: Time,
    until: Time,
    /// The Produce requests seen on the network so far, by connection and request. The value is the traced record's
    /// partition while a request with that record awaits its response, and `None` otherwise.
    seen: SortedMap<(ConnectionId, CallId), Option<TopicPartition>>,
    /// The retries and duplicates that are already in the traced record's history, so that none is added twice. Each
    /// comes from a line of the story. An entry holds that line's event id and an index into the line's `facts`.
    reported: SortedSet<(u64, usize)>,
    pub events: Vec<Event>,
}

impl<'a> Requests<'a> {
    /// Creates an observer that finds the Produce requests with the traced record while the scenario runs a second
    /// time. `end` is the final state of the first run, from which the times of the `send()` calls are read.
    pub fn new(tracker: &'a Tracker, sends: &'a SortedSet<SendId>, end: &World) -> Requests<'a> {
        let calls = || sends.iter().filter_map(|send| end.checks.ledger.get(*send));
        let appends = tracker.events.iter().filter(|event| matches!(event.kind, "append" | "duplicate"));
        let results = calls().map(|send| send.at + send.waited(end.now()));
        Requests {
            tracker,
            sends,
            from: calls().map(|send| send.at).min().unwrap_or(Time::ZERO),
            until: results.chain(appends.map(|event| event.at)).max().unwrap_or(Time::ZERO),
            seen: SortedMap::new(),
            reported: SortedSet::new(),
            events: Vec::new(),
        }
    }

    /// After an event, looks for Produce requests that contain the traced record, and for their responses. Returns
    /// whether more such requests or responses can follow later in the run.
    pub fn observe(&mut self, world: &World) -> bool {
        if (self.from..=self.until).contains(&world.now()) {
            self.read_story(world);
            for (_, pending) in world.kernel.scheduler.queue.payloads() {
                if let Pending::Packet { connection, packet, .. } = pending {
                    self.on_packet(world, *connection, packet, "");
                }
            }
            for connection in world.kernel.network.connections.all() {
                for parked in connection.lanes.iter().flat_map(|lane| &lane.backlog) {
                    self.on_packet(
                        world,
                        connection.id,
                        &parked.packet,
                        "; a network fault delays this message",
                    );
                }
            }
        }
        world.now() <= self.until
    }

    fn add(&mut self, world: &World, node: NodeId, kind: &'static str, text: String) {
        self.events.push(Event { at: world.now(), node, kind, offset: None, text });
    }

    /// Adds producer retries of the traced record to its history, and also duplicates that a broker has detected. Both
    /// are read from the output lines of the latest event.
    fn read_story(&mut self, world: &World) {
        for entry in world.recorder.entries().iter().rev().take(RECENT) {
            let Entry::Line(line) = entry else { continue };
            if line.until.0 + 1 != world.events() {
                continue;
            }
            for (index, fact) in line.facts.iter().enumerate() {
                let is_number = |field, number| fact.field(field) == Some(&Value::Number(number));
                let (kind, text) = match (fact.kind, fact.field("error"), fact.field("broker")) {
                    ("Retries", Some(Value::Text(error)), Some(Value::Number(broker)))
                        if self.sends.iter().any(|send| is_number("send", send.0 as i64)) =>
                    {
                        ("retry", format!("will retry: the request to broker-{broker} failed ({error})"))
                    }
                    ("DuplicateProduced", ..)
                        if self.tracker.appends.iter().any(|append| {
                            fact.partition == Some(append.partition)
                                && is_number("offset", append.batch.header.base_offset.0)
                        }) =>
                    {
                        (
                            "deduplicate",
                            "recognizes the retry as a duplicate, and does not append it".to_owned(),
                        )
                    }
                    _ => continue,
                };
                if self.reported.insert((line.event.0, index)) {
                    self.add(world, line.node, kind, text);
                }
            }
        }
    }

    /// Returns whether a batch in a Produce request contains the record. The batch has no offsets yet.
    fn has_record(&self, partition: TopicPartition, batch: &RecordBatch) -> bool {
        match &self.tracker.target {
            Target::Value(value) => records(batch).any(|record| super::record::has_name(&record, value)),
            Target::Offset(..) => self.tracker.appends.iter().any(|append| {
                let (own, sent) = (&append.batch.header, &batch.header);
                let is_same = match own.producer_id {
                    0.. => {
                        (own.producer_id, own.producer_epoch, own.base_sequence)
                            == (sent.producer_id, sent.producer_epoch, sent.base_sequence)
                    }
                    _ => {
                        let contents = |batch| records(batch).map(|record| (record.key, record.value));
                        own.base_timestamp == sent.base_timestamp
                            && contents(batch).eq(contents(&append.batch))
                    }
                };
                append.partition == partition && is_same
            }),
        }
    }

    fn on_packet(&mut self, world: &World, id: ConnectionId, packet: &Packet, delayed_by_fault: &str) {
        let is_news = match packet {
            Packet::Request { call, request, .. } => {
                matches!(**request, Request::Produce(_)) && !self.seen.contains_key(&(id, *call))
            }
            Packet::Response { call, response } => {
                matches!(**response, Response::Produce(_))
                    && self.seen.get(&(id, *call)).is_some_and(Option::is_some)
            }
            _ => false,
        };
        if !is_news {
            return;
        }
        let Some(connection) = world.kernel.network.connections.all().find(|one| one.id == id) else {
            return;
        };
        let (producer, broker) = (connection.opener, connection.acceptor);
        match packet {
            Packet::Request { call, request, .. } => {
                let Request::Produce(produce) = &**request else { return };
                let found = produce.partitions.iter().find(|(partition, set)| {
                    set.entries().iter().any(|batch| self.has_record(*partition, batch))
                });
                self.seen.insert((id, *call), found.map(|(partition, _)| *partition));
                let Some((_, set)) = found else { return };
                let again =
                    if self.events.iter().any(|event| event.node == producer) { " again" } else { "" };
                let numbered =
                    set.entries().first().map(|batch| batch.header).filter(|header| header.producer_id >= 0);
                let producer_id_and_sequence = numbered
                    .map(|header| {
                        let (producer_id, base_sequence) = (header.producer_id, header.base_sequence);
                        format!(", producer id {producer_id}, sequence {base_sequence}")
                    })
                    .unwrap_or_default();
                let (broker_name, size) = (world.nodes.name(broker), set.size());
                let record_count = counted(set.count(), "record", "records");
                let text = format!(
                    "sends Produce to {broker_name}{again}: a batch of {record_count}, \
                     {size} bytes{producer_id_and_sequence}{delayed_by_fault}"
                );
                self.add(world, producer, "request", text);
            }
            Packet::Response { call, response } => {
                let Response::Produce(produce) = &**response else { return };
                let Some(partition) = self.seen.get_mut(&(id, *call)).and_then(Option::take) else { return };
                let Some(outcome) = produce.partitions.iter().find(|one| one.partition == partition) else {
                    return;
                };
                let produce_result = match outcome.result {
                    Ok(base_offset) => format!("success, base offset {base_offset}"),
                    Err(error) => error.name(&world.nodes.slot(broker).era).to_owned(),
                };
                let producer_name = world.nodes.name(producer);
                let text = format!("responds to {producer_name}: {produce_result}{delayed_by_fault}");
                self.add(world, broker, "response", text);
            }
            _ => {}
        }
    }
}
