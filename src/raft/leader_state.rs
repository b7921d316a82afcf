//! The state that only the quorum leader keeps (`LeaderState`, `BatchAccumulator`).
//!
//! 1. The log end offset of each voter, taken from its fetches. An offset that a majority has reached is committed, but
//!    only once a record of the leader's own epoch is committed.
//! 2. The voters that have fetched recently. If these are not a majority, the leader resigns (from Kafka 3.7 on; see
//!    `rules::quorum::check_quorum`).
//! 3. The batches to append. They accumulate until the oldest has waited for `append.linger.ms`.

use super::timers::{await_voters, fetch_timeout};
use super::{QuorumConfig, Voter};
use crate::collections::{Collect, SharedSort, SortedSet};
use crate::ids::{BrokerId, ConnectionId, DirectoryId, Offset};
use crate::link::{Deadlines, Length, Timer, TimerKind};
use crate::log::batch::RecordBatch;
use crate::rules::quorum::begin_quorum_epoch::BeginQuorumEpoch;
use crate::safety::RaftCheck;
use crate::time::{Micros, Time};
use std::collections::BTreeSet;

/// The replication progress of one voter or observer, as the leader sees it (`LeaderState.ReplicaState`).
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Progress {
    /// The node id of the replica that this progress belongs to.
    pub id: BrokerId,
    /// The directory id that identifies the replica. 0 matches any directory.
    pub directory: DirectoryId,
    /// The directory id in the replica's last fetch.
    last_fetch_directory: DirectoryId,
    /// The replica's log end offset. `None` before its first fetch.
    pub end: Option<Offset>,
    /// The time of the replica's last fetch.
    pub last_fetch: Time,
    /// The time of the replica's most recent fetch whose fetch offset had reached the leader's log end offset.
    pub last_caught_up: Time,
    /// The last high watermark that the leader sent to the replica, and the connection on which it was sent. If that
    /// connection has broken since, the replica may not have received the high watermark.
    pub told: Option<(ConnectionId, Offset)>,
}

impl Progress {
    fn of((id, directory): (BrokerId, DirectoryId), last_fetch: Time) -> Progress {
        Progress {
            id,
            directory,
            last_fetch_directory: directory,
            end: None,
            last_fetch,
            last_caught_up: Time::ZERO,
            told: None,
        }
    }

    fn is(&self, (id, directory): (BrokerId, DirectoryId)) -> bool {
        self.id == id && directory.is_meant_by(self.directory)
    }
}

/// The in-memory state of the quorum leader for one epoch.
#[derive(Clone, Debug)]
pub struct LeaderState {
    own: BrokerId,
    /// The offset of the first record of this leader's epoch.
    pub epoch_start: Offset,
    /// The progress of each voter, including the leader.
    pub voters: Vec<Progress>,
    /// The progress of each observer that has fetched.
    pub observers: Vec<Progress>,
    /// Voters that must still be sent BeginQuorumEpoch.
    pub unheard: BTreeSet<BrokerId>,
    /// The time at which the quorum leader next decides which voters must be sent BeginQuorumEpoch again.
    pub tells_again_at: Time,
    /// The check-quorum deadline: the leader resigns at this time, unless a majority of the voters has fetched from it
    /// before then.
    pub check_until: Time,
    /// The voters that have fetched since the check-quorum timer was last reset.
    fetched: SortedSet<BrokerId>,
    waiting: Vec<RecordBatch>,
    /// The time at which the quorum leader appends its buffered batches to the metadata log.
    drains_at: Time,
    /// The offset that the next record in the leader's append buffer will get.
    pub(super) next_offset: Offset,
}

/// Returns the check-quorum timeout, which is 1.5 times the fetch timeout (`CHECK_QUORUM_TIMEOUT_FACTOR`).
fn check_quorum_timeout(config: &QuorumConfig) -> Micros {
    Micros(config.fetch_timeout.0 * 3 / 2)
}

