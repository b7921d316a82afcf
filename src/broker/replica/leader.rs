//! A leader's state for its followers and its ISR. In Kafka, this is part of `kafka.cluster.Partition` and `Replica`.
//!
//! 1. A new leader does not know its followers' log end offsets. Each counts as lower than any offset until the
//!    follower fetches. ISR members count as caught up at the time of the election, and other followers as never caught
//!    up.
//! 2. A fetch at offset `n` means that the follower has all records below `n`. If `n` is the leader's log end offset,
//!    the follower is caught up *now*. If `n` was the log end offset at the follower's previous fetch, the follower
//!    counts as caught up *at that time*. A follower that is always one small batch behind therefore stays in sync.
//! 3. The high watermark is the smallest log end offset in the ISR. Followers outside the ISR count too, if they were
//!    caught up within `replica.lag.time.max.ms`.
//! 4. An ISR change is pending from its proposal until it is committed. The *maximal* ISR covers both outcomes: it
//!    includes a member that is joining and one that is leaving.
//!
//! Times are *wall clock* times, as in Kafka (`time.milliseconds`), so a clock that jumps ahead makes followers lag.

use crate::ids::{BrokerEpoch, BrokerId, Offset};
use crate::rules::leader::high_watermark::HighWatermark;
use crate::rules::leader::isr_shrink::IsrShrink;
use crate::rules::planted::Planted;
use crate::safety::ReplicaCheck;
use crate::time::{Micros, Timestamp};

/// The state that a replica has only while it is the leader.
#[derive(Clone, Debug)]
pub struct LeaderState {
    /// The start offset of the current leader epoch.
    pub epoch_start: Offset,
    /// The committed ISR, in Kafka's order: members that rejoin are added at the end.
    pub isr: Vec<BrokerId>,
    /// The ISR change that is proposed but not committed yet.
    pub pending: Option<IsrProposal>,
    /// The other assigned replicas, in the order of the assignment.
    pub followers: Vec<RemoteReplica>,
    /// The leader's state for ISR members that are not in the partition's replica assignment. This state keeps the
    /// values from the start of the leader epoch.
    pub(super) unassigned: Vec<RemoteReplica>,
}

/// A proposed ISR change.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct IsrProposal {
    /// The ISR before the change.
    pub from: Vec<BrokerId>,
    /// The ISR after the change.
    pub to: Vec<BrokerId>,
    /// The maximal ISR: every broker that is in the ISR before or after the change.
    pub maximal: Vec<BrokerId>,
}

impl IsrProposal {
    /// Creates a proposal that adds `follower` to the ISR.
    pub fn expand(isr: &[BrokerId], follower: BrokerId) -> IsrProposal {
        if cfg!(feature = "slow-assertions") {
            assert!(!isr.contains(&follower), "broker {follower} is already in the ISR");
        }
        let mut to = isr.to_vec();
        to.push(follower);
        IsrProposal { from: isr.to_vec(), maximal: to.clone(), to }
    }

    /// Creates a proposal that removes `leaving` from the ISR.
    pub fn shrink(isr: &[BrokerId], leaving: &[BrokerId]) -> IsrProposal {
        let to = isr.iter().copied().filter(|member| !leaving.contains(member)).collect();
        IsrProposal { from: isr.to_vec(), maximal: isr.to_vec(), to }
    }

    /// Returns whether `isr` has the proposed members, in any order.
    pub(super) fn results_in(&self, isr: &[BrokerId]) -> bool {
        self.to.len() == isr.len() && self.to.iter().all(|member| isr.contains(member))
    }
}

/// The leader's state for one follower (`Replica`).
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct RemoteReplica {
    /// The follower's broker id.
    pub broker: BrokerId,
    /// The follower's log end offset from its last fetch, or [`Offset::NONE`] before its first fetch.
    pub log_end: Offset,
    /// The follower's log start offset from its last fetch.
    pub log_start: Offset,
    /// The last time at which the follower was caught up with the leader. `None` means never.
    pub last_caught_up: Option<Timestamp>,
    /// The time of the follower's last fetch.
    pub last_fetch: Option<Timestamp>,
    /// The leader's log end offset at the follower's last fetch.
    pub leader_end_at_last_fetch: Offset,
    /// The high watermark that was last sent to the follower (KIP-392).
    pub told_high_watermark: Offset,
    /// The follower's broker epoch in its last fetch, if the request had one (KIP-903).
    pub life: Option<BrokerEpoch>,
}

