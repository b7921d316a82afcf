//! How long a service may make no progress.

use super::service::ServicePlan;
use crate::host::Clock;
use kafka::time::Micros;
use simulator::base::real_programs::client_timeouts::ClientTimeouts;

/// The longest default timeout of a client: `max.poll.interval.ms`, `metadata.max.age.ms`, and Connect's
/// `scheduled.rebalance.max.delay.ms`.
const LONGEST_DEFAULT_TIMEOUT: Micros = Micros(300_000_000);

/// The time that a service has to go on after a timeout has ended its wait.
const AFTER_TIMEOUT: Micros = Micros(60_000_000);

/// The longest timeout of a client that is awaited. Kafka Streams once asked for 24 days.
const LONGEST_TIMEOUT: Micros = Micros(1_800_000_000);

/// Returns how long a service may make no progress before it counts as stuck.
pub(crate) fn longest_stall(service: &ServicePlan, timeouts: &ClientTimeouts, clock: Clock) -> Micros {
    // In real time the user would have to wait for the timeouts.
    if service.has_deadline || clock == Clock::Real {
        return service.catch_up;
    }
    let longest = timeouts.session.max(timeouts.rebalance).max(timeouts.transaction);
    longest.clamp(LONGEST_DEFAULT_TIMEOUT, LONGEST_TIMEOUT) + AFTER_TIMEOUT
}
