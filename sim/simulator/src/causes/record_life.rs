//! Tells what happened to one record: the attempts to send it, its copies, and who read and committed it.
//!
//! The story cannot tell that, because it folds the lines of records that have no name. So the run is repeated.

use super::failing_run::{FailingRun, lines};
use super::harm::Record;
use super::slice::{Part, SliceEvent, is_fault, of_entry};
use crate::base::facts::EventId;
use crate::base::layout::counted;
use crate::base::nodes::{Process, Status};
use crate::history::accounts::consumed::Reader;
use crate::history::accounts::ledger::{Outcome, Send};
use crate::simulation::World;
use crate::story::Zoom;
use kafka::collections::{SharedSort, SortedSet};
use kafka::command::{ClientError, Delivery};
use kafka::config::ProducerConfig;
use kafka::consumer::membership::RebalanceEvent;
use kafka::ids::{CallId, NodeId, Offset, TopicPartition};
use kafka::producer::SendStage;
use kafka::time::{Micros, Time};

/// The life of a record has at most this many of its own events. Those in the middle are left out.
const MOST_EVENTS: usize = 10;

/// The life of a record names at most this many faults and evictions: the last ones.
const MOST_CIRCUMSTANCES: usize = 4;

/// The events of one record, in order.
#[derive(Clone, Debug)]
pub struct RecordLife {
    /// The record's value, or else its place.
    pub name: String,
    pub events: Vec<SliceEvent>,
}

/// Follows a record through a run.
struct Follower<'a> {
    send: Option<&'a Send>,
    stored: Option<(TopicPartition, Offset)>,
    reader: Option<&'a Reader>,
    /// The request that has the record, with its broker and the time at which it was sent.
    attempt: Option<(CallId, NodeId, Time)>,
    attempts: u64,
    failed_attempts: u64,
    /// The consumers that have received the record, and have not committed an offset behind it.
    holders: SortedSet<NodeId>,
    events: Vec<SliceEvent>,
}

fn event(world: &World, at: Time, node: NodeId, text: String) -> SliceEvent {
    SliceEvent {
        at,
        event: (at == world.now()).then_some(EventId(world.events() - 1)),
        who: world.nodes.name(node).to_owned(),
        text,
        decided: None,
        part: Part::Promise,
        entry: 0,
    }
}

impl FailingRun<'_> {
    /// Repeats the run, and returns the life of one of its records.
    pub fn life_of(&self, record: &Record) -> RecordLife {
        let world = &self.result().world;
        let (send, stored, reader) = match record {
            Record::Sent(send) => (world.checks.ledger.get(*send), None, None),
            Record::Stored { partition, offset, reader } => {
                (send_at(world, *partition, *offset), Some((*partition, *offset)), reader.as_ref())
            }
        };
        let mut follower = Follower {
            send,
            stored,
            reader,
            attempt: None,
            attempts: 0,
            failed_attempts: 0,
            holders: SortedSet::new(),
            events: Vec::new(),
        };
        self.repeat(&|_| (), &mut |world| {
            follower.observe(world);
            true
        });
        let mut events =
            Vec::from_iter(send.map(|send| event(world, send.at, send.producer, call_in_words(send))));
        // The attempts of a record that was acknowledged at once are of no interest.
        let is_routine =
            follower.attempts == 1 && send.is_some_and(|it| matches!(it.outcome, Outcome::Acked(..)));
        events.extend(follower.events.into_iter().skip(usize::from(is_routine)));
        events.extend(copies(world, send, stored));
        events.extend(send.map(|send| result(world, send)));
        events.shared_sort_by_key(|event| event.at);
        shorten(&mut events);
        if let Some((first, last)) = events.first().zip(events.last()) {
            events.extend(self.circumstances(first.at, last.at));
        }
        // A step precedes the events that it causes at the same time.
        events.shared_sort_by_key(|event| (event.at, event.part != Part::Step));
        let name = match (send.filter(|send| send.is_named() && send.count == 1), stored, send) {
            (Some(named), ..) => named.name().to_string(),
            (_, Some((partition, offset)), _) => format!("the record at offset {offset} of {partition}"),
            (_, _, Some(send)) => format!("a record for {}", send.partition),
            (None, None, None) => "the record".to_owned(),
        };
        RecordLife { name, events }
    }

    /// Returns the faults and the evictions of members between two times. If there is no fault, the last earlier one
    /// stands in.
    fn circumstances(&self, from: Time, to: Time) -> Vec<SliceEvent> {
        let entries = self.result().world.recorder.entries();
        let faults = (0..self.case.plan.steps.len()).filter(|step| is_fault(&self.case.plan.steps[*step]));
        let headings = faults.filter_map(|step| self.heading_of(step));
        let mut selected = Vec::from_iter(headings.map(|index| of_entry(index, &entries[index], Part::Step)));
        selected.retain(|fault| fault.at <= to);
        let earlier = selected.partition_point(|fault| fault.at < from);
        selected.drain(..earlier.min(selected.len().saturating_sub(1)));
        for (index, line) in lines(self.result()).filter(|(_, line)| (from..=to).contains(&line.at)) {
            if line.zoom == Zoom::Story && line.is_of(&["PollTimedOut", "MemberRemoved"]) {
                selected.push(of_entry(index, &entries[index], Part::Cause));
            }
        }
        selected.shared_sort_by_key(|event| event.at);
        selected.split_off(selected.len().saturating_sub(MOST_CIRCUMSTANCES))
    }
}