impl RemoteReplica {
    fn new(broker: BrokerId) -> RemoteReplica {
        RemoteReplica {
            broker,
            log_end: Offset::NONE,
            log_start: Offset::NONE,
            life: None,
            last_caught_up: None,
            last_fetch: None,
            leader_end_at_last_fetch: Offset::NONE,
            told_high_watermark: Offset::ZERO,
        }
    }

    /// Updates the follower's state from a fetch at offset `at` (`Replica.updateFetchState`).
    #[inline]
    pub fn fetched(&mut self, at: Offset, log_start: Offset, leader_end: Offset, now: Timestamp) {
        if at >= leader_end {
            self.last_caught_up = self.last_caught_up.max(Some(now));
        } else if at >= self.leader_end_at_last_fetch {
            self.last_caught_up = self.last_caught_up.max(self.last_fetch);
        }
        self.log_start = log_start;
        self.log_end = at;
        self.leader_end_at_last_fetch = leader_end;
        self.last_fetch = Some(now);
    }

    /// Records that a follower has fetched again at time `now`. Use this only if the follower's fetch offset and the
    /// leader's log are both unchanged since the previous fetch.
    #[inline]
    pub fn fetched_again(&mut self, now: Timestamp) {
        self.fetched(self.log_end, self.log_start, self.leader_end_at_last_fetch, now);
    }

    /// Resets the follower's offsets to unknown. Keeps the time at which the follower was last caught up.
    pub(super) fn forget_position(&mut self) {
        *self = RemoteReplica { last_caught_up: self.last_caught_up, ..RemoteReplica::new(self.broker) };
    }

    /// Returns whether the follower was caught up at some time within `lag` before `now`.
    pub fn caught_up_lately(&self, now: Timestamp, lag: Micros) -> bool {
        self.last_caught_up.is_some_and(|at| now.0.saturating_sub(at.0) <= lag.millis() as i64)
    }
}

impl LeaderState {
    /// Applies a new replica list and ISR within the same leader epoch. Keeps the state of the remaining followers.
    pub fn update(&mut self, own: BrokerId, replicas: &[BrokerId], isr: &[BrokerId]) {
        let others = replicas.iter().filter(|replica| **replica != own);
        let known = |broker: &BrokerId| self.follower(*broker).copied();
        self.followers =
            others.map(|broker| known(broker).unwrap_or_else(|| RemoteReplica::new(*broker))).collect();
        (self.isr, self.pending) = (isr.to_vec(), None);
    }

    /// Creates a partition leader's state at the start of a leader epoch. `epoch_start` is the leader's log end offset.
    ///
    /// If this replica was also the previous leader, `before` is its old state. The followers' log end offsets are
    /// copied from it.
    pub fn new(
        own: BrokerId,
        replicas: &[BrokerId],
        isr: &[BrokerId],
        epoch_start: Offset,
        now: Timestamp,
        before: Option<&LeaderState>,
    ) -> LeaderState {
        let followers = replicas.iter().filter(|replica| **replica != own).map(|broker| {
            let known = before.and_then(|before| before.follower(*broker));
            let mut follower = known.copied().unwrap_or_else(|| RemoteReplica::new(*broker));
            follower.last_caught_up = isr.contains(broker).then_some(now);
            if before.is_some() {
                follower.leader_end_at_last_fetch = epoch_start;
                follower.last_fetch = Some(now);
            }
            follower
        });
        let unassigned =
            isr.iter().filter(|member| **member != own && !replicas.contains(member)).map(|member| {
                let known = before.and_then(|before| before.follower(*member));
                known.copied().unwrap_or_else(|| RemoteReplica::new(*member))
            });
        let (followers, unassigned) = (followers.collect(), unassigned.collect());
        LeaderState { epoch_start, isr: isr.to_vec(), pending: None, followers, unassigned }
    }

    /// Returns a follower's state, if it is an assigned replica.
    #[inline]
    pub fn follower(&self, broker: BrokerId) -> Option<&RemoteReplica> {
        self.followers.iter().find(|follower| follower.broker == broker)
    }

