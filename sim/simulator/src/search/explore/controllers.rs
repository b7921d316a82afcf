//! Generates faults of KRaft controllers. A controller is killed, paused, partitioned or slowed down, or loses its
//! disk. A fault affects either one controller or a majority of them.
//!
//! These faults use their own random values, so the rest of a generated scenario does not depend on them.
//!
//! A quorum survives any power loss, because a voter flushes before it acknowledges. It survives disk loss only if a
//! majority of the controllers keep their disks. The faults therefore wipe the disks of a minority at most.

use super::draw::{Draw, Draws, Purpose};
use super::extensions::Draft;
use super::heal::restore_link_speed;
use super::profile::{FaultKind, Profile};
use super::settings::{Shape, broker};
use super::workload::Planned;
use crate::scenarios::cluster::{Cluster, Controllers};
use crate::scenarios::step::{
    Cut, DiskStep, Fault, Link, Messages, PowerOff, SkewClock, SlowCpu, SlowLink, Step, SurvivesWord,
};
use crate::scenarios::words::{Many, Role, Span};
use kafka::time::Micros;
use std::collections::BTreeSet;

/// The name of the liveness property that is checked at the end of a generated KRaft scenario: a controller is active,
/// and every broker has read all committed metadata.
const LIVENESS: &str = "metadata-arrives";

/// Chooses the number of KRaft controllers for a generated scenario (usually three), unless the cluster description
/// already specifies it.
fn count(draws: &Draws, cluster: &mut Cluster) {
    let draw = draws.about(Purpose::Controllers, 0);
    let count = draw.weighed(0, &[(None, 8), (Some(1), 1), (Some(5), 1)]);
    if let (None, Some(count)) = (&cluster.controllers, count) {
        cluster.controllers = Some(Controllers::numbered(count));
    }
}

/// The names of all controllers.
pub(super) fn names(cluster: &Cluster) -> Vec<String> {
    cluster.controller_names()
}

/// Chooses the number of controllers, and adds their faults to a plan.
pub(super) fn add(draws: &Draws, plan: &mut Draft<'_>) {
    count(draws, &mut plan.cluster);
    let Draft { profile, ref cluster, ref shape, ref moments, window, .. } = *plan;
    let draw = draws.about(Purpose::Controllers, 1);
    let count = match profile {
        Profile::Quorum => draw.between(0, 2, 7),
        Profile::Groups | Profile::Clients | Profile::Transactions => draw.weighed(0, &[(0, 5), (1, 2)]),
        _ => draw.weighed(0, &[(0, 3), (1, 3), (2, 2), (4, 1)]),
    };
    let names = names(cluster);
    let (kinds, mut replaced) = (profile.controller_kinds(), BTreeSet::new());
    for number in 0..count as u32 {
        let draw = draws.about(Purpose::ControllerFault, number);
        let kind = draw.weighed(0, &kinds);
        let at = match draw.in_ten(1, 6) {
            true => draw.of(2, moments).0 + draw.up_to(3, 2_000) * 1000,
            false => draw.up_to(3, window.0 / 1000) * 1000,
        };
        let steps = fault(kind, draw, format!("q{}", number + 1), (&names, shape), &mut replaced);
        if !steps.is_empty() {
            plan.kinds.insert(kind);
            plan.planned.extend(steps.into_iter().map(|(after, step)| (Micros(at) + after, step)));
        }
    }
}

/// Makes the final phase of a plan heal the faults of the controllers, and check that the quorum recovers.
pub(super) fn add_recovery(_: &Draws, plan: &mut Draft<'_>) {
    plan.repairs.extend(heal(&plan.cluster, &plan.shape));
    plan.liveness.push(LIVENESS.to_owned());
}

/// Generates one fault of the controllers `names`. Returns its steps, each with its delay from the start of the fault.
/// `name` names a `hold` step, and `replaced` has the controllers whose disks have been wiped.
pub(super) fn fault(
    kind: FaultKind,
    draw: Draw,
    name: String,
    (names, shape): (&[String], &Shape),
    replaced: &mut BTreeSet<String>,
) -> Vec<Planned> {
    let mut builder = ControllerFaultBuilder { draw, names, shape, name, steps: Vec::new() };
    builder.make(kind, replaced);
    builder.steps
}

