//! How a leader changes its ISR.
//!
//! 1. A follower enters when one of its fetches shows that it has enough (rule `isr-admission`). Members leave when the
//!    check that runs every half of `replica.lag.time.max.ms` finds that they lag (rule `isr-shrink`).
//! 2. Up to 2.6 (rule `isr-writer`) the leader has the new ISR written into ZooKeeper, and holds the partition's write lock
//!    until that is decided: what wants to append or read waits. The check goes from partition to partition and waits at
//!    each; a leader that is cut off from ZooKeeper hangs at the first. A write that fails leaves the ISR as it is, until the
//!    next fetch or check.
//! 3. From 2.7 on the leader asks the controller ([`crate::broker::alter_partition_queue`]) and goes on; the change is pending
//!    meanwhile and there is no other. An answer that does not fit leaves it pending until the next
//!    LeaderAndIsr; after one that says no more than that the controller failed, rule `isr-answer-error` decides.
//!
//! Left out: the threads that wait for the lock are taken for unlimited (Kafka has `num.io.threads`, 8); consumers wait
//! for the lock in every release up to 2.6 (really from 2.1 on); a request that touches several partitions waits as a
//! whole, before any of it is done; a fetch that runs out of time is answered though the lock is held, and one whose
//! expansion throws is answered as if there had been none. Control requests that wait for the lock are kept aside by the
//! control plane.

use crate::broker::leader::IsrProposal;
use crate::broker::partition::Partition;
use crate::broker::replica_manager::{ReplicaManager, TimerKey};
use crate::error::KafkaError;
use crate::ids::{BrokerId, ControllerEpoch, LeaderEpoch, TopicPartition, ZkVersion};
use crate::messages::alter_partition::{AlterPartitionResponse, AlteredPartition};
use crate::node::{Disconnected, Env};
use crate::note::{Decided, Note, ReplicaNote};
use crate::rules::isr_answer_error::Refused;
use crate::rules::isr_writer::IsrWriteStep;
use crate::time::{Micros, Time};
use std::sync::Arc;

/// ISRs that are to be written under lock, and the check that waits for the locks.
#[derive(Clone, Debug, Default)]
pub(in crate::broker) struct IsrWrites {
    /// Wanted, and not taken up by the control plane yet.
    wanted: Vec<IsrWrite>,
    /// Partitions that the check of the lag has still to look at, the next one last.
    round: Vec<TopicPartition>,
    /// The one whose write it waits for.
    waits_at: Option<TopicPartition>,
}

/// An ISR that is to take the place of the one that stands.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct IsrWrite {
    /// Which partition.
    pub partition: TopicPartition,
    /// Who leads it: this broker.
    pub leader: BrokerId,
    /// In which epoch.
    pub leader_epoch: LeaderEpoch,
    /// The new ISR.
    pub isr: Vec<BrokerId>,
    /// The controller that has made this broker leader.
    pub controller_epoch: ControllerEpoch,
    /// The version of the state that it replaces.
    pub version: ZkVersion,
}

fn note_refusal(tp: TopicPartition, wanted: Vec<BrokerId>, error: KafkaError, env: &mut Env<'_>) {
    env.note(|| Note::Replica(tp, ReplicaNote::IsrChangeRefused { wanted, error }));
}

impl ReplicaManager {
    /// Whether the partition's write lock is held for an ISR change.
    #[inline]
    pub(in crate::broker) fn is_locked(&self, tp: TopicPartition) -> bool {
        self.era.rules.isr_writer.step() == IsrWriteStep::WriteUnderLock
            && self.partition(tp).and_then(Partition::leader).is_some_and(|leader| leader.pending.is_some())
    }

    /// The first of these partitions whose write lock is held.
    pub(in crate::broker) fn first_locked(
        &self,
        mut partitions: impl Iterator<Item = TopicPartition>,
    ) -> Option<TopicPartition> {
        match self.era.rules.isr_writer.step() {
            IsrWriteStep::WriteUnderLock => partitions.find(|tp| self.is_locked(*tp)),
            IsrWriteStep::AskController => None,
        }
    }

