//! Updates a leader's state for its followers from their Fetch requests ([`super::fetch`]).

use crate::broker::replica::partition::Partition;
use crate::broker::replica::replica_manager::ReplicaManager;
use crate::ids::{BrokerId, Offset, TopicPartition};
use crate::messages::fetch::FetchResponse;
use crate::node::Env;
use crate::note::{Decided, Note};
use crate::time::Timestamp;

impl ReplicaManager {
    /// Applies the follower fetch times that the fetch sessions have deferred. Must be called before those times are
    /// read, and before a replica changes its role.
    pub(in crate::broker) fn take_in_heard(&mut self) {
        if !self.fetch_sessions.has_heard() {
            return;
        }
        for (tp, follower, at) in self.fetch_sessions.take_heard() {
            let leader = self.partition_mut(tp).and_then(Partition::leader_mut);
            if let Some(remote) = leader.and_then(|leader| leader.follower_mut(follower)) {
                remote.fetched_again(at);
            }
        }
    }

    /// When a follower last fetched from a partition that this broker leads.
    pub(in crate::broker) fn last_fetch(&self, tp: TopicPartition, follower: BrokerId) -> Option<Timestamp> {
        let remote = self.partition(tp)?.leader()?.follower(follower)?;
        self.fetch_sessions.last_heard(tp, follower).or(remote.last_fetch)
    }

    /// Handles an error in a follower's fetch. Depending on rule `refused-follower`, resets the follower's position.
    pub(super) fn on_refused(&mut self, tp: TopicPartition, follower: BrokerId, env: &mut Env<'_>) {
        let remote = self.partition(tp).and_then(|partition| partition.leader()?.follower(follower));
        let is_known = remote.is_some_and(|remote| remote.log_end != Offset::NONE);
        if !is_known || !env.decide(self.era.rules.refused_follower, |rule| rule.forgets()) {
            return;
        }
        self.take_in_heard();
        let leader = self.partition_mut(tp).and_then(Partition::leader_mut);
        if let Some(remote) = leader.and_then(|leader| leader.follower_mut(follower)) {
            remote.forget_position();
        }
        env.mark(tp);
    }

    /// Updates a fetch's response with the high watermarks that the same fetch has advanced (rule `raising-fetch`).
    pub(super) fn tell_raised(&self, answer: &mut FetchResponse, env: &mut Env<'_>) {
        env.note(|| Note::Ruled(Decided::by(self.era.rules.raising_fetch)));
        for fetched in answer.partitions.iter_mut().filter(|fetched| fetched.error.is_none()) {
            if let Some(partition) = self.partition(fetched.partition) {
                fetched.high_watermark = partition.high_watermark;
            }
        }
    }
}
