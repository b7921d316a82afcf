//! Role transitions of a quorum node (`KafkaRaftClient.transitionTo…`, `QuorumState`).
//!
//! A voter that loses contact with its leader starts an election, and wins it with a majority of the votes. A node that
//! learns of a newer epoch moves to that epoch.

use super::client::RaftClient;
use super::control_record::{ControlRecord, LeaderChangeMessage, LeaderChangeVoter};
use super::leader_state::LeaderState;
use super::quorum_state::{Campaign, Election, Role};
use crate::collections::Collect;
use crate::ids::{BrokerId, LeaderEpoch, Offset};
use crate::node::{Env, Purpose};
use crate::note::{Decided, Note};
use crate::rules::quorum::pre_vote::PreVote;
use crate::safety::RaftCheck;
use crate::time::{Micros, Time};
use std::collections::BTreeSet;

impl RaftClient {
    /// Asserts that this node may move from its current state to `role` and `election` (`QuorumState`).
    ///
    /// These assertions can fail only through a bug in this node's code: stale or conflicting messages are rejected
    /// earlier.
    pub(super) fn assert_valid_transition(&self, election: Election, role: &Role) {
        let (before, from, to) = (self.election, self.role.name(), role.name());
        assert!(
            election.epoch >= before.epoch,
            "the Raft epoch must not decrease: {before:?} to {election:?}"
        );
        let is_new_epoch = election.epoch > before.epoch;
        let votes_again = !is_new_epoch && election.voted.is_some() && before.voted.is_some();
        assert!(
            !votes_again || election.voted == before.voted,
            "a Raft voter must vote for only one candidate in each epoch: {before:?} to {election:?}"
        );
        let is_valid = match (&self.role, role) {
            (Role::Candidate(_), Role::Leader(_)) | (Role::Leader(_), Role::Resigned { .. }) => {
                !is_new_epoch && election.leader == Some(self.own)
            }
            (_, Role::Leader(_) | Role::Resigned { .. })
            | (Role::Leader(_), Role::Prospective(_) | Role::Candidate(_))
            | (Role::Resigned { .. }, Role::Prospective(_)) => false,
            (_, Role::Prospective(_)) => !is_new_epoch,
            (_, Role::Candidate(_)) => is_new_epoch && election.voted == Some(self.own),
            (Role::Leader(_) | Role::Resigned { .. }, Role::Follower { .. }) => {
                is_new_epoch && election.leader.is_some()
            }
            (_, Role::Follower { .. }) => election.leader.is_some(),
            (Role::Unattached { .. } | Role::Prospective(_), Role::Unattached { .. }) => {
                election.leader.is_none()
            }
            (_, Role::Unattached { .. }) => is_new_epoch && election.leader.is_none(),
        };
        assert!(
            is_valid,
            "invalid Raft role transition from {from} with {before:?} to {to} with {election:?}"
        );
    }

    /// Changes this node's Raft role when a pre-vote starts or ends. The epoch, leader and vote stay the same, so
    /// nothing is written to disk.
    fn transition_in_memory(&mut self, role: Role) {
        self.assert_valid_transition(self.election, &role);
        self.role = role;
        self.peers.forget_requests();
    }

    pub(super) fn election_timeout(&self, env: &mut Env<'_>) -> Time {
        let least = self.config.election_timeout.0;
        env.now + Micros(least + env.entropy.draw(Purpose::Election) % least)
    }

    pub(super) fn others(&self) -> BTreeSet<BrokerId> {
        self.voters.now().iter().map(|voter| voter.id).filter(|id| *id != self.own).collect_btree_set()
    }

    pub(super) fn campaign(&self, until: Time) -> Campaign {
        Campaign { granted: BTreeSet::from([self.own]), until, ..Campaign::default() }
    }

    /// Starts an election, in some releases after a random delay. Returns whether the role changed.
    pub(super) fn on_fetch_timeout(&mut self, env: &mut Env<'_>) -> bool {
        if let (Some(spread), Role::Follower { until, .. }, false) =
            (self.rules.pre_vote.spread(), &mut self.role, self.is_election_delayed)
        {
            self.is_election_delayed = true;
            *until = env.now + Micros(1 + env.entropy.draw(Purpose::Election) % spread.0);
            return false;
        }
        self.start_election(env);
        true
    }

    /// Starts an election: becomes Prospective in releases with pre-vote, and Candidate in the others.
    pub(super) fn start_election(&mut self, env: &mut Env<'_>) {
        if self.voters.now().len() > 1 && env.decide(self.rules.pre_vote, PreVote::asks_first) {
            let until = self.election_timeout(env);
            self.transition_in_memory(Role::Prospective(self.campaign(until)));
        } else {
            self.become_candidate(env);
        }
    }

    pub(super) fn become_candidate(&mut self, env: &mut Env<'_>) {
        let epoch = self.election.epoch.next();
        let until = self.election_timeout(env);
        self.transition(
            Election { epoch, leader: None, voted: Some(self.own) },
            Role::Candidate(self.campaign(until)),
            env,
        );
        // Count the votes only if the new epoch and the candidate's vote for itself were written to disk.
        if self.election.epoch == epoch {
            self.count_votes(env);
        }
    }

