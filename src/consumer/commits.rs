//! What a group has committed, and what a member commits (`ConsumerCoordinator`).
//!
//! 1. Of a partition that it is given a member asks the coordinator where the group stands (OffsetFetch). If nobody has
//!    committed there, `auto.offset.reset` decides.
//! 2. With `enable.auto.commit` positions are committed every `auto.commit.interval.ms`, by the next `poll`, and once more
//!    before the member joins again (rule `commit-before-joining`). A position is behind all that `poll` has returned.
//! 3. `commitSync`, and the commit before joining, try again while the coordinator cannot be asked; `commitAsync` does not.
//!    If there is no coordinator it waits until one is found, and fails if none is. A commit of its own that fails so the
//!    consumer makes again after the back-off. Each has its time: `commitSync` from 2.0 on `default.api.timeout.ms`, the commit
//!    before joining `max.poll.interval.ms`, and the last one, in `close`, 30 s.
//! 4. Who is in no generation cannot commit. What a refusal means says rule `failed-commit`.
//!
//! Left out: callbacks of `commitAsync`, offsets and metadata of the application's own.

use super::back_off::Failed;
use super::member::{About, BeforeJoin, Commit, Sent};
use super::membership::Phase;
use super::position_validation::can_validate;
use super::subscription_state::{FetchState, Position};
use super::{Consumer, member::Member};
use crate::command::{CommitError, Delivery};
use crate::error::KafkaError;
use crate::ids::{LeaderEpoch, Offset, TopicPartition};
use crate::messages::ApiKey;
use crate::messages::offset_commit::{OffsetCommitPartition, OffsetCommitRequest};
use crate::messages::offset_fetch::{CommittedOffset, OffsetFetchRequest, OffsetFetchResponse};
use crate::node::{Effect, Env};
use crate::rules::failed_commit::Refusal;
use crate::time::{Micros, Time};

/// When positions are committed by themselves.
#[derive(Copy, Clone, Debug)]
pub(super) struct AutoCommit {
    interval: Micros,
    due_at: Time,
    /// When somebody looked last: `poll` waits for as long as was left then, however long ago that is.
    seen_at: Time,
}

impl AutoCommit {
    pub(super) fn new(interval: Micros, now: Time) -> AutoCommit {
        AutoCommit { interval, due_at: now + interval, seen_at: now }
    }

    /// Begins anew.
    pub(super) fn reset(&mut self, now: Time) {
        *self = AutoCommit::new(self.interval, now);
    }

    /// The next time comes so much earlier.
    pub(super) fn advance(&mut self, by: Micros) {
        self.due_at = self.due_at - by;
    }

    /// Whether it is time.
    fn is_due_at(&mut self, now: Time) -> bool {
        self.seen_at = now;
        self.due_at <= now
    }

    /// For how long `poll` waits at most.
    pub(super) fn wait(&self) -> Micros {
        self.due_at.since(self.seen_at)
    }
}

impl Consumer {
    /// Commits what it has read, if that is due.
    pub(super) fn commit_if_due(&mut self, env: &mut Env<'_>) {
        let retry_at = env.now + self.config.retry_backoff;
        let member = self.member_mut();
        let Some(timer) = &mut member.auto_commit else { return };
        if !timer.is_due_at(env.now) {
            return;
        }
        if member.membership.never_commits() {
            timer.due_at = retry_at;
            return;
        }
        timer.reset(env.now);
        self.commit(Commit::Auto, env);
    }

    /// Its time is over.
    pub(super) fn give_up_commit(&mut self, commit: Commit, env: &mut Env<'_>) {
        let positions = self.positions_to_commit(commit).into_iter();
        let offsets = positions.map(|(partition, offset, _)| (partition, offset)).collect();
        tell(commit, offsets, Err(CommitError::TimedOut), env);
        self.go_on_after(commit, env);
    }

    /// Whoever has waited for a commit goes on.
    pub(super) fn go_on_after(&mut self, commit: Commit, env: &mut Env<'_>) {
        match commit {
            Commit::Sync => self.member_mut().application.on_committed(env.now),
            Commit::Close => self.unsubscribe(env),
            Commit::BeforeJoin | Commit::Auto | Commit::Async => {}
        }
    }

    /// What there is to commit.
    fn positions_to_commit(&mut self, commit: Commit) -> Vec<(TopicPartition, Offset, Option<LeaderEpoch>)> {
        let asked = matches!(commit, Commit::Sync | Commit::Async);
        let application = &self.member.as_ref().expect("only who subscribes comes here").application;
        let positions = self.subscriptions.partitions.iter();
        let positions =
            positions.filter_map(|assigned| Some((assigned.partition, assigned.valid_position()?)));
        // Threads of the application may be behind what `poll` has returned.
        let up_to = |(partition, position): (TopicPartition, Position)| {
            let undone = application.commits_up_to(partition).filter(|_| asked);
            let offset = undone.map_or(position.offset, |undone| undone.min(position.offset));
            (partition, offset, position.offset_epoch.filter(|_| offset == position.offset))
        };
        positions.map(up_to).collect()
    }

