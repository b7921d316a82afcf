//! The final phase of a generated scenario, which ends all injected faults and checks that the cluster recovers.
//! Liveness properties are checked only in this phase. Safety properties are checked throughout the run.
//!
//! 1. All faults end. Held messages are released and paused processes resume. Links, disks and CPUs return to normal.
//!    An outage of DNS runs out.
//! 2. The brokers that are down are restarted. One random broker may be left out.
//! 3. The cluster gets time to recover. Sessions expire, followers leave and rejoin the ISR, and producers get
//!    responses or give up. TCP retransmits, cached addresses expire, and pending connection attempts end.
//! 4. The [`LIVENESS`] properties check that the cluster has recovered. A partition is exempt if it has a valid reason
//!    not to recover: see [`crate::checkers::properties::excuse`].

use super::draw::Draws;
use super::random_faults::fault::Fault;
use super::shape::{METADATA_AGE, READER, REQUEST_TIMEOUT, Shape, node};
use super::steps::{disk, heal_links, includes, restore_link_speed};
use super::{groups, network, transactions};
use crate::language::grammar::cluster::Cluster;
use crate::language::grammar::step::{Fault as DiskFault, Step, bare_steps};
use crate::language::grammar::words::{Role, Span};
use kafka::time::Micros;

/// The liveness properties that are checked at the end of every generated scenario.
pub const LIVENESS: [&str; 6] = [
    "isr-refills",
    "high-watermark-arrives",
    "log-start-arrives",
    "leader-arrives",
    "sends-are-answered",
    "consumers-arrive",
];

/// The longest wait of a plan. An idle cluster has events too, so a much longer one would reach the limit on events.
pub const LONGEST_WAIT: Micros = Micros::from_millis(30 * 60_000);

/// Returns the liveness properties that are checked at the end of a generated scenario for this cluster.
pub fn liveness(shape: &Shape) -> Vec<String> {
    let of_groups = groups::LIVENESS.iter().filter(|_| !shape.members.is_empty());
    let of_transactions = transactions::LIVENESS.iter().filter(|_| !shape.transactional.is_empty());
    LIVENESS.iter().chain(of_groups).chain(of_transactions).map(|name| (*name).to_owned()).collect()
}

/// Returns the final steps of a generated scenario, which heal the faults in `steps` and wait for the cluster to
/// recover.
pub fn final_steps(draws: &Draws, cluster: &Cluster, shape: &Shape, steps: &[Step]) -> Vec<Step> {
    let has = |is: fn(&Step) -> bool| steps.iter().any(|step| includes(step, is));
    let mut last = Vec::new();
    if has(|step| matches!(step, Step::Hold(_) | Step::Delay(_) | Step::Drop(_))) {
        last.push(Step::Release("all".to_owned()));
    }
    let peers: Vec<Role> =
        shape.servers().into_iter().chain(shape.clients().iter().map(|name| node(name))).collect();
    if has(|step| matches!(step, Step::Cut(_))) {
        last.push(heal_links(shape.broker_roles(), peers.clone()));
    }
    if has(|step| matches!(step, Step::SlowLink(_))) {
        last.push(restore_link_speed(shape.broker_roles(), peers));
    }
    for node in &shape.broker_roles() {
        if has(|step| matches!(step, Step::SlowCpu(_))) {
            last.extend(Fault::slow_cpu(node, 1).end);
        }
        if has(|step| matches!(step, Step::Disk(_))) {
            last.extend([disk(node, DiskFault::Repaired), disk(node, DiskFault::Slow(1))]);
        }
        last.push(Step::Resume(node.clone()));
    }
    last.push(Step::Resume(node(READER)));
    last.extend(wait_for_dns(cluster, steps));
    // A restarted broker exits at startup if ZooKeeper still has the ephemeral znode of its previous session. So
    // restart the brokers a second time, after that session has expired.
    let restarted = core(draws, shape);
    for wait in [Some(shape.session.0 + 1_000_000), None] {
        last.extend(restarted.iter().cloned().map(Step::restart));
        last.extend(wait.map(|micros| Step::RunFor(Span(Micros(micros)))));
    }
    last.extend(shape.producers.iter().map(|(name, _)| Step::restart(node(name))));
    last.extend(groups::heal(shape));
    last.extend(transactions::heal(shape));
    let waits =
        steps.iter().filter_map(|step| if let Step::RunFor(span) = step { Some(span.0) } else { None });
    let elapsed = waits.fold(shape.session, |sum, wait| sum + wait);
    let of_kafka = recovery_time(shape, has(|step| matches!(step, Step::Drop(_))));
    last.push(Step::RunFor(Span(network::aftermath(cluster, steps.iter(), elapsed) + of_kafka)));
    last
}

/// Returns whether the timeouts of a cluster allow a recovery that takes longer than [`LONGEST_WAIT`].
pub fn needs_longer_wait(shape: &Shape) -> bool {
    recovery_time(shape, true) > LONGEST_WAIT
}

/// Shortens each wait to [`LONGEST_WAIT`]. Returns whether any was longer, because of a timeout of the user's cluster.
pub fn shorten_waits(steps: &mut [Step]) -> bool {
    let mut has_shortened = false;
    for step in steps {
        if let Step::RunFor(Span(wait)) = step
            && *wait > LONGEST_WAIT
        {
            *wait = LONGEST_WAIT;
            has_shortened = true;
        }
    }
    has_shortened
}

/// Returns the step that waits until the outages of DNS in `steps` have ended, and no process remembers them. No step
/// ends an outage, and a broker that starts during one exits without ZooKeeper.
fn wait_for_dns(cluster: &Cluster, steps: &[Step]) -> Option<Step> {
    let span = |step: &Step| if let Step::DnsOutage(outage) = step { Some(outage.span.0) } else { None };
    let longest = bare_steps(steps).into_iter().filter_map(span).max()?;
    Some(Step::RunFor(Span(longest + cluster.network.addresses(&cluster.advertise).negative_cache)))
}

/// Returns the brokers to restart at the end of a generated scenario. Normally these are all brokers. If the cluster
/// has more than two, one random broker is left out in half of the trials.
fn core(draws: &Draws, shape: &Shape) -> Vec<Role> {
    let random = draws.stream("recovery");
    let mut brokers = shape.broker_roles();
    if brokers.len() > 2 && random.one_in(2) {
        brokers.remove(random.index_in(&brokers));
    }
    brokers
}

/// Returns how long the cluster gets to recover at the end of a generated scenario: twice its longest timeout, plus a
/// margin. `lost` says that the scenario drops messages, which adds one request timeout to the margin.
fn recovery_time(shape: &Shape, lost: bool) -> Micros {
    let longest = shape.session.max(shape.lag).max(shape.socket).max(METADATA_AGE);
    let missed = if lost { REQUEST_TIMEOUT } else { Micros::ZERO };
    let group = if shape.members.is_empty() { Micros::ZERO } else { groups::PATIENCE };
    let open = if shape.transactional.is_empty() { Micros::ZERO } else { transactions::PATIENCE };
    Micros(20_000_000 + 2 * longest.0 + missed.0 + group.0 + open.0)
}
