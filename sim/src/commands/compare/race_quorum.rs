//! Lists the timings and random seeds that the simulator tries when it replays a recording of a real KRaft cluster.
//! They decide:
//!
//! - which controller wins a quorum election;
//! - where the replicas of a new topic are placed;
//! - which follower rejoins first;
//! - when a fault happens relative to periodic timers.

use super::facts::About;
use super::file::{Recording, Step};
use super::operation::Operation;
use super::race::{PHASE, Pace, Race, RandomChoice, ReadTime, Slow};
use kafka::time::Micros;

/// The number of random seeds to try in order to reproduce a real cluster's KRaft quorum election or replica placement.
/// With three controllers, about half of the seeds elect the recorded leader, if that controller can win at all.
const DRAWS: u64 = 12;
/// The number of different start delays to try when a recorded step is replayed. Together the delays cover the broker
/// heartbeat interval of two seconds.
const PHASES: u64 = 8;
/// The start-up times to try when a recorded broker restart is replayed. A real broker's JVM takes a few seconds to
/// start.
const STARTUPS: [i64; 7] = [500, 1000, 1500, 2000, 2500, 3000, 3500];
/// Half of the interval at which the KRaft controller checks for expired broker sessions, given the default session
/// timeout.
const HALF_A_CHECK: Micros = Micros::from_millis(560);

/// Returns the timings with which to simulate a step that was recorded on a real KRaft cluster. The default timing
/// comes first. The simulator tries them in order until it matches the real cluster.
pub(super) fn of_step(step: &Step, recording: &Recording) -> Vec<Race> {
    let plain = Race::default();
    let operations = || step.operations.iter().map(|done| &done.operation);
    let names = |operation: &Operation| match operation {
        Operation::Kill(ids) | Operation::Pause(ids) | Operation::Shutdown(ids) | Operation::Resume(ids) => {
            ids.clone()
        }
        Operation::Restart { brokers, .. } => brokers.clone(),
        _ => Vec::new(),
    };
    let touched: Vec<i32> = operations().flat_map(names).collect();
    let mut paces = vec![plain.clone()];
    let before_last = step.operations.len().saturating_sub(1);
    if operations().take(before_last).any(may_be_awaited) {
        paces.extend([Pace::Other, Pace::Known].map(|pace| Race { pace, ..plain.clone() }));
    }
    let mut all = paces.clone();
    let is_placed = operations().any(|operation| {
        matches!(operation, Operation::Join { .. } | Operation::CreateTopic { assignment: Err(_), .. })
    });
    let elects = touched.iter().any(|id| recording.controllers.contains(id));
    let drawn = match (elects, is_placed) {
        (true, _) => Some(RandomChoice::Election(leader(step))),
        (false, true) => Some(RandomChoice::Placement),
        (false, false) => None,
    };
    if let Some(drawn) = drawn {
        let draws = (1..=DRAWS).flat_map(|draw| paces.iter().map(move |pace| (draw, pace)));
        all.extend(draws.map(|(draw, pace)| Race { draw: Some((draw, drawn)), ..pace.clone() }));
    }
    if operations().any(|operation| matches!(operation, Operation::Set(..))) {
        all.push(Race { read_time: ReadTime::AfterScan, ..plain.clone() });
    }
    if touched.is_empty() {
        return all;
    }
    all.push(Race { read_time: ReadTime::Later, ..plain.clone() });
    all.push(Race { read_time: ReadTime::Soon, ..plain.clone() });
    for pace in &paces {
        let slow = recording.brokers.iter().map(|broker| Slow::Peers(*broker));
        all.extend(slow.map(|slow| Race { slow: Some(slow), ..pace.clone() }));
        let phases = (1..PHASES).map(|phase| Micros(phase * PHASE.0));
        all.extend(phases.map(|phase| Race { phase, ..pace.clone() }));
    }
    // A restarted broker retries its registration until its old session expires. A retry may arrive before or after the
    // controller fences the old registration. The order depends on when the broker process started, and on when the
    // controller runs its periodic check for expired sessions.
    let is_broker = |id: &i32| recording.brokers.contains(id);
    if operations()
        .any(|done| matches!(done, Operation::Restart { brokers, .. } if brokers.iter().any(is_broker)))
    {
        for phase in [Micros::ZERO, HALF_A_CHECK] {
            all.extend(STARTUPS.map(|millis| Race {
                startup: Micros::from_millis(millis),
                phase,
                ..plain.clone()
            }));
        }
    }
    all
}

/// Returns whether the script that recorded the real cluster may have waited after `operation`. For example, after
/// killing a broker it may have waited for the cluster to react. The recording does not say whether it did.
pub(super) fn may_be_awaited(operation: &Operation) -> bool {
    matches!(
        operation,
        Operation::Kill(_)
            | Operation::Pause(_)
            | Operation::Resume(_)
            | Operation::Reassign(_)
            | Operation::ElectPreferred(_)
            | Operation::ElectUnclean(_)
            | Operation::Set(..)
    )
}

/// Returns the leader of the real cluster's KRaft quorum after a recorded step.
fn leader(step: &Step) -> Option<i32> {
    step.then.as_ref()?.facts.get(&About::ActiveController)?.parse().ok()
}
