//! How the Raft client creates snapshots, fetches them from the leader, and deletes old ones
//! (`KafkaRaftClient.handleFetchSnapshot…`, `createSnapshot`).
//!
//! 1. When a replica that is too far behind sends a fetch, the leader responds with the id of its latest snapshot.
//! 2. The replica fetches that snapshot in chunks, and fetches no records in the meantime.
//! 3. The replica restarts its log at the end of the snapshot, and loads the cluster metadata from the snapshot.

use super::client::{RaftClient, RaftFailure};
use super::quorum_state::{Election, Role};
use super::{OffsetAndEpoch, snapshot};
use crate::error::ErrorCode;
use crate::messages::Request;
use crate::messages::fetch::CurrentLeader;
use crate::messages::fetch_snapshot::{FetchSnapshotRequest, FetchSnapshotResponse};
use crate::node::Env;
use crate::note::{Note, QuorumNote};
use crate::safety::RaftCheck;
use crate::time::{Micros, Time};
use bytes::Bytes;

/// The interval between checks for snapshots to delete.
const CLEANS_EVERY: Micros = Micros::from_millis(60_000);

impl RaftClient {
    /// Writes a snapshot that covers all records that the Raft client has delivered to its broker or controller.
    /// `values` are the serialized metadata records that the snapshot will contain.
    pub fn create_snapshot(&mut self, values: &[Bytes], env: &mut Env<'_>) {
        let Some(log) = &mut self.log else { return };
        let Some((epoch, timestamp)) = self.last_delivered else { return };
        let id = OffsetAndEpoch { epoch, offset: self.next_to_deliver };
        let batches = snapshot::build(id, self.voters.to_records(), values, timestamp, env.wall);
        if log.write_snapshot(id, batches, self.rules.snapshot_flush, &mut *env.disk).is_err() {
            return self.fail(RaftFailure::Disk);
        }
        env.note(|| Note::Quorum(QuorumNote::SnapshotMade { end: id.offset }));
        self.schedule_snapshot_cleanup(env.now);
    }

    /// Schedules the next check for snapshots to delete. The check runs every minute while there are two or more
    /// snapshots.
    fn schedule_snapshot_cleanup(&mut self, now: Time) {
        let can_go = self.log().is_some_and(|log| log.snapshots.len() > 1);
        self.cleans_at = can_go.then(|| now.next_in_step(self.started_at, CLEANS_EVERY));
    }

    pub(super) fn clean_if_due(&mut self, env: &mut Env<'_>) {
        if self.cleans_at.is_none_or(|at| at > env.now) {
            return;
        }
        let Some(log) = &mut self.log else { return };
        match log.clean(self.retention, env.wall, &mut *env.disk) {
            Ok(true) => {
                let start = log.log().start_offset();
                env.note(|| Note::Quorum(QuorumNote::LogCut { start }));
            }
            Ok(false) => {}
            Err(_) => return self.fail(RaftFailure::Disk),
        }
        self.schedule_snapshot_cleanup(env.now);
    }

    /// Starts to fetch the snapshot named in the leader's fetch response, unless this node already has it.
    pub(super) fn start_snapshot_fetch(&mut self, id: OffsetAndEpoch, env: &mut Env<'_>) {
        if self.log().is_some_and(|log| log.snapshots.contains(&id)) {
            return;
        }
        env.note(|| Note::Quorum(QuorumNote::SnapshotNeeded { end: id.offset }));
        self.fetching = Some((id, 0));
    }

    pub(super) fn fetch_snapshot_request(&self) -> Option<Request> {
        let (snapshot, position) = self.fetching?;
        let (replica, epoch, max_bytes) = (self.own, self.election.epoch, self.snapshot_chunk_bytes);
        let directory = Some(self.directory);
        Some(FetchSnapshotRequest { replica, directory, snapshot, position, max_bytes, epoch }.into())
    }