    /// Commits all positions. False if there is nothing to commit, or nobody to commit it.
    pub(super) fn commit(&mut self, commit: Commit, env: &mut Env<'_>) -> bool {
        let positions = self.positions_to_commit(commit);
        if positions.is_empty() {
            return false;
        }
        if commit == Commit::Async {
            self.see_epochs(&positions, env);
        }
        let offsets = positions.iter().map(|(partition, offset, _)| (*partition, *offset)).collect();
        let rule = self.era.rules.failed_commit;
        let member = self.member_mut();
        let Some((id, generation)) = member.membership.committing() else {
            let joins = member.membership.phase() != Phase::Unjoined;
            let (_, error) = rule.decide(Refusal::NotSent { joins });
            tell(commit, offsets, Err(error), env);
            return false;
        };
        let partition =
            |(partition, offset, leader_epoch): &(TopicPartition, Offset, _)| OffsetCommitPartition {
                partition: *partition,
                offset: *offset,
                leader_epoch: *leader_epoch,
                metadata: "".into(),
            };
        let request = OffsetCommitRequest {
            group: member.membership.group().clone(),
            generation,
            member: id,
            instance: member.membership.instance().cloned(),
            retention: None,
            partitions: positions.iter().map(partition).collect(),
        };
        member.ask(request.into(), About::Commit(Sent { commit, offsets, generation }));
        true
    }

    /// `commitAsync` shows the epochs of its offsets to the metadata.
    fn see_epochs(&mut self, positions: &[(TopicPartition, Offset, Option<LeaderEpoch>)], env: &mut Env<'_>) {
        for (partition, _, epoch) in positions {
            if let Some(epoch) = epoch.filter(|_| self.rule.tracks_epochs())
                && self.client.metadata.commits_epoch(
                    *partition,
                    epoch,
                    self.era.rules.unconfirmed_epoch,
                    env,
                )
                && let Some(assigned) = self.subscriptions.find(*partition)
            {
                assigned.has_no_leader();
            }
        }
    }

    /// A commit was answered.
    pub(super) fn on_commit_answer(&mut self, sent: Sent, error: Option<KafkaError>, env: &mut Env<'_>) {
        let rule = self.era.rules.failed_commit;
        let tries_again = self.era.rules.missing_topic_commit.tries_again();
        let member = self.member_mut();
        let refusal = match error {
            None => return self.end_commit(sent, Ok(()), env),
            // These say something of the coordinator.
            Some(
                KafkaError::NotCoordinator
                | KafkaError::CoordinatorNotAvailable
                | KafkaError::RequestTimedOut,
            ) => {
                member.membership.on_lost(ApiKey::OffsetCommit, env.now);
                return self.on_commit_lost(sent, env);
            }
            Some(error @ KafkaError::CoordinatorLoadInProgress) => {
                return self.try_again(sent, CommitError::Kafka(error), env);
            }
            Some(error @ KafkaError::UnknownTopicOrPartition) if tries_again => {
                return self.try_again(sent, CommitError::Kafka(error), env);
            }
            Some(KafkaError::RebalanceInProgress) => Refusal::Rebalance,
            Some(KafkaError::UnknownMemberId | KafkaError::IllegalGeneration) => {
                let (_, generation) = member.membership.generation();
                let has_left = generation != sent.generation;
                let has_moved_on = has_left && member.membership.phase() == Phase::Rejoining;
                Refusal::NotAMember { has_moved_on }
            }
            Some(error) => return self.end_commit(sent, Err(CommitError::Kafka(error)), env),
        };
        let (then, thrown) = rule.decide(refusal);
        member.membership.on_failed_commit(then, error);
        self.end_commit(sent, Err(thrown), env);
    }

    /// Nobody knows what became of a commit.
    pub(super) fn on_commit_lost(&mut self, sent: Sent, env: &mut Env<'_>) {
        self.try_again(sent, CommitError::Disconnected, env);
    }

    /// A commit that somebody waits for is made again after the back-off.
    fn try_again(&mut self, sent: Sent, error: CommitError, env: &mut Env<'_>) {
        let retry_at = match sent.commit {
            Commit::Sync | Commit::Close => self.retry_at(Failed::Offsets, env),
            _ => env.now + self.config.retry_backoff,
        };
        let member = self.member_mut();
        match sent.commit {
            Commit::Sync | Commit::Close => member.commit_again_at = Some(retry_at),
            Commit::BeforeJoin if member.before_join == BeforeJoin::Asked => {
                member.before_join = BeforeJoin::Again;
                member.membership.wait(env.now);
            }
            _ => {
                if let (Commit::Auto, Some(timer)) = (sent.commit, &mut member.auto_commit) {
                    timer.due_at = timer.due_at.min(retry_at);
                }
                self.end_commit(sent, Err(error), env);
            }
        }
    }

