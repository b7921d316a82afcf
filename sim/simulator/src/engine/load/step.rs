//! Computes the cost of one input (a request, a response or a timer) that a broker with hardware limits has handled:
//! which thread did the work, how long the work takes, and when the resulting responses and requests are sent.
//!
//! | the input                            | its thread                | what waits for the input's disk work        |
//! |--------------------------------------|---------------------------|---------------------------------------------|
//! | a request                            | a request handler thread  | that thread, its locks and its responses    |
//! | a replica fetcher's response         | that fetcher thread       | its next Fetch request                      |
//! | a message of the KRaft quorum        | the Raft thread           | the messages that the broker sends for it   |
//! | anything during start-up or shutdown | the log recovery threads  | the whole broker                            |
//! | anything else, such as a timer       | a background thread       | nothing                                     |
//!
//! A change of a partition's leader or ISR takes effect as soon as the broker handles the input. The partition's log is
//! then locked until the broker has spent the CPU time for all the changes that this input caused.
//!
//! Logs are loaded and closed in one step, and the time for that passes afterwards. A kill during that time undoes the
//! rest of the work ([`crate::engine::disk::replay`]). The control plane continues ([`super::log_work`]).
//!
//! Left out: Kafka's ZooKeeper client keeps running while logs are loaded. In the simulation it waits too.

use super::call::{Outgoing, has_old_format, response_size};
use super::resource::to_micros;
use super::storage::DiskWork;
use super::{BrokerMachine, Thread, Timer, Waiter};
use crate::base::facts::EventId;
use crate::engine::disk::accesses::Access;
use kafka::broker::Broker;
use kafka::ids::{ConnectionId, TopicPartition};
use kafka::messages::ApiKey;
use kafka::node::{Effect, ExitReason};
use kafka::note::{BrokerNote, Note, RequestStage};
use kafka::time::{Micros, Time};

/// What a broker did when it handled one input: a request, a response or a timer.
pub(crate) struct Step<'a> {
    pub event: EventId,
    /// The broker after it has handled the input.
    pub broker: &'a mut Broker,
    /// The actions that the broker asks for, such as sending a response. [`BrokerMachine::after_step`] removes those
    /// that must happen later.
    pub effects: &'a mut Vec<Effect>,
    pub accesses: Vec<Access>,
    /// The partitions whose replicas changed.
    pub changed: &'a [TopicPartition],
    /// The CPU time for an input whose kind has no cost of its own in the machine's list of CPU costs.
    pub default_cost: Micros,
}

/// The delays that result from a broker's handling of one input.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) struct Delays {
    /// The time until the broker can handle its next input.
    pub blocks: Micros,
    /// The time until the broker sends the requests that result from the input.
    pub leaves: Micros,
    /// The part of `blocks` in which the whole process waits for its disk.
    pub for_disk: Micros,
    /// The connection of the replica fetcher that has handled the input, if it now waits for a slow disk.
    pub waiting_fetcher: Option<ConnectionId>,
}

impl Delays {
    /// Returns the delays of a process that does nothing else until it has handled its input.
    #[inline]
    pub fn of_one_thread(cpu: Micros, disk: Micros) -> Delays {
        let cost = (cpu + disk).max(BETWEEN_STEPS);
        Delays { blocks: cost, leaves: cost, for_disk: disk, waiting_fetcher: None }
    }
}

/// The time that a broker needs to load or close its logs.
struct LoadingTime {
    total: Micros,
    /// The part of `total` in which the broker waits for its disk.
    for_disk: Micros,
    /// The number of segments that it opens or flushes.
    segments: u64,
}

/// The time between two inputs that different threads handle. The simulated broker handles only one input at a time.
const BETWEEN_STEPS: Micros = Micros(1);