    /// Returns a follower's mutable state, if it is an assigned replica.
    #[inline]
    pub fn follower_mut(&mut self, broker: BrokerId) -> Option<&mut RemoteReplica> {
        self.followers.iter_mut().find(|follower| follower.broker == broker)
    }

    /// Returns whether an ISR expansion can be proposed for a follower: it is not in the ISR, and no change is pending.
    #[inline]
    pub fn has_room_for(&self, follower: BrokerId) -> bool {
        !self.isr.contains(&follower) && !ReplicaCheck::OneIsrChangeAtOnce.decides(self.pending.is_some())
    }

    /// Returns the union of the committed ISR and any proposed ISR.
    #[inline]
    pub fn maximal_isr(&self) -> &[BrokerId] {
        self.pending.as_ref().map_or(&self.isr, |proposal| &proposal.maximal)
    }

    /// Computes a high watermark from the log end offsets of the replicas. The caller ignores the result unless it is
    /// above the current high watermark. `own_end` is the leader's log end offset. The function `may_enter` returns
    /// whether a replica outside the ISR is eligible to join it.
    pub fn high_watermark(
        &self,
        (rule, planted): (HighWatermark, Planted),
        own_end: Offset,
        now: Timestamp,
        lag: Micros,
        may_enter: impl Fn(BrokerId) -> bool,
    ) -> Offset {
        let members = rule.members(&self.isr, self.maximal_isr());
        let mut lowest = own_end;
        for follower in &self.followers {
            let is_silent = planted.ignores_the_silent() && follower.log_end == Offset::NONE;
            if follower.log_end >= lowest || is_silent {
                continue;
            }
            let is_entering =
                |follower: &RemoteReplica| follower.caught_up_lately(now, lag) && may_enter(follower.broker);
            if self.member_check(follower.broker).decides(members.contains(&follower.broker))
                || ReplicaCheck::WaitForCaughtUpFollower.decides(is_entering(follower))
            {
                lowest = follower.log_end;
            }
        }
        if planted.takes_the_highest_end() {
            let ends = self.followers.iter().filter(|follower| members.contains(&follower.broker));
            return ends.map(|follower| follower.log_end).max().unwrap_or(lowest).max(lowest).min(own_end);
        }
        lowest
    }

    /// Returns the safety check that makes the high watermark wait for a member of the maximal ISR.
    fn member_check(&self, member: BrokerId) -> ReplicaCheck {
        match &self.pending {
            Some(change) if !change.from.contains(&member) => ReplicaCheck::WaitForJoiningMember,
            Some(change) if !change.to.contains(&member) => ReplicaCheck::WaitForLeavingMember,
            _ => ReplicaCheck::WaitForIsrMember,
        }
    }

    /// Returns the smallest log start offset of the live replicas, including the leader.
    ///
    /// An unknown log start offset counts as lower than any offset. A follower's offset is unknown until it fetches. Up
    /// to 0.10.2, followers never report it.
    pub fn low_watermark(&self, own_start: Offset, is_live: impl Fn(BrokerId) -> bool) -> Offset {
        let live = self.followers.iter().filter(|follower| is_live(follower.broker));
        live.map(|follower| follower.log_start).fold(own_start, Offset::min)
    }

