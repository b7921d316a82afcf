//! The fault profile `load`. It generates random scenarios in which brokers have small machines and few threads, and
//! are sometimes overloaded while faults happen.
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

use super::draw::{Draw, Draws};
use super::extras::Plan;
use super::profile::FaultKind;
use super::settings::millis;
use kafka::time::Micros;
use std::collections::BTreeSet;

/// The parts of a generated overload scenario. Each part is generated from its own independent random values.
#[derive(Copy, Clone)]
enum Part {
    Plan,
    Brokers,
    Topic,
    Client,
    Machine,
    Peak,
    Fault,
}

impl Part {
    fn draw(self, draws: &Draws, ordinal: usize) -> Draw {
        draws.of_load(self as u16, ordinal as u32)
    }
}

/// The kinds of fault that the profile `load` injects, each with its relative frequency.
pub(super) const KINDS: [(FaultKind, u32); 14] = [
    (FaultKind::Kill, 6),
    (FaultKind::Pause, 4),
    (FaultKind::Shutdown, 6),
    (FaultKind::ExpireSession, 2),
    (FaultKind::MoveController, 1),
    (FaultKind::ElectPreferred, 4),
    (FaultKind::Reassign, 2),
    (FaultKind::Cut, 4),
    (FaultKind::CutOneWay, 2),
    (FaultKind::SlowLink, 1),
    (FaultKind::Reset, 2),
    (FaultKind::SlowCpu, 1),
    (FaultKind::PowerOff, 5),
    (FaultKind::SlowDisk, 1),
];

/// Returns whether the fault profile `load` injects this kind of fault only by changing a broker's hardware. Other
/// profiles inject these kinds by making CPU or disk operations up to 1,000 times slower. On the slow hardware of
/// `load`, such operations would outlast the run.
pub(super) fn changes_machine(kind: FaultKind) -> bool {
    matches!(kind, FaultKind::SlowCpu | FaultKind::SlowDisk)
}

/// Chooses the length of the period in which a generated scenario injects faults.
pub(super) fn window(draws: &Draws) -> Micros {
    millis(Part::Plan.draw(draws, 0).between(0, 10_000, 20_000))
}

/// Adds the broker hardware, the traffic peaks and the faults of `--profile load` to a generated scenario. Returns the
/// kinds of the added faults.
pub(super) fn add(draws: &Draws, plan: &mut Plan<'_>) -> BTreeSet<FaultKind> {
    let machine = machines::small(Part::Machine.draw(draws, 0));
    plan.planned.insert(0, (Micros::ZERO, machines::step(None, &machine)));
    faults::add(draws, plan, &machine)
}
