//! Handles the start of a scenario, from which outages and metrics are counted.
//!
//! At the start, [`World::draw_phases`] can shift the timer of each periodic task, such as a heartbeat. Each task of
//! each node gets its own random shift, called its *phase*. The cluster then behaves as if every process had been
//! running for a long time ([`kafka::phases`]). The phases are derived from the seed. Seed 0 shifts no timers.
//!
//! Phases make timings vary as they do in a real cluster. For example, a leader's crash causes an outage until its
//! ZooKeeper session expires. The length depends on the broker's last ping and on ZooKeeper's next expiry check.
//! Without phases, that outage would have the same length in every run.

use super::World;
use crate::base::facts::EventId;
use crate::base::nodes::{Process, Status};
use crate::engine::disk::write_back::LOOKS_EVERY;
use crate::engine::kernel::encoding::EventKind;
use crate::engine::schedule::entropy::up_to;
use kafka::ids::NodeId;
use kafka::phases::Periodic;
use kafka::time::{Micros, Time};
use std::sync::Arc;

/// The code that identifies one event in the run hash: the event in which the timers of periodic tasks get their random
/// offsets. The event is hashed like an injected fault, whose codes are in `faults::Code`.
const CODE: u32 = 16;

impl World {
    /// Gives each periodic task, such as a heartbeat, a random time offset when the scenario starts. The offset depends
    /// on the seed.
    pub fn draw_phases(&mut self) {
        self.has_random_phases = !self.kernel.scheduler.calm;
    }

    /// Marks the current time as the end of cluster startup and the start of the scenario. Metrics and partition
    /// outages are counted from this time on.
    pub fn begin_story(&mut self) {
        if self.has_random_phases {
            self.shift_phases();
        }
        self.metrics.begin(self.nodes.now);
        self.outages.begin(self.nodes.now);
        self.begin_timeline(EventId(self.events().saturating_sub(1)));
    }

    fn shift_phases(&mut self) {
        let now = self.nodes.now;
        let cause = self.kernel.scheduler.cause;
        let id = self.begin(EventKind::Fault, NodeId::ZOOKEEPER, cause, CODE);
        for index in 0..self.nodes.slots.len() {
            if self.nodes.slots[index].status == Status::Down {
                continue;
            }
            let node = NodeId(index as u16);
            let entropy = &self.kernel.scheduler.entropy;
            let of = |node: NodeId, task: Periodic, period: Micros| {
                Micros(up_to(entropy.of_phase(node, task), period.0.saturating_sub(1)))
            };
            let phase = |task: Periodic, period: Micros| of(node, task, period);
            let process = Arc::make_mut(&mut self.nodes.slots[index].process);
            match process {
                Process::ZooKeeper(zookeeper) => zookeeper.shift_phases(now, &phase, &of),
                Process::Broker(broker) => broker.shift_phases(now, &phase),
                Process::Producer(producer) => producer.shift_phases(now, &phase),
                Process::Consumer(consumer) => consumer.shift_phases(now, &phase),
                Process::Operator(operator) => operator.shift_phases(now, &phase),
                // When a scenario starts, periodic timers get random offsets. A dedicated KRaft controller needs no
                // offsets, because its Raft timeouts are already random.
                Process::Controller(_) | Process::Admin(_) | Process::Custom(_) => {}
            }
            let machine = &mut self.kernel.machines[index];
            machine.disk.looks_in_step_with(Time(phase(Periodic::WriteBack, LOOKS_EVERY).0));
            machine.set_deadline(process.deadline(), false, id);
            self.reschedule(node);
        }
        self.finish(id);
    }
}
