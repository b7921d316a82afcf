//! Generates bursts. A burst is a sequence of related faults on one partition, as in a real incident. For example, a
//! message is delayed, the leader fails, a producer writes, and the next leader fails.
//!
//! A burst starts at a fixed time or on an event. Examples of events are the partition reaching a given leader epoch, a
//! follower leaving the ISR, and the first controller failover.
//!
//! Each action of a burst typically delays messages, changes the leader or writes records. It uses only the fault kinds
//! enabled for the run. Actions are separated by random delays. Some actions also wait for the effect of the previous
//! one, such as an acknowledged record or a new leader. They stop waiting when the run's fault injection period ends.

use super::budget::Budget;
use super::draw::{Draws, Random};
use super::random_faults::builder::{About, FaultBuilder};
use super::random_faults::table::{Family, FaultKind};
use super::shape::{Shape, broker_role, millis};
use super::steps::{PATIENCE, has_isr, is_down};
use super::workload::{Planned, one_or_batch, produce};
use crate::language::grammar::condition::{Condition, ControllerIs, LeaderIs, ReplicaIs};
use crate::language::grammar::step::{Fault as DiskFault, Step, When};
use crate::language::grammar::words::{Many, Partition, Span};
use kafka::collections::SortedMap;
use kafka::time::Micros;
use std::collections::BTreeSet;

/// The maximum number of rounds in a burst. A round delays messages, writes, changes the leader and writes again.
const MOST_ROUNDS: u64 = 4;

/// The fixed time or the event from which the delays in a burst are measured.
#[derive(Clone)]
enum Anchor {
    /// A fixed point in simulated time.
    Moment(Micros),
    /// The time at which a condition on the cluster becomes true, such as a partition getting a new leader.
    Happens(Box<Condition>),
}

/// A burst while it is being generated.
struct Burst<'a> {
    inputs: &'a Bursts<'a>,
    random: &'a Random,
    /// The number of the latest fault or write, which no other burst uses.
    action: u32,
    anchor: Anchor,
    /// The delay from `anchor` to the next action.
    offset: Micros,
    /// The partition's leader epoch and the controller epoch after the faults so far. Other faults may raise them.
    epoch: i32,
    controller_epoch: i32,
    /// The steps that end the faults that are still active, each with the number of further rounds until then.
    endings: Vec<(u64, Vec<Step>)>,
    /// The latest fault that delays or drops messages, and the latest other fault. A burst tends to repeat them.
    last_late: Option<FaultKind>,
    last_other: Option<FaultKind>,
    planned: Vec<Planned>,
}

/// The inputs for generating the bursts of faults in a plan. A burst is a sequence of related faults on one partition.
pub struct Bursts<'a> {
    /// The source of the random values from which the bursts of faults are generated.
    pub draws: &'a Draws,
    /// The brokers, partitions and clients of the simulated cluster for which faults are generated.
    pub shape: &'a Shape,
    /// The kinds of faults that this trial may inject, each with its relative probability of being chosen.
    pub kinds: &'a [(FaultKind, u32)],
    /// The index of the partition that the bursts of faults target.
    pub focus: usize,
    /// The id of the broker that most faults of this trial are aimed at.
    pub victim: i32,
    /// The length of the period in which faults are injected.
    pub window: Micros,
}