    /// A follower has fetched: perhaps it enters the ISR. True if the partition is locked for that.
    pub(in crate::broker) fn maybe_expand_isr(
        &mut self,
        tp: TopicPartition,
        follower: BrokerId,
        env: &mut Env<'_>,
    ) -> bool {
        let Some(partition) = self.partition(tp) else { return false };
        let Some(leader) = partition.leader() else { return false };
        let Some(remote) = leader.follower(follower) else { return false };
        if !leader.has_room_for(follower) {
            return false;
        }
        let (rule, planted) = (self.era.rules.isr_admission, self.era.rules.planted);
        // One that has restarted since it fetched may have lost what it had.
        let is_same = remote.life.is_none() || remote.life == self.lives.get(&follower).copied();
        let is_live = (self.metadata.live_broker(follower).is_some() && is_same) || planted.admits_the_dead();
        let epoch_start =
            if planted.ignores_the_epoch_start() { partition.high_watermark } else { leader.epoch_start };
        let admitted = rule.is_eligible(is_live)
            && (rule.admits(remote.log_end, partition.high_watermark, epoch_start)
                || planted.admits_anybody());
        if !admitted {
            return false;
        }
        let proposal = IsrProposal::expand(&leader.isr, follower);
        self.propose_isr(tp, proposal, env)
    }

    /// The periodic check: who lags leaves.
    pub(in crate::broker) fn check_lag(&mut self, env: &mut Env<'_>) {
        // A check that still waits for a lock is not begun again.
        if self.isr_writes.round.is_empty() && self.isr_writes.waits_at.is_none() {
            self.isr_writes.round.extend(self.partitions.keys());
            self.isr_writes.round.reverse();
        }
        self.go_on_checking_lag(env);
    }

    /// When lag was last to be looked at, and how much there may be; nothing while a change is under way, or still stands
    /// in the queue.
    pub(in crate::broker) fn last_lag_check(&self, tp: TopicPartition) -> Option<(Time, Micros)> {
        let leader = self.partition(tp)?.leader()?;
        let next = self.timers.get(TimerKey::LagCheck)?;
        let is_still = leader.pending.is_none() && !self.alter_partition.has(tp);
        let last = next.0.checked_sub(self.lag_check_interval().0)?;
        is_still.then_some((Time(last), self.config.replica_lag_time_max))
    }

    fn go_on_checking_lag(&mut self, env: &mut Env<'_>) {
        if self.isr_writes.waits_at.is_some_and(|tp| self.is_locked(tp)) {
            return;
        }
        self.isr_writes.waits_at = None;
        self.take_in_heard();
        while let Some(tp) = self.isr_writes.round.last().copied() {
            if self.is_locked(tp) {
                return;
            }
            self.isr_writes.round.pop();
            let lag = self.config.replica_lag_time_max;
            let rule = self.era.rules.isr_shrink;
            let Some(partition) = self.partition(tp) else { continue };
            let Some(leader) = partition.leader() else { continue };
            let end = partition.log.end_offset();
            let mut lagging = leader.lagging(rule, end, env.wall, lag);
            let is_checked = |member: BrokerId| leader.pending.is_none() && leader.isr.contains(&member);
            for member in leader.unassigned.iter().filter(|member| is_checked(member.broker)) {
                let lags = rule.lags(member.log_end, end, member.caught_up_lately(env.wall, lag));
                let Some(leaves) = env.decide(self.era.rules.unassigned_member, |rule| rule.leaves(lags))
                else {
                    env.note(|| Note::Replica(tp, ReplicaNote::LagCheckFailed));
                    return self.isr_writes.round.clear();
                };
                lagging.extend(leaves.then_some(member.broker));
            }
            if lagging.is_empty() || self.era.rules.planted.keeps_laggards() {
                continue;
            }
            let proposal = IsrProposal::shrink(&leader.isr, &lagging);
            if !proposal.to.is_empty() && self.propose_isr(tp, proposal, env) {
                self.isr_writes.waits_at = Some(tp);
                return;
            }
        }
    }