    /// No coordinator is to be found: what waited for one to be committed is not.
    pub(super) fn give_up_waiting_commits(&mut self, env: &mut Env<'_>) {
        for sent in self.member_mut().take_waiting_commits() {
            self.try_again(sent, CommitError::Disconnected, env);
        }
    }

    fn end_commit(&mut self, sent: Sent, result: Result<(), CommitError>, env: &mut Env<'_>) {
        tell(sent.commit, sent.offsets, result, env);
        let member = self.member_mut();
        if sent.commit == Commit::BeforeJoin && member.before_join == BeforeJoin::Asked {
            member.before_join = BeforeJoin::Done;
        }
        self.go_on_after(sent.commit, env);
    }

    /// Asks where its group stands in the partitions that are new. Returns when to look again without an event.
    pub(super) fn ask_positions(&mut self, now: Time) -> Time {
        let waits = self.subscriptions.partitions.iter();
        let waits = waits.filter(|assigned| assigned.state == FetchState::AwaitCommitted);
        let partitions: Vec<TopicPartition> = waits.map(|assigned| assigned.partition).collect();
        let member = self.member_mut();
        let (_, generation) = member.membership.generation();
        if partitions.is_empty() || member.positions_asked == Some(generation) {
            return Time::NEVER;
        }
        if member.membership.coordinator().is_none() {
            // Who is in a group has one by now.
            let request = member.membership.look_for_coordinator(now);
            member.ask_as_member(request);
            let not_before = member.membership.not_before();
            return if not_before > now { not_before } else { Time::NEVER };
        }
        if member.membership.not_before() > now {
            return member.membership.not_before();
        }
        member.positions_asked = Some(generation);
        let group = member.membership.group().clone();
        let request = OffsetFetchRequest { group, partitions: Some(partitions), require_stable: true };
        member.ask(request.into(), About::Positions(generation));
        Time::NEVER
    }

    /// The coordinator says where the group stands.
    pub(super) fn on_committed_positions(
        &mut self,
        generation: i32,
        answer: OffsetFetchResponse,
        env: &mut Env<'_>,
    ) {
        let member = self.member_mut();
        if member.positions_asked != Some(generation) {
            return;
        }
        member.positions_asked = None;
        let refused = answer.partitions.iter().find_map(|(_, committed)| committed.as_ref().err().copied());
        if let Some(error) = answer.error.or(refused) {
            return self.on_positions_refused(error, env);
        }
        for (partition, committed) in answer.partitions {
            if let Ok(committed) = committed {
                self.begin_at(partition, &committed, env);
            }
        }
    }

    fn on_positions_refused(&mut self, error: KafkaError, env: &mut Env<'_>) {
        let Member { membership, .. } = self.member_mut();
        if error == KafkaError::NotCoordinator {
            membership.on_lost(ApiKey::OffsetFetch, env.now);
        } else {
            // CoordinatorLoadInProgress, UnstableOffsetCommit: later.
            self.back_off(Failed::Offsets, env);
        }
    }

    fn begin_at(&mut self, partition: TopicPartition, committed: &CommittedOffset, env: &mut Env<'_>) {
        let tracks = self.rule.tracks_epochs();
        let leader = self.client.metadata.leader(partition).filter(|_| tracks);
        let validates = leader.is_some_and(|leader| can_validate(&self.client, leader.node));
        let policy = self.config.auto_offset_reset;
        let Some(assigned) = self.subscriptions.find(partition) else { return };
        if assigned.state != FetchState::AwaitCommitted {
            return;
        }
        if committed.offset < Offset(0) {
            if !assigned.reset_by_policy(policy) {
                // NoOffsetForPartitionException.
                env.push(Effect::Deliver(Delivery::OffsetOutOfRange { partition, position: Offset::NONE }));
            }
            return;
        }
        let offset_epoch = committed.leader_epoch.filter(|_| tracks);
        assigned.transition(FetchState::Fetching(Position {
            offset: committed.offset,
            offset_epoch,
            leader: None,
        }));
        if let Some(leader) = leader {
            assigned.leader_is(leader, validates);
        }
    }
}

fn tell(
    commit: Commit,
    offsets: Vec<(TopicPartition, Offset)>,
    result: Result<(), CommitError>,
    env: &mut Env<'_>,
) {
    let asked = matches!(commit, Commit::Sync | Commit::Async);
    env.push(Effect::Deliver(Delivery::Committed { offsets, asked, result }));
}
