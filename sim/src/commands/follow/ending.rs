//! Tells where the followed record is at the end of a run.

use super::places::{Place, files_with, is_live_segment};
use super::record::Append;
use super::tracker::Tracker;
use crate::commands::inspect::listing::checkpointed;
use kafka::broker::replica::view::Role;
use kafka::ids::NodeId;
use kafka::log::inspect;
use kafka::log::log_manager::LOG_START_OFFSETS;
use simulator::simulation::World;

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
