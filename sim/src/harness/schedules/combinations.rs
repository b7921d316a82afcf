//! The episodes with two faults of different themes: an instance or its membership changes during a [`Setback`].
//!
//! Each of the two ends by itself, so that shrinking can show whether a failure needs both.

use super::candidate::{Candidate, Recovery, Setback, Use};
use super::circumstances::Circumstances;
use super::machines::Machines;
use super::processes;
use super::steps::{CLIENTS, Direction, cut, link, seconds, wait};
use super::theme::Theme;
use crate::harness::run_history::coverage::{Cell, Length, Point, Target};
use kafka::ids::TopicPartition;
use kafka::messages::ApiKey;
use kafka::time::Micros;
use simulator::engine::net::link::CutKind;
use simulator::language::grammar::step::Step;
use simulator::trials::draw::Draw;
use std::collections::BTreeSet;

/// The pairs that the default seeds try, in that order. With a killed instance, a dead broker is a failed machine.
const FIRST: [(&str, Setback); 5] = [
    ("evict", Setback::LeaderDown),
    ("kill_instance", Setback::LeaderDown),
    ("add_instance", Setback::LeaderCutOff),
    ("evict", Setback::ProduceErrors),
    ("kill_instance", Setback::CoordinatorDown),
];

/// When the change comes.
#[derive(Copy, Clone, PartialEq, Eq)]
enum Order {
    /// At once, or at the next request of its kind.
    Together,
    /// When the clients have noticed the setback, and are backing off.
    During,
    /// The setback hits the rebalance or the start that follows the change.
    Before,
    /// The change hits the recovery from the setback.
    After,
}

pub(super) struct Combinations<'a> {
    pub circumstances: &'a Circumstances<'a>,
    /// The ids of the brokers of `machines`.
    pub brokers: &'a [i32],
    pub machines: &'a Machines,
    pub draw: Draw,
}

impl Combinations<'_> {
    /// Returns the names of the brokers that lead some partitions now.
    fn leaders(&self, partitions: &[TopicPartition]) -> BTreeSet<&str> {
        let name = |partition: &TopicPartition| {
            let leaders = &self.circumstances.topics.get(&partition.topic)?.leaders;
            let leader = (*leaders.get(partition.partition as usize)?)?;
            Some(self.machines.brokers[self.brokers.iter().position(|id| *id == leader)?].as_str())
        };
        partitions.iter().filter_map(name).collect()
    }

    /// Returns the setbacks in which the clients cannot reach one broker for `span`.
    fn unreachable_brokers(&self, span: Micros) -> Vec<Candidate> {
        let circumstances = self.circumstances;
        let usage = circumstances.usage;
        let (api, topics) = match circumstances.fetched() {
            fetched if fetched.is_empty() => (ApiKey::Produce, circumstances.written()),
            fetched => (usage.counterpart(ApiKey::Fetch), fetched),
        };
        let mut used = Vec::new();
        for topic in topics {
            let numbers = 0..circumstances.topics[&topic].partitions;
            used.extend(numbers.map(|partition| TopicPartition { topic, partition }));
        }
        let coordinators = self.leaders(&circumstances.group_partitions());
        let leaders = &self.leaders(&used) - &coordinators;
        let of_transactions = self.leaders(&circumstances.transaction_partitions());
        let roles = [
            (Setback::LeaderDown, api, &leaders),
            (Setback::LeaderCutOff, api, &leaders),
            (Setback::CoordinatorDown, usage.counterpart(ApiKey::Heartbeat), &coordinators),
            (Setback::TransactionCoordinatorDown, ApiKey::EndTxn, &(&of_transactions - &coordinators)),
        ];
        let mut all = Vec::new();
        for (setback, api, brokers) in roles.into_iter().filter(|(.., brokers)| !brokers.is_empty()) {
            let broker = self.draw.of(14, &Vec::from_iter(brokers.iter().copied()));
            let steps = match setback {
                Setback::LeaderCutOff => {
                    cut(link(&[CLIENTS], &[broker]), Direction::Both, CutKind::Silent, span)
                }
                _ => self.machines.kill(broker, span),
            };
            let cell = Cell::at(steps[0].verb(), Point::AtBroker, Target::Api(api));
            all.push(Candidate {
                cell,
                theme: Theme::Cluster,
                weight: 1,
                usage: Use::Setback(setback),
                steps,
            });
        }
        all
    }

    /// Returns the setbacks, and each change once for each kind of setback. `singles` has the other possible faults.
    pub fn candidates(&self, singles: &[Candidate]) -> Vec<Candidate> {
        let span = seconds(self.draw.between(21, 4, 7));
        let mut all = self.unreachable_brokers(span);
        for single in singles {
            all.extend(setback_of(single).map(|it| Candidate { usage: Use::Setback(it), ..single.clone() }));
        }
        let changes = processes::changes(self.draw, span, self.circumstances);
        for setback in Setback::ALL {
            for change in &changes {
                all.push(Candidate {
                    cell: Cell { with: Some(setback.name()), ..change.cell },
                    usage: Use::Accompanies(setback),
                    ..change.clone()
                });
            }
        }
        all
    }
}

