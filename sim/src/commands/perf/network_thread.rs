//! The thread of a client that writes requests and reads responses.
//!
//! A simulated producer or consumer takes no CPU time of its own. This module delays its inputs and its requests by the
//! CPU time that they cost, and counts the requests on each connection.

use super::costs::ClientCosts;
use super::cpu::{Cpu, Thread};
use kafka::collections::SortedMap;
use kafka::command::{Delivery, NodeCommand};
use kafka::error::ErrorCode;
use kafka::ids::{CallId, NodeId};
use kafka::log::batch::RecordSet;
use kafka::log::records::seal;
use kafka::messages::{Request, Response};
use kafka::node::{Effect, Env, Input, Node};
use kafka::time::{Micros, Time};
use simulator::engine::disk::blank;
use simulator::engine::load::{Size, request_size};
use std::collections::VecDeque;

/// The bytes that a connection holds before a write blocks: Kafka's default `send.buffer.bytes` and
/// `socket.receive.buffer.bytes`. Only a producer with `acks=0` is limited by them.
const SOCKET_BUFFERS: u64 = 131_072 + 102_400;

/// The bytes of the simulator's memory that a batch takes in each replica's log, apart from its records.
pub(super) const MEMORY_PER_BATCH: u64 = 250;

/// The Produce or Fetch requests that a client has sent to one broker.
#[derive(Copy, Clone, Default, Debug)]
pub(super) struct Connection {
    pub requests: u64,
    /// The number of record batches that were written or read.
    pub batches: u64,
    /// The size of those batches in bytes.
    pub bytes: u64,
    /// The number of those batches that the broker rejected as too large.
    pub rejected_batches: u64,
    /// The size of the rejected batches in bytes.
    pub rejected_bytes: u64,
    /// The time during which at least one request was in flight.
    pub busy: Micros,
    /// The sum of the times from a request to its response.
    pub response_time: Micros,
    /// The time during which the broker throttled the client because of a quota.
    pub throttled: Micros,
    /// The number of requests with `acks=0` that the broker had not handled successfully when the connection closed.
    pub dropped: u64,
    in_flight: u64,
    in_flight_bytes: u64,
    /// The time at which `in_flight` last changed.
    changed_at: Time,
    throttled_until: Time,
}

impl Connection {
    /// Returns the number of batches, without those that were rejected as too large.
    pub fn accepted_batches(&self) -> u64 {
        self.batches - self.rejected_batches
    }

    /// Returns the size of the batches, without those that were rejected as too large.
    pub fn accepted_bytes(&self) -> u64 {
        self.bytes - self.rejected_bytes
    }

    /// Adds the time since the last change of `in_flight` to the totals.
    fn account(&mut self, now: Time) {
        let elapsed = now.since(std::mem::replace(&mut self.changed_at, now)).0;
        self.busy.0 += elapsed * self.in_flight.min(1);
        self.response_time.0 += elapsed * self.in_flight;
    }
}

/// A Produce or Fetch request in flight.
#[derive(Clone, Debug)]
struct InFlight {
    broker: NodeId,
    bytes: u64,
    /// The size of each batch of a Produce request, in request order.
    batch_sizes: Vec<u64>,
    /// Whether the Kafka client waits for the response. False with `acks=0`.
    is_awaited: bool,
}

/// The work that the thread does now.
#[derive(Clone, Debug)]
#[allow(clippy::large_enum_variant, reason = "a client has only one task")]
enum Task {
    Read(Input),
    Write(Effect),
}

/// What the application must react to.
#[allow(clippy::large_enum_variant, reason = "a value is matched at once, and never stored")]
pub(super) enum Event {
    /// The thread has read this input, and the Kafka client must now handle it.
    Input(Input),
    /// The Kafka client reports this result to the application.
    Result(Delivery),
    /// The Kafka client has closed.
    Closed,
}

/// The thread that writes a client's requests and reads their responses, one at a time.
#[derive(Clone, Debug)]
pub(super) struct NetworkThread {
    costs: ClientCosts,
    /// Whether the records of Produce requests are replaced by zeros, which take no memory in the brokers' logs.
    blanks_records: bool,
    inputs: VecDeque<Input>,
    /// The effects of the Kafka client that are not yet carried out.
    effects: VecDeque<Effect>,
    task: Option<Task>,
    in_flight: SortedMap<CallId, InFlight>,
    pub connections: SortedMap<NodeId, Connection>,
    /// The bytes of the simulator's memory that the batches written so far take in one replica.
    pub log_memory: u64,
}

impl NetworkThread {
    pub fn new(costs: ClientCosts, blanks_records: bool) -> NetworkThread {
        NetworkThread {
            costs,
            blanks_records,
            inputs: VecDeque::new(),
            effects: VecDeque::new(),
            task: None,
            in_flight: SortedMap::new(),
            connections: SortedMap::new(),
            log_memory: 0,
        }
    }

