//! Evidence of the two known flaws in which a replica is trusted although it has lost its page cache.
//!
//! A lost page cache alone proves nothing: replication is meant to survive it. The evidence is the way in which the
//! replica came to be trusted again. A controller marks the election of a last known leader. If its set of eligible
//! leader replicas was wrong, that election is a wrong trigger ([`crate::causes::triggers`]).

use crate::causes::flaws::prelude::*;
use crate::causes::replay::can_explain;
use crate::history::observation::committed_log::{CommittedLog, Drop, Seen, StateSeen, find};
use kafka::broker::replica::view::Role;
use kafka::collections::SortedMap;
use kafka::ids::{BrokerId, NodeId, Offset, TopicPartition};
use kafka::log::partition_log::BatchInfo;
use kafka::time::Time;

/// How a replica that has lost records comes to be trusted again.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Readmission {
    /// The replica has been in the ISR since before its restart, in a cluster without eligible leader replicas.
    StayedInIsr,
    /// The replica was elected as the last known leader, when no other replica was eligible.
    LastKnownLeader,
}

/// What a replica lacked after a restart.
#[derive(Copy, Clone)]
enum Missing {
    Batch(BatchInfo),
    /// The log ends below its former start offset. The records were deleted, but their offsets will be reused.
    OffsetsBelow(Offset),
}

impl Missing {
    fn is_missing_in(self, seen: &Seen) -> bool {
        match self {
            Missing::Batch(batch) => find(&seen.batches, batch.base_offset) != Some(&batch),
            Missing::OffsetsBelow(start) => seen.end < start,
        }
    }

    fn is_overwritten_in(self, seen: &Seen) -> bool {
        let Missing::Batch(lost) = self else { return false };
        find(&seen.batches, lost.base_offset).is_some_and(|batch| *batch != lost && batch.epoch == lost.epoch)
    }
}

#[derive(Clone)]
struct Loss {
    broker: BrokerId,
    /// The incarnation of the broker that started without the records.
    life: u32,
    at: Time,
    missing: Missing,
    /// Whether eligible leader replicas have been on since the loss, so that the replica must leave the ISR.
    is_guarded: bool,
    /// Whether the replica has been trusted while it still lacked the records.
    was_trusted: bool,
    /// Whether it has been the leader in that state.
    has_led: bool,
    /// Whether it has stored another batch with the offset and the leader epoch of the lost one.
    is_overwritten: bool,
}

impl Loss {
    /// Returns whether the loss can be the cause of the violation, or of an allowed loss if there is no violation.
    fn explains(&self, log: &CommittedLog, violation: Option<&Finding>) -> bool {
        // A follower that lacks a record endangers it. Only a leader that lacks it makes the other replicas drop it.
        let needs_leader =
            violation.is_none_or(|it| ["acked-durable", "leader-completeness"].contains(&it.property));
        if !self.was_trusted || needs_leader && !self.has_led {
            return false;
        }
        let Missing::Batch(batch) = self.missing else { return violation.is_some() };
        let is_lost = log.lost.iter().any(|(lost, _)| lost.batch == batch);
        let Some(violation) = violation else { return is_lost && had_other_copy(log, &batch, self.at) };
        // A leader that resumes its epoch reuses the offsets of uncommitted batches too, and no follower can notice.
        if self.is_overwritten && violation.subject.offset().is_some_and(|offset| batch.base_offset <= offset)
        {
            return true;
        }
        // An earlier batch counts, because the records after a lost batch are also lost or replaced.
        log.was_committed(&batch)
            && (!OF_A_MISSING_RECORD.contains(&violation.property) || batch.base_offset <= violation.offset())
    }

    fn describe(&self, world: &World, partition: TopicPartition, readmission: Readmission) -> Option<String> {
        let broker = world.nodes.name(world.nodes.broker_node(self.broker)?);
        let missing = match self.missing {
            Missing::Batch(batch) if self.is_overwritten => {
                let offset = batch.base_offset;
                format!(
                    "without the record at offset {offset} of {partition}, and reused that offset in its epoch"
                )
            }
            Missing::Batch(batch) => {
                format!("without the committed record at offset {} of {partition}", batch.base_offset)
            }
            Missing::OffsetsBelow(start) => {
                format!("with a log of {partition} that ends below its former start offset {start}")
            }
        };
        let trust = match readmission {
            Readmission::StayedInIsr => "It was still in the ISR",
            Readmission::LastKnownLeader => {
                "No replica was eligible, so it was elected as the last known leader"
            }
        };
        Some(format!("{broker} restarted at {} ms {missing}. {trust}.", self.at.millis()))
    }
}

/// What has happened to the replicas of one partition.
#[derive(Default)]
struct Observer {
    losses: Vec<Loss>,
    /// Whether eligible leader replicas were on when the cluster last had an active controller.
    has_elr: bool,
    /// The number of entries of [`CommittedLog::drops`] that have been read.
    drops: usize,
    /// The incarnation and the log start offset of each replica, as last observed.
    starts: SortedMap<BrokerId, (u32, Offset)>,
    /// The members of the ISR, and those that a leader has proposed, each with its incarnation when it entered.
    members: SortedMap<BrokerId, u32>,
    /// For each broker, the latest incarnation that was elected as the last known leader.
    last_known: SortedMap<NodeId, u32>,
}

