//! Adding and removing voters while the quorum runs (`AddVoterHandler`, `RemoveVoterHandler`, KIP-853).
//!
//! 1. The leader handles one change at a time, and only after it has established its high watermark.
//! 2. A new voter must be reachable, must have caught up with the leader, and must have fetched within the last hour.
//! 3. The new voter set takes effect when it is appended. The response is sent when it is committed.
//! 4. A leader that removes itself resigns when the change is committed.
//!
//! Left out: UpdateRaftVoter, which a voter sends when its supported levels of `kraft.version` differ from those in the
//! log.

use super::Voter;
use super::client::{RaftClient, RaftFailure};
use super::control_record::ControlRecord;
use super::quorum_state::Role;
use super::voters::{Voters, to_record};
use crate::client::Readiness;
use crate::client::connections::Route;
use crate::command::{OperatorError, refuse};
use crate::disk::Disk;
use crate::error::ErrorCode;
use crate::flaw;
use crate::ids::{BrokerId, DirectoryId, Offset};
use crate::messages::add_raft_voter::{AddRaftVoterRequest, AddRaftVoterResponse};
use crate::messages::remove_raft_voter::{RemoveRaftVoterRequest, RemoveRaftVoterResponse};
use crate::messages::{ApiKey, Response};
use crate::node::{Channel, Env, ReplyTo};
use crate::safety::RaftCheck;
use crate::subject::Subject;
use crate::time::{Micros, Time};

/// An observer can be added as a voter only if its last fetch is more recent than this interval (one hour). The
/// observer must also have reached the leader's log end offset at some point.
const CAUGHT_UP: Micros = Micros::from_millis(3_600_000);

/// An AddRaftVoter or RemoveRaftVoter request that is in progress.
#[derive(Clone, Debug)]
pub(super) struct VoterChange {
    reply_to: ReplyTo,
    adds: bool,
    /// Whether the leader waits until the voter change is committed before it responds.
    waits: bool,
    stage: VoterChangeStage,
    pub until: Time,
}

#[derive(Clone, Debug)]
enum VoterChangeStage {
    /// The leader is waiting for the ApiVersions response of the new voter.
    AwaitingApiVersions(Voter),
    /// The VotersRecord was appended at this offset and is not committed yet.
    Written(Offset),
}

fn answer(adds: bool, outcome: Result<(), OperatorError>) -> Response {
    match adds {
        true => AddRaftVoterResponse { outcome }.into(),
        false => RemoveRaftVoterResponse { outcome }.into(),
    }
}

fn names(voters: &[Voter]) -> String {
    let key = |voter: &Voter| format!("{}-{}", voter.id, voter.directory);
    voters.iter().map(key).collect::<Vec<_>>().join(", ")
}

impl RaftClient {
    /// Loads the voter set when the process starts.
    pub(super) fn load_voters(&mut self, env: &mut Env<'_>) {
        match self.read_voters(&mut *env.disk) {
            Some(voters) => self.voters = voters,
            None => self.fail(RaftFailure::Disk),
        }
    }

    /// Reads the voter set from the bootstrap snapshot, the latest snapshot and the log, in that order. Returns `None`
    /// if a snapshot cannot be read.
    pub(super) fn read_voters(&self, disk: &mut dyn Disk) -> Option<Voters> {
        let log = self.log.as_ref()?;
        let mut voters = Voters::of(&self.config);
        let snapshot = log.latest_snapshot().map(|id| log.read_snapshot(id, disk));
        let first = log.read_initial_voters(disk).ok()?;
        let snapshot = snapshot.transpose().ok()?;
        if let Some(first) = first {
            voters.apply_batch(Offset::NONE, &first);
        }
        if let (Some(id), Some(batches)) = (log.latest_snapshot(), snapshot.flatten()) {
            voters.apply_batch(Offset(id.offset.0 - 1), &batches[0]);
        }
        for control in
            log.log().batches_from(log.log().start_offset()).iter().filter(|batch| batch.is_control)
        {
            let Ok(batches) = log.read(control.base_offset, control.last_offset + 1, disk) else { break };
            for batch in &batches {
                voters.apply_batch(batch.header.base_offset, batch);
            }
        }
        Some(voters)
    }

