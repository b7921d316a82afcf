//! The time that a broker needs to load a segment or to close a log, which `machines` gives as `costs.segment`.
//!
//! The thread that opens an existing segment waits for that time, and so does the one that flushes an active segment
//! during a shutdown. Kafka decides which threads those are, and what the others do meanwhile.

use super::cluster::RealCluster;
use super::log_files::LogFiles;
use super::quorum_log::METADATA_LOG;
use crate::harness::real::java::tools::entries;
use crate::harness::real::layout::container;
use crate::host::FileAccess;
use kafka::ids::NodeId;

impl RealCluster<'_> {
    /// Is called before a process starts, with [`FileAccess::Open`], and before it shuts down.
    pub(super) fn slow_down_logs(&mut self, node: NodeId, access: FileAccess) {
        let Some(delay) = self.segment_costs.get(&node).copied() else { return };
        let mut files = Vec::new();
        for directory in self.launcher.log_directories(node).iter().flat_map(|top| entries(top)) {
            if directory.ends_with(METADATA_LOG) {
                continue;
            }
            let mut segments = LogFiles::list(directory).segments.into_iter().map(|segment| segment.path);
            match access {
                FileAccess::Open => files.extend(segments),
                FileAccess::Sync => files.extend(segments.next_back()),
            }
        }
        self.host.set_slow_files(container(node), access, files, delay);
    }
}