impl Observer {
    fn observe(&mut self, world: &World, log: &CommittedLog, readmission: Readmission) {
        let life = |broker| world.nodes.broker_node(broker).map_or(0, |node| world.nodes.slot(node).life);
        if let Some((node, _)) = world.nodes.active_controller()
            && let Some((controller, _)) = world.nodes.quorum_controller(node)
        {
            self.has_elr = controller.applied().is_elr_enabled();
        }
        for mark in world.marks.of("last-leader").filter(|mark| mark.at == world.now()) {
            if let Some(elected) = mark.subject.node.filter(|_| mark.subject.partition == Some(log.partition))
            {
                self.last_known.insert(elected, world.nodes.slot(elected).life);
            }
        }
        self.read_losses(log, world.now());
        if let Some(state) = &log.state {
            self.read_members(state, log, life);
        }
        for loss in &mut self.losses {
            loss.is_guarded &= self.has_elr;
            let Some(seen) = log.replica_of(loss.broker) else { continue };
            let is_readmitted = match readmission {
                Readmission::StayedInIsr => {
                    !loss.is_guarded && self.members.get(&loss.broker).is_some_and(|it| *it < loss.life)
                }
                Readmission::LastKnownLeader => {
                    self.last_known.get(&seen.node).is_some_and(|it| *it >= loss.life)
                }
            };
            // An elected replica is trusted before it has learned of its role.
            let has_role = seen.role != Role::Idle || readmission == Readmission::LastKnownLeader;
            if is_readmitted && seen.alive && has_role && loss.missing.is_missing_in(seen) {
                loss.was_trusted = true;
                loss.has_led |= seen.role == Role::Leader;
                loss.is_overwritten |= loss.missing.is_overwritten_in(seen);
            }
        }
    }

    fn read_losses(&mut self, log: &CommittedLog, now: Time) {
        let mut add = |seen: &Seen, missing| {
            let Seen { broker, life, .. } = *seen;
            self.losses.push(Loss {
                broker,
                life,
                at: now,
                missing,
                is_guarded: true,
                was_trusted: false,
                has_led: false,
                is_overwritten: false,
            });
        };
        for drop in log.drops.iter_from(self.drops.min(log.drops.len())).filter(|drop| drop.by_loss) {
            if let Some(seen) = log.replica(drop.node) {
                add(seen, Missing::Batch(drop.batch));
            }
        }
        self.drops = log.drops.len();
        for seen in &log.replicas {
            if let Some((life, start)) = self.starts.insert(seen.broker, (seen.life, seen.start))
                && life != seen.life
                && seen.end < start
            {
                add(seen, Missing::OffsetsBelow(start));
            }
        }
    }

    fn read_members(&mut self, state: &StateSeen, log: &CommittedLog, life: impl Fn(BrokerId) -> u32) {
        let leaders = log.replicas.iter().filter(|seen| seen.alive && seen.role == Role::Leader);
        let members = || state.isr.iter().chain(leaders.clone().flat_map(|seen| &seen.maximal_isr));
        self.members.retain(|broker, _| members().any(|member| member == broker));
        for broker in members() {
            self.members.entry(*broker).or_insert_with(|| life(*broker));
        }
    }
}

/// Returns whether another replica still had a batch when one lost it at the time `at`. An allowed loss is due to a
/// flaw only in that case.
fn had_other_copy(log: &CommittedLog, batch: &BatchInfo, at: Time) -> bool {
    let is_later_removal = |other: &Drop| other.batch == *batch && !other.by_loss && other.at >= at;
    let mut intact = log.replicas.iter().filter(|seen| seen.alive || !log.lossy.contains(&seen.node));
    log.drops.iter().any(is_later_removal)
        || intact.any(|seen| find(&seen.batches, batch.base_offset) == Some(batch))
}

/// Searches the failing run for a replica that lost committed records in a restart, and was trusted again in this way.
pub fn trusted_after_loss(run: &Run<'_>, readmission: Readmission) -> Option<String> {
    let violation = run.violation;
    let mut observers = SortedMap::<TopicPartition, Observer>::new();
    let mut observe = |world: &World| {
        for log in world.checks.history.committed_logs() {
            if violation.is_none_or(|violation| can_explain(log.partition, violation)) {
                observers.entry(log.partition).or_default().observe(world, log, readmission);
            }
        }
    };
    let world = run.watch(&mut observe)?;
    // The effect of a scenario's last step is visible only in the final state.
    observe(&world);
    observers.iter().find_map(|(partition, observer)| {
        let log = world.checks.history.get(*partition)?;
        let loss = observer.losses.iter().find(|loss| loss.explains(log, violation))?;
        loss.describe(&world, *partition, readmission)
    })
}