    /// Returns an error if the leader cannot start a change of the voter with this id and directory id now.
    fn check_voter_change_allowed(&self, id: BrokerId, directory: DirectoryId) -> Result<(), OperatorError> {
        let timed_out = |message: &'static str| refuse(ErrorCode::REQUEST_TIMED_OUT, message);
        if !matches!(self.role, Role::Leader(_)) {
            return refuse(
                ErrorCode::NOT_LEADER_OR_FOLLOWER,
                "This server does not lead the metadata quorum.",
            );
        }
        if id.0 < 0 || directory == DirectoryId(0) {
            return refuse(ErrorCode::INVALID_REQUEST, "The request needs a voter id and a directory id.");
        }
        if RaftCheck::ConcurrentVoterChange.decides(self.voter_change.is_some()) {
            return timed_out("Request timed out waiting for leader to handle previous voter change request");
        }
        if RaftCheck::VoterChangeBeforeCommit.decides(self.high_watermark.is_none()) {
            return timed_out(
                "Request timed out waiting for leader to establish HWM and fence previous voter changes",
            );
        }
        if !self.voters.can_change() {
            let message = "Cluster doesn't support changing voters because the kraft.version feature is 0";
            return refuse(ErrorCode::UNSUPPORTED_VERSION, message);
        }
        if RaftCheck::UncommittedVoterChange
            .decides(self.high_watermark.is_some_and(|committed| !self.voters.are_committed(committed)))
        {
            return timed_out("Request timed out waiting for voters to commit the latest voter change");
        }
        Ok(())
    }

    pub(super) fn on_add_voter(
        &mut self,
        reply_to: ReplyTo,
        request: AddRaftVoterRequest,
        env: &mut Env<'_>,
    ) {
        let AddRaftVoterRequest { voter, ack_when_committed } = request;
        let waits = ack_when_committed != Some(false);
        let voters = self.voters.now();
        let is_there = || {
            let (voter_id, directory_id, voter_keys) = (voter.id, voter.directory, names(voters));
            let message = format!(
                "The voter id for {voter_id}-{directory_id} is already part of the set of voters [{voter_keys}]."
            );
            refuse(ErrorCode::DUPLICATE_VOTER, message)
        };
        let known = voters.iter().any(|known| known.id == voter.id);
        let refused = self
            .check_voter_change_allowed(voter.id, voter.directory)
            .and_then(|()| if RaftCheck::DuplicateVoter.decides(known) { is_there() } else { Ok(()) });
        if refused.is_err() {
            return env.reply(reply_to, answer(true, refused));
        }
        let until = env.now + self.config.request_timeout;
        self.voter_change = Some(VoterChange {
            reply_to,
            adds: true,
            waits,
            stage: VoterChangeStage::AwaitingApiVersions(voter),
            until,
        });
        self.poll(env);
    }

    pub(super) fn on_remove_voter(
        &mut self,
        reply_to: ReplyTo,
        request: &RemoveRaftVoterRequest,
        env: &mut Env<'_>,
    ) {
        let voters = self.voters.now();
        let is_it = |voter: &&Voter| (voter.id, voter.directory) == (request.voter, request.directory);
        let left: Vec<Voter> = voters.iter().filter(|voter| !is_it(voter)).copied().collect();
        let is_gone = || {
            let (voter_id, directory_id, voter_keys) = (request.voter, request.directory, names(voters));
            let message = format!(
                "Cannot remove voter {voter_id}-{directory_id} from the set of voters [{voter_keys}]"
            );
            refuse(ErrorCode::VOTER_NOT_FOUND, message)
        };
        // Reject the request if it names an unknown voter or the quorum's only voter.
        let unknown = || left.len() == voters.len() || RaftCheck::RemovalOfLastVoter.decides(left.is_empty());
        let refused = self
            .check_voter_change_allowed(request.voter, request.directory)
            .and_then(|()| if unknown() { is_gone() } else { Ok(()) });
        if refused.is_err() {
            return env.reply(reply_to, answer(false, refused));
        }
        if request.voter == self.own {
            flaw::mark("removed-leader", Subject::cluster());
        }
        let until = env.now + self.config.request_timeout;
        let Some(at) = self.write_voters(&left, env) else { return };
        self.voter_change = Some(VoterChange {
            reply_to,
            adds: false,
            waits: true,
            stage: VoterChangeStage::Written(at),
            until,
        });
        self.poll(env);
    }