    /// Ends the pre-vote or the election if the votes received so far determine the result. In a quorum of one voter,
    /// that voter wins with its own vote.
    pub(super) fn count_votes(&mut self, env: &mut Env<'_>) {
        let voters = self.voters.now().len();
        match &self.role {
            Role::Prospective(campaign) if campaign.is_won(voters) => self.become_candidate(env),
            Role::Prospective(campaign) if campaign.is_lost(voters) => self.lose_pre_vote(env),
            Role::Candidate(campaign)
                if !RaftCheck::ElectionWithoutMajority.decides(!campaign.is_won(voters)) =>
            {
                self.become_leader(env)
            }
            Role::Candidate(campaign) if campaign.is_lost(voters) && campaign.backs_off_until.is_none() => {
                self.lose_election(env);
            }
            _ => {}
        }
    }

    /// Called when this node has lost a pre-vote. The node follows the last known leader again, or becomes Unattached
    /// if it knows no leader.
    pub(super) fn lose_pre_vote(&mut self, env: &mut Env<'_>) {
        self.is_election_delayed = false;
        let role = match self.election.leader {
            Some(_) => Role::Follower { until: env.now + self.config.fetch_timeout, has_fetched: false },
            None => Role::Unattached { until: self.election_timeout(env) },
        };
        self.transition_in_memory(role);
    }

    /// Called when this node has lost an election, or the election has timed out. The node backs off or starts the next
    /// election. Returns whether the node's role changed.
    pub(super) fn lose_election(&mut self, env: &mut Env<'_>) -> bool {
        let rule = self.rules.lost_election;
        env.note(|| Note::Ruled(Decided::by(rule)));
        let Role::Candidate(campaign) = &mut self.role else {
            unreachable!("only a Raft candidate can lose an election")
        };
        let draw = || env.entropy.draw(Purpose::Election);
        let (losses, longest) = (self.losses + 1, self.config.election_backoff_max);
        match rule.back_off(losses, longest, draw) {
            Some(wait) => {
                self.losses = losses;
                campaign.backs_off_until = Some(env.now + wait);
                false
            }
            None if campaign.until <= env.now => {
                self.losses = losses;
                self.start_election(env);
                true
            }
            None => false,
        }
    }

    fn become_leader(&mut self, env: &mut Env<'_>) {
        let Role::Candidate(campaign) = &self.role else {
            unreachable!("only a Raft candidate can become the leader, but the role is {}", self.role.name())
        };
        let log = self.log.as_ref().expect("a Raft candidate has opened its metadata log");
        let voter = |id: BrokerId| LeaderChangeVoter { voter_id: id };
        let change = ControlRecord::LeaderChange(LeaderChangeMessage {
            leader_id: self.own,
            voters: self.voters.now().iter().map(|of| voter(of.id)).collect(),
            granting_voters: campaign.granted.iter().copied().map(voter).collect(),
        });
        let voters = self.voters.now();
        let mut leader = LeaderState::new(&self.config, voters, self.own, log.end().offset, env.now);
        // The first leader of a dynamic quorum writes the voter set to the empty metadata log.
        let in_log = log.end().offset > Offset::ZERO;
        let of_voters = if in_log { Vec::new() } else { self.voters.to_records() };
        let records: Vec<ControlRecord> = [change].into_iter().chain(of_voters).collect();
        leader.append(ControlRecord::build(env.wall, &records), env.now);
        self.high_watermark = None;
        let election = Election { leader: Some(self.own), ..self.election };
        self.transition(election, Role::Leader(Box::new(leader)), env);
        self.losses = 0;
    }

    pub(super) fn become_follower(&mut self, epoch: LeaderEpoch, leader: BrokerId, env: &mut Env<'_>) {
        let keeps_vote = epoch == self.election.epoch && self.rules.pre_vote.follower_keeps_vote();
        let voted = self.election.voted.filter(|_| keeps_vote);
        let role = Role::Follower { until: env.now + self.config.fetch_timeout, has_fetched: false };
        self.transition(Election { epoch, leader: Some(leader), voted }, role, env);
        self.losses = 0;
    }

    /// Moves to a new epoch whose leader is unknown. A voter whose election timer is running keeps the remaining time.
    /// A follower picks a new random election timeout (`QuorumState.transitionToUnattached`).
    pub(super) fn become_unattached(&mut self, epoch: LeaderEpoch, env: &mut Env<'_>) {
        let until = match &self.role {
            _ if !self.is_voter() => Time::NEVER,
            Role::Unattached { until } if *until > env.now => *until,
            Role::Resigned { until, .. }
                if *until > env.now && self.rules.pre_vote.resigned_keeps_timeout() =>
            {
                *until
            }
            Role::Prospective(campaign) | Role::Candidate(campaign) if campaign.until > env.now => {
                campaign.until
            }
            _ => self.election_timeout(env),
        };
        self.transition(Election { epoch, leader: None, voted: None }, Role::Unattached { until }, env);
    }

    pub(super) fn become_resigned(&mut self, env: &mut Env<'_>) {
        let Role::Leader(leader) = &self.role else {
            unreachable!("only the Raft leader can resign, but the role is {}", self.role.name())
        };
        let successors = leader.successors(self.own);
        let until = self.election_timeout(env);
        self.high_watermark = None;
        let role = Role::Resigned { until, unheard: self.others(), successors };
        self.transition(self.election, role, env);
    }
}