impl Follower<'_> {
    fn observe(&mut self, world: &World) {
        if let Some(send) = self.send.filter(|send| send.at <= world.now()) {
            self.follow_attempts(send, world);
        }
        let Some((partition, offset)) = self.stored else { return };
        self.holders.retain(|node| world.nodes.slot(*node).status != Status::Down);
        for (node, delivery) in world.deliveries() {
            if self.reader.is_none_or(|reader| *reader == Reader::on(*node, &world.nodes))
                && let Some(text) = self.reading_in_words(*node, delivery, (partition, offset), world)
            {
                self.events.push(event(world, world.now(), *node, text));
            }
        }
    }

    fn follow_attempts(&mut self, send: &Send, world: &World) {
        let now = world.now();
        let Process::Producer(producer) = &*world.nodes.slot(send.producer).process else { return };
        if now >= send.at + send.waited(Time::NEVER) {
            return;
        }
        let progress = producer.progress_of(send.id, now);
        let has_it = |call: &CallId| {
            producer.batches_in_request(*call).any(|batch| batch.parts().any(|part| part.send == send.id))
        };
        let call = progress.as_ref().and_then(|progress| match progress.stage {
            SendStage::InFlight(call) => Some(call).filter(has_it),
            _ => None,
        });
        if call == self.attempt.map(|(call, ..)| call) {
            return;
        }
        let mut is_new_attempt = self.attempts == self.failed_attempts;
        if let Some(((_, broker, sent_at), progress)) = self.attempt.take().zip(progress) {
            let name = world.nodes.name(broker);
            let timeout = producer.config().request_timeout;
            let problem =
                match world.outages.errors.just_received(send.producer, progress.partition, &world.nodes) {
                    Some(error) => Some(format!("gets {error}")),
                    None if now.since(sent_at) >= timeout => Some(format!(
                        "gets no response from {name} within request.timeout.ms={}",
                        timeout.millis()
                    )),
                    None if !producer.network_client().is_connected(broker) => {
                        Some(format!("loses its connection to {name}"))
                    }
                    // The call has several batches, and one of them was acknowledged.
                    None => None,
                };
            if let Some(text) = problem {
                self.failed_attempts = self.attempts;
                is_new_attempt = true;
                self.events.push(event(world, now, send.producer, text));
            }
        }
        let Some(call) = call else { return };
        let Some(route) = producer.network_client().route_of(call) else { return };
        self.attempt = Some((call, route.node, now));
        if is_new_attempt {
            self.attempts += 1;
            let text = format!("sends it to {} (attempt {})", world.nodes.name(route.node), self.attempts);
            self.events.push(event(world, now, send.producer, text));
        }
    }

    /// Describes a result of a consumer, if it concerns the record.
    fn reading_in_words(
        &mut self,
        node: NodeId,
        delivery: &Delivery,
        (own, offset): (TopicPartition, Offset),
        world: &World,
    ) -> Option<String> {
        match delivery {
            Delivery::Polled { partition, from, position, .. }
                if *partition == own && (*from..*position).contains(&offset) =>
            {
                self.holders.insert(node);
                Some(format!("gets it from `poll`, which reads from offset {from}"))
            }
            Delivery::Worked(range) if range.partition == own && (range.from..range.to).contains(&offset) => {
                Some("has processed it".to_owned())
            }
            Delivery::PositionReset { partition, from, to } if *partition == own && *to > offset => from
                .is_none_or(|from| from <= offset)
                .then(|| format!("moves its position past it, to offset {to}")),
            Delivery::Committed { offsets, result, .. } if self.holders.contains(&node) => {
                let (_, committed) =
                    offsets.iter().find(|(partition, next)| *partition == own && *next > offset)?;
                self.holders.remove(&node);
                Some(match result {
                    Ok(()) => format!("commits offset {committed}"),
                    Err(error) => {
                        format!(
                            "fails to commit offset {committed}: {}",
                            error.name(&world.nodes.slot(node).era)
                        )
                    }
                })
            }
            Delivery::Rebalanced(RebalanceEvent::Revoked(partitions) | RebalanceEvent::Lost(partitions)) => {
                let gives_it_up = partitions.contains(&own) && self.holders.remove(&node);
                gives_it_up.then(|| format!("gives up {own}, and has not committed the record's offset"))
            }
            _ => None,
        }
    }
}

