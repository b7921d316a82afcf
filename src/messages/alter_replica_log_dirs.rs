//! AlterReplicaLogDirs (API key 34, KIP-113): an admin client asks a broker to move one of its replicas to another of
//! its log directories. The broker responds when the move has started.
//!
//! The API exists from 1.0 on, but brokers move existing replicas only from 1.1 on. Versions 1 (2.0) and 2 (2.8) have
//! the same fields as version 0.
//!
//! A request has one replica. A directory that the broker does not have gets LOG_DIR_NOT_FOUND.

use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::TopicPartition;
use std::sync::Arc;

/// Pairs of a Kafka release and the newest AlterReplicaLogDirs version that it supports. That version also applies to
/// later releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] =
    &[(Release::new(1, 0, 0), 0), (Release::new(2, 0, 0), 1), (Release::new(2, 8, 0), 2)];

/// The Kafka releases in which AlterReplicaLogDirs can move an existing replica to another log directory. In 1.0 the
/// API only sets the directory of a replica that does not exist yet.
const MOVES_REPLICAS: &[(Release, Release)] = &[(Release::new(1, 1, 0), Release::NEXT)];

/// Returns whether a broker of this release can move an existing replica to another log directory.
pub fn moves_replicas(release: Release) -> bool {
    release.is_in(MOVES_REPLICAS)
}

/// An AlterReplicaLogDirs request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AlterReplicaLogDirsRequest {
    /// The partition whose replica moves.
    pub partition: TopicPartition,
    /// The path of the log directory to which the replica moves.
    pub directory: Arc<str>,
    /// The throttle for all replica moves between the broker's log directories, in bytes per second. Kafka's request
    /// has no such field. In Kafka the admin tool sets the dynamic broker config
    /// `replica.alter.log.dirs.io.max.bytes.per.second` before it sends the request.
    pub throttle: Option<u64>,
}

/// An AlterReplicaLogDirs response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AlterReplicaLogDirsResponse {
    /// The error, if the broker could not start to move the replica to the requested log directory.
    pub error: Option<ErrorCode>,
}

impl super::Message for AlterReplicaLogDirsRequest {
    fn wire_size(&self) -> u64 {
        48 + self.directory.len() as u64
    }
}

impl super::Message for AlterReplicaLogDirsResponse {
    fn wire_size(&self) -> u64 {
        40
    }
}