    /// Queues an input from the network.
    pub fn receive(&mut self, input: Input, now: Time) {
        if let Input::Answer { call, answer } = &input
            && let Some(request) = self.in_flight.remove(call)
        {
            let connection = self.connections.entry(request.broker).or_default();
            connection.account(now);
            connection.in_flight -= 1;
            connection.in_flight_bytes -= request.bytes;
            if let Ok(response) = answer {
                let until = now + response.throttle_time();
                connection.throttled.0 += until.since(connection.throttled_until.max(now)).0;
                connection.throttled_until = connection.throttled_until.max(until);
                if let Response::Produce(produce) = response {
                    for (outcome, size) in produce.partitions.iter().zip(&request.batch_sizes) {
                        if matches!(
                            outcome.result,
                            Err(ErrorCode::MESSAGE_TOO_LARGE | ErrorCode::RECORD_LIST_TOO_LARGE)
                        ) {
                            connection.rejected_batches += 1;
                            connection.rejected_bytes += size;
                        }
                    }
                }
                if let Response::Fetch(fetch) = response {
                    for batch in fetch.partitions.iter().flat_map(|partition| &partition.records) {
                        connection.batches += 1;
                        connection.bytes += batch.size();
                    }
                }
            }
            if !request.is_awaited {
                connection.dropped += u64::from(answer.is_err());
                return;
            }
        }
        if !matches!(input, Input::Wake) {
            self.inputs.push_back(input);
        }
    }

    /// Queues a command from the application.
    pub fn submit(&mut self, command: NodeCommand) {
        self.inputs.push_back(command.into());
    }

    /// Returns whether the thread has no work, and is not blocked by a full socket buffer.
    pub fn is_idle(&self) -> bool {
        self.task.is_none() && self.effects.is_empty() && self.inputs.is_empty()
    }

    /// Lets the Kafka client handle an input, and queues its effects.
    pub fn step(&mut self, client: &mut impl Node, input: Input, env: &mut Env<'_>) {
        let earlier = env.effects.len();
        client.step(input, env);
        self.effects.extend(env.effects.drain(earlier..));
    }

    /// Works until the application must react. Returns `None` if the thread is running, blocked or idle.
    pub fn next_event(&mut self, cpu: &mut Cpu, env: &mut Env<'_>) -> Option<Event> {
        while !cpu.is_running(Thread::Network) {
            match self.task.take() {
                Some(Task::Read(input)) => return Some(Event::Input(input)),
                Some(Task::Write(effect)) => self.write(effect, env),
                None => {}
            }
            let effect = if self.is_blocked() { None } else { self.effects.pop_front() };
            let task = match effect {
                Some(Effect::Deliver(delivery)) => return Some(Event::Result(delivery)),
                Some(Effect::Exit(_)) => return Some(Event::Closed),
                Some(effect) => Task::Write(effect),
                None => Task::Read(self.inputs.pop_front()?),
            };
            cpu.start(Thread::Network, self.cost(&task));
            self.task = Some(task);
        }
        None
    }

    /// Returns whether the next request has `acks=0` and must wait until the broker has read earlier requests.
    fn is_blocked(&self) -> bool {
        let Some(Effect::Send { to, expects_answer: false, .. }) = self.effects.front() else { return false };
        self.connections.get(to).is_some_and(|connection| connection.in_flight_bytes >= SOCKET_BUFFERS)
    }

    /// Returns the CPU time of a task in nanoseconds. The fixed cost of a request is divided equally between writing
    /// the request and reading its response.
    fn cost(&self, task: &Task) -> u64 {
        let ClientCosts { produce, fetch, .. } = self.costs;
        match task {
            Task::Write(Effect::Send { request: request @ Request::Produce(body), .. }) => {
                // The client's CPU cost per byte counts only the bytes of the record batches, not the whole request.
                let bytes = body.partitions.iter().map(|(_, records)| records.size()).sum();
                produce.request / 2 + produce.of(Size { bytes, ..request_size(request) })
            }
            Task::Read(Input::Answer { answer: Ok(Response::Fetch(response)), .. }) => {
                let batches = || response.partitions.iter().flat_map(|partition| &partition.records);
                let bytes = batches().map(|batch| batch.size()).sum();
                let records = batches().map(|batch| batch.header.records_count.max(1) as u64).sum();
                fetch.request / 2
                    + fetch.of(Size { partitions: response.partitions.len() as u64, bytes, records })
            }
            Task::Write(Effect::Send { .. }) | Task::Read(Input::Answer { .. }) => produce.request / 2,
            _ => 0,
        }
    }

    /// Carries out an effect of the Kafka client.
    fn write(&mut self, mut effect: Effect, env: &mut Env<'_>) {
        if let Effect::Send { to, call, expects_answer, request, .. } = &mut effect
            && matches!(request, Request::Produce(_) | Request::Fetch(_))
        {
            let (connection, bytes) = (self.connections.entry(*to).or_default(), request.wire_size());
            connection.account(env.now);
            connection.requests += 1;
            connection.in_flight += 1;
            connection.in_flight_bytes += bytes;
            // With `acks=0`, the broker's empty response tells this thread that the socket buffers have room again.
            let is_awaited = std::mem::replace(expects_answer, true);
            let mut batch_sizes = Vec::new();
            if let Request::Produce(produce) = request {
                for (_, records) in &mut produce.partitions {
                    connection.batches += 1;
                    connection.bytes += records.size();
                    batch_sizes.push(records.size());
                    self.log_memory += MEMORY_PER_BATCH * records.entries().len() as u64;
                    if let RecordSet::Batch(batch) = records
                        && let Some(zeros) = blank(batch.records.len()).filter(|_| self.blanks_records)
                    {
                        *batch = seal(batch.header, zeros);
                    } else {
                        self.log_memory += records.size();
                    }
                }
            }
            self.in_flight.insert(*call, InFlight { broker: *to, bytes, batch_sizes, is_awaited });
        }
        env.effects.push(effect);
    }
}
