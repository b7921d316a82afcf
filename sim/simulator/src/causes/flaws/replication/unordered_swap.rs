//! The known flaw `unordered-swap`: a replica loses flushed records.
//!
//! No node can mark it. It happens in the file system, while the broker is off.

use crate::causes::flaws::prelude::*;
use crate::language::grammar::cluster::JournalWord;
use kafka::collections::SortedMap;
use kafka::log::segment;

pub const FLAW: Known = Known {
    name: "unordered-swap",
    source: "KAFKA-3968",
    about: "The log cleaner does not flush the directory between its renames. A power failure can keep the deletion of \
        an old segment, and undo the rename of its copy. Trial's model of ext4 and XFS prevents this. The flaw was not \
        reproduced on real brokers.",
    end: End::Never,
    subject: Subject::Storing,
    violates: &[
        "acked-durable",
        "leader-completeness",
        "candidate-completeness",
        "compaction-keeps-latest",
        "restart-keeps",
    ],
    evidence: Evidence::replayed(replaced_segment_lost).explaining(&[
        "acked-durable",
        "leader-completeness",
        "candidate-completeness",
        "restart-keeps",
    ]),
    without: with_ordered_journal,
};

pub const DETAILS: Details = Details {
    consequence: "a replica loses flushed records",
    needs: "a power failure during compaction, a strict file system",
    clusters: "all",
    description: "The log cleaner renames its copy of a segment from `.cleaned` to `.swap`, and then the old segment \
        to `.deleted`. It flushes the directory only afterwards. On a file system that guarantees only what POSIX \
        does, a power failure can keep the second rename and undo the first. The starting broker then deletes both \
        segments.",
    source: "`LocalLog.replaceSegments` calls `Utils.flushDir` after its last rename (4.3.0).",
    scenarios: &["log/segment-lost-in-swap"],
    prevention: "a file system with one ordered journal.",
    test: "the plan with `\"journal\": \"in-order\"`. In the failing run, a power failure must leave an old segment \
        marked as deleted, without a complete `.swap` segment.",
    real_remark: Some("`trial confirm` cannot play a strict file system."),
};

/// Searches the failing run for a power failure that left a later rename of a compaction without an earlier one: an old
/// segment at or below the failed offset is deleted, although its replacement is not ready to be swapped in.
fn replaced_segment_lost(run: &Run<'_>, violation: &Finding) -> Option<String> {
    if run.case.plan.cluster.disks.journal != JournalWord::Strict {
        return None;
    }
    let partition = violation.partition();
    let directory = format!("/{partition}/");
    // For each broker, the base offset of the `.swap` segment that it had while it was running, and those of its
    // other segments at that time.
    let mut swapping = SortedMap::new();
    let mut listed = SortedMap::new();
    run.first(|world| {
        for seen in &world.checks.history.get(partition)?.replicas {
            let state = (world.disk(seen.node).version_of_names(), seen.lost_power);
            if listed.insert(seen.node, state) == Some(state) {
                continue;
            }
            let paths = world.disk(seen.node).paths();
            let names = Vec::from_iter(paths.iter().filter_map(|path| Some(path.split_once(&directory)?.1)));
            let bases = |suffix: &'static str| names.iter().filter_map(move |name| segment::base_offset(name, suffix));
            if !seen.lost_power {
                let old = || Vec::from_iter(bases(".log").chain(bases(".log.deleted")));
                swapping.insert(seen.node, bases(".log.swap").min().map(|first| (first, old())));
                continue;
            }
            let Some((first, old)) = swapping.remove(&seen.node).flatten() else { continue };
            let is_ready = bases(".log.swap").any(|base| base == first) && !names.iter().any(|it| it.ends_with(".cleaned"));
            let is_gone = |base: &_| (first..=violation.offset()).contains(base) && bases(".log").all(|kept| kept != *base);
            if let Some(base) = old.into_iter().find(is_gone).filter(|_| !is_ready) {
                let broker = world.nodes.name(seen.node);
                return Some(format!(
                    "After a power failure, {broker} had deleted segment {base} of {partition}, but lacked its \
                     compacted copy."
                ));
            }
        }
        None
    })
}