/// Returns the `send()` call of the record at an offset.
fn send_at(world: &World, partition: TopicPartition, offset: Offset) -> Option<&Send> {
    let ledger = &world.checks.ledger;
    let has_offset = |send: &&Send| match send.outcome {
        Outcome::Acked(_, Some(first)) => {
            send.partition == partition && (first..first + send.count as i64).contains(&offset)
        }
        _ => false,
    };
    ledger.sends().filter(has_offset).last().or_else(|| {
        let committed = world.checks.history.get(partition)?.committed_with(offset)?;
        ledger.send_of_any_copy(partition, &committed.batch)
    })
}

fn call_in_words(send: &Send) -> String {
    format!("calls send() for {}", send.partition)
}

/// Returns an event for each committed copy of a record's batch, unless its acknowledgement says as much.
fn copies(world: &World, send: Option<&Send>, stored: Option<(TopicPartition, Offset)>) -> Vec<SliceEvent> {
    let partition = stored.map(|(partition, _)| partition).or(send.map(|send| send.partition));
    let Some(log) = partition.and_then(|partition| world.checks.history.get(partition)) else {
        return Vec::new();
    };
    let at_offset =
        stored.and_then(|(_, offset)| log.committed_with(offset)).map(|committed| committed.batch);
    let Some(batch) = send.and_then(|send| send.batch).or(at_offset) else { return Vec::new() };
    let copies = Vec::from_iter(log.committed.iter().filter(|committed| committed.batch.crc == batch.crc));
    if copies.len() == 1 && send.is_some_and(|send| matches!(send.outcome, Outcome::Acked(..))) {
        return Vec::new();
    }
    let in_words = |offset: Offset| format!("commits its batch at offset {offset}");
    copies.iter().map(|copy| event(world, copy.at, copy.by, in_words(copy.batch.base_offset))).collect()
}

/// Returns the event for the result of a `send()` call, or for the end of its wait.
fn result(world: &World, send: &Send) -> SliceEvent {
    let slot = world.nodes.slot(send.producer);
    let waited = send.waited(world.now());
    let text = match send.outcome {
        Outcome::Acked(_, Some(offset)) => format!("gets the acknowledgement, with offset {offset}"),
        Outcome::Acked(_, None) => "counts it as sent".to_owned(),
        Outcome::Open if send.is_orphan => "ends without a result for it".to_owned(),
        Outcome::Open => "still has no result when the run ends".to_owned(),
        Outcome::Failed(_, error, may_be_appended) => {
            let limit = match &*slot.process {
                Process::Producer(producer) if error == ClientError::TimedOut => {
                    time_limit(producer.config(), send, waited)
                }
                _ => None,
            };
            let limit =
                limit.map_or(String::new(), |(name, time)| format!(" after {name}={}", time.millis()));
            let doubt = if may_be_appended { "; a broker may have appended it" } else { "" };
            let name =
                if error == ClientError::Disconnected { "NetworkException" } else { error.name(&slot.era) };
            format!("gives up with {name}{limit}{doubt}")
        }
    };
    event(world, send.at + waited, send.producer, text)
}

/// Returns the setting that has ended a wait of this length with a timeout.
fn time_limit(config: &ProducerConfig, send: &Send, waited: Micros) -> Option<(&'static str, Micros)> {
    let of_batch = match config.delivery_timeout {
        Some(timeout) => ("delivery.timeout.ms", timeout),
        None => ("request.timeout.ms", config.request_timeout),
    };
    // A record without a partition has never reached a batch, however long it has waited behind other calls.
    if !send.partition.is_known() || waited == config.max_block && waited != of_batch.1 {
        return Some(("max.block.ms", config.max_block));
    }
    // The timeout of a batch starts with its first record.
    (waited + config.linger >= of_batch.1).then_some(of_batch)
}

/// Replaces the events in the middle of a long life with one that counts them.
fn shorten(events: &mut Vec<SliceEvent>) {
    if events.len() <= MOST_EVENTS + 1 {
        return;
    }
    // Later attempts and repetitions resemble the first, so only the outcome is kept of them.
    let kept_first = MOST_EVENTS - 2;
    let left_out = events.len() - MOST_EVENTS;
    let text = format!("{} are left out", counted(left_out as u64, "event", "events"));
    let summary = SliceEvent { who: "…".to_owned(), text, ..events[kept_first].clone() };
    events.splice(kept_first..kept_first + left_out, [summary]);
}
