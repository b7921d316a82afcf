//! The actions of a guided run. Each is chosen from the current state of the cluster, and is followed by a wait.
//!
//! An action is a write, a fault or the end of a fault. It injects only the kinds of fault that the profile allows.
//! Many waits end after a few protocol events, so that the next action falls between two steps of a protocol.

use super::run::{Action, Run};
use crate::base::nodes::{Process, Status};
use crate::engine::signals::Message;
use crate::language::grammar::step::{Messages, Step, SurvivesWord};
use crate::language::grammar::words::Role;
use crate::trials::budget::{Budget, damaged};
use crate::trials::draw::{Draws, Random};
use crate::trials::episodes::Script;
use crate::trials::random_faults::builder::{About, FaultBuilder};
use crate::trials::random_faults::fault::Fault;
use crate::trials::random_faults::table::FaultKind;
use crate::trials::shape::{control_plane, is_internal, millis};
use crate::trials::steps::{
    PATIENCE, by, has_controller, has_leader, once_led, preferred_election, reassignment, record_deletion,
    when, when_after,
};
use crate::trials::workload::Planned;
use crate::trials::{network, quorum};
use kafka::collections::SharedSort;
use kafka::ids::{NodeId, TopicPartition};
use kafka::messages::ApiKey;
use kafka::time::Micros;

/// The delay after which a fault ends, unless it stays open.
const DURATIONS: [u64; 6] = [5, 100, 600, 2_000, 5_000, 12_000];

/// The number of the first episode that the search adds. Those of a blind plan have lower numbers.
const FIRST_EPISODE: u32 = 10;

/// The steps of an action. `None` if the action is not possible in the current state.
pub(super) type Steps = Option<Vec<Planned>>;