/// Returns the setback that a fault is, if it is one.
fn setback_of(single: &Candidate) -> Option<Setback> {
    let is_lasting_error = |api| {
        single.cell
            == Cell { length: Length::BeyondRetries, ..Cell::at("respond", Point::Before, Target::Api(api)) }
    };
    match single.usage {
        Use::Causes(Recovery::Leaders) => Some(Setback::LeadersMove),
        Use::Causes(Recovery::Coordinator) => Some(Setback::CoordinatorMoves),
        _ if is_lasting_error(ApiKey::Fetch) => Some(Setback::FetchErrors),
        _ if is_lasting_error(ApiKey::Produce) => Some(Setback::ProduceErrors),
        _ => None,
    }
}

/// Returns the changes among `all` that have a setback there.
pub(super) fn changes<'a>(all: &[&'a Candidate]) -> Vec<&'a Candidate> {
    let is_possible = |setback| all.iter().any(|one| one.usage == Use::Setback(setback));
    all.iter().copied().filter(|one| matches!(one.usage, Use::Accompanies(it) if is_possible(it))).collect()
}

/// Returns the one of some `changes` that a default seed tries first.
pub(super) fn first_of<'a>(changes: &[&'a Candidate]) -> Option<&'a Candidate> {
    let find = |(kind, setback)| {
        changes.iter().copied().find(|one| one.cell.kind == kind && one.usage == Use::Accompanies(setback))
    };
    FIRST.into_iter().find_map(find)
}

/// Returns whether a setback lasts for several seconds, however short the wait after its first step is. An error has
/// its own duration, and with KRaft a killed broker cannot register until the session of its previous process has
/// expired.
fn outlasts_its_steps(setback: &Candidate) -> bool {
    matches!(
        setback.steps[..],
        [Step::Respond(_), Step::RunFor(_)] | [Step::Kill(_), Step::RunFor(_), Step::Restart(_)]
    )
}

/// Returns the episode of a change, with its setback from `all`. `varies` says whether their order is drawn.
pub(super) fn episode(
    change: &Candidate,
    all: &[&Candidate],
    draw: Draw,
    varies: bool,
) -> Option<Vec<Candidate>> {
    let Use::Accompanies(kind) = change.usage else { return None };
    let setbacks = Vec::from_iter(all.iter().copied().filter(|one| one.usage == Use::Setback(kind)));
    let setback = (!setbacks.is_empty()).then(|| draw.of(0, &setbacks))?;
    let is_move = matches!(kind, Setback::LeadersMove | Setback::CoordinatorMoves);
    let is_machine = change.cell.kind == "kill_instance" && setback.cell.kind == "kill";
    let usual = if outlasts_its_steps(setback) && !is_machine { Order::During } else { Order::Together };
    let order = match kind {
        // A throttle begins late and outlasts its quota, and the backlog of a change would make it much longer.
        Setback::Throttling => Order::After,
        _ if is_move => draw.of(1, &[Order::Before, Order::After]),
        _ if varies => draw.of(1, &[usual, usual, Order::Together, Order::Before, Order::After]),
        _ => usual,
    };
    let followed_by =
        |span| Candidate { steps: [&change.steps[..], &[wait(span)]].concat(), ..change.clone() };
    Some(match order {
        Order::Together => vec![change.clone(), setback.clone()],
        Order::During => {
            let mut shorter = setback.clone();
            shorter.steps[1] = wait(Micros(draw.between(2, 1500, 3000) * 1000));
            vec![shorter, followed_by(seconds(2))]
        }
        // The other members learn of a rebalance with their next heartbeat, by default within 3 s.
        Order::Before => vec![followed_by(Micros(draw.between(2, 100, 3500) * 1000)), setback.clone()],
        Order::After if is_move => vec![setback.hurried(draw), followed_by(seconds(2))],
        Order::After => vec![setback.clone(), followed_by(seconds(2))],
    })
}
