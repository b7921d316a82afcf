//! `vote-conditions`: a voter of the metadata quorum grants a vote only as Raft allows.

use super::demand::{Demand, Required};
use super::produce_conditions;
use crate::checkers::findings::{Part, Property, PropertyIndex};
use kafka::messages::vote::VoteRequest;
use kafka::raft::client::RaftClient;
use kafka::raft::metadata_log::MetadataLog;
use kafka::raft::quorum_state::Role;

pub(crate) const INFO: Property = Property {
    name: "vote-conditions",
    claim: "a voter grants no new vote to a candidate with an older epoch or a shorter log, and none to a second \
         candidate in one epoch. A leader, and a follower that has fetched from it, grant no pre-vote",
    broken: "a voter of the metadata quorum grants a vote that it must refuse",
    source: "KIP-595, KIP-996",
    exceptions: produce_conditions::INFO.exceptions.shared(),
    ..Property::contract(PropertyIndex::vote_conditions, Part::Electing)
};

pub(crate) fn on_request(raft: &RaftClient, request: &VoteRequest, demands: &mut Vec<Demand>) {
    let Some(log) = raft.log() else { return };
    let election = raft.election();
    let is_pre_vote = request.pre_vote == Some(true);
    let is_same_epoch = request.epoch == election.epoch;
    let voted = election.voted.filter(|_| is_same_epoch && !is_pre_vote);
    let has_leader = matches!(raft.role(), Role::Leader(_) | Role::Follower { has_fetched: true, .. });
    let mut required = Required::NoVote;
    let because = if request.epoch < election.epoch {
        "the candidate has an older epoch"
    } else if voted == Some(request.candidate) {
        return;
    } else if voted.is_some() {
        "it has voted for another candidate in that epoch"
    } else if request.log_end < log.end() {
        "the candidate has a shorter log"
    } else if is_same_epoch && has_leader {
        if is_pre_vote {
            required = Required::NoVoteWhileUnchanged;
        }
        "that epoch has a working leader"
    } else {
        return;
    };
    demands.push(Demand::on_whole(&INFO, MetadataLog::partition(), (required, because)));
}
