//! `quorum-voters`: a voter of the metadata quorum respects epochs, and stores what it has promised.

use super::step::ServerStep;
use crate::checkers::findings::{Breach, Part, Property, PropertyIndex, breach, exceptions};
use crate::checkers::properties::protocols::report::Report;
use kafka::ids::{LeaderEpoch, Offset};
use kafka::messages::{Request, Response};
use kafka::raft::OffsetAndEpoch;
use kafka::raft::client::RaftClient;
use kafka::raft::quorum_state::Election;

pub(crate) const INFO: Property = Property {
    name: "quorum-voters",
    claim: "a KRaft controller refuses Raft requests of an older epoch, fetches of a newer one, and Vote requests \
         for another directory. It moves to the newer epoch of a Vote, BeginQuorumEpoch or EndQuorumEpoch \
         request that it accepts. It flushes its epoch, its vote and its snapshots, and as a voter its \
         records, before another node can learn of them. While it knows a high watermark, that neither falls \
         nor passes its log end offset",
    broken: "a voter of the metadata quorum ignores an epoch, or relies on state that it has not flushed",
    source: "KIP-595, KIP-630, KIP-853",
    exceptions: Exception::ALL,
    ..Property::protocol(PropertyIndex::quorum_voters, Part::Electing)
};

exceptions! {
    /// A file may be outdated or unflushed while the disk has a fault.
    DiskFault,
}

/// The state of a controller's Raft client after the previous step.
#[derive(Clone, Default)]
pub(super) struct Voter(Option<State>);

#[derive(Copy, Clone)]
struct State {
    election: Election,
    end: Offset,
    high_watermark: Option<Offset>,
    snapshot: Option<OffsetAndEpoch>,
}

impl Voter {
    pub fn on_step(&mut self, step: &ServerStep<'_>, raft: &RaftClient, report: &mut Report<'_>) {
        let Some(log) = raft.log() else { return };
        let now = State {
            election: raft.election(),
            end: log.log().end_offset(),
            high_watermark: raft.high_watermark(),
            snapshot: log.latest_snapshot(),
        };
        let Some(before) = self.0.replace(now) else { return };
        let breach = wrong_response(step, before.election.epoch, raft)
            .or_else(|| wrong_high_watermark(&before, &now))
            .or_else(|| {
                let breach = unflushed_state(step, &before, &now, raft);
                breach.filter(|_| !report.excuses(Exception::DiskFault, !step.disk.is_sound()))
            });
        if let Some(breach) = breach {
            report.add(&INFO, breach);
        }
    }
}

/// `own` is the epoch of the node when the request arrived.
fn wrong_response(step: &ServerStep<'_>, own: LeaderEpoch, raft: &RaftClient) -> Option<Breach> {
    let request = step.request()?;
    let (epoch, error) = match (request, step.immediate_response()?) {
        (Request::Vote(request), Response::Vote(response)) => {
            if response.granted && request.voter.is_some_and(|meant| !raft.directory().is_meant_by(meant)) {
                return Some(breach!("grants a vote that was asked of another directory id"));
            }
            (request.epoch, response.error)
        }
        (Request::BeginQuorumEpoch(request), Response::BeginQuorumEpoch(response)) => {
            (request.epoch, response.error)
        }
        (Request::EndQuorumEpoch(request), Response::EndQuorumEpoch(response)) => {
            (request.epoch, response.error)
        }
        (Request::FetchSnapshot(request), Response::FetchSnapshot(response)) => {
            (request.epoch, response.error)
        }
        (Request::Fetch(request), Response::Fetch(response)) => {
            (request.partitions.first()?.current_leader_epoch?, response.partitions.first()?.error)
        }
        _ => return None,
    };
    let is_current = (own..=raft.election().epoch).contains(&epoch);
    (error.is_none() && !is_current).then(|| {
        breach!("accepts a {api:?} request of epoch {epoch} while it is in epoch {own}", api = request.api())
    })
}

fn wrong_high_watermark(before: &State, now: &State) -> Option<Breach> {
    let high_watermark = now.high_watermark?;
    if high_watermark > now.end {
        let end = now.end;
        return Some(breach!("has the high watermark {high_watermark}, but its log ends at offset {end}"));
    }
    let former = before.high_watermark.filter(|former| *former > high_watermark)?;
    Some(breach!("lowers its high watermark from {former} to {high_watermark}"))
}

fn unflushed_state(step: &ServerStep<'_>, before: &State, now: &State, raft: &RaftClient) -> Option<Breach> {
    let log = raft.log()?.log();
    let has_appended = now.end > before.end && now.end > log.start_offset();
    if has_appended && raft.is_voter() && log.recovery_point() < now.end {
        return Some(breach!(
            "is a voter, but has not flushed its records up to offset {end}",
            end = now.end
        ));
    }
    if now.election == before.election && now.snapshot == before.snapshot {
        return None;
    }
    if now.election != before.election
        && let Ok(stored) = Election::read(log.directory(), &mut step.disk.clone())
        && stored != Some(now.election)
    {
        return Some(breach!(
            "has not stored its vote and the leader of epoch {epoch}",
            epoch = now.election.epoch
        ));
    }
    for name in step.disk.names_in(log.directory()) {
        let file = step.disk.file_state(&format!("{}/{name}", log.directory()), step.now);
        let must_be_flushed = name == kafka::raft::quorum_state::FILE_NAME || name.ends_with(".checkpoint");
        if must_be_flushed && file.is_some_and(|file| file.flushed < file.size) {
            return Some(breach!("has not flushed the file {name}"));
        }
    }
    None
}
