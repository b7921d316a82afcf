//! The random faults of KRaft controllers. Each affects one controller, or a majority of them.

use super::builder::FaultBuilder;
use super::fault::{Fault, SKEWS, SURVIVALS, Stop};
use crate::language::grammar::step::SlowLink;
use crate::language::grammar::words::Role;
use crate::trials::shape::{control_plane, millis, node};
use crate::trials::steps::{heal_links, slow_link};

pub(super) fn kill(fault: &mut FaultBuilder<'_>) {
    let stop: Stop = if fault.random.one_in(4) { Fault::shut_down } else { Fault::kill };
    fault.inject_in_quorum(stop(&target(fault)).ended_on(&all(fault)));
}

pub(super) fn pause(fault: &mut FaultBuilder<'_>) {
    fault.inject_in_quorum(Fault::pause(&target(fault)).ended_on(&all(fault)));
}

/// Partitions a controller from the other controllers, from brokers, or from both.
pub(super) fn cut_off(fault: &mut FaultBuilder<'_>) {
    let random = fault.random;
    let mut others = match random.up_to(3) {
        0 | 2 => fault.shape.broker_roles(),
        1 => vec![fault.any_broker()],
        _ => Vec::new(),
    };
    if others.is_empty() || random.one_in(2) {
        others.push(control_plane());
    }
    let mut from = vec![target(fault)];
    if random.one_in(3) {
        std::mem::swap(&mut from, &mut others);
    }
    // Another controller may be active when the cut ends.
    let end = vec![heal_links(vec![control_plane()], fault.shape.servers())];
    fault.inject_in_quorum(Fault { end, ..Fault::cut(from, others, random.one_in(4)) });
}

/// Slows down the CPU, the disk or the links of a controller.
pub(super) fn slow_down(fault: &mut FaultBuilder<'_>) {
    let random = fault.random;
    let controller = any(fault);
    let slowness = match random.up_to(2) {
        0 => Fault::slow_cpu(&controller, random.of(&[10, 100, 1_000])),
        1 => Fault::slow_disk(&controller, random.of(&[10, 50, 200])),
        _ => {
            let jitter = Some(random.of(&[1, 100, 1_000]));
            let link =
                slow_link(vec![controller], vec![control_plane()], random.of(&[50, 300, 1_000]), jitter);
            let end = Fault::slow_down(link.clone()).end;
            Fault { end, ..Fault::slow_down(SlowLink { one_way: random.one_in(2), ..link }) }
        }
    };
    fault.inject_in_quorum(slowness);
}

pub(super) fn skew_clock(fault: &mut FaultBuilder<'_>) {
    fault.inject_in_quorum(Fault::skew_clock(&any(fault), fault.random.of(&SKEWS)));
}

pub(super) fn power_off(fault: &mut FaultBuilder<'_>) {
    let survives = fault.random.of(&SURVIVALS);
    let controllers = if fault.random.one_in(3) { majority(fault) } else { vec![any(fault)] };
    let failures = controllers.iter().map(|controller| Fault::lose_power(controller, survives));
    fault.inject_in_quorum(Fault::all(failures).ended_on(&all(fault)));
}

pub(super) fn replace_disk(fault: &mut FaultBuilder<'_>) {
    let name = fault.random.of(fault.controllers);
    if fault.budget.may_replace_disk(&name, fault.controllers.len()) {
        fault.inject_in_quorum(Fault::replace_disk(&node(&name)));
    }
}

pub(super) fn stop_majority(fault: &mut FaultBuilder<'_>) {
    let stop: Stop = if fault.random.one_in(2) { Fault::kill } else { Fault::pause };
    fault.inject_in_quorum(Fault::all(majority(fault).iter().map(stop)).ended_on(&all(fault)));
}

pub(super) fn hold_from_broker(fault: &mut FaultBuilder<'_>) {
    hold(fault, ["Fetch", "BrokerHeartbeat", "AlterPartition", "BrokerRegistration"], fault.any_broker());
}

pub(super) fn hold_from_voter(fault: &mut FaultBuilder<'_>) {
    hold(fault, ["Fetch", "Vote", "BeginQuorumEpoch", "EndQuorumEpoch"], any(fault));
}

/// Holds the requests of one of the APIs to a controller, or their responses.
fn hold(fault: &mut FaultBuilder<'_>, apis: [&str; 4], from: Role) {
    let to = any(fault);
    if from != to {
        let messages =
            fault.messages(Some(fault.random.of(&apis)), Some(from), Some(to), fault.random.one_in(2));
        fault.inject_in_quorum(Fault::hold(messages));
    }
}

fn all(fault: &FaultBuilder<'_>) -> Vec<Role> {
    fault.controllers.iter().map(|name| node(name)).collect()
}

fn any(fault: &FaultBuilder<'_>) -> Role {
    fault.random.of(&all(fault))
}

/// Chooses the active controller or any controller.
fn target(fault: &FaultBuilder<'_>) -> Role {
    if fault.random.one_in(2) { Role::Controller } else { any(fault) }
}

fn majority(fault: &FaultBuilder<'_>) -> Vec<Role> {
    let mut controllers = fault.random.shuffled(&all(fault));
    controllers.truncate(fault.controllers.len() / 2 + 1);
    controllers
}

impl FaultBuilder<'_> {
    /// Adds a fault that is too short to be noticed, about as long as an election, or long enough to affect brokers.
    fn inject_in_quorum(&mut self, fault: Fault) {
        let (least, most) = self.random.of(&[(20, 1_500), (1_500, 5_000), (4_000, 12_000)]);
        self.inject(fault, millis(self.random.between(least, most)));
    }
}