    /// Returns the lagging ISR members that must be removed. Returns none while an ISR change is pending.
    pub fn lagging(&self, rule: IsrShrink, own_end: Offset, now: Timestamp, lag: Micros) -> Vec<BrokerId> {
        if ReplicaCheck::OneIsrChangeAtOnce.decides(self.pending.is_some()) {
            return Vec::new();
        }
        let lags = |follower: &&RemoteReplica| {
            self.isr.contains(&follower.broker)
                && rule.lags(follower.log_end, own_end, follower.caught_up_lately(now, lag))
        };
        self.followers.iter().filter(lags).map(|follower| follower.broker).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LAG: Micros = Micros::from_millis(10_000);

    fn ids<const N: usize>(ids: [i32; N]) -> Vec<BrokerId> {
        ids.map(BrokerId).to_vec()
    }

    fn leader(isr: &[BrokerId]) -> LeaderState {
        LeaderState::new(BrokerId(1), &ids([1, 2, 3]), isr, Offset(5), Timestamp(1_000_000), None)
    }

    fn high_watermark(leader: &LeaderState, now: i64) -> Offset {
        leader.high_watermark(
            (HighWatermark::MaximalIsr, Planted::None),
            Offset(5),
            Timestamp(now),
            LAG,
            |_| true,
        )
    }

    #[test]
    fn a_new_leader_knows_nothing_of_its_followers() {
        let leader = leader(&ids([1, 2]));
        assert_eq!(high_watermark(&leader, 1_000_000), Offset::NONE, "broker 2 has not fetched");
        assert_eq!(leader.lagging(IsrShrink::CaughtUpStays, Offset(5), Timestamp(1_010_000), LAG), ids([]));
        assert_eq!(
            leader.lagging(IsrShrink::CaughtUpStays, Offset(5), Timestamp(1_010_001), LAG),
            ids([2]),
            "broker 2 has not fetched within the lag time; broker 3 is not in the ISR"
        );
    }

    #[test]
    fn the_high_watermark_is_the_log_end_if_only_the_leader_is_in_the_isr() {
        assert_eq!(high_watermark(&leader(&ids([1])), 1_000_000), Offset(5));
    }

    #[test]
    fn a_caught_up_follower_outside_the_isr_limits_the_high_watermark() {
        let mut leader = leader(&ids([1]));
        leader.follower_mut(BrokerId(3)).unwrap().fetched(
            Offset(4),
            Offset(0),
            Offset(4),
            Timestamp(1_000_500),
        );
        assert_eq!(high_watermark(&leader, 1_001_000), Offset(4));
        let nobody = |_| false;
        let rule = (HighWatermark::MaximalIsr, Planted::None);
        let alone = leader.high_watermark(rule, Offset(5), Timestamp(1_001_000), LAG, nobody);
        assert_eq!(alone, Offset(5), "broker 3 is not eligible for the ISR");
        assert_eq!(high_watermark(&leader, 1_010_501), Offset(5), "broker 3 has not fetched for too long");
    }

    #[test]
    fn a_follower_one_batch_behind_is_caught_up_as_of_its_previous_fetch() {
        let mut leader = leader(&ids([1, 2]));
        let follower = leader.follower_mut(BrokerId(2)).unwrap();
        follower.fetched(Offset(3), Offset(0), Offset(5), Timestamp(1_000_100));
        assert_eq!(follower.last_caught_up, Some(Timestamp(1_000_000)), "since the election");
        follower.fetched(Offset(5), Offset(0), Offset(8), Timestamp(1_000_200));
        assert_eq!(follower.last_caught_up, Some(Timestamp(1_000_100)));
        follower.fetched(Offset(8), Offset(0), Offset(8), Timestamp(1_000_300));
        assert_eq!(follower.last_caught_up, Some(Timestamp(1_000_300)));
    }

    #[test]
    fn a_reelected_leader_keeps_the_followers_log_end_offsets() {
        let mut before = leader(&ids([1, 2, 3]));
        for broker in [2, 3] {
            let follower = before.follower_mut(BrokerId(broker)).unwrap();
            follower.fetched(Offset(4), Offset(0), Offset(5), Timestamp(1_000_100));
        }
        let after = LeaderState::new(
            BrokerId(1),
            &ids([1, 2, 3]),
            &ids([1, 2]),
            Offset(5),
            Timestamp(1_002_000),
            Some(&before),
        );
        assert_eq!(high_watermark(&after, 1_002_000), Offset(4));
        assert_eq!(after.follower(BrokerId(3)).unwrap().last_caught_up, None, "broker 3 left the ISR");
    }

    #[test]
    fn the_maximal_isr_includes_joining_and_leaving_members() {
        let mut leader = leader(&ids([1]));
        leader.pending = Some(IsrProposal::expand(&leader.isr, BrokerId(2)));
        assert_eq!(leader.maximal_isr(), ids([1, 2]));
        let waits = |rule: HighWatermark| rule.members(&leader.isr, leader.maximal_isr()).len();
        assert_eq!((waits(HighWatermark::MaximalIsr), waits(HighWatermark::CommittedIsr)), (2, 1));
        let shrink = IsrProposal::shrink(&ids([1, 2, 3]), &ids([2]));
        assert_eq!((shrink.to.clone(), shrink.maximal.clone()), (ids([1, 3]), ids([1, 2, 3])));
    }
}