    /// Handles a FetchSnapshot request by returning one chunk of the snapshot.
    pub(super) fn on_fetch_snapshot(
        &mut self,
        request: &FetchSnapshotRequest,
        env: &mut Env<'_>,
    ) -> FetchSnapshotResponse {
        let Election { leader, epoch, .. } = self.election;
        let current_leader = CurrentLeader { leader, epoch };
        let FetchSnapshotRequest { snapshot, position, .. } = *request;
        let answer = |error, size, bytes| FetchSnapshotResponse {
            error,
            current_leader,
            snapshot,
            size,
            position,
            bytes,
        };
        let refuse = |error| answer(Some(error), 0, Bytes::new());
        let refused = self.fetch_epoch_error(request.epoch);
        let (Role::Leader(state), Some(log), None) = (&mut self.role, &self.log, refused) else {
            return refuse(refused.unwrap_or(ErrorCode::NOT_LEADER_OR_FOLLOWER));
        };
        match log.read_snapshot_chunk(snapshot, position, request.max_bytes, &mut *env.disk) {
            Ok(None) => refuse(ErrorCode::SNAPSHOT_NOT_FOUND),
            Ok(Some((_, size))) if position >= size => refuse(ErrorCode::POSITION_OUT_OF_RANGE),
            Ok(Some((bytes, size))) => {
                state.on_contact(
                    (request.replica, request.directory.unwrap_or_default()),
                    &self.config,
                    env.now,
                );
                answer(None, size, bytes)
            }
            Err(_) => {
                self.fail(RaftFailure::Disk);
                refuse(ErrorCode::UNKNOWN_SERVER_ERROR)
            }
        }
    }

    /// Handles a FetchSnapshot response: stores the chunk, and installs the snapshot after the last one.
    pub(super) fn on_fetch_snapshot_response(&mut self, answer: FetchSnapshotResponse, env: &mut Env<'_>) {
        let Some((id, position)) = self.fetching.take() else { return };
        let Some(log) = &mut self.log else { return };
        if answer.error.is_some()
            || RaftCheck::WrongSnapshotChunk.decides(answer.snapshot != id || answer.position != position)
        {
            // The FetchSnapshot request failed or returned the wrong chunk, so stop fetching this snapshot. If this
            // node still needs a snapshot, the leader names one in its next Fetch response.
            return;
        }
        let disk = &mut *env.disk;
        let done = match log.add_to_snapshot(id, position, answer.bytes, disk) {
            Ok(length) if length < answer.size => {
                self.fetching = Some((id, length));
                return;
            }
            Ok(_) => log
                .finish_snapshot(id, self.rules.snapshot_flush, disk)
                .map_err(Into::into)
                .and_then(|()| log.truncate_to_latest_snapshot(disk)),
            Err(error) => Err(error.into()),
        };
        if done.is_err() {
            return self.fail(RaftFailure::Disk);
        }
        self.load_voters(env);
        self.high_watermark = self.high_watermark.max(Some(id.offset));
        self.schedule_snapshot_cleanup(env.now);
    }

    /// Passes the latest metadata snapshot to the broker or controller that runs this Raft client, if that server needs
    /// one. The server needs a snapshot if it has not received any records yet, or if its next record is below the log
    /// start offset.
    ///
    /// Returns false if the Raft client has failed or the snapshot cannot be read.
    pub(super) fn deliver_snapshot_if_needed(&mut self, env: &mut Env<'_>) -> bool {
        let Some((log, committed)) = self.log.as_ref().zip(self.high_watermark) else { return true };
        if self.failed {
            return false;
        }
        let next = self.next_to_deliver;
        let Some(id) = log.latest_snapshot().filter(|_| next < committed) else { return true };
        if next.0 > 0 && next >= log.log().start_offset() {
            return true;
        }
        match log.read_snapshot(id, &mut *env.disk) {
            Ok(Some(batches)) => {
                self.deliver_snapshot(id, batches);
                true
            }
            Ok(None) => {
                env.note(|| Note::Quorum(QuorumNote::SnapshotUnreadable { end: id.offset }));
                self.fail(RaftFailure::Snapshot);
                false
            }
            Err(_) => {
                self.fail(RaftFailure::Disk);
                false
            }
        }
    }
}
