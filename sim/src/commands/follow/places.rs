//! Finds the files that contain a record, to tell where the record is at the end of a run.

use super::record::Append;
use crate::commands::inspect::segment_file::{SegmentName, batches, partition_of};
use serde::Serialize;
use simulator::engine::disk::SimDisk;

/// A file that contains the record at the end of the run.
#[derive(Serialize)]
pub(crate) struct Place {
    pub node: String,
    pub partition: String,
    pub offset: i64,
    pub file: String,
    /// The byte position of the record's batch in the file.
    pub position: u64,
    /// Whether the file is part of the replica's log. If not, it belongs to a deleted segment or replica, or is an
    /// unfinished copy.
    pub in_log: bool,
    /// The state of the replica on this broker: `leader`, `follower`, `down` or `offline`. `down` means that the broker
    /// is not running. `offline` means that it is running, but is neither leader nor follower.
    pub role: &'static str,
    /// Whether the replica's high watermark is above the record. `None` if the broker has not loaded the log.
    pub committed: Option<bool>,
    pub flushed: bool,
}

impl Place {
    /// Describes this stored copy of the record in one line: its offset, its state, and its file and position.
    pub fn text(&self) -> String {
        let directory = self.file.rsplit_once('/').and_then(|(directory, _)| partition_of(directory));
        let record_state = match (self.in_log, self.committed) {
            (false, _) if matches!(directory, Some((_, "future"))) => {
                "the record was copied to a future replica's log"
            }
            (false, _) if self.file.ends_with(".cleaned") => {
                "the record is in the log cleaner's .cleaned file"
            }
            (false, _) => "the broker no longer reads this copy of the record",
            (true, Some(true)) => "the record is below the high watermark",
            (true, Some(false)) => "the record is at or above the high watermark",
            (true, None) => "the broker has not loaded the log",
        };
        let flush_state = if self.flushed { "flushed to disk" } else { "only in the page cache" };
        let Place { role: replica_role, offset, file, position, .. } = self;
        format!(
            "{replica_role}; offset {offset}: {record_state}; {flush_state}; {file} at position {position}"
        )
    }
}

/// Returns every segment file that contains the record, with the byte positions at which its batch starts and ends.
pub(super) fn files_with(disk: &SimDisk, append: &Append) -> Vec<(String, u64, u64)> {
    let offset = append.record.offset;
    let find = |path: String| {
        let (directory, name) = path.rsplit_once('/')?;
        SegmentName::parse(name).filter(|name| name.extension == "log" && name.base <= offset)?;
        partition_of(directory).filter(|(partition, _)| *partition == append.partition)?;
        let (position, batch) =
            batches(disk, &path, 0).find(|(_, batch)| batch.header.last_offset() >= offset)?;
        append.is_in(&batch).then(|| (path, position, position + batch.size()))
    };
    disk.paths().into_iter().filter_map(find).collect()
}

/// Returns whether a `.log` file is part of a replica's log, or becomes part of it when the broker starts.
pub(super) fn is_live_segment(path: &str) -> bool {
    let directory = path.rsplit_once('/').and_then(|(directory, _)| partition_of(directory));
    directory.is_some_and(|(_, suffix)| suffix.is_empty())
        && (path.ends_with(".log") || path.ends_with(".swap"))
}
