//! What a controller that follows tells the leader of its quorum, beside its fetches.
//!
//! 1. Its registration, when its own part that is a controller wants that (KIP-919).
//! 2. That it wants a vote (`controller.quorum.auto.join.enable`, KAFKA-19078, from 4.2 on). If its id is listed with another disk, that
//!    one goes first. It asks once each fetch time-out until it is a voter.
//!
//! Both take their turn with the fetches: a peer is asked one thing at a time. Kafka has another connection for the first.

use super::Voter;
use super::client::RaftClient;
use super::quorum_state::Role;
use crate::ids::{LeaderEpoch, NodeId};
use crate::messages::Request;
use crate::messages::add_raft_voter::AddRaftVoterRequest;
use crate::messages::remove_raft_voter::RemoveRaftVoterRequest;
use crate::node::Env;
use crate::time::Time;

/// What is to be said, and when.
#[derive(Clone, Default, Debug)]
pub(super) struct Errands {
    wants_vote: bool,
    /// In which epoch it asked for one last, and when it asks again.
    asks: Option<(LeaderEpoch, Time)>,
    registration: Option<Request>,
}

impl Errands {
    /// Of a process that has not started.
    pub fn new(wants_vote: bool) -> Errands {
        Errands { wants_vote, ..Errands::default() }
    }
}

impl RaftClient {
    /// The leader is to be told of this controller.
    pub fn register(&mut self, registration: Request, env: &mut Env<'_>) {
        self.errands.registration = Some(registration);
        self.poll(env);
    }

    /// Part of the turn of a follower, before it fetches.
    pub(super) fn run_errands(&mut self, env: &mut Env<'_>) {
        let wants_vote = self.errands.wants_vote && self.voters.can_change() && !self.is_voter();
        if !wants_vote && self.errands.registration.is_none() || !matches!(self.role, Role::Follower { .. }) {
            return;
        }
        let Some(leader) = self.election.leader.and_then(|leader| self.config.node(leader)) else { return };
        if self.errands.registration.is_some() && self.is_free(leader, env.now) {
            let registration = self.errands.registration.take().expect("just seen");
            // An older one does not know what that is.
            if self.speaks(leader, registration.api()).is_some() {
                self.ask(leader, |_| registration, env);
            }
        }
        if wants_vote {
            self.ask_for_vote(leader, env);
        }
    }

    fn is_free(&self, peer: NodeId, now: Time) -> bool {
        let known = self.peers.get(peer);
        known.is_none_or(|peer| peer.in_flight.is_none() && peer.backs_off_until <= now)
    }

    fn ask_for_vote(&mut self, leader: NodeId, env: &mut Env<'_>) {
        let epoch = self.election.epoch;
        let next = env.now + self.config.fetch_timeout;
        // It fetches for a while first.
        let (of, at) = *self.errands.asks.get_or_insert((epoch, next));
        if of != epoch {
            self.errands.asks = Some((epoch, next));
        }
        let Some(node) = self.config.node(self.own) else { return };
        if of != epoch || at > env.now || !self.is_free(leader, env.now) {
            return;
        }
        let listed = self.voters.now().iter().find(|voter| voter.id == self.own).copied();
        let request: Request = match listed {
            Some(old) => RemoveRaftVoterRequest { voter: old.id, directory: old.directory }.into(),
            None => {
                let voter = Voter { id: self.own, node, directory: self.directory };
                // The change may need its own fetches: it cannot wait for that.
                AddRaftVoterRequest { voter, ack_when_committed: Some(false) }.into()
            }
        };
        if self.speaks(leader, request.api()).is_some() {
            self.ask(leader, |_| request, env);
            self.errands.asks = Some((epoch, next));
        }
    }
}
