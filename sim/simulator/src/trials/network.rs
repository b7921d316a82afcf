//! The network of a plan: what its cuts do with a packet, its faults of listeners and addresses, and the time that TCP
//! and DNS need after the last repair.

use super::draft::Draft;
use super::draw::Random;
use super::profile::Profile;
use super::random_faults::builder::{About, FaultBuilder};
use super::shape::{REQUEST_TIMEOUT, millis};
use crate::engine::net::SYSTEM_CONNECT_TIMEOUT;
use crate::engine::net::retransmission::LONGEST_TIMEOUT;
use crate::language::grammar::cluster::Cluster;
use crate::language::grammar::step::{Answer, HostWord, Step, each_step};
use crate::language::grammar::words::Span;
use kafka::time::Micros;

/// Adds faults of packets, listeners and addresses to some plans.
pub(super) fn add(plan: &mut Draft<'_>, random: &Random, has_own_cluster: bool) {
    let kinds = plan.profile.network_kinds(has_own_cluster);
    let rarity = if plan.profile == Profile::Network { 2 } else { 6 };
    if kinds.is_empty() || !plan.has_general_faults() || !random.one_in(rarity) {
        return;
    }
    let controllers = if plan.has_quorum() { plan.cluster.controller_names() } else { Vec::new() };
    for number in 1..=random.weighed(&[(1, 3), (2, 1)]) {
        let (kind, at) = (random.weighed(&kinds), plan.moment(random));
        let mut fault =
            FaultBuilder::new(&plan.shape, random, format!("n{number}"), About::ANY, &mut plan.budget);
        fault.controllers = &controllers;
        fault.make(kind);
        for (at, step) in fault.starting_at(at) {
            plan.at(at, step);
        }
        plan.kinds.insert(kind);
    }
    if plan.has_step(concerns_addresses) {
        vary_addresses(&mut plan.cluster, random);
    }
}

fn vary_addresses(cluster: &mut Cluster, random: &Random) {
    let span = |choices: &[(Option<u64>, u32)]| random.weighed(choices).map(|span| Span(millis(span)));
    let network = &mut cluster.network;
    network.dns.cache = span(&[(None, 2), (Some(1_000), 1), (Some(5_000), 1)]);
    network.dns.negative = span(&[(None, 1), (Some(1_000), 1)]);
    network.dns.delay = span(&[(None, 2), (Some(2_000), 1)]);
    network.vacant = random.weighed(&[(None, 2), (Some(Answer::Reset), 1), (Some(Answer::Unreachable), 1)]);
    let hosts = [(None, 4), (Some(HostWord::Stable), 1), (Some(HostWord::Address), 1)];
    cluster.advertise.clients = random.weighed(&hosts);
    cluster.advertise.brokers = random.weighed(&hosts);
    // The other nodes have a controller's host in their settings, so an address would be wrong for ever after a move.
    cluster.advertise.controllers = random.weighed(&hosts[..2]);
}

/// Returns whether a step changes where a host leads, or keeps a name from being resolved.
pub(super) fn concerns_addresses(step: &Step) -> bool {
    match step {
        Step::Restart(restart) => restart.address.is_some() || restart.ready_after.is_some(),
        Step::Advertise(_) | Step::DnsOutage(_) => true,
        _ => false,
    }
}

/// Chooses what each `cut` does with a packet. Most are silent. In one case of four all have a proxy, because several
/// known bugs need a message that arrives long after its sender has given up.
pub(super) fn vary_cuts<'a>(steps: impl Iterator<Item = &'a mut Step>, random: &Random) {
    let has_only_proxies = random.one_in(4);
    for step in steps {
        each_step(std::slice::from_mut(step), &mut |step| {
            let Step::Cut(cut) = step else { return };
            cut.proxy = has_only_proxies || random.one_in(10);
            if !cut.proxy {
                cut.answer =
                    random.weighed(&[(None, 7), (Some(Answer::Reset), 1), (Some(Answer::Unreachable), 1)]);
            }
        });
    }
}

/// Returns how long the network can still hold up a correct node after the last repair. `steps` have taken the time
/// `elapsed`.
pub(super) fn aftermath<'a>(
    cluster: &Cluster,
    steps: impl Iterator<Item = &'a Step>,
    elapsed: Micros,
) -> Micros {
    let of_step = |step: &Step| aftermath_of(step, cluster, elapsed);
    steps.map(of_step).max().unwrap_or_default()
}

fn aftermath_of(step: &Step, cluster: &Cluster, elapsed: Micros) -> Micros {
    // A timeout of TCP is never longer than the time for which the segment has already waited.
    let retransmission = elapsed.min(LONGEST_TIMEOUT);
    // An attempt that has begun with the last outdated address lasts until the operating system gives up.
    let reconnection = || {
        let spec = cluster.network.addresses(&cluster.advertise);
        spec.dns_delay + spec.cache + spec.negative_cache + SYSTEM_CONNECT_TIMEOUT
    };
    match step.bare() {
        Step::When(when) => aftermath(cluster, when.steps.iter(), elapsed),
        // The reset reaches only the end that has written, so the other one waits for its response.
        Step::Cut(cut) if cut.answer == Some(Answer::Reset) => REQUEST_TIMEOUT,
        Step::Cut(cut) if !cut.proxy => retransmission,
        Step::SlowLink(link) if link.loss.is_some() => retransmission,
        Step::PowerOff(_) => retransmission,
        Step::DnsOutage(outage) => outage.span.0 + reconnection(),
        step @ Step::Restart(restart) if concerns_addresses(step) => {
            restart.ready_after.map_or(Micros::ZERO, |span| span.0) + reconnection()
        }
        Step::Advertise(_) => reconnection(),
        _ => Micros::ZERO,
    }
}
