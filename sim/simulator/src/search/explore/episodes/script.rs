//! Collects the steps of one episode in the order of their times, and makes its random choices.

use super::cast::{Cast, Replicas};
use crate::scenarios::condition::{Condition, ControllerIs};
use crate::scenarios::step::{Between, Step, When};
use crate::scenarios::words::{Many, Role, Span};
use crate::search::explore::budget::Budget;
use crate::search::explore::draw::{Draw, Draws, WORDS};
use crate::search::explore::faults::PATIENCE;
use crate::search::explore::profile::Profile;
use crate::search::explore::settings::{broker, millis};
use crate::search::explore::workload::Planned;
use kafka::ids::TopicPartition;
use kafka::time::Micros;

/// An episode that is being generated.
pub(in crate::search::explore) struct Script<'a> {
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
    draws: &'a Draws,
    /// The number of the episode, which no other in its run has.
    number: u32,
    /// The random values from which the next choice is made, and the number of choices so far.
    draw: Draw,
    choices: usize,
    names: u32,
    now: Micros,
    steps: Vec<Planned>,
}

impl<'a> Script<'a> {
    pub fn new(
        cast: &'a Cast<'a>,
        profile: Profile,
        draws: &'a Draws,
        number: u32,
        budget: &'a mut Budget,
    ) -> Script<'a> {
        let draw = draws.of_episode(number, 0);
        Script {
            cast,
            profile,
            budget,
            partitions: cast.partitions.clone(),
            focus: draw.of(0, &cast.shape.partitions).0,
            transactor: None,
            has_successor: false,
            draws,
            number,
            draw,
            choices: 1,
            names: 0,
            now: Micros::ZERO,
            steps: Vec::new(),
        }
    }

    /// Appends the steps as if the episode began at `start`. Returns the time at which it ends.
    pub fn append_to(self, planned: &mut Vec<Planned>, start: Micros) -> Micros {
        planned.extend(self.steps.into_iter().map(|(after, step)| (start + after, step)));
        start + self.now + PATIENCE
    }

    /// Returns the place of an unused random value in `self.draw`.
    fn next_place(&mut self) -> usize {
        let place = self.choices % WORDS;
        if place == 0 {
            self.draw = self.draws.of_episode(self.number, (self.choices / WORDS) as u32);
        }
        self.choices += 1;
        place
    }

    pub(super) fn choose<T: Clone>(&mut self, all: &[T]) -> T {
        let place = self.next_place();
        self.draw.of(place, all)
    }

    pub(super) fn choose_weighted<T: Copy>(&mut self, all: &[(T, u32)]) -> T {
        let place = self.next_place();
        self.draw.weighed(place, all)
    }

    pub(super) fn one_in(&mut self, of: u64) -> bool {
        let place = self.next_place();
        self.draw.one_in(place, of)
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
        let chosen = self.choose(milliseconds);
        self.wait(chosen);
    }

    /// Adds a request of an operator, for whose response the later steps do not wait.
    pub(super) fn operate(&mut self, step: Step) {
        let has_controller = Condition::Controller(ControllerIs { is: None, epoch: None });
        self.add(Step::When(When {
            within: Some(Span(PATIENCE)),
            ..When::at_once(has_controller, vec![step])
        }));
    }

    /// Adds a step for each broker and controller. A run skips it for those on which it has no effect.
    pub(super) fn for_each_server(&mut self, step: impl Fn(Role) -> Step) {
        for server in self.cast.brokers().into_iter().chain(self.cast.controllers()) {
            self.add(step(server));
        }
    }

    /// Resets the connections of a node, so that it does not wait for a response until its request times out.
    pub(super) fn reset_connections(&mut self, node: &Role) {
        for server in self.cast.brokers().into_iter().chain(self.cast.controllers()) {
            if server != *node {
                self.add(Step::Reset(Between { between: [node.clone(), server] }));
            }
        }
    }

    /// Returns the replicas of a partition, its probable leader first.
    pub(super) fn replicas(&mut self, of: TopicPartition) -> &mut Vec<i32> {
        let found = self.partitions.iter_mut().find(|(partition, _)| *partition == of);
        &mut found.expect("the cast has the partition").1
    }

    pub(super) fn leader(&mut self, of: TopicPartition) -> Role {
        broker_role(self.replicas(of)[0])
    }

    /// Chooses a follower of a partition, or its only replica.
    pub(super) fn follower(&mut self, of: TopicPartition) -> Role {
        let replicas = self.replicas(of).clone();
        broker_role(self.choose(&replicas[usize::from(replicas.len() > 1)..]))
    }

    /// Chooses a partition of an internal topic, or else returns the one that the episode is about.
    pub(super) fn partition_of(&mut self, topic: &str) -> TopicPartition {
        let all = self.partitions.iter().map(|(partition, _)| *partition);
        let all: Vec<TopicPartition> = all.filter(|partition| partition.topic.name() == topic).collect();
        if all.is_empty() { self.focus } else { self.choose(&all) }
    }
}

pub(super) fn broker_role(id: i32) -> Role {
    Role::Node(broker(id as u32))
}

pub(super) fn node(name: &str) -> Role {
    Role::Node(name.to_owned())
}

pub(super) fn by(name: &str) -> Many<String> {
    Many(vec![name.to_owned()])
}
