//! Collects the steps of one fault, and makes the random choices that several kinds of fault have in common.

use super::fault::Fault;
use crate::language::grammar::step::{Messages, Step};
use crate::language::grammar::words::Role;
use crate::trials::budget::Budget;
use crate::trials::draw::Random;
use crate::trials::shape::{READER, Shape, broker_role, millis, node};
use crate::trials::steps::once_led;
use crate::trials::workload::Planned;
use kafka::ids::TopicPartition;
use kafka::time::Micros;

/// The partition and the broker on which a run concentrates its faults.
#[derive(Copy, Clone, Debug)]
pub struct About {
    /// The index of the partition that the faults of a trial are aimed at. `None` means any partition.
    pub focus: Option<usize>,
    /// The id of the broker that most faults of a trial are aimed at. `None` means that no broker is preferred.
    pub victim: Option<i32>,
}

impl About {
    /// No partition and no broker is preferred.
    pub(crate) const ANY: About = About { focus: None, victim: None };
}

/// A fault while its steps are being generated.
pub struct FaultBuilder<'a> {
    pub(super) shape: &'a Shape,
    /// The names of the KRaft controllers, if the fault may hit them.
    pub(crate) controllers: &'a [String],
    pub(super) budget: &'a mut Budget,
    pub(super) random: &'a Random,
    /// The name of the step that intercepts messages, by which a `release` step ends it.
    pub name: String,
    /// The partition that the fault is aimed at, and its replicas.
    pub(super) partition: TopicPartition,
    pub(super) replicas: &'a [i32],
    /// See [`About::victim`].
    pub(super) victim: Option<i32>,
    /// How many times this fault increments the partition's leader epoch, assuming that no other fault interferes.
    pub epochs: i32,
    /// The steps of the fault, each with its delay from the start of the fault.
    pub planned: Vec<Planned>,
}

impl<'a> FaultBuilder<'a> {
    pub fn new(
        shape: &'a Shape,
        random: &'a Random,
        name: String,
        about: About,
        budget: &'a mut Budget,
    ) -> Self {
        let (partition, replicas) =
            &shape.partitions[about.focus.unwrap_or(random.index_in(&shape.partitions))];
        FaultBuilder {
            shape,
            controllers: &[],
            budget,
            random,
            name,
            partition: *partition,
            replicas,
            victim: about.victim,
            epochs: 1,
            planned: Vec::new(),
        }
    }

    /// Starts a fault at once, and ends it after some time.
    pub(super) fn inject(&mut self, fault: Fault, lasts: Micros) {
        self.planned.extend(fault.between(Micros::ZERO, lasts));
    }

    /// Starts a fault at once. The caller adds its end, if it needs one.
    pub(super) fn start(&mut self, fault: Fault) {
        self.planned.extend(fault.start.into_iter().map(|step| (Micros::ZERO, step)));
    }

    pub(super) fn now(&mut self, step: Step) {
        self.later(Micros::ZERO, step);
    }

    pub(super) fn later(&mut self, after: Micros, step: Step) {
        self.planned.push((after, step));
    }

    /// Adds an operator command that runs once the partition has a leader.
    pub(super) fn operate(&mut self, after: Micros, of: TopicPartition, step: Step) {
        self.later(after, once_led(of, vec![step]));
    }

    /// Returns the steps for a fault that starts at the time `at`.
    pub(crate) fn starting_at(self, at: Micros) -> Vec<Planned> {
        self.planned.into_iter().map(|(after, step)| (at + after, step)).collect()
    }

    /// Returns a filter with the name of this fault.
    pub(super) fn messages(
        &self,
        api: Option<&str>,
        from: Option<Role>,
        to: Option<Role>,
        response: bool,
    ) -> Messages {
        Messages {
            api: api.map(str::to_owned),
            from,
            to,
            response,
            count: None,
            name: Some(self.name.clone()),
        }
    }

    /// Returns the nodes that a pause may have hit.
    pub(super) fn pausable(&self) -> Vec<Role> {
        [self.shape.broker_roles(), vec![node(READER)]].concat()
    }

    /// Chooses any broker of the cluster.
    pub(super) fn any_broker(&self) -> Role {
        self.random.of(&self.shape.broker_roles())
    }

    /// Chooses the duration of a fault: up to 200 ms, up to 3 s, or up to 10 s, which is long enough for timeouts.
    pub(super) fn lasts(&self) -> Micros {
        let (least, most) = self.random.of(&[(2, 200), (200, 3_000), (2_000, 10_000)]);
        millis(self.random.between(least, most))
    }

    /// Chooses a short random delay, from 1 ms to 1 s.
    pub(super) fn moment(&self) -> Micros {
        millis(self.random.of(&[1, 3, 10, 30, 100, 300, 1_000]))
    }

    pub(super) fn away(&self) -> Micros {
        self.shape.outage(self.random)
    }

    /// Chooses the broker for a fault from the replicas of a partition. If the trial concentrates its faults on one
    /// broker, that broker is chosen at least half of the time.
    pub(super) fn replica(&self) -> i32 {
        self.victim.filter(|_| self.random.one_in(2)).unwrap_or_else(|| self.random.of(self.replicas))
    }

    pub(super) fn replica_role(&self) -> Role {
        broker_role(self.replica())
    }

    /// Chooses the broker that a fault affects: either a fixed broker, or whichever broker is the partition's leader,
    /// its follower or the controller when the fault starts.
    pub(super) fn target_role(&self) -> Role {
        match self.random.up_to(7) {
            0..3 => Role::Leader(self.partition),
            3 => Role::Follower(self.partition, 0),
            4 => Role::Controller,
            _ => self.replica_role(),
        }
    }

    /// Chooses the two brokers at the ends of a network fault. They are usually replicas of the same partition.
    pub(super) fn pair(&self) -> (Role, Role) {
        let order = if self.replicas.len() > 1 && self.random.up_to(3) > 0 {
            self.random.shuffled(self.replicas)
        } else {
            self.random.shuffled(&self.shape.broker_ids())
        };
        let mut ends = [order[0], order[1]];
        // The broker on which a trial concentrates its faults must be at one end.
        if let Some(victim) = self.victim.filter(|victim| !ends.contains(victim)) {
            ends[self.random.up_to(1) as usize] = victim;
        }
        (broker_role(ends[0]), broker_role(ends[1]))
    }
}
