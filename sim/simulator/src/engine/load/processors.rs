//! The network threads (`Processor`). Each serves its own connections, and does one of these tasks at a time:
//!
//! - It sets up a new connection.
//! - It reads a request and puts it into the request queue. If the queue is full, the thread blocks.
//! - It writes a response. If the records of a Fetch response are not in the page cache, the thread waits for the disk,
//!   because Kafka sends them with `sendfile`.
//!
//! A connection is muted from the time a request is read until its response has been sent. A thread that blocks stops
//! all its connections.
//!
//! Left out: a thread that handles several connections in one poll needs less CPU time for each; socket buffers.

use super::call::Call;
use super::copies::{copying_time, decryption_time};
use super::resource::transfer_nanos;
use super::usage::{Activity, Measurement};
use super::{Action, BrokerMachine, Timer, Waiter};
use crate::engine::schedule::work::{Item, Work};
use kafka::ids::ConnectionId;
use kafka::note::RequestStage as Stage;
use kafka::time::Time;
use std::collections::VecDeque;

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum Task {
    SetUp,
    Read,
    Write,
}

/// The state of a network thread.
#[derive(Clone, Default, Debug)]
pub(super) struct Processor {
    /// The thread's tasks in order. Unless the thread is idle, it is working on the first.
    tasks: VecDeque<(Task, ConnectionId)>,
    /// The number of tasks that set up a connection.
    pub new_connections: usize,
}

impl Processor {
    /// Returns the length of the thread's response queue.
    pub fn queued_responses(&self) -> usize {
        self.tasks.iter().skip(1).filter(|(task, _)| *task == Task::Write).count()
    }
}

impl BrokerMachine {
    pub(super) fn set_up(&mut self, id: ConnectionId, processor: usize) {
        self.processors[processor].new_connections += 1;
        self.add_task(processor, Task::SetUp, id);
        self.read_next(id);
    }

    /// Stores a request or a disconnection that has arrived on a connection, until the network thread reads it.
    pub(super) fn on_readable(&mut self, id: ConnectionId, item: Item) {
        self.peers.get_mut(&id).expect("the caller has found the connection").unread.push_back(item);
        self.read_next(id);
    }

    /// Lets the network thread read the next request of a connection, unless the connection is muted.
    pub(super) fn read_next(&mut self, id: ConnectionId) {
        let Some(peer) = self.peers.get_mut(&id).filter(|_| self.log_threads.is_none()) else { return };
        let Some(processor) = peer.processor.filter(|_| peer.call.is_none() && peer.muted_until <= self.now)
        else {
            return;
        };
        let Some(item) = peer.unread.pop_front() else { return };
        if matches!(item.work, Work::PeerGone(_)) {
            self.actions.push_back(Action::Deliver(item));
            return self.forget(id);
        }
        peer.call = Some(Call::new(item, self.now));
        self.add_task(processor, Task::Read, id);
    }

    /// Puts the response to a connection's request into the response queue of its network thread.
    pub(super) fn queue_response(&mut self, id: ConnectionId) {
        let Some(processor) = self.peers.get(&id).and_then(|peer| peer.processor) else { return };
        self.enter_stage(id, Stage::Responded, processor);
        self.add_task(processor, Task::Write, id);
    }

    fn add_task(&mut self, processor: usize, task: Task, id: ConnectionId) {
        self.processors[processor].tasks.push_back((task, id));
        if self.processors.activity(processor) == Activity::Idle {
            self.start_task(processor);
        }
    }

