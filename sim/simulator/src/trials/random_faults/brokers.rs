//! The random faults of brokers and their disks, and the commands of operators.

use super::builder::FaultBuilder;
use super::fault::{Fault, SKEWS};
use crate::language::grammar::condition::{Condition, ReplicaIs};
use crate::language::grammar::step::{Fault as DiskFault, Messages, Step, StepClock, SurvivesWord};
use crate::language::grammar::words::{Jump, Partition, Role};
use crate::trials::shape::{READER, broker_role, millis, node};
use crate::trials::steps::{
    PATIENCE, disk, has_controller, is_down, not, reassignment, record_deletion, topic_setting, when,
    when_after,
};
use kafka::time::Micros;

/// The longest time that a fault waits for a broker to stop or to rejoin the ISR.
const LONG_PATIENCE: Micros = Micros(20_000_000);

pub(super) fn kill(fault: &mut FaultBuilder<'_>) {
    fault.inject(Fault::kill(&fault.target_role()).ended_on(&fault.shape.broker_roles()), fault.away());
}

pub(super) fn pause(fault: &mut FaultBuilder<'_>) {
    let target = if fault.random.one_in(8) { node(READER) } else { fault.target_role() };
    fault.inject(Fault::pause(&target).ended_on(&fault.pausable()), fault.away());
}

/// Shuts a broker down. In half of the cases it restarts so soon that the rest of the cluster may not notice.
pub(super) fn shut_down(fault: &mut FaultBuilder<'_>) {
    let random = fault.random;
    let away = if random.one_in(2) { millis(random.between(1, 300)) } else { fault.away() };
    if !random.one_in(2) {
        let brokers = fault.shape.broker_roles();
        return shut_down_for(fault, &fault.target_role(), &brokers, away);
    }
    // The controller may receive the ControlledShutdown request after the broker has restarted.
    let broker = fault.replica_role();
    let request = fault.messages(Some("ControlledShutdown"), Some(broker.clone()), None, false);
    fault.start(Fault::hold(Messages { count: Some(1), ..request }));
    shut_down_for(fault, &broker, std::slice::from_ref(&broker), away);
    if random.one_in(3) {
        fault.later(fault.lasts(), Step::Release(fault.name.clone()));
    } else {
        let release = release_once_back(fault, &broker, fault.moment());
        fault.later(millis(1), when(is_down(&broker), LONG_PATIENCE, vec![release]));
    }
}

/// Shuts down `target`, which is one of the `candidates`. The time `away` counts from the end of the shutdown.
fn shut_down_for(fault: &mut FaultBuilder<'_>, target: &Role, candidates: &[Role], away: Micros) {
    let shutdown = Fault::shut_down(target).ended_on(&fault.shape.broker_roles());
    let has_stopped = Condition::Any(candidates.iter().map(is_down).collect());
    let end = vec![when_after(has_stopped, LONG_PATIENCE, away, shutdown.end)];
    fault.inject(Fault { start: shutdown.start, end }, millis(1));
}

/// Returns a step that releases the messages of the fault, some time after a broker has rejoined the ISR.
fn release_once_back(fault: &FaultBuilder<'_>, broker: &Role, delay: Micros) -> Step {
    let replica = ReplicaIs::any(broker.clone(), Partition(fault.partition));
    let is_in_isr = Condition::Replica(ReplicaIs { in_isr: Some(true), ..replica });
    let is_back = Condition::All(vec![Condition::Alive(broker.clone()), is_in_isr]);
    when_after(is_back, LONG_PATIENCE, delay, vec![Step::Release(fault.name.clone())])
}

pub(super) fn expire_session(fault: &mut FaultBuilder<'_>) {
    fault.start(Fault::expire_session(&fault.target_role()));
}

/// Forces a controller election by deleting the `/controller` znode. Sometimes the znode is deleted twice, and
/// sometimes the controller is paused first.
pub(super) fn move_controller(fault: &mut FaultBuilder<'_>) {
    let random = fault.random;
    let within = Micros(PATIENCE.0 / 4);
    let mut delete = vec![Step::DeleteZnode("/controller".to_owned())];
    if random.one_in(3) {
        let delay = millis(random.of(&[0, 0, 0, 1, 3, 10, 50, 400]));
        let again = when_after(has_controller(), within, delay, delete.clone());
        delete.push(when(not(has_controller()), within, vec![again]));
    }
    let mut at = Micros::ZERO;
    if random.one_in(2) {
        at = millis(random.between(5, 1_500));
        let pause = Fault::pause(&Role::Controller).ended_on(&fault.pausable());
        fault.inject(pause, at + millis(random.between(5, 1_500)));
    }
    fault.later(at, when(has_controller(), within, delete));
}

/// Elects the preferred leaders, usually after a reassignment that may give one partition another.
pub(super) fn elect_preferred(fault: &mut FaultBuilder<'_>) {
    let random = fault.random;
    let of = fault.partition;
    let mut after = Micros::ZERO;
    if !random.one_in(3) {
        fault.operate(after, of, reassignment(of, random.shuffled(fault.replicas)));
        fault.epochs = 2;
        after = millis(random.between(30, 600));
    }
    fault.operate(after, of, Step::ElectPreferred(fault.shape.all_partitions()));
}