impl BrokerMachine {
    /// Accounts for the CPU time and the disk time of the input that the broker has just handled.
    #[inline(never)]
    pub fn after_step(&mut self, step: Step<'_>, now: Time) -> Delays {
        self.now = now;
        if self.config != *step.broker.threads() {
            self.reconfigure(step.broker.threads());
        }
        let was_serving = std::mem::replace(&mut self.is_serving, step.broker.is_serving());
        let is_loading = !(was_serving && self.is_serving);
        let thread = std::mem::take(&mut self.stepping);
        let mut disk = self.disk_work(&step.accesses, thread, is_loading);
        let mut responses = self.take_responses(step.event, step.effects, step.broker.converts_records());
        for id in &responses {
            step.broker.muted_until(*id).into_iter().for_each(|until| self.mute(*id, until));
        }
        if disk.raft > 0 {
            self.wait_for_disk(disk.raft, Waiter::Raft);
            step.broker.set_raft_blocked(true);
        }
        let mut delays = Delays::of_one_thread(BETWEEN_STEPS, Micros::ZERO);
        if is_loading {
            // A broker closes its logs in the step in which it stops.
            let closes_logs = step.broker.is_closing() && !self.is_closing;
            // Only opening and closing the logs holds up the whole broker. On a slow disk, any other work of a
            // starting broker is left to its thread, so that the broker's heartbeats go on.
            let is_of_one_thread = self.storage.slowdown > 1 && disk.opened == 0 && !closes_logs;
            let of_process = if is_of_one_thread { DiskWork::default() } else { std::mem::take(&mut disk) };
            let loading = self.loading_time(&step, of_process);
            let control_plane_continues = match step.broker.is_closing() {
                true => closes_logs && step.broker.works_while_closing(),
                false => self.is_kraft && !self.is_serving && loading.segments > 0,
            };
            if control_plane_continues {
                self.add_log_work(loading.total, loading.for_disk);
                step.broker.set_busy_with_logs(true, now);
            } else {
                delays.blocks = BETWEEN_STEPS + loading.total;
                delays.for_disk = loading.for_disk;
            }
            self.delay_exit(step.effects);
            if step.broker.is_closing() && !std::mem::replace(&mut self.is_closing, true) {
                // Kafka closes its connections before it flushes and closes the logs.
                let connections = std::mem::take(&mut self.peers).into_keys();
                step.effects.extend(connections.map(|connection| Effect::HangUp { connection }));
                self.acceptor = self.acceptor.restarted();
            }
        }
        let disk_nanos = disk.write.saturating_add(disk.read);
        match thread {
            Thread::Handler { handler, changes_partitions } => {
                if changes_partitions && !is_loading {
                    self.change_partitions(step.changed);
                }
                self.leave_cold_read_to_network_thread(&mut disk, &responses);
                let extra_cpu = self.idle_partitions_cost(handler, step.broker);
                self.after_handler_step(
                    handler,
                    disk,
                    step.changed,
                    std::mem::take(&mut responses),
                    extra_cpu,
                );
            }
            Thread::Fetcher(id) => {
                // The speed of a slow disk may change, and a heartbeat that is due in the same step must not wait.
                if self.storage.slowdown > 1 {
                    delays.waiting_fetcher = (disk_nanos > 0).then_some(id);
                } else {
                    delays.leaves = delays.leaves + self.disk.estimate(disk_nanos);
                }
                match disk_nanos {
                    0 => self.on_fetcher_ready(id),
                    nanos => self.wait_for_disk(nanos, Waiter::Fetcher(id)),
                }
            }
            Thread::Raft => {
                if !is_loading {
                    self.change_partitions(step.changed);
                }
                // On a slow disk, `disk.raft` has the Raft thread's own flushes. The other disk work, such as creating
                // logs, belongs to the thread that applies the metadata, for which no message waits.
                if self.storage.slowdown == 1 {
                    delays.leaves = delays.leaves + self.disk.estimate(disk_nanos);
                }
                delays.leaves = delays.leaves.max(step.default_cost);
                self.use_disk_in_background(disk_nanos, disk.flushes_segment);
            }
            Thread::Background => {
                delays.leaves = delays.leaves.max(step.default_cost);
                // A slow CPU also slows down the background work that reads a log, such as loading a coordinator.
                let reads_log = |access: &Access| matches!(access, Access::Read { .. });
                if self.cpu_slowdown > 1 && step.accesses.iter().any(reads_log) {
                    delays.blocks = delays.blocks.max(step.default_cost);
                }
                self.use_disk_in_background(disk_nanos, disk.flushes_segment);
            }
        }
        responses.into_iter().for_each(|id| self.queue_response(id));
        self.report_footprint(step.broker);
        step.effects
            .extend(self.take_reports().into_iter().map(|note| Effect::Note(Box::new(Note::Broker(note)))));
        delays
    }

    /// Frees the thread that was about to handle an input, if the input was dropped because its connection was closed.
    pub fn cancel_step(&mut self) {
        match std::mem::take(&mut self.stepping) {
            Thread::Handler { handler, .. } => {
                self.after_handler_step(handler, DiskWork::default(), &[], Vec::new(), 0)
            }
            Thread::Fetcher(id) => self.on_fetcher_ready(id),
            Thread::Raft | Thread::Background => {}
        }
    }