impl Bursts<'_> {
    /// Generates the steps of the `number`-th burst.
    pub fn generate(&self, number: u32, budget: &mut Budget, had: &mut BTreeSet<FaultKind>) -> Vec<Planned> {
        let random = &self.draws.stream(&format!("burst {number}"));
        let (anchor, epoch) = self.anchor(random, number as i32);
        let mut burst = Burst {
            inputs: self,
            random,
            action: 100 * number,
            anchor,
            offset: Micros::ZERO,
            epoch,
            controller_epoch: 1 + number as i32,
            endings: Vec::new(),
            last_late: None,
            last_other: None,
            planned: Vec::new(),
        };
        if random.one_in(2) {
            burst.write_steadily(char::from(b'p' + number as u8));
        }
        for _ in 0..random.between(2, MOST_ROUNDS) {
            if random.in_ten(7) {
                had.extend(burst.fault(Family::Late, budget));
            }
            burst.maybe_write();
            had.extend(burst.fault(if random.one_in(12) { Family::Other } else { Family::Change }, budget));
            burst.maybe_write();
            burst.end_faults(1);
        }
        burst.wait();
        burst.end_faults(u64::MAX);
        burst.planned
    }

    /// Chooses the time or event at which a burst starts. Also returns the partition's probable leader epoch by then.
    fn anchor(&self, random: &Random, earlier_bursts: i32) -> (Anchor, i32) {
        let (partition, replicas) = &self.shape.partitions[self.focus];
        let of = Partition(*partition);
        let member = broker_role(random.of(replicas));
        let condition = match random.up_to(11) {
            0..4 => {
                let start = millis(random.between(300, self.window.millis() * 2 / 3));
                return (Anchor::Moment(start), earlier_bursts);
            }
            4..8 => {
                let epoch = random.weighed(&[(1, 4), (2, 3), (3, 2), (4, 1)]);
                let is_elected = Condition::Leader(LeaderIs { of, is: None, epoch: Some(epoch) });
                return (Anchor::Happens(Box::new(is_elected)), epoch);
            }
            8 => Condition::Controller(ControllerIs { is: None, epoch: Some(2) }),
            9 => has_isr(*partition, vec![member]),
            10 => Condition::Replica(ReplicaIs { in_isr: Some(false), ..ReplicaIs::any(member, of) }),
            _ => is_down(&member),
        };
        (Anchor::Happens(Box::new(condition)), earlier_bursts + 1)
    }
}