    fn write_voters(&mut self, voters: &[Voter], env: &mut Env<'_>) -> Option<Offset> {
        let Role::Leader(leader) = &mut self.role else { return None };
        let record = ControlRecord::KRaftVoters(to_record(voters));
        Some(leader.append(ControlRecord::build(env.wall, &[record]), env.now))
    }

    /// Advances the pending voter change. The leader calls this on every poll.
    pub(super) fn change_voters(&mut self, env: &mut Env<'_>) {
        let Some(change) = &self.voter_change else { return };
        let (reply_to, adds, waits, until) = (change.reply_to, change.adds, change.waits, change.until);
        let outcome = match change.stage.clone() {
            VoterChangeStage::Written(at)
                if !RaftCheck::VoterChangeResponse
                    .decides(self.high_watermark.is_none_or(|committed| committed <= at)) =>
            {
                Ok(())
            }
            _ if until <= env.now => {
                refuse(ErrorCode::REQUEST_TIMED_OUT, "The voter change was not committed in time.")
            }
            VoterChangeStage::Written(_) => return,
            VoterChangeStage::AwaitingApiVersions(voter) => match self.check_new_voter(&voter, env) {
                None => return,
                Some(Ok(())) => {
                    let voters = [self.voters.now(), &[voter]].concat();
                    let Some(at) = self.write_voters(&voters, env) else { return };
                    if !waits {
                        self.voter_change = None;
                        return env.reply(reply_to, answer(adds, Ok(())));
                    }
                    if let Some(change) = &mut self.voter_change {
                        change.stage = VoterChangeStage::Written(at);
                    }
                    return;
                }
                Some(refused) => refused,
            },
        };
        self.voter_change = None;
        let is_done = outcome.is_ok();
        env.reply(reply_to, answer(adds, outcome));
        if RaftCheck::RemovedLeader.decides(is_done && !self.is_voter()) {
            // A leader that has resigned has no high watermark. Kafka has told its listeners of this commit by then.
            self.deliver_committed(env);
            self.become_resigned(env);
        }
    }

    /// Checks whether a node can be added to the quorum as a voter. Returns `None` while the leader is still waiting
    /// for that node's ApiVersions response.
    fn check_new_voter(&mut self, voter: &Voter, env: &mut Env<'_>) -> Option<Result<(), OperatorError>> {
        let voter_key = format!("{}-{}", voter.id, voter.directory);
        let route = Route { node: voter.node, channel: Channel::Raft };
        match self.network.ready(route, env) {
            Readiness::Waiting => return None,
            Readiness::NotBefore(_) => {
                let message = format!("New voter {voter_key} is not ready to receive requests");
                return Some(refuse(ErrorCode::REQUEST_TIMED_OUT, message));
            }
            Readiness::Ready => {}
        }
        if self.api_version(voter.node, ApiKey::AddRaftVoter).is_none() {
            let message =
                format!("Aborted add voter operation for {voter_key}: it does not support kraft.version 1");
            return Some(refuse(ErrorCode::INVALID_REQUEST, message));
        }
        let Role::Leader(leader) = &self.role else { return None };
        let had_all = leader.observers.iter().any(|known| {
            (known.id, known.directory) == (voter.id, voter.directory)
                && known.last_caught_up > Time::ZERO
                && env.now.since(known.last_fetch) < CAUGHT_UP
        });
        Some(match RaftCheck::LaggingNewVoter.decides(!had_all) {
            false => Ok(()),
            true => {
                let message =
                    format!("Aborted add voter operation for {voter_key} since it is lagging behind");
                refuse(ErrorCode::REQUEST_TIMED_OUT, message)
            }
        })
    }

    /// Fails the pending voter change after this node has lost the leadership. The next leader may still commit it.
    pub(super) fn fail_voter_change(&mut self, env: &mut Env<'_>) {
        if let Some(VoterChange { reply_to, adds, .. }) = self.voter_change.take() {
            let refused =
                refuse(ErrorCode::NOT_LEADER_OR_FOLLOWER, "This server leads the metadata quorum no more.");
            env.reply(reply_to, answer(adds, refused));
        }
    }
}
