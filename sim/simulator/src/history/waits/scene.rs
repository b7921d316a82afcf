//! The state in which the cause of a wait is looked for, and the questions about it that all causes need.

use super::cause::{Cause, CauseKind};
use crate::base::nodes::{Nodes, Process, Status};
use crate::engine::kernel::Kernel;
use crate::engine::kernel::machine::Machine;
use crate::engine::load::DiskUser;
use crate::engine::net::connection::Connection;
use crate::history::consumption::Consumption;
use crate::history::majority::is_cut;
use crate::history::outages::Outages;
use kafka::consumer::Consumer;
use kafka::ids::NodeId;
use kafka::producer::Producer;

/// The state of a run after an event.
#[derive(Copy, Clone)]
pub(crate) struct Scene<'a> {
    pub nodes: &'a Nodes,
    pub kernel: &'a Kernel,
    pub outages: &'a Outages,
    pub consumption: &'a Consumption,
    /// The nodes that have stopped by themselves, and have not been restarted.
    pub halted: &'a [NodeId],
}

impl<'a> Scene<'a> {
    pub(super) fn all_nodes(self) -> impl Iterator<Item = NodeId> {
        (0..self.nodes.slots.len()).map(|index| NodeId(index as u16))
    }

    /// Returns whether a node's process is neither down nor paused.
    pub(super) fn runs(self, node: NodeId) -> bool {
        self.nodes.slot(node).status == Status::Up
    }

    pub(super) fn is_cut(self, one: NodeId, other: NodeId) -> bool {
        is_cut(&self.kernel.network, one, other)
    }

    pub(super) fn machine(self, node: NodeId) -> &'a Machine {
        &self.kernel.machines[usize::from(node.0)]
    }

    pub(super) fn producer(self, node: NodeId) -> Option<&'a Producer> {
        match &*self.nodes.slot(node).process {
            Process::Producer(producer) => Some(producer),
            _ => None,
        }
    }

    pub(super) fn consumer(self, node: NodeId) -> Option<&'a Consumer> {
        match &*self.nodes.slot(node).process {
            Process::Consumer(consumer) => Some(consumer),
            _ => None,
        }
    }

    /// Returns the cause if a step holds back a message on a connection.
    pub(super) fn held_on(self, connection: &Connection) -> Option<Cause> {
        let mut parked = connection.lanes.iter().flat_map(|lane| &lane.backlog);
        let is_held = parked.any(|parked| parked.held_by.is_some());
        is_held.then(|| CauseKind::HeldMessage.at(connection.acceptor).by(connection.opener))
    }

    /// Returns the cause if a step holds back a message on any connection that one node has opened to another.
    pub(super) fn held_between(self, opener: NodeId, acceptor: NodeId) -> Option<Cause> {
        let all = self.kernel.network.connections.all();
        all.filter(|it| it.opener == opener && it.wanted == acceptor).find_map(|it| self.held_on(it))
    }

    /// Returns the cause if the whole process of a node waits for its disk, or a thread of one of these kinds.
    pub(super) fn disk_wait(self, node: NodeId, users: &[DiskUser]) -> Option<Cause> {
        let machine = self.machine(node);
        let has_waiting_thread = machine
            .server
            .as_ref()
            .is_some_and(|server| users.iter().any(|user| server.waits_for_disk(*user)));
        let waits = has_waiting_thread || machine.waits_for_slow_disk_until() > self.nodes.now;
        waits.then(|| CauseKind::SlowDisk.at(node))
    }

    /// Returns the cause if a broker is loading or closing its logs.
    pub(super) fn log_work(self, broker: NodeId) -> Option<Cause> {
        let machine = self.machine(broker);
        let work = machine.blocked.by_logs.as_ref().filter(|_| machine.logs_done_at() > self.nodes.now)?;
        let kind = if work.is_closing { CauseKind::BrokerShutdown } else { CauseKind::LogLoading };
        Some(kind.at(broker))
    }
}