    /// Sets out to change the ISR. True if the partition is locked until that is decided.
    fn propose_isr(&mut self, tp: TopicPartition, proposal: IsrProposal, env: &mut Env<'_>) -> bool {
        let step = self.era.rules.isr_writer.step();
        let own = self.config.id;
        let Some(partition) = self.partitions.get_mut(tp) else { return false };
        match step {
            IsrWriteStep::AskController => {
                let (epoch, version) = (partition.leader_epoch, partition.zk_version);
                if !self.alter_partition.submit_with_id(
                    tp,
                    partition.log.topic_id(),
                    &proposal,
                    epoch,
                    version,
                ) {
                    return false;
                }
            }
            IsrWriteStep::WriteUnderLock => {
                self.isr_writes.wanted.push(IsrWrite {
                    partition: tp,
                    leader: own,
                    leader_epoch: partition.leader_epoch,
                    isr: proposal.to.clone(),
                    controller_epoch: partition.controller_epoch,
                    version: partition.zk_version,
                });
            }
        }
        env.note(|| {
            let decided = Decided::by(self.era.rules.isr_writer);
            let (from, to) = (proposal.from.clone(), proposal.to.clone());
            Note::Replica(tp, ReplicaNote::IsrProposed { from, to, decided })
        });
        let partition = Arc::make_mut(partition);
        let leader = partition.leader_mut().expect("only a leader proposes");
        assert!(leader.pending.is_none(), "{tp}: one change of the ISR at a time");
        if self.era.rules.planted.takes_proposals_for_written() {
            leader.isr.clone_from(&proposal.to);
        } else {
            leader.pending = Some(proposal);
        }
        env.mark(tp);
        step == IsrWriteStep::WriteUnderLock
    }

    /// The next ISR that is to be written. Whoever takes it brings back what became of it ([`ReplicaManager::on_isr_written`]).
    #[inline]
    pub(in crate::broker) fn take_isr_write(&mut self) -> Option<IsrWrite> {
        let wanted = &mut self.isr_writes.wanted;
        (!wanted.is_empty()).then(|| wanted.remove(0))
    }

    /// A write is decided: the new version of the state, or why it failed.
    pub fn on_isr_written(
        &mut self,
        write: &IsrWrite,
        written: Result<ZkVersion, KafkaError>,
        env: &mut Env<'_>,
    ) {
        if self.is_halted() {
            return;
        }
        let tp = write.partition;
        if written == Err(KafkaError::UnknownServerError) && self.isr_writes.waits_at == Some(tp) {
            // The exception ends this round of the check.
            self.isr_writes.round.clear();
        }
        // The lock is this write's unless a LeaderAndIsr has taken over.
        let waits = self.pending_in(tp, write.leader_epoch).is_some_and(|to| *to == write.isr);
        if waits {
            match written {
                Ok(version) => self.commit_isr(tp, write.isr.clone(), version, env),
                Err(error) => self.withdraw_isr(tp, error, env),
            }
            if self.raise_high_watermark(tp, env) {
                self.complete_waiting(tp, env);
            }
            // The fetch that has led to this may have told a log start offset, too.
            self.complete_deletes(tp, env);
        }
        self.unlock(tp, env);
        self.go_on_checking_lag(env);
        self.settle(env);
    }

    /// What the pending change wants, if the partition still leads in this epoch.
    fn pending_in(&self, tp: TopicPartition, epoch: LeaderEpoch) -> Option<&Vec<BrokerId>> {
        let partition = self.partition(tp).filter(|partition| partition.leader_epoch == epoch)?;
        partition.leader()?.pending.as_ref().map(|proposal| &proposal.to)
    }

