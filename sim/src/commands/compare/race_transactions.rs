//! Lists the timings that the simulator tries when it replays a recording of transactions on a real cluster. The
//! timings differ in when a step starts relative to periodic timers, which broker is slow, and when the cluster's state
//! is read.

use super::file::{Recording, Step};
use super::race::{PHASE, Race, ReadTime, Slow, has_delayed_effects};
use kafka::time::Micros;

/// The number of start delays to try when the simulator replays a step of a real cluster's recording. A delay shifts
/// the step relative to the brokers' periodic timers.
const PHASES: u64 = 6;

/// Returns the timings with which to simulate a step from a recording of transactions on a real cluster. The default
/// timing comes first. The simulator tries them in order until it matches the real cluster.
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
    // Try slowing down each broker in turn. A slow broker changes which broker becomes the controller, and which broker
    // learns of an election late.
    let mut ways: Vec<fn(i32) -> Slow> = vec![Slow::Cpu];
    if recording.controllers.is_empty() {
        ways.push(Slow::ZooKeeperBut);
    }
    let slow = ways.iter().flat_map(|way| recording.brokers.iter().copied().map(way));
    all.extend(slow.map(|slow| Race { slow: Some(slow), ..plain.clone() }));
    all
}
