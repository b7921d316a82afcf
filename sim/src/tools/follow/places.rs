//! Finds the files that contain a record, to tell where the record is at the end of a run.

use super::Append;
use super::tracker::Tracker;
use crate::tools::inspect::listing::checkpointed;
use crate::tools::inspect::segment_file::{SegmentName, batches, partition_of};
use kafka::broker::replica::view::Role;
use kafka::ids::NodeId;
use kafka::log::inspect;
use kafka::log::log_manager::LOG_START_OFFSETS;
use serde::Serialize;
use simulator::engine::disk::SimDisk;
use simulator::simulation::World;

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

fn places_on(world: &World, node: NodeId, append: &Append) -> Vec<Place> {
    let (disk, offset) = (world.disk(node), append.record.offset);
    let broker = world.nodes.broker(node);
    let view = broker.and_then(|broker| broker.replica(append.partition));
    let place = |(file, position, end): (String, u64, u64)| {
        let directory = file.rsplit_once('/').map_or("", |(directory, _)| directory);
        let start = match view {
            Some(view) => Some(view.log.start_offset()),
            None => checkpointed(disk, directory, append.partition, LOG_START_OFFSETS),
        };
        let is_loaded_at_start = || {
            let names = inspect::segment_files(directory, &mut disk.to_look_at()).unwrap_or_default();
            names.iter().any(|name| file.ends_with(name))
        };
        Place {
            node: world.nodes.name(node).to_owned(),
            partition: append.partition.to_string(),
            offset: offset.0,
            position,
            in_log: is_live_segment(&file)
                && (view.is_some() || is_loaded_at_start())
                && start.is_none_or(|start| start <= offset),
            role: match view.map(|view| view.role) {
                Some(Role::Leader) => "leader",
                Some(Role::Follower(_)) => "follower",
                None if broker.is_none() => "down",
                Some(Role::Idle) | None => "offline",
            },
            committed: view.map(|view| view.high_watermark > offset),
            flushed: disk.file_state(&file, world.now()).is_some_and(|state| state.flushed >= end),
            file,
        }
    };
    files_with(disk, append).into_iter().map(place).collect()
}

/// Returns a sentence that says where the record is, and every file that contains it.
pub(super) fn at_the_end(tracker: &Tracker, world: &World) -> (String, Vec<Place>) {
    let mut places = Vec::new();
    for append in &tracker.appends {
        places.extend(world.nodes.broker_nodes().flat_map(|(_, node)| places_on(world, node, append)));
    }
    let mut holders: Vec<&str> =
        places.iter().filter(|place| place.in_log).map(|place| &*place.node).collect();
    holders.sort_unstable();
    holders.dedup();
    let is_on_leader = places.iter().any(|place| place.in_log && place.role == "leader");
    let mut summary = match holders.join(", ") {
        _ if tracker.appends.is_empty() => "the record is in no log: no broker ever appended it.".to_owned(),
        _ if places.is_empty() => "the record is GONE: no broker has it.".to_owned(),
        none if none.is_empty() => {
            "the record is DELETED from every log. Its bytes are still in these files:".to_owned()
        }
        holders if is_on_leader => format!("the record is in the log of {holders}."),
        holders => format!("the record is in the log of {holders}, but NOT on a running leader."),
    };
    if tracker.untraced > 0 {
        summary += &format!(
            " Only the first {traced_count} records with this value are traced. To trace one of the other \
             {untraced_count}, pass its PARTITION@OFFSET to `trial follow` instead of the value.",
            traced_count = tracker.appends.len(),
            untraced_count = tracker.untraced
        );
    }
    (summary, places)
}
