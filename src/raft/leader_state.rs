//! What only the leader of a quorum knows (`LeaderState`, `BatchAccumulator`).
//!
//! 1. How far each voter's log goes: it says so with each fetch. What a majority has is committed, but not before something
//!    of this leader's own epoch is.
//! 2. Who has fetched lately: without a majority it resigns (rule `check-quorum`).
//! 3. What is to be appended. Batches wait for each other until the first is `append.linger.ms` old.

use super::{QuorumConfig, Voter};
use crate::ids::{BrokerId, ConnectionId, DirectoryId, Offset};
use crate::log::batch::RecordBatch;
use crate::rules::quorum::begin_quorum_epoch::BeginQuorumEpoch;
use crate::rules::quorum::planted::PlantedInQuorum;
use crate::time::{Micros, Time};
use std::collections::BTreeSet;

/// How far somebody else has copied the log (`LeaderState.ReplicaState`).
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Progress {
    /// Who.
    pub id: BrokerId,
    /// With which disk; 0 is any.
    pub directory: DirectoryId,
    /// With which disk it fetched last.
    disk: DirectoryId,
    /// Where its log ends; not known before its first fetch.
    pub end: Option<Offset>,
    /// When it fetched last.
    pub last_fetch: Time,
    /// When it last had everything.
    pub last_caught_up: Time,
    /// What it was told to be committed, and over which connection: if that broke, it may not have heard.
    pub told: Option<(ConnectionId, Offset)>,
}

impl Progress {
    fn of((id, directory): (BrokerId, DirectoryId), last_fetch: Time) -> Progress {
        let disk = directory;
        Progress { id, directory, disk, end: None, last_fetch, last_caught_up: Time::ZERO, told: None }
    }

    fn is(&self, (id, directory): (BrokerId, DirectoryId)) -> bool {
        self.id == id && directory.is_meant_by(self.directory)
    }
}

/// A leader's memory.
#[derive(Clone, Debug)]
pub struct LeaderState {
    own: BrokerId,
    /// Where its epoch begins in the log.
    pub epoch_start: Offset,
    /// The voters, itself among them.
    pub voters: Vec<Progress>,
    /// Others that have fetched, by id.
    pub observers: Vec<Progress>,
    /// Voters that are to be told of it.
    pub unheard: BTreeSet<BrokerId>,
    /// When they are next gathered anew.
    pub tells_again_at: Time,
    /// When it gives up unless a majority has fetched.
    pub check_until: Time,
    /// Voters that have fetched since that was last so.
    fetched: BTreeSet<BrokerId>,
    waiting: Vec<RecordBatch>,
    /// When what waits is appended.
    drains_at: Time,
    /// The offset of the next record that is handed in.
    next_offset: Offset,
}

/// One and a half fetch time-outs (`CHECK_QUORUM_TIMEOUT_FACTOR`).
fn check_quorum_timeout(config: &QuorumConfig) -> Micros {
    Micros(config.fetch_timeout.0 * 3 / 2)
}

