//! Collects the steps of episodes in the order of their times.

use super::cast::{Cast, Replicas};
use crate::language::grammar::step::{Messages, Step};
use crate::language::grammar::words::Role;
use crate::trials::budget::Budget;
use crate::trials::draw::Random;
use crate::trials::profile::Profile;
use crate::trials::random_faults::fault::Fault;
use crate::trials::shape::millis;
use crate::trials::steps::{PATIENCE, has_controller, when};
use crate::trials::workload::Planned;
use kafka::ids::TopicPartition;
use kafka::time::Micros;

/// The time for which an operation that ends a fault waits for an active controller.
const LONGEST_OUTAGE: Micros = Micros::from_millis(60_000);

/// The episode that is being generated, and what the earlier episodes of its plan have changed.
pub(crate) struct Script<'a> {
    pub(super) cast: &'a Cast<'a>,
    pub(super) profile: Profile,
    pub(super) budget: &'a mut Budget,
    /// The partitions of the cast, with the leaders that they probably have after the steps so far.
    pub(super) partitions: Vec<Replicas>,
    /// The partition that the episode is about.
    pub(super) focus: TopicPartition,
    /// The transactional producer that works now, and whether it has an open transaction.
    pub(super) transactor: Option<(&'static str, bool)>,
    /// Whether another process has replaced a static member.
    pub(super) has_successor: bool,
    /// The consumers that have joined a group for this episode.
    pub(super) guests: Vec<&'static str>,
    /// The number of times that a topic has got more partitions.
    pub(super) added_partitions: i32,
    /// The steps that end the episode's lasting changes, after the late request has arrived.
    pub(super) repairs: Vec<Step>,
    pub(super) random: &'a Random,
    /// The number of the episode, which no other in its run has.
    number: u32,
    names: u32,
    now: Micros,
    steps: Vec<Planned>,
}

impl<'a> Script<'a> {
    pub fn new(
        cast: &'a Cast<'a>,
        profile: Profile,
        random: &'a Random,
        number: u32,
        budget: &'a mut Budget,
    ) -> Script<'a> {
        Script {
            cast,
            profile,
            budget,
            partitions: cast.partitions.clone(),
            focus: random.of(&cast.shape.partitions).0,
            transactor: None,
            has_successor: false,
            guests: Vec::new(),
            added_partitions: 0,
            repairs: Vec::new(),
            random,
            number,
            names: 0,
            now: Micros::ZERO,
            steps: Vec::new(),
        }
    }

    /// Appends the steps as if the episode began at `start`, and begins the next. Returns the time at which it ends.
    pub fn append_to(&mut self, planned: &mut Vec<Planned>, start: Micros) -> Micros {
        planned.extend(self.steps.drain(..).map(|(after, step)| (start + after, step)));
        let end = start + self.now + PATIENCE;
        self.now = Micros::ZERO;
        self.number += 1;
        self.names = 0;
        self.transactor = None;
        self.focus = self.random.of(&self.cast.shape.partitions).0;
        end
    }

    /// Returns a number that no other call in the run returns.
    pub(super) fn new_number(&mut self) -> u32 {
        self.names += 1;
        assert!(self.names < 1_000, "an episode is short");
        self.number * 1_000 + self.names
    }

    /// Returns a name that no other record or step in the run has.
    pub(super) fn new_name(&mut self) -> String {
        format!("e{}", self.new_number())
    }

    pub(super) fn add(&mut self, step: Step) {
        self.steps.push((self.now, step));
    }

    pub(super) fn add_all(&mut self, steps: Vec<Step>) {
        for step in steps {
            self.add(step);
        }
    }

    pub(super) fn wait(&mut self, milliseconds: u64) {
        self.now = self.now + millis(milliseconds);
    }

    pub(super) fn wait_one_of(&mut self, milliseconds: &[u64]) {
        self.wait(self.random.of(milliseconds));
    }

    /// Adds a request of an operator, for whose response the later steps do not wait.
    pub(super) fn operate(&mut self, step: Step) {
        self.add(when(has_controller(), PATIENCE, vec![step]));
    }

    /// Starts a fault. Returns the steps that end it.
    pub(super) fn start(&mut self, fault: Fault) -> Vec<Step> {
        self.add_all(fault.start);
        fault.end
    }

    /// Starts a fault, and ends it after one of these numbers of milliseconds.
    pub(super) fn inject(&mut self, fault: Fault, milliseconds: &[u64]) {
        let end = self.start(fault);
        self.wait_one_of(milliseconds);
        self.add_all(end);
    }

    /// Holds messages. Returns the steps that release them.
    pub(super) fn hold(&mut self, messages: Messages) -> Vec<Step> {
        self.intercept(messages, Fault::hold)
    }

    /// Starts the fault that `how` makes of a filter. Returns the steps that end it.
    pub(super) fn intercept(&mut self, messages: Messages, how: fn(Messages) -> Fault) -> Vec<Step> {
        let name = Some(self.new_name());
        self.start(how(Messages { name, ..messages }))
    }

    /// Adds a step for each broker and controller. A run skips it for those on which it has no effect.
    pub(super) fn for_each_server(&mut self, step: impl Fn(Role) -> Step) {
        for server in self.cast.shape.broker_roles().into_iter().chain(self.cast.controllers()) {
            self.add(step(server));
        }
    }

    /// Resets the connections of a node, so that it does not wait for a response until its request times out.
    pub(super) fn reset_connections(&mut self, node: &Role) {
        for server in self.cast.shape.broker_roles().into_iter().chain(self.cast.controllers()) {
            if server != *node {
                self.start(Fault::reset(node, &server));
            }
        }
    }

    /// Returns the replicas of a partition, its probable leader first.
    pub(super) fn replicas(&mut self, of: TopicPartition) -> &mut Vec<i32> {
        let found = self.partitions.iter_mut().find(|(partition, _)| *partition == of);
        &mut found.expect("the cast has the partition").1
    }

    /// Chooses a partition of an internal topic, or else returns the one that the episode is about.
    pub(super) fn partition_of(&mut self, topic: &str) -> TopicPartition {
        let all = self.partitions.iter().map(|(partition, _)| *partition);
        let all: Vec<TopicPartition> = all.filter(|partition| partition.topic.name() == topic).collect();
        if all.is_empty() { self.focus } else { self.random.of(&all) }
    }
}

/// Returns a step that sends an operator's requests as soon as a controller is active.
pub(super) fn eventually(operations: Vec<Step>) -> Step {
    when(has_controller(), LONGEST_OUTAGE, operations)
}