impl Run<'_> {
    /// Chooses and starts action number `ordinal` of a trial, and then waits.
    pub fn act(&mut self, draws: &Draws, ordinal: usize) {
        let random = &draws.stream(&format!("action {ordinal}"));
        let root = self.root;
        let actions = self.possible_actions(draws);
        // An action that turns out to be impossible is replaced, up to two times.
        for _ in 0..3 {
            let action = random.weighed(&actions);
            self.last_action = Some(action);
            let steps = match action {
                Action::End => {
                    self.end(random.index_in(&self.open));
                    break;
                }
                Action::Write => Some(self.write(random, self.partition(random))),
                Action::Transact => self.transact(random),
                Action::MoveLeader => self.move_leader(random),
                Action::Reassign => self.reassign(random, self.partition(random)),
                Action::HoldReplication => {
                    self.fault(&[(FaultKind::HoldFetch, 1)], random, self.partition(random))
                }
                Action::Fault => self.fault(&root.faults, random, self.partition(random)),
                Action::ControllerFault => self.fault(&root.controller_faults, random, root.focus),
                Action::HitLatestNode => self.observer.last_node.and_then(|node| self.hit(node, random)),
                Action::Intercept => match &self.observer.recent[..] {
                    [] => None,
                    recent => Some(self.intercept(random.of(recent), random)),
                },
                Action::DeleteRecords => self.delete_records(random, self.partition(random)),
                Action::Rewind => Some(self.rewind_steps()),
                Action::SeekToEnd => Some(self.seek_to_end(random, self.partition(random))),
                Action::Resubscribe => self.resubscribe(random),
                Action::Wait => Some(Vec::new()),
                Action::PastReturns => self.past_returns(random),
            };
            if let Some(mut steps) = steps {
                network::vary_cuts(steps.iter_mut().map(|(_, step)| step), &random.fork());
                let has_own_timing = matches!(action, Action::SeekToEnd | Action::PastReturns);
                let length = steps.iter().map(|(after, _)| *after).max().unwrap_or_default();
                self.start(self.adapted(steps), !has_own_timing && random.in_ten(7));
                // Further actions at once would mostly keep the episode from reaching its end.
                if action == Action::PastReturns {
                    self.advance(self.now() + Micros(length.0 * random.between(5, 10) / 10), usize::MAX);
                }
                break;
            }
        }
        self.wait(random);
    }

    /// Holds or drops a message that is about to be sent, and waits until it has been sent. Sometimes the connection
    /// then breaks, so that the request fails before its timeout.
    pub fn intercept_next(&mut self, message: Message, random: &Random) {
        let steps = self.intercept(message, random);
        self.start(steps, random.in_ten(8));
        self.advance(self.now() + Micros(2), usize::MAX);
        if random.one_in(4) && self.injects(FaultKind::Reset) {
            let reset = Fault::reset(&self.role(message.client), &self.role(message.server));
            self.start(lasting(reset, random), false);
        }
    }

    /// Returns the weight of each kind of action in the current state.
    fn possible_actions(&self, draws: &Draws) -> Vec<(Action, u32)> {
        let root = self.root;
        let only_if = |condition: bool, weight: u32| if condition { weight } else { 0 };
        let has_applications = !root.shape.members.is_empty() || !root.shape.transactional.is_empty();
        let mut actions = vec![
            (Action::Write, if has_applications { 8 } else { 20 }),
            (Action::Transact, only_if(!root.shape.transactional.is_empty(), 40)),
            (Action::End, only_if(!self.open.is_empty(), 12 + 4 * self.open.len() as u32)),
            (Action::MoveLeader, if has_applications { 8 } else { 16 }),
            (
                Action::HoldReplication,
                only_if(root.allows(FaultKind::HoldFetch), if has_applications { 2 } else { 10 }),
            ),
            (Action::Reassign, only_if(root.allows(FaultKind::Reassign), 4)),
            (Action::Fault, 16),
            (Action::ControllerFault, only_if(!root.controller_faults.is_empty(), 4)),
            (Action::HitLatestNode, 12),
            (Action::Intercept, 8),
            (Action::DeleteRecords, only_if(root.allows(FaultKind::DeleteRecords), 3)),
            (Action::Rewind, only_if(root.is_generated, 1)),
            (Action::Wait, 4),
            (Action::SeekToEnd, only_if(root.is_generated && root.shape.second_consumer, 4)),
            (Action::Resubscribe, only_if(!root.shape.members.is_empty(), 6)),
            (Action::PastReturns, only_if(root.has_cast(), 12)),
        ];
        // Swarm testing: a run has mostly the same few kinds of action, which are chosen with its root. Some trials
        // choose anew.
        let own = draws.stream("swarm of trial");
        let swarm = if own.one_in(3) { own } else { root.swarm() };
        for (action, weight) in &mut actions {
            let preference = swarm.of(&[0, 2, 4, 12]);
            *weight *= match (self.last_action, *action) {
                (Some(Action::Write), Action::Write) => 1,
                // A new leader matters once it has written, and a write matters if the leader changes before it is
                // replicated.
                (Some(Action::MoveLeader | Action::HoldReplication), Action::Write) => 12,
                (Some(Action::Write), Action::MoveLeader) => 8,
                (_, Action::Write | Action::Transact | Action::End | Action::PastReturns) => 4,
                _ => preference,
            };
        }
        actions
    }

    /// Waits for some protocol events, for a short time, or for longer than a timeout.
    fn wait(&mut self, random: &Random) {
        let shape = &self.root.shape;
        let timeout =
            random.of(&[shape.session, shape.session, shape.lag, shape.request.unwrap_or(shape.socket)]);
        let (longest, events) = match random.up_to(19) {
            0..4 => (timeout + millis(1_000), random.between(1, 4) as usize),
            4..7 => (millis(2_000), random.between(5, 30) as usize),
            7..8 => (millis(random.between(1, 20)), usize::MAX),
            8..13 => (millis(random.between(30, 200)), usize::MAX),
            13..17 => (millis(random.between(520, 1_200)), usize::MAX),
            17..18 => (millis(random.between(1_200, 4_000)), usize::MAX),
            _ => (timeout + millis(random.between(100, 1_500)), usize::MAX),
        };
        self.advance(self.now() + longest, events);
    }

    /// Adapts steps to a KRaft cluster.
    fn adapted(&self, planned: Vec<Planned>) -> Vec<Planned> {
        if self.world().nodes.has_zookeeper() {
            return planned;
        }
        let adapt = |(after, step): Planned| {
            let mut steps = vec![step];
            quorum::adapt_steps(&mut steps, self.root.era());
            Some((after, steps.pop()?))
        };
        planned.into_iter().filter_map(adapt).collect()
    }

    /// Chooses a partition, as an index into the root's list.
    pub(super) fn partition(&self, random: &Random) -> usize {
        if random.one_in(8) { random.index_in(&self.root.shape.partitions) } else { self.root.focus }
    }

    fn role(&self, node: NodeId) -> Role {
        Role::Node(self.world().nodes.name(node).to_owned())
    }

    /// Forces a leader election at once, by fencing or killing the leader or by a preferred election. The partition is
    /// the one that most actions of this run target, or one of `__consumer_offsets` or `__transaction_state`.
    fn move_leader(&mut self, random: &Random) -> Steps {
        let (root, world) = (self.root, self.world());
        let internal: Vec<TopicPartition> =
            world.checks.history.partitions().filter(|of| is_internal(of.topic.name())).collect();
        let of = match !internal.is_empty() && random.in_ten(6) {
            true => random.of(&internal),
            false => root.shape.partitions[root.focus].0,
        };
        let state = world.checks.history.get(of)?.state.as_ref()?;
        let leader = self.role(world.nodes.broker_node(state.leader)?);
        let kind = random.weighed(&[
            (FaultKind::ExpireSession, 3),
            (FaultKind::Kill, 3),
            (FaultKind::ElectPreferred, 4),
        ]);
        let steps = match kind {
            FaultKind::ExpireSession => lasting(Fault::fence(&leader), random),
            FaultKind::Kill => lasting(Fault::kill_and_fence(&leader), random),
            _ => {
                let mut replicas: Vec<i32> =
                    world.nodes.control_plane().assignment(of).iter().map(|id| id.0).collect();
                let others: Vec<i32> =
                    state.isr.iter().filter(|id| **id != state.leader).map(|id| id.0).collect();
                let next = (!others.is_empty()).then(|| random.of(&others))?;
                let is_preferred = replicas.first() == Some(&next);
                replicas.shared_sort_by_key(|id| *id != next);
                let mut steps = vec![preferred_election(of)];
                if !is_preferred {
                    steps = vec![
                        reassignment(of, replicas),
                        when_after(has_leader(of), PATIENCE, millis(60), steps),
                    ];
                }
                vec![at_once(once_led(of, steps))]
            }
        };
        self.injects(kind).then_some(steps)
    }

    /// Adds, removes or replaces one replica. Unlike a blind plan, this also reassigns a partition without a leader.
    fn reassign(&mut self, random: &Random, partition: usize) -> Steps {
        let (shape, world) = (&self.root.shape, self.world());
        let of = shape.partitions[partition].0;
        let mut replicas: Vec<i32> =
            world.nodes.control_plane().assignment(of).iter().map(|id| id.0).collect();
        let others = shape.brokers_besides(&replicas);
        let adds = !others.is_empty() && (replicas.len() == 1 || random.in_ten(6));
        if !replicas.is_empty() && (!adds || random.one_in(3)) {
            replicas.remove(random.index_in(&replicas));
        }
        replicas.extend(adds.then(|| random.of(&others)));
        let reassign = (!replicas.is_empty()).then(|| reassignment(of, replicas))?;
        let step = when(has_controller(), PATIENCE, vec![reassign]);
        self.injects(FaultKind::Reassign).then(|| vec![at_once(step)])
    }

    /// Returns whether the profile allows a kind of fault, and if so counts it as injected.
    pub(super) fn injects(&mut self, kind: FaultKind) -> bool {
        let is_allowed = self.root.allows(kind);
        self.faults.extend(is_allowed.then_some(kind));
        is_allowed
    }

    /// Returns the limit on further machines that may lose data, given the run's past and future steps.
    fn budget(&self) -> Budget {
        let all = self.done.iter().chain(&self.due).chain(self.open.iter().flatten());
        let damaged = damaged(all.map(|timed| &*timed.step));
        let mut budget = Budget::of(&self.root.shape, self.root.may_exceed_guarantee);
        budget.spend(&damaged, &self.root.shape, &self.controller_names());
        budget
    }

    fn controller_names(&self) -> Vec<String> {
        self.root.validated.scenario().cluster.controller_names()
    }

    /// Generates a fault as a blind plan does.
    fn fault(&mut self, kinds: &[(FaultKind, u32)], random: &Random, partition: usize) -> Steps {
        let kind = random.weighed(kinds);
        let about = About { focus: Some(partition), victim: None };
        let has_quorum = !self.world().nodes.has_zookeeper();
        let controllers = if has_quorum { self.controller_names() } else { Vec::new() };
        let mut budget = self.budget();
        let root = self.root;
        let mut builder = FaultBuilder::new(&root.shape, random, self.new_name(), about, &mut budget);
        builder.controllers = &controllers;
        builder.make(kind);
        (!builder.planned.is_empty() && self.injects(kind)).then_some(builder.planned)
    }

    /// Stops a node or interrupts its connections.
    fn hit(&mut self, node: NodeId, random: &Random) -> Steps {
        let slot = self.world().nodes.slot(node);
        let shape = &self.root.shape;
        let name = slot.name.to_string();
        let role = self.role(node);
        let peer = self.latest_peer(node);
        let kill = Some(Fault::kill(&role));
        let pause = Some(Fault::pause(&role));
        let reset = peer.as_ref().map(|peer| Fault::reset(&role, peer));
        let cut = |peer: Role| Fault::cut(vec![role.clone()], vec![peer], false);
        let mut faults = match &*slot.process {
            _ if slot.status == Status::Down => return None,
            Process::Broker(broker) => vec![
                (FaultKind::Kill, kill),
                (FaultKind::Kill, Some(Fault::kill_and_fence(&role))),
                (FaultKind::Pause, pause),
                (FaultKind::ExpireSession, Some(Fault::fence(&role))),
                (
                    FaultKind::PowerOff,
                    Fault::power_off(broker.id().0, SurvivesWord::Nothing, &mut self.budget()),
                ),
                (FaultKind::CutFromZooKeeper, Some(cut(control_plane()))),
                (FaultKind::Cut, peer.map(cut)),
                (FaultKind::Reset, reset),
            ],
            Process::Controller(_) => {
                vec![(FaultKind::ControllerDies, kill), (FaultKind::ControllerStandsStill, pause)]
            }
            Process::Producer(_) if shape.producers.iter().any(|(own, _)| *own == name) => {
                let mut crash = Fault::kill(&role);
                crash.end.extend(shape.transactional.contains(&name).then(|| Step::Init(by(&name))));
                vec![
                    (FaultKind::ProducerDies, Some(crash)),
                    (FaultKind::Pause, pause),
                    (FaultKind::Reset, reset),
                ]
            }
            Process::Consumer(_) if shape.members.iter().any(|(own, _)| *own == name) => vec![
                (FaultKind::MemberDies, kill),
                (FaultKind::MemberStopsPolling, Some(Fault::stop_polling(&name))),
                (FaultKind::ClientLinkFails, reset),
            ],
            Process::Consumer(_) => vec![(FaultKind::Pause, pause), (FaultKind::Reset, reset)],
            _ => return None,
        };
        faults.retain(|(kind, fault)| fault.is_some() && self.root.allows(*kind));
        let (kind, fault) = (!faults.is_empty()).then(|| random.of(&faults))?;
        self.injects(kind).then_some(lasting(fault?, random))
    }

    /// Returns the node at the other end of the latest message from or to `node`.
    fn latest_peer(&self, node: NodeId) -> Option<Role> {
        let ends = self.observer.recent.iter().rev().map(|message| [message.client, message.server]);
        let peer = ends.filter(|ends| ends.contains(&node)).flatten().find(|end| *end != node)?;
        Some(self.role(peer))
    }

    /// Holds the next messages like `message`, or drops one if the profile breaks connections.
    fn intercept(&mut self, message: Message, random: &Random) -> Vec<Planned> {
        let name = Some(self.new_name());
        let messages = Messages {
            api: (message.api != ApiKey::ZooKeeper).then(|| message.api.name().to_owned()),
            from: Some(self.role(message.client)),
            to: Some(self.role(message.server)),
            response: message.is_response,
            count: random.in_ten(7).then_some(1),
            name,
        };
        if random.one_in(4) && self.injects(FaultKind::Reset) {
            lasting(Fault::lose(Messages { count: Some(1), ..messages }), random)
        } else {
            lasting(Fault::hold(messages), random)
        }
    }

    fn past_returns(&mut self, random: &Random) -> Steps {
        let root = self.root;
        let mut cast = root.cast()?;
        cast.follow(self.world());
        let mut budget = self.budget();
        let mut script =
            Script::new(&cast, root.profile, random, FIRST_EPISODE + self.new_number(), &mut budget);
        script.let_the_past_return();
        let mut steps = Vec::new();
        script.append_to(&mut steps, Micros::ZERO);
        Some(steps)
    }

    fn delete_records(&mut self, random: &Random, partition: usize) -> Steps {
        let of = self.root.shape.partitions[partition].0;
        let log = self.world().checks.history.get(of)?;
        let (start, end) = (log.deleted.0, log.committed_end().0);
        let before = (start < end).then(|| (end - random.of(&[0, 0, 1, 2, 5])).max(start + 1))?;
        self.injects(FaultKind::DeleteRecords)
            .then(|| vec![at_once(once_led(of, vec![record_deletion(of, before)]))])
    }
}

pub(super) fn at_once(step: Step) -> Planned {
    (Micros::ZERO, step)
}

/// Returns the steps of a fault that starts at once, and chooses how long it lasts.
pub(super) fn lasting(fault: Fault, random: &Random) -> Vec<Planned> {
    fault.between(Micros::ZERO, millis(random.of(&DURATIONS)))
}