impl LeaderState {
    /// Elected just now, with a log that ends there.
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
            unheard: voters.iter().map(|voter| voter.id).filter(|id| *id != own).collect(),
            tells_again_at: now + Micros(config.fetch_timeout.0 / 2),
            check_until: now + check_quorum_timeout(config),
            fetched: BTreeSet::new(),
            waiting: Vec::new(),
            drains_at: Time::NEVER,
            next_offset: log_end,
        }
    }

    /// Hands in a batch, which is appended at this time at the latest. Returns the offset of its last record.
    pub(super) fn hand_in(&mut self, batch: RecordBatch, at: Time) -> Offset {
        self.next_offset += i64::from(batch.header.last_offset_delta) + 1;
        self.waiting.push(batch);
        self.drains_at = self.drains_at.min(at);
        Offset(self.next_offset.0 - 1)
    }

    /// What is to be appended now.
    pub(super) fn drain(&mut self, now: Time) -> Vec<RecordBatch> {
        if self.drains_at > now {
            return Vec::new();
        }
        self.drains_at = Time::NEVER;
        std::mem::take(&mut self.waiting)
    }

    /// When it next has something to do.
    pub(super) fn deadline(&self, resigns: bool) -> Time {
        let check = if resigns { self.check_until } else { Time::NEVER };
        self.drains_at.min(self.tells_again_at).min(check)
    }

    /// Somebody's log ends there, as its fetch says. `everything` is where the leader's own ends.
    pub(super) fn on_fetch(
        &mut self,
        id: (BrokerId, DirectoryId),
        end: Offset,
        everything: Offset,
        config: &QuorumConfig,
        now: Time,
    ) {
        let others = if self.is_voter(id) { &mut self.voters } else { &mut self.observers };
        let index = others.iter().position(|known| known.is(id)).unwrap_or_else(|| {
            others.push(Progress::of(id, now));
            others.len() - 1
        });
        let progress = &mut others[index];
        (progress.end, progress.last_fetch, progress.disk) = (Some(end), now, id.1);
        if end >= everything {
            progress.last_caught_up = now;
        }
        self.on_contact(id, config, now);
    }

    fn is_voter(&self, id: (BrokerId, DirectoryId)) -> bool {
        self.voters.iter().any(|voter| voter.is(id))
    }

    /// With which disk a voter has fetched.
    pub(super) fn disk_of(&self, id: BrokerId) -> Option<DirectoryId> {
        self.voters.iter().find(|voter| voter.id == id).map(|voter| voter.disk)
    }

    /// The voters are others from now on. What is known of somebody stays known.
    pub(super) fn set_voters(&mut self, voters: &[Voter], now: Time) {
        let mut known = std::mem::take(&mut self.voters);
        known.append(&mut self.observers);
        for voter in voters {
            let id = (voter.id, voter.directory);
            let index = known.iter().position(|one| (one.id, one.disk) == id);
            let progress = index.map_or_else(|| Progress::of(id, now), |index| known.remove(index));
            self.voters.push(Progress { directory: voter.directory, ..progress });
        }
        self.observers = known;
        self.unheard.retain(|id| voters.iter().any(|voter| voter.id == *id));
    }

    /// Somebody copies the log, or a snapshot of it.
    pub(super) fn on_contact(&mut self, id: (BrokerId, DirectoryId), config: &QuorumConfig, now: Time) {
        if self.is_voter(id) {
            self.unheard.remove(&id.0);
            self.fetched.insert(id.0);
            // It has its own vote, if it still votes.
            let votes = self.voters.iter().any(|voter| voter.id == self.own);
            if self.fetched.len() + usize::from(votes) > self.voters.len() / 2 {
                self.fetched.clear();
                self.check_until = now + check_quorum_timeout(config);
            }
        }
    }

    /// What somebody knows to be committed, if it has heard what it was told over this connection.
    pub(super) fn told(&self, id: BrokerId, over: ConnectionId) -> Option<Offset> {
        let known = self.voters.iter().chain(&self.observers).find(|known| known.id == id)?;
        known.told.filter(|(connection, _)| *connection == over).map(|(_, committed)| committed)
    }

    /// Somebody is told what is committed.
    pub(super) fn tell(&mut self, id: BrokerId, over: ConnectionId, committed: Offset) {
        let known = self.voters.iter_mut().chain(&mut self.observers).find(|known| known.id == id);
        if let Some(known) = known {
            known.told = Some((over, committed));
        }
    }

    /// Its own log ends there.
    pub(super) fn on_append(&mut self, own: BrokerId, end: Offset) {
        if let Some(progress) = self.voters.iter_mut().find(|voter| voter.id == own) {
            progress.end = Some(end);
        }
    }

    /// What a majority has, if that is something of this epoch.
    pub fn committed(&self, planted: PlantedInQuorum) -> Option<Offset> {
        let ends = self.voters.iter().map(|voter| voter.end.unwrap_or(Offset::NONE));
        let least = if planted.commits_old_epochs() { Offset::ZERO } else { self.epoch_start };
        let enough = if planted.commits_alone() { 1 } else { ends.len() / 2 + 1 };
        let is_held = |end: &Offset| ends.clone().filter(|other| other >= end).count() >= enough;
        ends.clone().filter(is_held).max().filter(|end| *end > least)
    }

    /// Gathers the voters that are to be told once more who leads.
    pub(super) fn tell_again(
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

    /// The other voters, the one with the longest log first.
    pub(super) fn successors(&self, own: BrokerId) -> Vec<BrokerId> {
        let mut others: Vec<&Progress> = self.voters.iter().filter(|voter| voter.id != own).collect();
        others.sort_by_key(|voter| std::cmp::Reverse(voter.end));
        others.into_iter().map(|voter| voter.id).collect()
    }
}