impl LeaderState {
    /// Creates the state of a newly elected leader whose log ends at `log_end`.
    pub(super) fn new(
        config: &QuorumConfig,
        voters: &[Voter],
        own: BrokerId,
        log_end: Offset,
        now: Time,
    ) -> LeaderState {
        LeaderState {
            own,
            epoch_start: log_end,
            voters: voters
                .iter()
                .map(|voter| Progress::of((voter.id, voter.directory), Time::ZERO))
                .collect(),
            observers: Vec::new(),
            unheard: voters.iter().map(|voter| voter.id).filter(|id| *id != own).collect_btree_set(),
            tells_again_at: now + Micros(config.fetch_timeout.0 / 2),
            check_until: now + check_quorum_timeout(config),
            fetched: SortedSet::new(),
            waiting: Vec::new(),
            drains_at: Time::NEVER,
            next_offset: log_end,
        }
    }

    /// Adds a batch to the leader's buffer. The batch will be appended to the log no later than the time `at`. Returns
    /// the offset of the batch's last record.
    pub(super) fn append(&mut self, batch: RecordBatch, at: Time) -> Offset {
        self.next_offset += i64::from(batch.header.last_offset_delta) + 1;
        self.waiting.push(batch);
        self.drains_at = self.drains_at.min(at);
        Offset(self.next_offset.0 - 1)
    }

    /// Removes and returns the accumulated batches, if their linger time has passed.
    pub(super) fn drain(&mut self, now: Time) -> Vec<RecordBatch> {
        if self.drains_at > now {
            return Vec::new();
        }
        self.drains_at = Time::NEVER;
        std::mem::take(&mut self.waiting)
    }

    /// Passes the leader's timers. `resigns` says whether it checks that a majority still fetches.
    pub(super) fn deadlines(&self, resigns: bool, config: &QuorumConfig, deadlines: &mut impl Deadlines) {
        deadlines.add(self.drains_at, || {
            let length = Length::own("controller.quorum.append.linger.ms", config.append_linger);
            Timer::new(TimerKind::Delay, "waits for more records for the metadata log", length)
        });
        deadlines.add(self.tells_again_at, || {
            Timer::new(
                TimerKind::Period,
                "waits before it tells the voters again that it leads",
                fetch_timeout(config),
            )
        });
        if resigns {
            deadlines.add_all(self.check_until, |all| {
                let voters = self.voters.iter().map(|voter| voter.id);
                let silent = voters.filter(|id| *id != self.own && !self.fetched.contains(id));
                await_voters(
                    self.check_until,
                    silent,
                    "waits for a fetch from {party}",
                    fetch_timeout(config),
                    all,
                );
            });
        }
    }

    /// Updates a replica's progress after it has sent a fetch. `end` is the replica's log end offset, and `leader_end`
    /// is the leader's.
    pub(super) fn on_fetch(
        &mut self,
        id: (BrokerId, DirectoryId),
        end: Offset,
        leader_end: Offset,
        config: &QuorumConfig,
        now: Time,
    ) {
        let id = match self.voters.iter().find(|voter| voter.id == id.0) {
            Some(voter) if !voter.is(id) && !RaftCheck::FetchFromOtherDirectory.decides(true) => {
                (voter.id, voter.directory)
            }
            _ => id,
        };
        let others = if self.is_voter(id) { &mut self.voters } else { &mut self.observers };
        let index = others.iter().position(|known| known.is(id)).unwrap_or_else(|| {
            others.push(Progress::of(id, now));
            others.len() - 1
        });
        let progress = &mut others[index];
        (progress.end, progress.last_fetch, progress.last_fetch_directory) = (Some(end), now, id.1);
        if end >= leader_end {
            progress.last_caught_up = now;
        }
        self.on_contact(id, config, now);
    }

    fn is_voter(&self, id: (BrokerId, DirectoryId)) -> bool {
        self.voters.iter().any(|voter| voter.is(id))
    }

    /// Returns the directory id that the voter `id` sent in its most recent Fetch request.
    pub(super) fn directory_of(&self, id: BrokerId) -> Option<DirectoryId> {
        self.voters.iter().find(|voter| voter.id == id).map(|voter| voter.last_fetch_directory)
    }