    fn commit_isr(&mut self, tp: TopicPartition, isr: Vec<BrokerId>, version: ZkVersion, env: &mut Env<'_>) {
        self.take_in_heard();
        let Some(partition) = self.partition_mut(tp) else { return };
        partition.zk_version = version;
        let Some(leader) = partition.leader_mut() else { return };
        leader.pending = None;
        let from = std::mem::replace(&mut leader.isr, isr);
        self.note_isr(tp, from, env);
        env.mark(tp);
    }

    /// The ISR is another one now.
    pub(in crate::broker) fn note_isr(&self, tp: TopicPartition, from: Vec<BrokerId>, env: &mut Env<'_>) {
        let admission = self.era.rules.isr_admission;
        let Some(leader) = self.partition(tp).and_then(Partition::leader) else { return };
        env.note(|| {
            let to = leader.isr.clone();
            let note = if to.len() > from.len() {
                ReplicaNote::IsrExpanded { from, to, decided: Decided::by(admission) }
            } else {
                ReplicaNote::IsrShrunk { from, to }
            };
            Note::Replica(tp, note)
        });
    }

    /// The ISR stays what it was.
    fn withdraw_isr(&mut self, tp: TopicPartition, error: KafkaError, env: &mut Env<'_>) {
        let Some(leader) = self.partition_mut(tp).and_then(|partition| partition.leader_mut()) else {
            return;
        };
        let Some(proposal) = leader.pending.take() else { return };
        note_refusal(tp, proposal.to, error, env);
        env.mark(tp);
    }

    /// What became of the AlterPartition request that was taken.
    pub fn on_alter_partition_answer(
        &mut self,
        answer: Result<AlterPartitionResponse, Disconnected>,
        env: &mut Env<'_>,
    ) {
        if self.is_halted() {
            return;
        }
        let (answered, back_off) = self.alter_partition.on_answer(answer, self.era.rules.isr_answer);
        if back_off {
            let at = env.now + crate::broker::alter_partition_queue::RETRY_BACKOFF;
            self.timers.set(TimerKey::RetryAlterPartition, at);
        }
        for (tp, change, result) in answered {
            let leader = self.partition(tp).and_then(|partition| partition.leader());
            // Compared by what is wanted, as Kafka does: an old answer may be taken for that of a new, equal request.
            if leader.and_then(|leader| leader.pending.as_ref()) == Some(&change.proposal) {
                self.on_isr_altered(tp, change.proposal, result, env);
            }
        }
        self.settle(env);
    }

    fn on_isr_altered(
        &mut self,
        tp: TopicPartition,
        proposal: IsrProposal,
        result: Result<AlteredPartition, KafkaError>,
        env: &mut Env<'_>,
    ) {
        let Some(partition) = self.partition(tp) else { return };
        match result {
            Ok(state) => {
                let accepted = state.leader_epoch == partition.leader_epoch
                    && self.era.rules.isr_answer_version.accepts(state.zk_version, partition.zk_version);
                if !accepted {
                    return;
                }
                self.commit_isr(tp, state.isr, state.zk_version, env);
                if self.era.rules.high_watermark_after_shrink.looks_at_once()
                    && self.raise_high_watermark(tp, env)
                {
                    self.complete_delayed(tp, env);
                }
            }
            Err(error) => match self.era.rules.isr_answer_error.decide(error) {
                Refused::Pending => note_refusal(tp, proposal.to, error, env),
                Refused::Withdrawn => self.withdraw_isr(tp, error, env),
                Refused::Again => {
                    let (epoch, version) = (partition.leader_epoch, partition.zk_version);
                    let id = partition.log.topic_id();
                    let queued = self.alter_partition.submit_with_id(tp, id, &proposal, epoch, version);
                    assert!(queued, "the change that was answered stands in the queue no more");
                    note_refusal(tp, proposal.to, error, env);
                }
            },
        }
    }
}
