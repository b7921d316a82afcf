//! What a consumer's application does when its process starts again, and the supervisor that restarts it after an
//! exception.
//!
//! A new process reads what the former one was reading when it was killed or closed. If that was nothing, it reads what
//! its entry in `clients` says.

use super::transforms::to_topics;
use super::{Runner, Stop};
use crate::base::nodes::{Process, Status};
use crate::language::grammar::cluster::ClientSpec;
use crate::language::grammar::step::share::RESTART_DELAY;
use kafka::collections::{SortedMap, SortedSet};
use kafka::command::{MemberCommand, NodeCommand, StartAt};
use kafka::consumer::Consumer;
use kafka::ids::{NodeId, TopicPartition};
use kafka::share::ShareCommand;
use kafka::time::Time;

/// What a consumer was told to read.
#[derive(Clone, Debug)]
enum Reading {
    Subscription(MemberCommand),
    Shared(ShareCommand),
    Assignment(Vec<(TopicPartition, StartAt)>),
}

/// What the runner remembers for the next process of each consumer.
#[derive(Clone, Default, Debug)]
pub(super) struct Restarts {
    /// What each consumer was reading when a step closed it.
    closed: SortedMap<NodeId, Reading>,
    /// The consumers that read again only because of a restart. A step may still repeat their subscription.
    pub reopened: SortedSet<NodeId>,
    /// The assignment of a process that a `seek` starts. It has the new position before its first `poll`.
    pub after_seek: SortedMap<NodeId, Vec<(TopicPartition, StartAt)>>,
    /// The consumers that an exception restarts, each with the time of its restart while it is down.
    pub supervised: SortedMap<NodeId, Option<Time>>,
}

impl Restarts {
    /// Returns when the supervisor next starts a process.
    #[inline]
    pub fn next(&self) -> Time {
        self.supervised.values().flatten().copied().min().unwrap_or(Time::NEVER)
    }
}

impl Runner<'_> {
    pub(super) fn consumer(&self, node: NodeId) -> Option<&Consumer> {
        match &*self.world.nodes.slot(node).process {
            Process::Consumer(consumer) => Some(consumer),
            _ => None,
        }
    }

    /// Makes a consumer read what its entry in `clients` says.
    pub(super) fn read_as_declared(&mut self, node: NodeId, spec: &ClientSpec) {
        if let Some(topics) = &spec.subscribe {
            self.subscribe(node, to_topics(topics));
        }
        if let Some(partitions) = &spec.assign {
            let start = spec.from.map_or(StartAt::Reset, |word| word.0);
            self.assign(node, partitions.0.iter().map(|partition| (partition.0, start)).collect());
        }
    }

    /// Forgets what a consumer reads. If it `is_closed`, its next process reads that again.
    pub(super) fn stop_reading(&mut self, node: NodeId, is_closed: bool) {
        let all = &mut self.applications;
        let subscription = all.subscribed.remove(&node).map(Reading::Subscription);
        let shared = all.shared.remove(&node).map(Reading::Shared);
        let assignment = all.assigned.remove(&node).map(Reading::Assignment);
        match subscription.or(shared).or(assignment) {
            Some(reading) if is_closed => _ = all.restarts.closed.insert(node, reading),
            None if is_closed => {}
            _ => _ = all.restarts.closed.remove(&node),
        }
    }

    fn reads_something(&self, node: NodeId) -> bool {
        let all = &self.applications;
        all.subscribed.contains_key(&node)
            || all.shared.contains_key(&node)
            || all.assigned.contains_key(&node)
    }

    /// Returns whether `close` has returned, if a step or an exception has closed this consumer.
    pub(super) fn has_close_returned(&self, node: NodeId) -> Option<bool> {
        let consumer = self.consumer(node)?;
        let is_by_step = self.applications.restarts.closed.contains_key(&node) && !self.reads_something(node);
        (is_by_step || consumer.has_ended_by_exception()).then(|| consumer.has_finished_closing())
    }

    /// Repeats the subscription or the assignment that a consumer has.
    pub(super) fn read_again(&mut self, node: NodeId) {
        if let Some(command) = self.applications.subscribed.get(&node).cloned() {
            self.command_member(node, command);
        }
        if let Some(command) = self.applications.shared.get(&node).cloned() {
            self.world.submit(node, NodeCommand::Share(command));
        }
        if let Some(partitions) = self.applications.assigned.get(&node).cloned() {
            self.world.submit(node, NodeCommand::Assign(partitions));
        }
    }

    /// Makes the new process of a consumer read.
    pub(super) fn read_after_restart(&mut self, node: NodeId) {
        if let Some(assignment) = self.applications.restarts.after_seek.remove(&node) {
            return self.world.submit(node, NodeCommand::Assign(assignment));
        }
        let ready = self.ready;
        let spec = ready.names.client(self.world.nodes.name(node)).map(|client| &client.spec);
        let all = &mut self.applications;
        let has_crashed = all.restarts.supervised.get_mut(&node).and_then(Option::take).is_some();
        let closed = all.restarts.closed.remove(&node);
        let was_reading = self.reads_something(node);
        let all = &mut self.applications;
        match closed.filter(|_| !was_reading) {
            Some(Reading::Subscription(command)) => _ = all.subscribed.insert(node, command),
            Some(Reading::Shared(command)) => _ = all.shared.insert(node, command),
            Some(Reading::Assignment(partitions)) => _ = all.assigned.insert(node, partitions),
            None => {}
        }
        // A consumer without a group has no stored position, so its entry or a step must say where it continues.
        if !has_crashed && spec.is_some_and(|spec| spec.settings.get("group.id").is_none()) {
            all.assigned.remove(&node);
        }
        match spec.filter(|_| !self.reads_something(node)) {
            Some(spec) => self.read_as_declared(node, spec),
            None => self.read_again(node),
        }
        if !was_reading && self.reads_something(node) {
            self.applications.restarts.reopened.insert(node);
        }
    }

    /// Ends the processes that an exception has crashed, and schedules their restarts.
    pub(super) fn end_crashed_consumers(&mut self) -> Result<(), Stop> {
        let has_crashed = |node: &NodeId| {
            self.world.nodes.slot(*node).status == Status::Up
                && self.consumer(*node).is_some_and(Consumer::has_crashed)
        };
        let Some(node) = self.applications.restarts.supervised.keys().copied().find(has_crashed) else {
            return Ok(());
        };
        // The kill is an event of its own, which discards the deliveries of the one that has thrown.
        self.call_onlooker()?;
        self.world.kill(node);
        self.applications.restarts.supervised.insert(node, Some(self.world.now() + RESTART_DELAY));
        Ok(())
    }

    /// Starts a crashed process whose restart is due.
    pub(super) fn restart_crashed_consumer(&mut self) {
        let now = self.world.now();
        let mut supervised = self.applications.restarts.supervised.iter();
        let (&node, _) = supervised.find(|(_, at)| at.is_some_and(|at| at <= now)).expect("a restart is due");
        self.start_again(node);
    }
}