    /// Replaces the voter set. The leader keeps the replication progress of a replica that changes from voter to
    /// observer, or from observer to voter.
    pub(super) fn set_voters(&mut self, voters: &[Voter], now: Time) {
        let mut known = std::mem::take(&mut self.voters);
        known.append(&mut self.observers);
        for voter in voters {
            let id = (voter.id, voter.directory);
            let index = known.iter().position(|one| (one.id, one.last_fetch_directory) == id);
            let progress = index.map_or_else(|| Progress::of(id, now), |index| known.remove(index));
            self.voters.push(Progress { directory: voter.directory, ..progress });
        }
        self.observers = known;
        self.unheard.retain(|id| voters.iter().any(|voter| voter.id == *id));
    }

    /// Counts a Fetch or FetchSnapshot request from a voter towards the check-quorum majority.
    pub(super) fn on_contact(&mut self, id: (BrokerId, DirectoryId), config: &QuorumConfig, now: Time) {
        if self.is_voter(id) {
            self.unheard.remove(&id.0);
            self.fetched.insert(id.0);
            // The leader counts itself towards the check-quorum majority only while it is a voter.
            let votes = self.voters.iter().any(|voter| voter.id == self.own);
            if self.fetched.len() + usize::from(votes) > self.voters.len() / 2 {
                self.fetched.clear();
                self.check_until = now + check_quorum_timeout(config);
            }
        }
    }

    /// Returns the last high watermark that the leader sent to a replica. Returns `None` if the leader has sent none,
    /// or sent it on a connection other than `over`.
    pub(super) fn high_watermark_sent(&self, id: BrokerId, over: ConnectionId) -> Option<Offset> {
        let known = self.voters.iter().chain(&self.observers).find(|known| known.id == id)?;
        known.told.filter(|(connection, _)| *connection == over).map(|(_, committed)| committed)
    }

    /// Stores the high watermark that the leader is sending to a replica.
    pub(super) fn record_high_watermark_sent(&mut self, id: BrokerId, over: ConnectionId, committed: Offset) {
        let known = self.voters.iter_mut().chain(&mut self.observers).find(|known| known.id == id);
        if let Some(known) = known {
            known.told = Some((over, committed));
        }
    }

    /// Updates the leader's own log end offset in the list of voters, after the leader has appended records.
    pub(super) fn on_append(&mut self, own: BrokerId, end: Offset) {
        if let Some(progress) = self.voters.iter_mut().find(|voter| voter.id == own) {
            progress.end = Some(end);
        }
    }

    /// Returns the highest offset that a majority of the voters has reached. Returns `None` as long as the majority has
    /// not replicated the first record of the leader's epoch.
    pub(crate) fn replicated_to_majority(&self) -> Option<Offset> {
        let ends = self.voters.iter().map(|voter| voter.end.unwrap_or(Offset::NONE));
        let majority = ends.len() / 2 + 1;
        let is_held = |end: &Offset| ends.clone().filter(|other| other >= end).count() >= majority;
        let (held, highest) = (ends.clone().filter(is_held).max(), ends.clone().max());
        let reached = if RaftCheck::CommitWithoutMajority.decides(held < highest) { held } else { highest };
        reached.filter(|end| {
            *end > Offset::ZERO && !RaftCheck::CommitOfOldEpoch.decides(*end <= self.epoch_start)
        })
    }

    /// Selects the voters to resend BeginQuorumEpoch to.
    pub(super) fn schedule_begin_epoch_resend(
        &mut self,
        rule: BeginQuorumEpoch,
        own: BrokerId,
        config: &QuorumConfig,
        now: Time,
    ) {
        let period = Micros(config.fetch_timeout.0 / 2);
        let since = now - period;
        let again = self.voters.iter().filter(|voter| voter.id != own);
        let again = again.filter(|voter| rule.tells_again(voter.end.is_some() && voter.last_fetch > since));
        self.unheard.extend(again.map(|voter| voter.id));
        self.tells_again_at = now + period;
    }

    /// Returns the other voters, ordered by descending log end offset.
    pub(super) fn successors(&self, own: BrokerId) -> Vec<BrokerId> {
        let mut others: Vec<&Progress> = self.voters.iter().filter(|voter| voter.id != own).collect();
        others.shared_sort_by_key(|voter| std::cmp::Reverse(voter.end));
        others.into_iter().map(|voter| voter.id).collect()
    }
}
