//! The profile `load`. It generates random scenarios in which brokers have small machines and few threads, and are
//! sometimes overloaded while faults happen.
//!
//! 1. [`settings`] gives brokers small thread pools, short queues and connection limits, and producers short timeouts.
//! 2. [`machines`] sets the CPU, disk and network capacity of the brokers, and lowers one of these for a while.
//! 3. [`faults`] adds traffic peaks, client quotas, throttled reassignments and changes of dynamic broker settings.
//! 4. The final phase restores the default machine, and removes quotas, throttles and dynamic connection limits.
//!    Liveness properties are therefore never violated only because the cluster is slow.
//!
//! This profile never limits the heap, and never sets `max.connections` too low for a healthy cluster. Such a
//! connection limit would also block the admin tool that must remove the limit.

mod faults;
mod machines;
mod settings;

pub(super) use machines::restore_machines;
pub(super) use settings::vary_cluster;

use super::draft::Draft;
use super::draw::Random;
use kafka::time::Micros;

/// Adds the broker hardware, the traffic peaks and the faults of the profile `load` to a plan.
pub(super) fn add(plan: &mut Draft<'_>, random: &Random) {
    let machine = machines::small(random);
    plan.planned.insert(0, (Micros::ZERO, machines::step(None, &machine)));
    faults::add(plan, random, &machine);
}
