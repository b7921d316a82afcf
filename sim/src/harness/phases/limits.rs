//! How long the harness waits for a service before it gives up.

use crate::harness::backend::Activity;
use crate::harness::plan::{Quotas, ServicePlan};
use crate::harness::run_history::Ending;
use crate::host::{Clock, Host};
use kafka::collections::SortedMap;
use kafka::time::{Micros, Time};
use simulator::base::real_programs::incident::{Incident, What};
use simulator::base::real_programs::instance::{Exit, InstanceId};
use std::time::Duration;

/// How long a test may wait without any timeout, and how long it may run. In virtual time it would otherwise keep a
/// processor busy forever.
const LONGEST_STUCK: Duration = Duration::from_secs(3600);
const LONGEST_TEST: Duration = Duration::from_secs(25 * 3600);

/// The crashes of one instance, without a fault and without progress, after which the service is given up.
pub(super) const CRASHES_IN_A_ROW: u32 = 5;

/// How long after the feed a throttled service is still excused, so that a run ends even if a quota stays in place.
const LONGEST_THROTTLING: Micros = Micros(600_000_000);

/// Returns whether a fault throttles the service now. A quota that the user has set for good is no fault.
pub(super) fn is_throttled(service: &ServicePlan, activity: &Activity<'_>, now: Time) -> bool {
    service.quotas != Quotas::Lasting
        && now < activity.throttled_until
        && activity.feed_ends.is_some_and(|ends| now < ends + LONGEST_THROTTLING)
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
    let mut exits = SortedMap::new();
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
