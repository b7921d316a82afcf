//! DescribeLogDirs (API key 35, since 1.0, KIP-113): an admin client lists a broker's log directories, and the size of
//! the logs in them.

use crate::disk::Space;
use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::TopicPartition;
use std::collections::BTreeSet;
use std::sync::Arc;

/// Pairs of a Kafka release and the newest DescribeLogDirs version that it supports. That version also applies to later
/// releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[
    (Release::new(1, 0, 0), 0),
    (Release::new(2, 0, 0), 1),
    (Release::new(2, 6, 0), 2),
    (Release::new(3, 2, 0), 3),
    (Release::new(3, 3, 0), 4),
    (Release::new(4, 3, 0), 5),
];

/// A DescribeLogDirs request.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct DescribeLogDirsRequest {
    /// The partitions whose logs are requested, or `None` for all partitions.
    pub partitions: Option<BTreeSet<TopicPartition>>,
}

/// One log in a log directory.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct DescribedLog {
    /// The partition that the log belongs to.
    pub partition: TopicPartition,
    /// The size of the log's segments, in bytes.
    pub size: u64,
    /// How far the log end offset is behind the high watermark. For a future log, how far it is behind the current log.
    pub offset_lag: i64,
    /// Whether this is the future log of a replica that is moving to this directory.
    pub is_future: bool,
}

/// One log directory of a broker.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DescribedLogDir {
    /// The absolute path of the directory.
    pub path: Arc<str>,
    /// The requested logs in the directory, or KAFKA_STORAGE_ERROR if the directory is offline.
    pub logs: Result<Vec<DescribedLog>, ErrorCode>,
    /// Whether the directory gets no new replicas (`cordoned.log.dirs`).
    pub is_cordoned: bool,
    /// The size of the directory's volume, unless the directory is offline.
    pub space: Option<Space>,
}

/// A DescribeLogDirs response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DescribeLogDirsResponse {
    /// The broker's log directories, in the order of `log.dirs`.
    pub directories: Vec<DescribedLogDir>,
    /// The error of the whole request.
    pub(crate) error: Option<crate::error::ErrorCode>,
}

impl super::Message for DescribeLogDirsRequest {
    fn wire_size(&self) -> u64 {
        16 + 16 * self.partitions.as_ref().map_or(0, BTreeSet::len) as u64
    }
}

impl super::Message for DescribeLogDirsResponse {
    fn wire_size(&self) -> u64 {
        let logs = self.directories.iter().flat_map(|directory| &directory.logs).flatten().count();
        16 + 40 * self.directories.len() as u64 + 32 * logs as u64
    }
}
