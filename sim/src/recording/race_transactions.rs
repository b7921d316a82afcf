//! What a cluster leaves open while transactions go on: at which phase of a timer something happens, who is slow, and when somebody
//! looked.

use super::file::{Recording, Step};
use super::race::{Looked, PHASE, Race, Slow, leaves_aftermath};
use kafka::time::Micros;

/// So many phases are tried of whatever the brokers do by themselves.
const PHASES: u64 = 6;

/// The ways in which a step can go, the plain one first.
pub(super) fn of_step(step: &Step, recording: &Recording) -> Vec<Race> {
    let plain = Race::default();
    let mut all = vec![plain.clone()];
    all.extend([Looked::Later, Looked::Soon].map(|looked| Race { looked, ..plain.clone() }));
    if !step.operations.iter().any(|done| leaves_aftermath(&done.operation)) {
        return all;
    }
    let slow = recording.brokers.iter().map(|broker| Slow::Peers(*broker));
    all.extend(slow.map(|slow| Race { slow: Some(slow), ..plain.clone() }));
    all.extend((1..PHASES).map(|phase| Race { phase: Micros(phase * PHASE.0), ..plain.clone() }));
    // Who is the next controller, and who hears of an election late.
    let mut ways: Vec<fn(i32) -> Slow> = vec![Slow::Cpu];
    if recording.controllers.is_empty() {
        ways.push(Slow::ZooKeeperBut);
    }
    let slow = ways.iter().flat_map(|way| recording.brokers.iter().copied().map(way));
    all.extend(slow.map(|slow| Race { slow: Some(slow), ..plain.clone() }));
    all
}
