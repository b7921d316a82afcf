//! The abstract state of a replica: its role, and how its log relates to the committed log and to the leader's log.
//!
//! The state has no offsets, epochs or broker ids, only relations between them. Runs on different clusters therefore
//! share their states.

use crate::base::nodes::Status;
use crate::history::observation::committed_log::{CommittedLog, Seen, find};
use crate::simulation::World;
use kafka::broker::replica::view::Role;
use kafka::log::partition_log::BatchInfo;

/// The abstract state of a replica at two levels of detail. Each is a number with a digit for each relation.
#[derive(Copy, Clone, PartialEq, Eq, Default)]
pub(super) struct ReplicaState {
    /// All relations.
    pub full: u64,
    /// The main relations, for use in combination with another fact.
    pub main: u64,
}

/// Returns the abstract state of a replica.
pub(super) fn state(world: &World, partition: &CommittedLog, replica: &Seen) -> ReplicaState {
    let Some(metadata) = &partition.state else { return ReplicaState::default() };
    let leader = partition.replica_of(metadata.leader).filter(|leader| leader.node != replica.node);
    let status = match world.nodes.slot(replica.node).status {
        Status::Up if replica.alive => 0,
        Status::Paused => 1,
        _ => 2,
    };
    let role = match replica.role {
        Role::Idle => 0,
        Role::Leader => 1,
        Role::Follower(of) if of == metadata.leader => 2,
        Role::Follower(_) => 3,
    };
    let epochs_behind = match replica.role {
        Role::Idle => 0,
        _ => (metadata.leader_epoch.0 - replica.leader_epoch.0).clamp(0, 2) as u64,
    };
    let in_isr = metadata.isr.contains(&replica.broker);
    // The leader's maximal ISR can differ from the controller's ISR while an ISR change is in flight.
    let serving = leader.filter(|leader| leader.role == Role::Leader);
    let is_isr_disputed =
        serving.is_some_and(|leader| leader.maximal_isr.contains(&replica.broker) != in_isr);
    let committed_end = partition.committed_end();
    let diverging = leader.map_or(0, |leader| diverging_epochs(replica, leader));
    let length = (replica.end.cmp(&committed_end) as i64 + 1) as u64;
    let main = [
        if status == 2 { 0 } else { role },
        u64::from(epochs_behind > 0),
        u64::from(in_isr) + 2 * u64::from(is_isr_disputed),
        length,
        diverging,
    ];
    let details = [
        status,
        epochs_behind,
        u64::from(metadata.leader == replica.broker),
        u64::from(partition.is_leaving(replica)),
        u64::from(replica.high_watermark < committed_end.min(replica.end)),
        u64::from(leader.is_some_and(|leader| replica.end < leader.start)),
        u64::from(partition.lossy.contains(&replica.node)),
        u64::from(replica.role == Role::Leader && replica.isr.len() < partition.min_insync_replicas),
    ];
    let append = |state: u64, digit: u64| state * 4 + digit;
    let main = main.into_iter().fold(1, append);
    ReplicaState { full: details.into_iter().fold(main, append), main }
}

/// Describes the end of a replica's log that the leader's log lacks: 0 if there is none, 1 if the leader has no records
/// at those offsets, 2 if the leader's records there are from a later epoch, and otherwise 3.
fn diverging_epochs(replica: &Seen, leader: &Seen) -> u64 {
    let is_foreign = |batch: &&BatchInfo| {
        batch.last_offset >= leader.start && find(&leader.batches, batch.base_offset) != Some(*batch)
    };
    let Some(first) = replica.batches.iter().rev().take_while(is_foreign).last() else { return 0 };
    let in_leader = leader.batches.partition_point(|batch| batch.last_offset < first.base_offset);
    match leader.batches.get(in_leader).map(|batch| batch.epoch) {
        None => 1,
        Some(epoch) if epoch > first.epoch => 2,
        Some(_) => 3,
    }
}
