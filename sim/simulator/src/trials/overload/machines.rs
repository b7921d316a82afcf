//! Generates the `machines` steps, which set the brokers' simulated hardware, for `trial explore --profile load`.
//!
//! A CPU, disk or network operation that has begun keeps its duration when the hardware changes. The lowest bandwidths
//! and the highest CPU costs are chosen so that such operations end long before the liveness properties are checked.

use crate::engine::load::MachineSpec;
use crate::language::grammar::step::{Machines, Step};
use crate::language::grammar::words::{Bandwidth, ByteSize, CpuTime, Many, Role, Span};
use crate::trials::draw::Random;
use crate::trials::random_faults::table::FaultKind;
use crate::trials::shape::millis;

/// The number of nanoseconds in a millisecond.
const MILLISECOND: u64 = 1_000_000;

/// Chooses the initial hardware of all brokers, which can serve the steady workload but not every traffic peak.
pub(super) fn small(random: &Random) -> MachineSpec {
    let mut machine = MachineSpec {
        cores: random.of(&[1, 1, 2, 4]),
        network: random.of(&[40_000, 200_000, 10_000_000]),
        disk: random.of(&[30_000, 200_000, 10_000_000]),
        seek: millis(random.of(&[1, 10])),
        page_cache: random.of(&[10_000, 50_000, 10_000_000]),
        ..MachineSpec::default()
    };
    let costs = &mut machine.costs;
    costs.produce_handler.request = random.of(&[1, 10, 40]) * MILLISECOND;
    costs.fetch_handler.request = random.of(&[1, 5]) * MILLISECOND;
    costs.connection = random.of(&[1, 20]) * MILLISECOND;
    machine
}

/// Returns `machine` with one resource that is too slow even for the steady workload, and the kind of that fault.
pub(super) fn degraded(machine: &MachineSpec, random: &Random) -> (FaultKind, MachineSpec) {
    let mut slow = machine.clone();
    let kind = match random.up_to(5) {
        0 => {
            slow.network = 8_000;
            FaultKind::SlowLink
        }
        1 | 2 => {
            (slow.disk, slow.page_cache) = (10_000, 2_000);
            slow.seek = millis(random.of(&[10, 300]));
            FaultKind::SlowDisk
        }
        _ => {
            let costs = &mut slow.costs;
            let cost = match random.up_to(5) {
                0 | 1 => &mut costs.produce_handler.request,
                2 => &mut costs.fetch_handler.request,
                3 => &mut costs.other_handler.request,
                4 => &mut costs.partition_change,
                _ => &mut costs.connection,
            };
            *cost = random.of(&[100, 400, 1_500]) * MILLISECOND;
            slow.cores = 1;
            FaultKind::SlowCpu
        }
    };
    (kind, slow)
}

/// Returns a step that sets the hardware of one broker, or of all brokers, to `machine`. The step sets every hardware
/// parameter that this module varies.
pub(super) fn step(of: Option<Role>, machine: &MachineSpec) -> Step {
    let mut step = Machines {
        of: of.map(|broker| Many(vec![broker])),
        cores: Some(machine.cores),
        network: Some(Bandwidth(machine.network)),
        disk: Some(Bandwidth(machine.disk)),
        seek: Some(Span(machine.seek)),
        page_cache: Some(ByteSize(machine.page_cache)),
        ..Machines::default()
    };
    let (costs, wanted) = (&mut *step.costs, &machine.costs);
    costs.produce_handler.request = Some(CpuTime(wanted.produce_handler.request));
    costs.fetch_handler.request = Some(CpuTime(wanted.fetch_handler.request));
    costs.other_handler.request = Some(CpuTime(wanted.other_handler.request));
    costs.connection = Some(CpuTime(wanted.connection));
    costs.partition_change = Some(CpuTime(wanted.partition_change));
    Step::Machines(step)
}

/// Returns the steps that restore the default hardware of all brokers, and wait for the operations that began on slower
/// hardware.
pub(crate) fn restore_machines() -> [Step; 2] {
    [step(None, &MachineSpec::default()), Step::RunFor(Span(millis(5_000)))]
}
