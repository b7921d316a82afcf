//! Describes the log directories of a broker (`log.dirs`): how much space each uses, and whether it works.

use kafka::collections::SortedSet;
use kafka::ids::NodeId;
use serde::Serialize;
use simulator::simulation::World;

/// One log directory of a broker.
#[derive(Serialize)]
pub(crate) struct LogDirectory {
    pub path: String,
    /// The total size of the files in the directory, in bytes.
    pub used: u64,
    /// The number of bytes that fit into the directory, if the scenario has set a limit.
    pub capacity: Option<u64>,
    /// Whether every disk operation in the directory fails.
    pub broken: bool,
    /// Whether the scenario has filled the directory's disk, so that every write fails.
    pub full: bool,
    /// Whether the broker has taken this log directory offline. False if the broker is not running.
    pub offline: bool,
}

/// Lists the log directories of a broker, sorted by path.
pub(crate) fn log_directories(world: &World, node: NodeId) -> Vec<LogDirectory> {
    let (disk, broker) = (world.disk(node), world.nodes.broker(node));
    let offline: SortedSet<&str> = broker.iter().flat_map(|broker| broker.offline_directories()).collect();
    let mut paths = SortedSet::from_iter(disk.log_directories());
    paths.extend(offline.iter().map(|path| (*path).to_owned()));
    let describe = |path: String| {
        let volume = disk.volume_state(&path);
        let (used, offline) = (disk.bytes_in(&path), offline.contains(path.as_str()));
        LogDirectory {
            path,
            used,
            capacity: volume.capacity,
            broken: volume.broken,
            full: volume.full,
            offline,
        }
    };
    paths.into_iter().map(describe).collect()
}

impl LogDirectory {
    /// Returns whether the log directory is broken, full or offline, or has a capacity limit.
    pub fn is_restricted(&self) -> bool {
        self.broken || self.full || self.offline || self.capacity.is_some()
    }

    /// Returns one line of text with the log directory's path, the space it uses, and any faults.
    pub fn line(&self) -> String {
        let LogDirectory { path, used, .. } = self;
        let mut line = match self.capacity {
            Some(capacity) => format!("log directory {path}: {used} of {capacity} bytes used"),
            None => format!("log directory {path}: {used} bytes used"),
        };
        for (applies, text) in [
            (self.broken, "; the directory's disk is BROKEN"),
            (self.full, "; the directory's disk is FULL"),
            (self.offline, "; the broker has taken the directory OFFLINE"),
        ] {
            line += if applies { text } else { "" };
        }
        line
    }
}
