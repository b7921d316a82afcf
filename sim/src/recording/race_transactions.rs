//! The races in a real cluster that runs transactions: timer phases, which broker is slow, and when the state was read.

use super::file::{Recording, Step};
use super::race::{PHASE, Race, ReadTime, Slow, has_delayed_effects};
use kafka::time::Micros;

/// The number of different delays that are tried before a recorded step is replayed. Each delay changes when the step
/// happens relative to the brokers' periodic timers.
const PHASES: u64 = 6;

/// Returns the timings to try when a recorded step is replayed, with the default timing first. The caller tries them in
/// order until the simulated cluster matches the real cluster.
pub(super) fn of_step(step: &Step, recording: &Recording) -> Vec<Race> {
    let plain = Race::default();
    let mut all = vec![plain.clone()];
    all.extend([ReadTime::Later, ReadTime::Soon].map(|read_time| Race { read_time, ..plain.clone() }));
    if !step.operations.iter().any(|done| has_delayed_effects(&done.operation)) {
        return all;
    }
    let slow = recording.brokers.iter().map(|broker| Slow::Peers(*broker));
    all.extend(slow.map(|slow| Race { slow: Some(slow), ..plain.clone() }));
    all.extend((1..PHASES).map(|phase| Race { phase: Micros(phase * PHASE.0), ..plain.clone() }));
    // Slowing down a broker decides which broker becomes the controller, and which broker learns of an election late.
    let mut ways: Vec<fn(i32) -> Slow> = vec![Slow::Cpu];
    if recording.controllers.is_empty() {
        ways.push(Slow::ZooKeeperBut);
    }
    let slow = ways.iter().flat_map(|way| recording.brokers.iter().copied().map(way));
    all.extend(slow.map(|slow| Race { slow: Some(slow), ..plain.clone() }));
    all
}
