//! How a member of the quorum takes another role (`KafkaRaftClient.transitionTo…`, `QuorumState`).
//!
//! A voter that misses its leader stands for election, and is elected by a majority of votes. Whoever hears of a newer epoch enters it.

use super::client::RaftClient;
use super::control_record::{ControlRecord, LeaderChangeMessage, LeaderChangeVoter};
use super::leader_state::LeaderState;
use super::quorum_state::{Campaign, Election, Role};
use crate::ids::{BrokerId, LeaderEpoch, Offset};
use crate::node::{Env, Purpose};
use crate::note::{Decided, Note};
use crate::rules::quorum::pre_vote::PreVote;
use crate::time::{Micros, Time};
use std::collections::BTreeSet;

impl RaftClient {
    pub(super) fn election_timeout(&self, env: &mut Env<'_>) -> Time {
        let least = self.config.election_timeout.0;
        env.now + Micros(least + env.entropy.draw(Purpose::Election) % least)
    }

    pub(super) fn others(&self) -> BTreeSet<BrokerId> {
        self.voters.now().iter().map(|voter| voter.id).filter(|id| *id != self.own).collect()
    }

    pub(super) fn campaign(&self, until: Time) -> Campaign {
        Campaign { granted: BTreeSet::from([self.own]), until, ..Campaign::default() }
    }

    /// The leader is silent. True if its role is another one now.
    pub(super) fn hesitate_or_stand(&mut self, env: &mut Env<'_>) -> bool {
        if let (Some(spread), Role::Follower { until, .. }, false) =
            (self.rules.pre_vote.spread(), &mut self.role, self.hesitates)
        {
            self.hesitates = true;
            *until = env.now + Micros(1 + env.entropy.draw(Purpose::Election) % spread.0);
            return false;
        }
        self.stand(env);
        true
    }

    /// It wants to be elected.
    pub(super) fn stand(&mut self, env: &mut Env<'_>) {
        if self.voters.now().len() > 1 && env.decide(self.rules.pre_vote, PreVote::asks_first) {
            let until = self.election_timeout(env);
            self.role = Role::Prospective(self.campaign(until));
            self.peers.forget_requests();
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
        // Its vote counts only if it is on disk.
        if self.election.epoch == epoch {
            self.count_votes(env);
        }
    }

    /// Its own vote may be enough.
    pub(super) fn count_votes(&mut self, env: &mut Env<'_>) {
        let voters = self.voters.now().len();
        match &self.role {
            Role::Prospective(campaign) if campaign.is_won(voters) => self.become_candidate(env),
            Role::Prospective(campaign) if campaign.is_lost(voters) => self.lose_pre_vote(env),
            Role::Candidate(campaign) if campaign.is_won(voters) => self.become_leader(env),
            Role::Candidate(campaign) if campaign.is_lost(voters) && campaign.backs_off_until.is_none() => {
                self.lose_election(env);
            }
            _ => {}
        }
    }

    /// Nobody would elect it now: it goes back to whom it followed, or waits.
    pub(super) fn lose_pre_vote(&mut self, env: &mut Env<'_>) {
        self.hesitates = false;
        self.role = match self.election.leader {
            Some(_) => Role::Follower { until: env.now + self.config.fetch_timeout, has_fetched: false },
            None => Role::Unattached { until: self.election_timeout(env) },
        };
        self.peers.forget_requests();
    }

    /// It was not elected. True if its role is another one now.
    pub(super) fn lose_election(&mut self, env: &mut Env<'_>) -> bool {
        let rule = self.rules.lost_election;
        env.note(|| Note::Ruled(Decided::by(rule)));
        let Role::Candidate(campaign) = &mut self.role else { return false };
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
                self.stand(env);
                true
            }
            None => false,
        }
    }

    fn become_leader(&mut self, env: &mut Env<'_>) {
        let Role::Candidate(campaign) = &self.role else { return };
        let Some(log) = &mut self.log else { return };
        let voter = |id: BrokerId| LeaderChangeVoter { voter_id: id };
        let change = ControlRecord::LeaderChange(LeaderChangeMessage {
            leader_id: self.own,
            voters: self.voters.now().iter().map(|of| voter(of.id)).collect(),
            granting_voters: campaign.granted.iter().copied().map(voter).collect(),
        });
        let voters = self.voters.now();
        let mut leader = LeaderState::new(&self.config, voters, self.own, log.end().offset, env.now);
        // The first leader writes down who the voters are.
        let in_log = log.end().offset > Offset::ZERO;
        let of_voters = if in_log { Vec::new() } else { self.voters.to_records() };
        let records: Vec<ControlRecord> = [change].into_iter().chain(of_voters).collect();
        leader.hand_in(ControlRecord::build(env.wall, &records), env.now);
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

    /// A new epoch whose leader is not known. A voter whose election timer is running keeps the remaining time; a follower
    /// draws a new election timeout (`QuorumState.transitionToUnattached`).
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
        let Role::Leader(leader) = &self.role else { return };
        let successors = leader.successors(self.own);
        let until = self.election_timeout(env);
        self.high_watermark = None;
        let role = Role::Resigned { until, unheard: self.others(), successors };
        self.transition(self.election, role, env);
    }
}
