//! How long the harness waits for a service before it gives up.

use crate::harness::history::Ending;
use crate::harness::plan::ServicePlan;
use crate::host::{Clock, Host};
use kafka::time::{Micros, Time};
use simulator::base::programs::client_timeouts::ClientTimeouts;
use simulator::base::programs::incident::{Incident, What};
use simulator::base::programs::instance::{Exit, InstanceId};
use std::collections::BTreeMap;
use std::time::Duration;

/// The longest default timeout of a client: `max.poll.interval.ms`, `metadata.max.age.ms`, and Connect's
/// `scheduled.rebalance.max.delay.ms`.
const LONGEST_DEFAULT_TIMEOUT: Micros = Micros(300_000_000);

/// The time that a service has to go on after a timeout has ended its wait.
const AFTER_TIMEOUT: Micros = Micros(60_000_000);

/// The longest timeout of a client that is awaited. Kafka Streams once asked for 24 days.
const LONGEST_TIMEOUT: Micros = Micros(1_800_000_000);

/// How long a test may wait without any timeout, and how long it may run. In virtual time it would otherwise keep a
/// processor busy forever.
const LONGEST_STUCK: Duration = Duration::from_secs(3600);
const LONGEST_TEST: Duration = Duration::from_secs(25 * 3600);

/// The crashes of one instance, without a fault and without progress, after which the service is given up.
pub(super) const CRASHES_IN_A_ROW: u32 = 5;

/// Returns how long a service may make no progress before it counts as stuck.
pub(crate) fn longest_stall(service: &ServicePlan, timeouts: &ClientTimeouts, clock: Clock) -> Micros {
    // In real time the user would have to wait for the timeouts.
    if service.has_deadline || clock == Clock::Real {
        return service.catch_up;
    }
    let longest = timeouts.session.max(timeouts.rebalance).max(timeouts.transaction);
    longest.clamp(LONGEST_DEFAULT_TIMEOUT, LONGEST_TIMEOUT) + AFTER_TIMEOUT
}

/// Returns why a test is given up, if it is. While `calls` of the control API are open, it may be waiting for those.
pub(crate) fn endless(host: &dyn Host, calls: usize) -> Option<Ending> {
    if host.clock() == Clock::Real {
        return None;
    }
    let is_stuck = calls == 0 && host.stuck_since().is_some_and(|since| host.now() >= since + LONGEST_STUCK);
    (is_stuck || host.now() >= LONGEST_TEST).then_some(Ending::Endless { is_stuck })
}

/// Returns the instance with the most exits since `since` among those that `counts`, with their number.
pub(super) fn most_exits(
    incidents: &[Incident],
    since: Time,
    counts: fn(Exit) -> bool,
) -> Option<(InstanceId, u32)> {
    let mut exits = BTreeMap::new();
    for incident in incidents.iter().rev().take_while(|incident| incident.at >= since) {
        if let (What::Exited(exit), Some(instance)) = (&incident.what, incident.instance) {
            *exits.entry(instance).or_insert(0) += u32::from(counts(*exit));
        }
    }
    exits.into_iter().max_by_key(|(instance, exits)| (*exits, std::cmp::Reverse(*instance)))
}

pub(super) fn kept_crashing(incidents: &[Incident], since: Time, least: u32) -> Option<Ending> {
    let (instance, crashes) = most_exits(incidents, since, |exit| !exit.is_success())?;
    (crashes >= least).then_some(Ending::KeptCrashing { instance, crashes })
}
