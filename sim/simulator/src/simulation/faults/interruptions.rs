//! The end of a process that has not finished shutting down or starting: the end of a grace period, and the work on
//! its logs that a broker leaves undone.

use crate::base::facts::{EventId, LifeEvent};
use crate::base::nodes::{Process, Status};
use crate::engine::disk::replay::Recording;
use crate::engine::kernel::encoding::EventKind;
use crate::engine::kernel::machine::{LogWork, Machine};
use crate::engine::schedule::scheduler::Pending;
use crate::simulation::World;
use crate::story::duration::elapsed;
use kafka::ids::NodeId;
use kafka::node::{ExitReason, Input};
use kafka::note::{BrokerNote, Note};
use kafka::time::{Micros, Time};

/// The work on its logs that a broker may do in its next step.
#[derive(Copy, Clone, PartialEq)]
pub(in crate::simulation) enum Phase {
    Loading,
    Closing,
}

impl Phase {
    /// Returns what a process may do with all its logs when it handles `input`, if a kill could interrupt that.
    #[inline]
    pub fn before(process: &Process, machine: &Machine, input: &Input) -> Option<Phase> {
        let Process::Broker(broker) = process else { return None };
        if broker.is_shutting_down() || matches!(input, Input::Command(_)) {
            return (!broker.is_closing()).then_some(Phase::Closing);
        }
        // Without hardware limits, a broker loads its logs at once.
        (machine.server.is_some() && !broker.is_serving()).then_some(Phase::Loading)
    }

    /// Returns the kind of work that is in progress.
    pub fn of(work: &LogWork) -> Phase {
        if work.is_closing { Phase::Closing } else { Phase::Loading }
    }

    /// Returns the work that has begun at `began`. `process` is the process after the step.
    #[cold]
    pub fn work(self, process: &Process, recording: Box<Recording>, began: Time) -> Option<LogWork> {
        let Process::Broker(broker) = process else { return None };
        let is_closing = broker.is_closing();
        let is_loading = self == Phase::Loading && recording.has_opened_segments();
        (is_closing || is_loading).then_some(LogWork { began, is_closing, recording })
    }
}

impl World {
    /// Kills a node's present process unless it has exited after the time `after`.
    pub(crate) fn begin_grace_period(&mut self, node: NodeId, after: Micros) {
        // Only a broker with hardware limits needs time to close its logs.
        self.simulate_threads(node);
        let end = Pending::EndOfGracePeriod { node, life: self.nodes.slot(node).life, after };
        let scheduler = &mut self.kernel.scheduler;
        scheduler.schedule(self.nodes.now + after, 0, scheduler.cause, end);
    }

    /// Kills the incarnation `life` of a process if it is still there, and returns the event of the kill.
    #[cold]
    pub(in crate::simulation) fn end_grace_period(
        &mut self,
        node: NodeId,
        life: u32,
        after: Micros,
    ) -> Option<EventId> {
        let slot = self.nodes.slot(node);
        if slot.life != life || slot.status == Status::Down {
            return None;
        }
        let event = EventId(self.events());
        let heading = format!("kill {}: its grace period of {} has ended", slot.name, elapsed(after));
        self.recorder.step(self.nodes.now, &heading);
        self.killed_after_grace_period.push(node);
        self.kill(node);
        Some(event)
    }

    /// Tells a broker that the time for loading or closing its logs has passed.
    #[cold]
    pub(in crate::simulation) fn finish_log_work(&mut self, node: NodeId) -> EventId {
        let now = self.nodes.now;
        let id = self.begin(EventKind::Wake, node, self.kernel.cause, 0);
        if let Process::Broker(broker) = self.process_mut(node) {
            broker.set_busy_with_logs(false, now);
        }
        self.run(node, id, Input::Wake);
        id
    }

    /// Ends a process that exits by itself. A broker may do so while it is still loading or closing its logs.
    #[cold]
    pub(in crate::simulation) fn exit(&mut self, node: NodeId, id: EventId, reason: ExitReason) {
        let work = self.kernel.machines[usize::from(node.0)].blocked.by_logs.as_ref();
        if work.is_some_and(|work| work.began < self.nodes.now) {
            self.interrupt_log_work(node, id);
        }
        self.end_process(node, id, LifeEvent::Ended, Some(reason));
    }

    /// Undoes the part of loading or closing its logs for which a broker that ends now has not had the time.
    pub(super) fn interrupt_log_work(&mut self, node: NodeId, id: EventId) {
        let now = self.nodes.now;
        let machine = &mut self.kernel.machines[usize::from(node.0)];
        let would_finish = machine.logs_done_at();
        if machine.blocked.by_disk_until > now {
            // The connections of a process that waits for a slow disk close at once.
            machine.busy_until = now;
        }
        let Some(work) = machine.blocked.by_logs.take().filter(|_| now < would_finish) else { return };
        let total = would_finish.since(work.began);
        machine.disk = work.recording.partly_done(now.since(work.began), total, &machine.disk);
        self.checks.flushes_are_undone(node);
        let note =
            if work.is_closing { BrokerNote::ClosingInterrupted } else { BrokerNote::LoadingInterrupted };
        self.take_note(node, id, &Note::Broker(note));
    }
}
