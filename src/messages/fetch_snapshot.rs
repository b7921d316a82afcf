//! FetchSnapshot (API key 59, KIP-630): somebody whose log ends before the leader's begins asks for a snapshot of the metadata log,
//! piece by piece.
//!
//! | field              | since        | why                                                                  |
//! |--------------------|--------------|----------------------------------------------------------------------|
//! | directory          | 1 (KIP-853)  | the disk of who asks: another one is another voter                   |
//!
//! Left out: the cluster id, endpoints.

use super::fetch::CurrentLeader;
use crate::common::OffsetAndEpoch;
use crate::era::Release;
use crate::error::KafkaError;
use crate::ids::{BrokerId, DirectoryId, LeaderEpoch};
use bytes::Bytes;

/// First release and newest version, ascending.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(2, 8, 0), 0), (Release::new(3, 9, 0), 1)];

/// A FetchSnapshot request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FetchSnapshotRequest {
    /// Who asks.
    pub replica: BrokerId,
    /// Its disk.
    pub directory: Option<DirectoryId>,
    /// The snapshot that the leader has named.
    pub snapshot: OffsetAndEpoch,
    /// From which byte on.
    pub position: u64,
    /// The most bytes that are wanted.
    pub max_bytes: u32,
    /// The leader's epoch, as far as is known.
    pub epoch: LeaderEpoch,
}

/// A FetchSnapshot response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FetchSnapshotResponse {
    /// Why there is no piece.
    pub error: Option<KafkaError>,
    /// Who leads the quorum.
    pub current_leader: CurrentLeader,
    /// The snapshot.
    pub snapshot: OffsetAndEpoch,
    /// How long it is.
    pub size: u64,
    /// Where the piece begins.
    pub position: u64,
    /// The piece.
    pub bytes: Bytes,
}

impl FetchSnapshotRequest {
    /// Drops what `version` does not carry.
    pub fn for_version(mut self, version: i16) -> FetchSnapshotRequest {
        if version < 1 {
            self.directory = None;
        }
        self
    }

    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        80
    }
}

impl FetchSnapshotResponse {
    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        64 + self.bytes.len() as u64
    }
}