    fn start_task(&mut self, processor: usize) {
        let now = self.now;
        let Some(&(task, id)) = self.processors[processor].tasks.front() else {
            self.processors.set_activity(processor, Activity::Idle, now);
            return;
        };
        match task {
            Task::SetUp => {}
            Task::Read => self.report_stage(id, Stage::Reading, processor),
            Task::Write => self.enter_stage(id, Stage::Sending, processor),
        }
        let costs = &self.spec.costs;
        let nanos = match (task, self.peers.get_mut(&id).and_then(|peer| peer.call.as_mut())) {
            (Task::SetUp, _) => costs.connection,
            // The broker has closed the connection.
            (_, None) => 0,
            (Task::Read, Some(call)) => {
                let (cost, _) = call.costs(costs);
                cost.request / 2 + cost.of(call.size) + decryption_time(&self.spec, call)
            }
            (Task::Write, Some(call)) => {
                let (cost, _) = call.costs(costs);
                let has_no_response = call.api.is_some() && call.response_size.bytes == 0;
                let writing = cost.request / 2 + cost.of(call.response_size) + copying_time(&self.spec, call);
                if has_no_response { 0 } else { writing }
            }
        };
        self.processors.set_activity(processor, Activity::Cpu, now);
        self.use_cpu(nanos, Waiter::Processor(processor));
    }

    /// Continues a network thread's task after the CPU or the disk has finished its work.
    pub(super) fn on_processor_ready(&mut self, processor: usize) {
        let now = self.now;
        let (task, id) = self.processors[processor].tasks[0];
        match (task, self.call_mut(id)) {
            (Task::SetUp, _) => self.processors[processor].new_connections -= 1,
            (_, None) => {}
            (Task::Read, Some(_)) => {
                self.report_received_bytes(id);
                self.enter_stage(id, Stage::Queued, processor);
                if !self.queue_request(id, processor) {
                    self.processors.set_activity(processor, Activity::Blocked, now);
                    return;
                }
            }
            (Task::Write, Some(call)) if call.cold_read > 0 => {
                let nanos = std::mem::take(&mut call.cold_read);
                self.processors.set_activity(processor, Activity::Disk, now);
                return self.wait_for_disk(nanos, Waiter::Processor(processor));
            }
            (Task::Write, Some(_)) => {
                if self.processors.activity(processor) == Activity::Disk {
                    let since = self.processors.set_activity(processor, Activity::Cpu, now);
                    self.check_cold_read(processor, id, now.since(since));
                }
                self.report_sent_bytes(id);
                self.send(id);
            }
        }
        self.finish_task(processor);
        if task == Task::SetUp {
            self.accept();
        }
    }

    /// Lets a network thread go on with its next task.
    pub(super) fn finish_task(&mut self, processor: usize) {
        self.processors[processor].tasks.pop_front();
        self.start_task(processor);
    }

    /// Hands a response to the network interface. The network thread does not wait for the transfer.
    fn send(&mut self, id: ConnectionId) {
        let peer = self.peers.get_mut(&id).expect("the caller has found the connection");
        let call = peer.call.as_mut().expect("the caller has found the request");
        let nanos = transfer_nanos(call.response_size.bytes, self.spec.network);
        // A receiving broker accounts for its own transfer time. Deliver now, so that sending and receiving overlap.
        if peer.client.is_broker
            && let Some(response) = call.response.take()
        {
            self.actions.push_back(Action::Respond(id, response));
        }
        self.network_out.submit(nanos, Waiter::Sent(id), self.now);
    }

    /// Completes a request after the last byte of its response has been sent, and unmutes the connection.
    pub(super) fn on_sent(&mut self, id: ConnectionId) {
        let Some(peer) = self.peers.get_mut(&id) else { return };
        let mut call = peer.call.take().expect("a connection that sends a response has a request");
        assert_eq!(call.stage(), Stage::Sending, "only a response that a network thread has written is sent");
        peer.last_used = self.now;
        self.actions.extend(call.response.take().map(|response| Action::Respond(id, response)));
        let times = call.times(peer.client, self.now);
        self.report_times(&times);
        self.actions.push_back(Action::Measure(Measurement::Request(times)));
        self.schedule_idle_check(self.now);
        self.read_next(id);
    }

    /// Keeps a connection muted until the end of a quota's throttle time (KIP-219).
    pub(super) fn mute(&mut self, id: ConnectionId, until: Time) {
        if let Some(peer) = self.peers.get_mut(&id) {
            peer.muted_until = until;
            self.timers.insert((until, Timer::Unmute(id)));
        }
    }
}
