//! The known flaw `deleted-high-watermark`: a replica's high watermark covers uncommitted records.
//!
//! No node can mark it. The checkpoint has no topic id, so the broker cannot tell that an entry belongs to a deleted
//! log.

use crate::causes::flaws::prelude::*;
use kafka::collections::SortedMap;
use kafka::ids::{NodeId, Offset, TopicPartition};

pub const FLAW: Known = Known {
    name: "deleted-high-watermark",
    source: "KAFKA-405",
    about: "A broker that crashes soon after a topic was deleted and created again applies the deleted topic's high \
        watermark to the new log.",
    end: End::Never,
    subject: Subject::Storing,
    violates: &["log-matching"],
    evidence: Evidence::replayed(high_watermark_inherited).explaining(&["log-matching"]),
    without: |case| {
        without_topic_deletion(case).and_then(|_| with_rule(case, "deleted-high-watermark", "removed"))
    },
};

pub const DETAILS: Details = Details {
    consequence: "a replica's high watermark covers uncommitted records",
    needs: "a recreated topic, then a crash",
    clusters: "all",
    description: "A topic is deleted and created again, and a diverged follower crashes before its next high watermark \
        checkpoint. It takes the high watermark of the old topic until it has truncated.",
    source: "`replication-offset-checkpoint` has no topic ids, and deleting a log does not rewrite it. \
        `Partition.createLog` applies the entry to the new log.",
    scenarios: &["replication/high-watermark-of-a-deleted-topic"],
    prevention: "give the new topic another name.",
    test: "`--rule deleted-high-watermark=removed`. In the failing run, a broker must have restarted with a checkpoint \
        that it already had when its log was empty.",
    real_remark: None,
};

/// Searches the failing run for a broker that restarted with a high watermark in its checkpoint that was already there
/// when its log was empty, and so belongs to a deleted log.
fn high_watermark_inherited(run: &Run<'_>, violation: &Finding) -> Option<String> {
    let partition = violation.partition();
    // For each broker, its incarnation and its checkpoint at the last time when its log was empty.
    let mut of_empty_log = SortedMap::<NodeId, (u32, Option<Offset>)>::new();
    run.first(|world| {
        for seen in &world.checks.history.get(partition)?.replicas {
            let checkpointed = || checkpointed_high_watermark(world, seen.node, partition);
            if seen.end == Offset::ZERO {
                of_empty_log.insert(seen.node, (seen.life, checkpointed()));
            } else if let Some((life, Some(inherited))) = of_empty_log.get(&seen.node).copied()
                && life != seen.life
                && inherited > violation.offset()
                && checkpointed() == Some(inherited)
            {
                let name = world.nodes.name(seen.node);
                return Some(format!(
                    "{name} restarted with the high watermark {inherited} of a deleted log of {partition}."
                ));
            }
        }
        None
    })
}

/// Returns the highest high watermark of a partition in the checkpoint files of a broker's log directories.
fn checkpointed_high_watermark(world: &World, node: NodeId, partition: TopicPartition) -> Option<Offset> {
    let disk = world.disk(node);
    let key = format!("{} {} ", partition.topic, partition.partition);
    let mut highest = None;
    for path in disk.paths().into_iter().filter(|path| path.ends_with("/replication-offset-checkpoint")) {
        let bytes = disk.read_path(&path)?;
        let text = String::from_utf8_lossy(&bytes);
        highest =
            highest.max(text.lines().find_map(|line| line.strip_prefix(&key)?.parse().ok()).map(Offset));
    }
    highest
}
