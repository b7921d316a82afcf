//! FetchSnapshot (API key 59, KIP-630): a replica whose log ends before the leader's log start offset fetches a
//! snapshot of the metadata log, in chunks.
//!
//! The table lists notable fields, the first API version that has each, and its purpose.
//!
//! | field              | since        | purpose                                                              |
//! |--------------------|--------------|----------------------------------------------------------------------|
//! | directory          | 1 (KIP-853)  | the sender's directory id; with the node id, it identifies a voter   |
//!
//! Left out: the cluster id, endpoints.

use super::fetch::CurrentLeader;
use crate::common::OffsetAndEpoch;
use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::{BrokerId, DirectoryId, LeaderEpoch};
use bytes::Bytes;

/// Pairs of a Kafka release and the newest FetchSnapshot version that it supports. That version also applies to later
/// releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(2, 8, 0), 0), (Release::new(3, 9, 0), 1)];

/// A FetchSnapshot request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FetchSnapshotRequest {
    /// The replica that fetches the snapshot.
    pub replica: BrokerId,
    /// The directory id of the fetching replica.
    pub directory: Option<DirectoryId>,
    /// The id of the snapshot to fetch, as the leader reported it in a Fetch response.
    pub snapshot: OffsetAndEpoch,
    /// The byte position in the snapshot to read from.
    pub position: u64,
    /// The maximum number of bytes to return.
    pub max_bytes: u32,
    /// The current leader epoch, as the sender knows it.
    pub epoch: LeaderEpoch,
}

/// A FetchSnapshot response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FetchSnapshotResponse {
    /// The error, if the FetchSnapshot request failed.
    pub error: Option<ErrorCode>,
    /// The quorum leader and its epoch.
    pub current_leader: CurrentLeader,
    /// The id of the snapshot.
    pub snapshot: OffsetAndEpoch,
    /// The total size of the snapshot in bytes.
    pub size: u64,
    /// The byte position in the snapshot at which the returned chunk starts.
    pub position: u64,
    /// The bytes of the snapshot chunk that this response returns.
    pub bytes: Bytes,
}

impl super::Message for FetchSnapshotRequest {
    fn for_version(mut self, version: i16) -> FetchSnapshotRequest {
        if version < 1 {
            self.directory = None;
        }
        self
    }

    fn wire_size(&self) -> u64 {
        80
    }
}

impl super::Message for FetchSnapshotResponse {
    fn wire_size(&self) -> u64 {
        64 + self.bytes.len() as u64
    }
}
