//! The known flaw `unflushed-directory`: a replica loses flushed records.
//!
//! No node can mark it. It happens in the file system, while the broker is off.

use crate::causes::flaws::prelude::*;
use crate::language::grammar::cluster::JournalWord;
use kafka::collections::SortedMap;
use kafka::ids::NodeId;

pub const FLAW: Known = Known {
    name: "unflushed-directory",
    source: "KAFKA-3968",
    about: "A broker does not flush the log directory after it creates a partition's directory in it. A power failure \
        before the next checkpoint can lose that directory with its flushed records. Trial's model of ext4 and XFS \
        prevents this. The flaw was not reproduced on real brokers.",
    end: End::Never,
    subject: Subject::Storing,
    violates: &["restart-keeps"],
    evidence: Evidence::replayed(directory_lost).explaining(&["restart-keeps"]),
    without: with_ordered_journal,
};

pub const DETAILS: Details = Details {
    consequence: "a replica loses flushed records",
    needs: "a power failure, a strict file system, a new replica",
    clusters: "all",
    description: "A broker flushes the segments of a partition and the directory that has them, but not the log \
        directory above it. That happens only with the next checkpoint, by default within 5 seconds. On a file system \
        that guarantees only what POSIX does, a power failure before then can lose the new replica, whatever \
        `flush.messages` is.",
    source: "`LogManager.createLogDirectory` does not flush (4.3.0).",
    scenarios: &["log/directory-lost-by-power-loss"],
    prevention: "a file system with one ordered journal.",
    test: "the plan with `\"journal\": \"in-order\"`. In the failing run, a power failure must remove the directory of \
        a replica that was created after the last checkpoint.",
    real_remark: None,
};

/// Searches the failing run for a power failure that removed the whole directory of the failed replica, before its
/// broker had written a checkpoint. Writing one flushes the log directory.
fn directory_lost(run: &Run<'_>, violation: &Finding) -> Option<String> {
    if run.case.plan.cluster.disks.journal != JournalWord::Strict {
        return None;
    }
    let partition = violation.partition();
    let directory = format!("/{partition}/");
    // The checkpoints of each broker when it got its current replica.
    let mut at_creation = SortedMap::new();
    run.first(|world| {
        let checkpoints = |node: NodeId| -> Vec<_> {
            let disk = world.disk(node);
            let paths =
                disk.paths().into_iter().filter(|path| path.ends_with("/replication-offset-checkpoint"));
            paths.map(|path| disk.read_path(&path)).collect()
        };
        let log = world.checks.history.get(partition)?;
        at_creation.retain(|node, _| log.replica(*node).is_some());
        for seen in &log.replicas {
            if seen.lost_power {
                let is_lost = seen.flushed > violation.offset()
                    && !world.disk(seen.node).paths().iter().any(|path| path.contains(&directory));
                if is_lost && at_creation.get(&seen.node) == Some(&checkpoints(seen.node)) {
                    let broker = world.nodes.name(seen.node);
                    return Some(format!(
                        "A power failure of {broker} removed the new directory of {partition}."
                    ));
                }
            } else {
                at_creation.entry(seen.node).or_insert_with(|| checkpoints(seen.node));
            }
        }
        None
    })
}