impl Burst<'_> {
    /// Lets about a network latency, a fetch, a timeout or a session timeout pass before the next action.
    fn wait(&mut self) {
        let session = self.inputs.shape.session.millis();
        let ranges = [((1, 20), 4), ((20, 300), 3), ((300, 1_500), 2), ((session, session + 1_000), 1)];
        let (least, most) = self.random.weighed(&ranges);
        self.offset = self.offset + millis(self.random.between(least, most));
    }

    fn wait_for(&mut self, condition: Condition) {
        self.anchor = Anchor::Happens(Box::new(condition));
        self.offset = Micros::ZERO;
    }

    /// Ends the faults whose time is over after some more rounds, one after the other.
    fn end_faults(&mut self, rounds: u64) {
        for (left, steps) in std::mem::take(&mut self.endings) {
            if left < rounds {
                self.wait();
                self.add(steps.into_iter().map(|step| (Micros::ZERO, step)).collect());
            } else {
                self.endings.push((left - rounds, steps));
            }
        }
    }

    /// Adds a fault of a family, and returns its kind. Returns `None` if the plan can have no such fault.
    fn fault(&mut self, family: Family, budget: &mut Budget) -> Option<FaultKind> {
        let Bursts { shape, kinds, focus, victim, .. } = *self.inputs;
        let random = self.random;
        self.wait();
        let kinds: Vec<_> = kinds.iter().filter(|(kind, _)| kind.family() == family).copied().collect();
        if kinds.is_empty() {
            return None;
        }
        let last = if family == Family::Late { &mut self.last_late } else { &mut self.last_other };
        let kind = last.filter(|_| random.one_in(2)).unwrap_or_else(|| random.weighed(&kinds));
        *last = Some(kind);
        self.action += 1;
        let about = About { focus: Some(focus), victim: Some(victim) };
        let mut builder = FaultBuilder::new(shape, random, format!("b{}", self.action), about, budget);
        builder.make(kind);
        // Half of the faults end only after further actions, so that they overlap with those.
        let overlaps = random.one_in(2);
        let is_ending = |(after, step): &Planned| overlaps && *after > Micros::ZERO && undoes_fault(step);
        let (endings, starts): (Vec<_>, Vec<_>) = builder.planned.into_iter().partition(is_ending);
        if !self.add(starts) {
            return None;
        }
        let rounds = random.weighed(&[(0, 2), (1, 4), (MOST_ROUNDS, 3)]);
        self.endings.extend(by_time(endings).into_values().map(|steps| (rounds, steps)));
        if family == Family::Change {
            self.epoch += builder.epochs;
            self.controller_epoch += i32::from(kind == FaultKind::MoveController);
            self.maybe_await_change(kind);
        }
        Some(kind)
    }

    /// Usually lets the next action wait for the effect of a fault, such as a new leader.
    fn maybe_await_change(&mut self, kind: FaultKind) {
        let Burst { inputs, epoch, controller_epoch, .. } = *self;
        let of = Partition(inputs.shape.partitions[inputs.focus].0);
        let led = |epoch| Condition::Leader(LeaderIs { of, is: None, epoch: Some(epoch) });
        let moved = |epoch| Condition::Controller(ControllerIs { is: None, epoch: Some(epoch) });
        let back = |epoch| {
            let any = ReplicaIs::any(broker_role(inputs.victim), of);
            Condition::Replica(ReplicaIs { in_isr: Some(true), leader_epoch: Some(epoch), ..any })
        };
        let any = match self.random.up_to(9) {
            0..6 if kind == FaultKind::MoveController => (controller_epoch..).take(3).map(moved).collect(),
            0..6 => (epoch..).take(3).map(led).collect(),
            6 => (epoch..).take(3).map(back).collect(),
            _ => return,
        };
        self.wait_for(Condition::Any(any));
    }

    /// Usually adds a write. The next action may wait for its acknowledgement.
    fn maybe_write(&mut self) {
        if !self.random.in_ten(6) {
            return;
        }
        self.wait();
        self.action += 1;
        let value = format!("y{}", self.action);
        let step = one_or_batch(self.random, self.inputs.shape, self.inputs.focus, &value);
        if self.add(vec![(Micros::ZERO, step)]) && self.random.one_in(4) {
            self.wait_for(Condition::Acked(Many(vec![value])));
        }
    }

    /// Produces records at a steady rate. Their values start with `letter`.
    fn write_steadily(&mut self, letter: char) {
        let mut step = produce(self.inputs.shape, self.random.up_to(7) as usize, self.inputs.focus);
        step.values = Some((1..=60).map(|number| format!("{letter}{number}")).collect());
        step.every = Some(Span(millis(self.random.of(&[50, 100, 200]))));
        self.add(vec![(Micros::ZERO, Step::Produce(step))]);
    }

    /// Adds the steps of an action. Returns false if there are none, or if they could not start in time.
    fn add(&mut self, steps: Vec<Planned>) -> bool {
        let count = self.planned.len();
        match &self.anchor {
            Anchor::Moment(moment) => {
                self.planned
                    .extend(steps.into_iter().map(|(after, step)| (*moment + self.offset + after, step)));
            }
            Anchor::Happens(condition) => {
                // Every fault must start within the plan's window, however late the event occurs. It may end later.
                let begins = steps.iter().filter(|(_, step)| !ends(step)).map(|(after, _)| *after).max();
                let last = self.offset + begins.unwrap_or(Micros::ZERO) + PATIENCE;
                if last >= self.inputs.window {
                    return false;
                }
                let within = Some(Span(Micros(self.inputs.window.0 - last.0)));
                for (after, steps) in by_time(steps) {
                    let after = Some(Span(self.offset + after)).filter(|after| after.0 > Micros::ZERO);
                    let when = When { condition: (**condition).clone(), within, after, steps };
                    self.planned.push((Micros::ZERO, Step::When(when)));
                }
            }
        }
        self.planned.len() > count
    }
}

fn by_time(planned: Vec<Planned>) -> SortedMap<Micros, Vec<Step>> {
    let mut groups: SortedMap<Micros, Vec<Step>> = SortedMap::new();
    for (at, step) in planned {
        groups.entry(at).or_default().push(step);
    }
    groups
}

/// Returns whether a scenario step does nothing but undo an injected fault, such as restarting a broker or healing a
/// link.
pub fn ends(step: &Step) -> bool {
    match step {
        Step::Restart(_) | Step::Resume(_) | Step::Release(_) | Step::Heal(_) => true,
        Step::When(when) => when.steps.iter().all(ends),
        _ => false,
    }
}

/// Returns whether a scenario step undoes an injected fault, for example by repairing a disk. Do not call this for the
/// step that injects the fault: a step that slows down a link is indistinguishable here from one that restores its
/// speed.
fn undoes_fault(step: &Step) -> bool {
    match step {
        Step::When(_) => false,
        Step::SlowLink(_) => true,
        Step::SlowCpu(slow) => slow.factor == 1,
        Step::Disk(disk) => matches!(disk.fault, DiskFault::Repaired | DiskFault::Slow(1)),
        step => ends(step),
    }
}