/// Reassigns a partition, and sometimes moves it back. Half of the time, a StopReplica request is held.
pub(super) fn reassign(fault: &mut FaultBuilder<'_>) {
    let random = fault.random;
    let of = fault.partition;
    let replicas = fault.replicas.to_vec();
    let mut target = random.shuffled(&replicas);
    let others = fault.shape.brokers_besides(&replicas);
    if !others.is_empty() && random.one_in(2) {
        target[0] = random.of(&others);
    }
    if target.len() > 1 && random.one_in(2) {
        let victim = fault.victim.filter(|victim| target.contains(victim));
        let removed = victim.unwrap_or(target[target.len() - 1]);
        target.retain(|id| *id != removed);
    }
    let holds_request = random.one_in(2);
    let mut moves_back = random.one_in(2).then(|| fault.lasts() + millis(20));
    // The controller sends the broker nothing else until the held request has timed out.
    if let Some(timeout) = fault.shape.request.filter(|_| holds_request && random.in_ten(8)) {
        moves_back = Some(timeout + millis(random.between(100, 2_000)));
    }
    if holds_request {
        let removed = broker_role(*replicas.iter().find(|id| !target.contains(id)).unwrap_or(&replicas[0]));
        let requests = fault.messages(Some("StopReplica"), None, Some(removed.clone()), false);
        let mut hold = Fault::hold(Messages { count: (!random.one_in(4)).then_some(1), ..requests });
        let mut ends = millis(random.between(2_000, 12_000));
        if let Some(after) = moves_back {
            hold.end = vec![release_once_back(fault, &removed, fault.moment())];
            ends = after + PATIENCE;
        }
        fault.planned.extend(hold.between(millis(random.of(&[0, 0, 0, 0, 5, 40, 300])), ends));
    }
    fault.operate(Micros::ZERO, of, reassignment(of, target));
    if let Some(after) = moves_back {
        fault.operate(after, of, reassignment(of, replicas));
    }
}

pub(super) fn slow_cpu(fault: &mut FaultBuilder<'_>) {
    let factor = fault.random.of(&[10, 100, 1_000]);
    fault.inject(Fault::slow_cpu(&fault.replica_role(), factor), fault.lasts());
}

/// Cuts the power of a broker up to three times, possibly while it is still starting.
pub(super) fn power_off(fault: &mut FaultBuilder<'_>) {
    use SurvivesWord::{AnySubset, Nothing, SomePrefix, TornTail};
    let random = fault.random;
    let survives = random.weighed(&[(Nothing, 3), (SomePrefix, 2), (AnySubset, 1), (TornTail, 2)]);
    let Some(failure) = Fault::power_off(fault.replica(), survives, fault.budget) else { return };
    let mut back = fault.away();
    fault.inject(failure.clone(), back);
    for _ in 0..2 {
        if random.one_in(3) {
            let again = back + millis(random.between(20, 5_000));
            back = again + fault.away();
            fault.planned.extend(failure.clone().between(again, back));
        }
    }
}

pub(super) fn slow_disk(fault: &mut FaultBuilder<'_>) {
    // With a factor of 1,000, a single start of the broker would take longer than the whole trial.
    let factor = fault.random.of(&[3, 10, 50]);
    fault.inject(Fault::slow_disk(&fault.replica_role(), factor), fault.lasts());
}

pub(super) fn fail_disk(fault: &mut FaultBuilder<'_>) {
    let how = fault.random.of(&[DiskFault::Broken, DiskFault::Full]);
    fault.inject(Fault::fail_disk(&fault.replica_role(), how), fault.lasts());
}

pub(super) fn write_back(fault: &mut FaultBuilder<'_>) {
    fault.now(disk(&fault.replica_role(), DiskFault::WrittenBack));
}

/// Lets a wall clock jump, or run too fast or too slow until NTP corrects it.
pub(super) fn step_clock(fault: &mut FaultBuilder<'_>) {
    let node = fault.replica_role();
    if fault.random.one_in(3) {
        let skew = Fault::skew_clock(&node, fault.random.of(&SKEWS));
        return fault.inject(Fault { end: vec![Step::SyncClock(node)], ..skew }, fault.lasts());
    }
    let by = Jump { millis: fault.random.of(&[-3_600_000, -5_000, 5_000, 3_600_000]) };
    fault.now(Step::StepClock(StepClock { node, by, timestamps_only: false }));
}

pub(super) fn set_topic(fault: &mut FaultBuilder<'_>) {
    let of = fault.partition;
    let (name, value) =
        fault.random.of(&[("segment.bytes", 500), ("flush.messages", 2), ("max.message.bytes", 100)]);
    fault.operate(Micros::ZERO, of, topic_setting(of, name, Some(value)));
}

pub(super) fn delete_records(fault: &mut FaultBuilder<'_>) {
    let of = fault.partition;
    let before = fault.random.of(&[-1, -1, 1, 2, 5]);
    fault.operate(Micros::ZERO, of, record_deletion(of, before));
}
