//! What a slow disk or a slow CPU does to a process.
//!
//! Such a fault delays some threads of a broker and not others. The broker therefore gets the default hardware limits
//! if it has none, and its threads are simulated from then on ([`crate::engine::load`]).
//!
//! A separate KRaft controller has no such model. It waits for its disk as a whole, because its Raft thread does the
//! flushes, and its responses wait until that thread has committed all earlier records.

use crate::base::facts::EventId;
use crate::base::nodes::{Process, Status};
use crate::engine::kernel::encoding::EventKind;
use crate::engine::load::{Delays, DiskSample, DiskUser, LONG_DISK_WAIT};
use crate::engine::schedule::work::{Item, Work};
use crate::simulation::World;
use kafka::ids::NodeId;
use kafka::node::{Channel, Effect, Input};
use kafka::note::{BrokerNote, Note};
use kafka::time::{Micros, Time};

/// Returns how much sooner work of the length `remaining` ends if its slowdown factor falls from `old` to `new`.
fn time_saved(remaining: Micros, old: u64, new: u64) -> Micros {
    Micros(remaining.0 - remaining.0 / old * new)
}

impl World {
    /// Sets the slowdown factor of a machine's CPU, also for the work that a broker's threads have already begun.
    pub(super) fn change_cpu_speed(&mut self, node: NodeId, new: u32) {
        let now = self.nodes.now;
        let machine = &mut self.kernel.machines[usize::from(node.0)];
        let old = std::mem::replace(&mut machine.slow, new);
        if let Some(server) = machine.server.as_mut().filter(|_| new != old) {
            server.change_cpu_speed(u64::from(old), u64::from(new), now);
            let cpu_begins = machine.blocked.by_disk_until.max(now);
            if new < old && machine.busy_until > cpu_begins {
                let remaining = machine.busy_until.since(cpu_begins);
                machine.finish_earlier(time_saved(remaining, u64::from(old), u64::from(new)));
            }
            self.reschedule(node);
        }
        if new > 1 {
            self.simulate_threads(node);
        }
    }

    /// Applies a disk's new speed to the work that it has already begun. `old` is the previous slowdown factor.
    pub(super) fn on_disk_speed_changed(&mut self, node: NodeId, old: u64) {
        let now = self.nodes.now;
        let machine = &mut self.kernel.machines[usize::from(node.0)];
        let (_, _, new) = machine.disk.troubles();
        if let Some(server) = &mut machine.server {
            server.change_disk_speed(old, new, now);
        }
        machine.blocked.is_reported = false;
        if new < old && machine.blocked.by_disk_until > now {
            let saved = time_saved(machine.blocked.by_disk_until.since(now), old, new);
            machine.blocked.by_disk_until = machine.blocked.by_disk_until - saved;
            machine.finish_earlier(saved);
        }
        if new > 1 {
            self.simulate_threads(node);
        }
        self.reschedule(node);
    }

    /// Returns whether some of a process's actions may have to wait for a slow disk.
    #[inline]
    pub(in crate::simulation) fn may_wait_for_disk(&self, node: NodeId) -> bool {
        let machine = &self.kernel.machines[usize::from(node.0)];
        machine.disk.is_slow() || machine.server.as_ref().is_some_and(|server| server.is_raft_blocked())
    }

    /// Carries out the actions of a step on a slow disk, or keeps them until the disk has done its work.
    #[cold]
    pub(in crate::simulation) fn apply_effects_after_disk(
        &mut self,
        node: NodeId,
        id: EventId,
        delays: Delays,
        effects: &mut Vec<Effect>,
    ) {
        let now = self.nodes.now;
        let index = usize::from(node.0);
        self.kernel.machines[index].blocked.by_disk_until = now + delays.for_disk;
        let is_controller = matches!(*self.nodes.slot(node).process, Process::Controller(_));
        if is_controller && delays.for_disk > Micros::ZERO {
            self.block_controller(node, id, delays.for_disk, effects);
        }
        for effect in effects.drain(..) {
            let channel = self.channel_of(&effect);
            let server = self.kernel.machines[index].server.as_mut();
            match (channel, server.filter(|server| server.is_raft_blocked())) {
                (Some(Channel::Raft), Some(server)) => server.hold_raft_output(id, effect),
                (Some(Channel::Fetcher(_)), _) if !matches!(effect, Effect::Reply { .. }) => {
                    self.apply_effect(node, id, now + delays.next_fetch.unwrap_or(delays.leaves), effect);
                }
                _ => self.apply_effect(node, id, now + delays.leaves, effect),
            }
            if self.nodes.slot(node).status == Status::Down {
                break;
            }
        }
    }

    /// Moves the actions of a separate controller from `effects` to its inbox. They are not scheduled for a fixed time,
    /// because the disk may become fast again, and the process may be killed before.
    fn block_controller(&mut self, node: NodeId, id: EventId, expected: Micros, effects: &mut Vec<Effect>) {
        let machine = &mut self.kernel.machines[usize::from(node.0)];
        let (notes, actions) = effects.drain(..).partition(|effect| matches!(effect, Effect::Note(_)));
        *effects = notes;
        // The earliest possible time of arrival puts the entry before the process's timer.
        machine.inbox.push_front(Item { at: Time::ZERO, cause: id, work: Work::DiskDone(actions) });
        if expected >= LONG_DISK_WAIT && !machine.blocked.is_reported {
            machine.blocked.is_reported = true;
            let note = BrokerNote::WaitsForDisk { thread: DiskUser::Raft.name(), expected };
            effects.push(Effect::Note(Box::new(Note::Broker(note))));
        }
    }

    /// Carries out the actions that have waited for a flush of the Raft thread.
    #[cold]
    pub(in crate::simulation) fn on_disk_done(
        &mut self,
        node: NodeId,
        cause: EventId,
        effects: Vec<Effect>,
    ) -> EventId {
        let id = self.begin(EventKind::Wake, node, cause, 0);
        for effect in effects {
            self.apply_effect(node, id, self.nodes.now, effect);
            if self.nodes.slot(node).status == Status::Down {
                break;
            }
        }
        if self.nodes.broker(node).is_some()
            && let Process::Broker(broker) = self.process_mut(node)
        {
            broker.set_raft_blocked(false);
            self.run(node, id, Input::Wake);
        } else {
            self.reschedule(node);
            self.finish(id);
        }
        id
    }

    /// Returns the kind of connection that an action uses.
    fn channel_of(&mut self, effect: &Effect) -> Option<Channel> {
        match effect {
            Effect::Connect { channel, .. }
            | Effect::Disconnect { channel, .. }
            | Effect::Send { channel, .. } => Some(*channel),
            Effect::Reply { to, .. } => Some(self.kernel.network.connections.get(to.connection)?.channel),
            _ => None,
        }
    }

    /// Returns how much each node that can wait for its disk has done so.
    pub(in crate::simulation) fn sample_disks(&self) -> Vec<(NodeId, DiskSample)> {
        let now = self.nodes.now;
        let mut samples = Vec::new();
        for (node, machine) in (0..).map(NodeId).zip(&self.kernel.machines) {
            let blocks_process = machine.blocked.by_disk_until >= now + LONG_DISK_WAIT;
            let waited =
                machine.server.as_ref().map(|server| DiskUser::ALL.map(|user| server.time_waited(user, now)));
            if blocks_process || waited.is_some() {
                samples.push((node, DiskSample { blocks_process, waited: waited.unwrap_or_default() }));
            }
        }
        samples
    }
}
