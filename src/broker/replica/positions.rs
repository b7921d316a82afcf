//! Updates a leader's state for its followers from their Fetch requests ([`super::fetch`]).

use crate::broker::replica::fetch::DelayedFetch;
use crate::broker::replica::fetch_read::CheckedPartition;
use crate::broker::replica::partition::Partition;
use crate::broker::replica::replica_manager::ReplicaManager;
use crate::ids::{BrokerId, Offset, TopicPartition};
use crate::messages::fetch::FetchResponse;
use crate::node::Env;
use crate::note::{Decided, Note};
use crate::safety::ReplicaCheck;
use crate::time::Timestamp;
use std::sync::Arc;

/// What happened on the leader when it recorded the fetch offsets from a follower's Fetch request.
pub(super) enum PositionUpdate {
    /// The leader only recorded the follower's fetch offsets. No high watermark advanced, and no partition was locked
    /// for an ISR write.
    Nothing,
    /// The high watermark of at least one partition advanced.
    Advanced,
    /// The fetch must wait, because this partition is locked while the leader writes its ISR.
    Locked(TopicPartition),
}

impl ReplicaManager {
    /// Updates the leader's state for a follower from its fetch offsets. May expand the ISR and advance the high
    /// watermark.
    pub(super) fn update_follower_position(
        &mut self,
        fetch: &DelayedFetch,
        checked: &[CheckedPartition],
        follower: BrokerId,
        may_propose: bool,
        env: &mut Env<'_>,
    ) -> PositionUpdate {
        let mut update = PositionUpdate::Nothing;
        for CheckedPartition { index, state } in checked {
            let requested = &fetch.requested.partitions[*index];
            let tp = requested.partition;
            let Ok(state) = state else {
                self.on_refused(tp, follower, env);
                continue;
            };
            let deferred_time = self.fetch_sessions.deferred_time_at(fetch.context, *index);
            let deletes = self.deletes.is_watched(tp);
            let low_watermark = deletes.then(|| self.low_watermark(tp));
            let is_ignored = state.diverging.is_some() && !self.era.rules.diverging_fetch.counts_offset();
            if state.is_unassigned || ReplicaCheck::DivergingFetchNotCounted.decides(is_ignored) {
                continue;
            }
            let Some(partition) = self.partitions.get_mut(tp).map(Arc::make_mut) else { continue };
            let Some(leader) = partition.leader_mut() else { continue };
            let has_room = leader.has_room_for(follower);
            let Some(remote) = leader.follower_mut(follower) else { continue };
            if let Some(at) = deferred_time {
                remote.fetched_again(at);
            }
            let moved = remote.log_end != requested.fetch_offset;
            let log_start = requested.log_start_offset.unwrap_or(Offset::NONE);
            let planted = self.era.rules.planted;
            let at = match (planted.counts_what_is_sent(), planted.keeps_the_highest_position()) {
                (true, _) => state.log_end,
                (_, true) => requested.fetch_offset.max(remote.log_end),
                _ => requested.fetch_offset,
            };
            remote.fetched(at, log_start, state.log_end, env.wall);
            remote.told_high_watermark = state.high_watermark;
            remote.life = fetch.request.replica_epoch;
            if may_propose && has_room && self.maybe_expand_isr(tp, follower, env) {
                // The leader is writing the expanded ISR to ZooKeeper. It recomputes the high watermark when that write
                // completes.
                update = PositionUpdate::Locked(tp);
                continue;
            }
            let rose = moved && self.raise_high_watermark(tp, env);
            // Try to complete the partition's delayed Produce, Fetch and DeleteRecords requests. As in Kafka, all three
            // kinds are checked whether it was the high watermark or the low watermark that advanced.
            if rose || low_watermark.is_some_and(|before| self.low_watermark(tp) > before) {
                self.complete_delayed(tp, env);
            }
            if rose && matches!(update, PositionUpdate::Nothing) {
                update = PositionUpdate::Advanced;
            }
        }
        update
    }

    /// Stores the time of a follower's fetch in its fetch session. As an optimization, for partitions without new data,
    /// the time is copied to the leader's state for that follower only when it is needed.
    pub(super) fn record_fetch_time(
        &mut self,
        fetch: &DelayedFetch,
        follower: BrokerId,
        checked: &[CheckedPartition],
        env: &Env<'_>,
    ) {
        self.fetch_sessions.defer_fetch_time(follower, fetch.context, checked, env.wall);
        if self.config.rack_aware_reads {
            self.apply_deferred_fetch_times();
        }
    }

    /// Copies the followers' last fetch times from the fetch sessions to the leader's state for each partition. Call
    /// this before reading those times, and before a replica becomes leader or follower.
    pub(in crate::broker) fn apply_deferred_fetch_times(&mut self) {
        if !self.fetch_sessions.has_deferred() {
            return;
        }
        for (tp, follower, at) in self.fetch_sessions.take_deferred() {
            let leader = self.partition_mut(tp).and_then(Partition::leader_mut);
            if let Some(remote) = leader.and_then(|leader| leader.follower_mut(follower)) {
                remote.fetched_again(at);
            }
        }
    }

    /// When a follower last fetched from a partition that this broker leads.
    pub(in crate::broker) fn last_fetch(&self, tp: TopicPartition, follower: BrokerId) -> Option<Timestamp> {
        let remote = self.partition(tp)?.leader()?.follower(follower)?;
        self.fetch_sessions.deferred_time_of(tp, follower).or(remote.last_fetch)
    }

    /// Handles an error in a follower's fetch on the leader. Up to Kafka 2.3, the leader resets the log end offset that
    /// it has stored for that follower to unknown (rule `refused-follower`).
    fn on_refused(&mut self, tp: TopicPartition, follower: BrokerId, env: &mut Env<'_>) {
        let remote = self.partition(tp).and_then(|partition| partition.leader()?.follower(follower));
        let is_known = remote.is_some_and(|remote| remote.log_end != Offset::NONE);
        if !is_known || !env.decide(self.era.rules.refused_follower, |rule| rule.forgets()) {
            return;
        }
        self.apply_deferred_fetch_times();
        let leader = self.partition_mut(tp).and_then(Partition::leader_mut);
        if let Some(remote) = leader.and_then(|leader| leader.follower_mut(follower)) {
            remote.forget_position();
        }
        env.mark(tp);
    }

    /// Writes the leader's current high watermarks into a Fetch response that is already built. This is needed when the
    /// follower's fetch has itself advanced a high watermark. Only some Kafka releases return the new value in the
    /// response to that same fetch (rule `raising-fetch`).
    pub(super) fn set_raised_high_watermarks(&self, response: &mut FetchResponse, env: &mut Env<'_>) {
        env.note(|| Note::Ruled(Decided::by(self.era.rules.raising_fetch)));
        for fetched in response.partitions.iter_mut().filter(|fetched| fetched.error.is_none()) {
            if let Some(partition) = self.partition(fetched.partition) {
                fetched.high_watermark = partition.high_watermark;
            }
        }
    }
}