/// Generates the scenario steps that inject one random fault into the KRaft controllers.
struct ControllerFaultBuilder<'a> {
    draw: Draw,
    names: &'a [String],
    shape: &'a Shape,
    /// If the fault holds back network messages, this is the name of the scenario step (`hold`) that does so.
    name: String,
    steps: Vec<Planned>,
}

/// Returns the node selector (`Role`) that matches all controllers, for use as one end of a network link.
pub(super) fn all() -> Role {
    Role::Node("zookeeper".to_owned())
}

impl ControllerFaultBuilder<'_> {
    fn now(&mut self, step: Step) {
        self.steps.push((Micros::ZERO, step));
    }

    fn later(&mut self, after: Micros, step: Step) {
        self.steps.push((after, step));
    }

    /// Chooses a random controller by name.
    fn named(&self, place: usize) -> Role {
        Role::Node(self.draw.of(place, self.names))
    }

    /// Chooses the KRaft controller that a fault is injected into: either the active controller or a random one.
    fn target_role(&self, place: usize) -> Role {
        if self.draw.one_in(place, 2) { Role::Controller } else { self.named(place + 1) }
    }

    /// Chooses the duration of a controller fault. The fault is either too short to be noticed, about as long as a
    /// quorum election, or long enough to affect brokers.
    fn lasts(&self, place: usize) -> Micros {
        let millis = match self.draw.up_to(place, 2) {
            0 => self.draw.between(place + 1, 20, 1_500),
            1 => self.draw.between(place + 1, 1_500, 5_000),
            _ => self.draw.between(place + 1, 4_000, 12_000),
        };
        Micros(millis * 1000)
    }

    fn recover_all(&mut self, after: Micros, with: fn(Role) -> Step) {
        for name in self.names {
            self.later(after, with(Role::Node(name.clone())));
        }
    }

    /// Chooses a random majority of the controllers.
    fn majority(&self, place: usize) -> Vec<Role> {
        let all = self.draw.shuffled(place, self.names);
        all.into_iter().take(self.names.len() / 2 + 1).map(Role::Node).collect()
    }

    fn make(&mut self, kind: FaultKind, replaced: &mut BTreeSet<String>) {
        let draw = self.draw;
        match kind {
            FaultKind::ControllerDies => {
                self.now(Step::Kill(self.target_role(4)));
                self.recover_all(self.lasts(6), Step::Restart);
            }
            FaultKind::ControllerStandsStill => {
                self.now(Step::Pause(self.target_role(4)));
                self.recover_all(self.lasts(6), Step::Resume);
            }
            FaultKind::ControllerIsCutOff => self.cut_off(),
            FaultKind::ControllerIsSlow => self.slow_down(),
            FaultKind::ControllerClock => {
                let node = self.named(4);
                let parts_per_million = draw.of(5, &[-500_000, -50_000, 50_000, 500_000]);
                self.now(Step::SkewClock(SkewClock { node: node.clone(), parts_per_million }));
                self.later(self.lasts(6), Step::SkewClock(SkewClock { node, parts_per_million: 0 }));
            }
            FaultKind::ControllerLosesPower => {
                let survives = draw.of(
                    5,
                    &[
                        SurvivesWord::Nothing,
                        SurvivesWord::SomePrefix,
                        SurvivesWord::AnySubset,
                        SurvivesWord::TornTail,
                    ],
                );
                let nodes = if draw.one_in(8, 3) { self.majority(9) } else { vec![self.named(4)] };
                nodes.into_iter().for_each(|node| self.now(Step::PowerOff(PowerOff { node, survives })));
                self.recover_all(self.lasts(6), Step::Restart);
            }
            FaultKind::ControllerLosesDisk => {
                let name = draw.of(4, self.names);
                let most = (self.names.len() - 1) / 2;
                if replaced.iter().filter(|other| **other != name).count() < most {
                    replaced.insert(name.clone());
                    let at = Role::Node(name);
                    self.now(Step::Kill(at.clone()));
                    self.now(Step::Disk(DiskStep { at: at.clone(), fault: Fault::Wipe }));
                    self.later(self.lasts(6), Step::Restart(at));
                }
            }
            FaultKind::QuorumIsLost => {
                let die = draw.one_in(5, 2);
                for node in self.majority(9) {
                    self.now(if die { Step::Kill(node) } else { Step::Pause(node) });
                }
                self.recover_all(self.lasts(6), if die { Step::Restart } else { Step::Resume });
            }
            FaultKind::LateToController => {
                let from = Some(Role::Node(broker(draw.up_to(4, u64::from(self.shape.brokers) - 1) as u32)));
                let apis = ["Fetch", "BrokerHeartbeat", "AlterPartition", "BrokerRegistration"];
                let to = Some(self.named(9));
                self.hold(draw.of(5, &apis), from, to);
            }
            FaultKind::LateInQuorum => {
                let apis = ["Fetch", "Vote", "BeginQuorumEpoch", "EndQuorumEpoch"];
                let (from, to) = (self.named(4), self.named(9));
                if from != to {
                    self.hold(draw.of(5, &apis), Some(from), Some(to));
                }
            }
            kind => unreachable!("{kind:?} is not a controller fault"),
        }
    }

    fn hold(&mut self, api: &str, from: Option<Role>, to: Option<Role>) {
        let (api, name) = (Some(api.to_owned()), Some(self.name.clone()));
        let response = self.draw.one_in(10, 2);
        self.now(Step::Hold(Messages { api, from, to, response, count: None, name }));
        self.later(self.lasts(6), Step::Release(self.name.clone()));
    }

    /// Partitions a controller from the other controllers, from brokers, or from both.
    fn cut_off(&mut self) {
        let brokers = self.shape.broker_names().into_iter().map(Role::Node);
        let mut others = match self.draw.up_to(8, 3) {
            0 => brokers.collect(),
            1 => vec![Role::Node(broker(self.draw.up_to(9, u64::from(self.shape.brokers) - 1) as u32))],
            2 => brokers.collect::<Vec<_>>(),
            _ => Vec::new(),
        };
        if others.is_empty() || self.draw.one_in(10, 2) {
            others.push(all());
        }
        let (mut from, mut to) = (Many(vec![self.target_role(4)]), Many(others));
        if self.draw.one_in(11, 3) {
            std::mem::swap(&mut from, &mut to);
        }
        self.now(Step::Cut(Cut { from, to, one_way: self.draw.one_in(12, 4) }));
        let brokers = self.shape.broker_names().into_iter().map(Role::Node);
        let to = Many(brokers.chain([all()]).collect());
        self.later(self.lasts(6), Step::Heal(Link { from: Many(vec![all()]), to }));
    }

    /// Slows down the CPU, the disk or the links of a controller.
    fn slow_down(&mut self) {
        let (node, draw) = (self.named(4), self.draw);
        let (slow, normal) = match draw.up_to(8, 2) {
            0 => {
                let slow = |factor| Step::SlowCpu(SlowCpu { node: node.clone(), factor });
                (slow(draw.of(9, &[10, 100, 1_000])), slow(1))
            }
            1 => {
                let slow = |factor| Step::Disk(DiskStep { at: node.clone(), fault: Fault::Slow(factor) });
                (slow(draw.of(9, &[10, 50, 200])), slow(1))
            }
            _ => {
                let (from, to) = (Many(vec![node]), Many(vec![all()]));
                let (latency, jitter) = (draw.of(9, &[50, 300, 1_000]), draw.of(10, &[1, 100, 1_000]));
                let span = |millis: u64| Some(Span(Micros(millis * 1000)));
                let link = SlowLink {
                    from: from.clone(),
                    to: to.clone(),
                    latency: span(latency),
                    jitter: span(jitter),
                    bandwidth: None,
                    one_way: draw.one_in(11, 2),
                };
                (Step::SlowLink(link), restore_link_speed(from, to))
            }
        };
        self.now(slow);
        self.later(self.lasts(6), normal);
    }
}

/// Returns the steps that heal all controller faults, so that controllers run and reach each other and all brokers.
pub(super) fn heal(cluster: &Cluster, shape: &Shape) -> Vec<Step> {
    let brokers = shape.broker_names().into_iter().map(Role::Node);
    let everybody = Many(brokers.chain([all()]).collect());
    let controllers = Many(vec![all()]);
    let mut last = vec![
        Step::Heal(Link { from: controllers.clone(), to: everybody.clone() }),
        restore_link_speed(controllers, everybody),
    ];
    for node in names(cluster).into_iter().map(Role::Node) {
        last.push(Step::SlowCpu(SlowCpu { node: node.clone(), factor: 1 }));
        last.push(Step::Disk(DiskStep { at: node.clone(), fault: Fault::Slow(1) }));
        last.push(Step::Resume(node.clone()));
        last.push(Step::Restart(node));
    }
    last
}