    /// Moves the responses that the broker has just produced from `effects` to their requests, and returns their
    /// connections. Also stops tracking the connections that the broker has just closed.
    fn take_responses(
        &mut self,
        cause: EventId,
        effects: &mut Vec<Effect>,
        converts: bool,
    ) -> Vec<ConnectionId> {
        let mut responses = Vec::new();
        effects.retain_mut(|effect| match effect {
            Effect::HangUp { connection } => {
                self.forget(*connection);
                true
            }
            Effect::Reply { to, response } => {
                // A request that arrived before the scenario set the hardware limits is not tracked as a `Call`.
                let call = self.call_mut(to.connection).filter(|call| call.stage() >= RequestStage::Handling);
                let Some(call) = call else { return true };
                call.response_size = response_size(response);
                call.is_converted = converts && has_old_format(response);
                let response = Box::new(std::mem::replace(response, kafka::messages::Response::None));
                call.response = Some(Outgoing { cause, reply: Some((*to, response)) });
                responses.push(to.connection);
                false
            }
            _ => true,
        });
        responses
    }

    /// Assigns the disk reads in `disk` to the largest Fetch response in `responses`. Kafka's request handler only
    /// locates the records, and the network thread reads them when it sends the response.
    fn leave_cold_read_to_network_thread(&mut self, disk: &mut DiskWork, responses: &[ConnectionId]) {
        let size = |id: &ConnectionId| {
            let call = self.peers.get(id)?.call.as_ref().filter(|call| call.api == Some(ApiKey::Fetch))?;
            (call.response_size.records > 0).then_some((call.response_size.bytes, *id))
        };
        if disk.read > 0
            && let Some((_, id)) = responses.iter().filter_map(size).max()
            && let Some(call) = self.call_mut(id)
        {
            call.cold_read = std::mem::take(&mut disk.read);
        }
    }

    /// Returns the time that the broker needs for the logs that it has just loaded, recovered, flushed or closed.
    fn loading_time(&mut self, step: &Step<'_>, disk: DiskWork) -> LoadingTime {
        let in_total = if disk.opened > 0 { step.broker.recovered_bytes() } else { 0 };
        let recovered = in_total.saturating_sub(self.recovered_bytes);
        self.recovered_bytes += recovered;
        let is_flushed_segment = |access: &&Access| matches!(access, Access::Flushed { segment: Some(_) });
        let segments = disk.opened.max(step.accesses.iter().filter(is_flushed_segment).count() as u64);
        let costs = &self.spec.costs;
        let cpu = (segments * costs.segment).saturating_add(recovered / 1000 * costs.recovery_kilobyte);
        let threads = u64::from(self.config.recovery_threads.min(self.spec.cores)).min(segments).max(1);
        let read = self.disk_nanos(disk.cold_bytes.min(recovered), Micros::ZERO);
        let cpu = cpu.saturating_mul(self.cpu_slowdown) / threads;
        let took = to_micros(cpu.saturating_add(read).saturating_add(disk.write));
        if disk.opened > 0 {
            self.report(BrokerNote::LogsLoaded { segments: disk.opened, recovered_bytes: recovered, took });
        } else if segments > 0 && step.broker.is_closing() {
            self.report(BrokerNote::LogsClosed { took });
        }
        LoadingTime { total: took, for_disk: to_micros(read.saturating_add(disk.write)), segments }
    }

    /// Postpones the end of a clean shutdown until the broker is no longer blocked by closing its logs.
    fn delay_exit(&mut self, effects: &mut Vec<Effect>) {
        if let Some(index) =
            effects.iter().position(|effect| matches!(effect, Effect::Exit(ExitReason::ShutDown)))
        {
            effects.truncate(index);
            self.is_exiting = true;
            self.timers.insert((self.now, Timer::Exit));
        }
    }

    fn change_partitions(&mut self, changed: &[TopicPartition]) {
        let mut partitions = changed.to_vec();
        partitions.sort_unstable();
        partitions.dedup();
        if !partitions.is_empty() {
            self.lock(&partitions);
            self.partition_changes.push_back(partitions);
            if self.partition_changes.len() == 1 {
                self.start_partition_changes();
            }
        }
    }

    fn start_partition_changes(&mut self) {
        if let Some(partitions) = self.partition_changes.front() {
            self.use_cpu(
                partitions.len() as u64 * self.spec.costs.partition_change,
                Waiter::PartitionChanges,
            );
        }
    }

    pub(super) fn on_partitions_changed(&mut self) {
        let partitions = self.partition_changes.pop_front().unwrap_or_default();
        if self.reports.details.partitions {
            let nanos = (partitions.len() as u64 * self.spec.costs.partition_change)
                .saturating_mul(self.cpu_slowdown);
            self.report(BrokerNote::PartitionsApplied {
                partitions: partitions.len(),
                took: to_micros(nanos),
            });
        }
        self.unlock(&partitions);
        self.start_partition_changes();
    }
}
