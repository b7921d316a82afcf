//! Lists the timings that are tried for a step, until one gives the recorded outcome.

use super::facts::{self, About};
use super::file::{Recording, Step};
use super::operation::Operation;
use super::race::{PHASE, Pace, Race, ReadTime, Slow, has_delayed_effects};
use super::{race_quorum, race_transactions};
use kafka::time::Micros;

/// The number of different start delays to try for a step that was recorded on a real cluster. Starting the step later
/// shifts it relative to periodic timers such as heartbeats.
const PHASES: u64 = 8;

/// Returns the timings with which to simulate a step that was recorded on a real cluster. The default timing comes
/// first. The simulator tries them in order until it matches the real cluster.
pub(super) fn of_step(step: &Step, recording: &Recording) -> Vec<Race> {
    if recording.coordinators.is_some() {
        return race_transactions::of_step(step, recording);
    }
    if !recording.controllers.is_empty() {
        return race_quorum::of_step(step, recording);
    }
    let plain = Race::default();
    let mut all = vec![plain.clone()];
    let operations = || step.operations.iter().map(|done| &done.operation);
    if step.operations.is_empty() {
        // In a step without operations, the script that recorded the real cluster only waited, for an unknown time. Try
        // these in order:
        // 1. Wait until the cluster is stable.
        // 2. Do not wait.
        // 3. Wait for delayed effects such as session expiry.
        let read_time = [ReadTime::Stable, ReadTime::AtOnce, ReadTime::Later];
        return read_time.map(|read_time| Race { read_time, ..plain.clone() }).to_vec();
    }
    let is_fault = operations().any(has_delayed_effects);
    if operations().any(|operation| matches!(operation, Operation::Produce { .. })) {
        all.push(Race { same_client: true, ..plain.clone() });
        // If a broker is paused, also try a replay in which the reused producer refreshes its metadata before it sends.
        // That producer still has open connections, so its Metadata request may go to the paused broker.
        let paused = step.then.as_ref().and_then(|then| then.facts.get(&About::Paused));
        if paused.is_some_and(|paused| *paused != facts::list([])) {
            all.push(Race { same_client: true, refresh_is_due: true, ..plain.clone() });
        }
    }
    if step.operations.len() > 1 {
        all.push(Race { pace: Pace::Other, ..plain.clone() });
    }
    if !is_fault {
        all.push(Race { read_time: ReadTime::AtOnce, ..plain });
        return all;
    }
    let brokers = &recording.brokers;
    let leaving = operations().flat_map(|operation| match operation {
        Operation::Shutdown(brokers) => brokers.clone(),
        _ => Vec::new(),
    });
    all.extend(leaving.map(|broker| Race { slow: Some(Slow::Leave(broker)), ..plain.clone() }));
    // If the recorded step restarts several brokers together, try every order of starting them. The order decides which
    // broker becomes the controller, and in which order followers rejoin.
    let together = operations().filter_map(|operation| match operation {
        Operation::Restart { brokers, .. } if (2..=4).contains(&brokers.len()) => Some(brokers),
        _ => None,
    });
    for start_order in together.flat_map(|brokers| permutations(brokers)) {
        let in_turn = Race { start_order, ..plain.clone() };
        let late = in_turn.start_order.clone().into_iter().map(Slow::Peers);
        all.push(in_turn.clone());
        all.extend(late.map(|slow| Race { slow: Some(slow), ..in_turn.clone() }));
    }
    let slow = || {
        let but = recorded_controller(step, brokers).into_iter().map(Slow::ZooKeeperBut);
        let zookeeper = brokers.iter().map(|broker| Slow::ZooKeeper(*broker));
        let peers = brokers.iter().map(|broker| Slow::Peers(*broker));
        but.chain(zookeeper).chain(peers).chain(brokers.iter().map(|broker| Slow::Cpu(*broker)))
    };
    all.extend(slow().map(|slow| Race { slow: Some(slow), ..plain.clone() }));
    all.push(Race { read_time: ReadTime::Soon, ..plain.clone() });
    let phases = || (1..PHASES).map(|phase| Micros(phase * PHASE.0));
    all.extend(phases().map(|later| Race { later, ..plain.clone() }));
    if step.operations.len() > 1 {
        all.extend(phases().map(|later| Race { later, pace: Pace::Other, ..plain.clone() }));
    }
    if operations().any(|operation| matches!(operation, Operation::Pause(_))) {
        // The time at which a paused broker's ZooKeeper session expires depends on the broker's last heartbeat.
        // Therefore try pausing the broker at each point of the heartbeat interval.
        let heartbeats = PHASES..recording.heartbeat.0 / PHASE.0;
        all.extend(heartbeats.map(|phase| Race { later: Micros(phase * PHASE.0), ..plain.clone() }));
    }
    all.extend(phases().map(|later| Race { later, read_time: ReadTime::Soon, ..plain.clone() }));
    let both = slow().flat_map(|slow| phases().map(move |later| (slow, later)));
    all.extend(both.map(|(slow, later)| Race { slow: Some(slow), later, ..plain.clone() }));
    all
}

/// Returns the broker that was the controller of the real cluster after a step.
fn recorded_controller(step: &Step, brokers: &[i32]) -> Option<i32> {
    let shown = step.then.as_ref()?.facts.get(&About::Controller)?;
    shown.parse().ok().filter(|id| brokers.contains(id))
}

pub(super) fn permutations(of: &[i32]) -> Vec<Vec<i32>> {
    if of.is_empty() {
        return vec![Vec::new()];
    }
    let mut all = Vec::new();
    for (index, first) in of.iter().enumerate() {
        let rest: Vec<i32> =
            of.iter().enumerate().filter(|(other, _)| *other != index).map(|(_, id)| *id).collect();
        all.extend(permutations(&rest).into_iter().map(|tail| [vec![*first], tail].concat()));
    }
    all
}

/// Returns the timings to try when replaying the final shutdown of all brokers: stopping them in each order, stopping
/// them all at once, and slowing down network links.
pub(super) fn of_final_shutdown(running: &[i32]) -> Vec<Race> {
    let orders = match running.len() {
        0..=4 => permutations(running),
        _ => vec![running.to_vec(), running.iter().rev().copied().collect()],
    };
    let mut all: Vec<Race> =
        orders.into_iter().map(|stop_order| Race { stop_order, ..Race::default() }).collect();
    all.push(Race::default());
    let slow = running.iter().flat_map(|broker| [Slow::ZooKeeper(*broker), Slow::Peers(*broker)]);
    all.extend(slow.map(|slow| Race { slow: Some(slow), ..Race::default() }));
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn three_brokers_can_be_stopped_in_six_orders() {
        let all = of_final_shutdown(&[1, 2, 3]);
        assert_eq!(all.iter().filter(|race| race.stop_order.len() == 3).count(), 6);
        assert_eq!(
            all[0].in_words().as_deref(),
            Some("the brokers are stopped in this order: broker-1, broker-2, broker-3")
        );
        assert_eq!(Race::default().in_words(), None);
    }
}
