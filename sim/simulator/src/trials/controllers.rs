//! The KRaft controllers of a plan: their number, their snapshots, the times of their faults, and their recovery.

use super::draft::Draft;
use super::draw::Random;
use super::profile::Profile;
use super::random_faults::builder::{About, FaultBuilder};
use super::random_faults::fault::Fault;
use super::shape::{Shape, control_plane, node, set_default};
use super::steps::{heal_links, restore_link_speed};
use crate::language::grammar::cluster::{Cluster, Controllers};
use crate::language::grammar::step::Step;

/// Chooses the number and the snapshots of the controllers, and adds their faults to a plan.
pub(super) fn add(plan: &mut Draft<'_>, random: &Random, has_own_cluster: bool) {
    // Most events of an idle cluster replicate the metadata log, so episodes mostly have one quiet controller.
    let is_about_quorum = plan.profile == Profile::Quorum;
    if plan.episodes.is_some() && !is_about_quorum && random.in_ten(9) {
        plan.cluster.controllers = Some(Controllers::numbered(1));
    }
    if plan.episodes.is_some() && random.in_ten(if is_about_quorum { 7 } else { 9 }) {
        plan.cluster.settings.replace("metadata.max.idle.interval.ms", 0);
    }
    if plan.has_general_faults() {
        add_faults(plan, random);
    }
    // By default a controller takes a snapshot once an hour.
    if !has_own_cluster && random.one_in(3) {
        let between = random.of(&[1_000, 3_000, 10_000]);
        set_default(&mut plan.cluster.settings, "metadata.log.max.record.bytes.between.snapshots", between);
        if random.one_in(2) {
            set_default(&mut plan.cluster.settings, "metadata.max.retention.bytes", 2 * between);
        }
    }
}

fn add_faults(plan: &mut Draft<'_>, random: &Random) {
    if plan.cluster.controllers.is_none() {
        let number = random.weighed(&[(None, 8), (Some(1), 1), (Some(5), 1)]);
        plan.cluster.controllers = number.map(Controllers::numbered);
    }
    let count = match plan.profile {
        Profile::Quorum => random.between(2, 7),
        Profile::Groups | Profile::Clients | Profile::Transactions => random.weighed(&[(0, 5), (1, 2)]),
        _ => random.weighed(&[(0, 3), (1, 3), (2, 2), (4, 1)]),
    };
    let names = plan.cluster.controller_names();
    for number in 1..=count {
        let kind = random.weighed(&plan.profile.controller_kinds());
        let at = plan.moment(random);
        let mut fault =
            FaultBuilder::new(&plan.shape, random, format!("q{number}"), About::ANY, &mut plan.budget);
        fault.controllers = &names;
        fault.make(kind);
        if !fault.planned.is_empty() {
            plan.kinds.insert(kind);
            plan.planned.extend(fault.starting_at(at));
        }
    }
}

/// Returns the steps that heal all controller faults, so that controllers run and reach each other and all brokers.
pub(super) fn heal(cluster: &Cluster, shape: &Shape) -> Vec<Step> {
    let mut last = vec![
        heal_links(vec![control_plane()], shape.servers()),
        restore_link_speed(vec![control_plane()], shape.servers()),
    ];
    for name in cluster.controller_names() {
        let controller = node(&name);
        last.extend(Fault::slow_cpu(&controller, 1).end);
        last.extend(Fault::slow_disk(&controller, 1).end);
        last.extend([Step::Resume(controller.clone()), Step::restart(controller)]);
    }
    last
}
