//! Formats the parts of a run's summary that describe records removed by retention or compaction.

use kafka::collections::Collect;
use serde_json::{Value, json};
use simulator::base::layout::counted;
use simulator::checkers::pipeline::not_judged::NotJudged;
use simulator::history::accounts::audit::{Audit, DeletedUnread, RemovalCause};
use std::collections::{BTreeMap, BTreeSet};

/// Returns the lines of a run's summary that list the records that each consumer missed. A consumer misses records that
/// are deleted, and tombstones that expire, before it reads them.
pub(super) fn missed_by_readers(audit: &Audit) -> Vec<String> {
    let mut unread: BTreeMap<&str, Vec<&DeletedUnread>> = BTreeMap::new();
    audit.deleted_unread.iter().for_each(|one| unread.entry(&one.reader).or_default().push(one));
    let mut lines: Vec<String> = unread.iter().map(|(reader, all)| deleted_unread(reader, all)).collect();
    let mut kept: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    audit.missed_tombstones.iter().for_each(|one| kept.entry(&one.reader).or_default().push(&one.key));
    for (consumer, keys) in kept {
        let ellipsis = if keys.len() > MOST_NAMED { ", …" } else { "" };
        let key_names = keys[..keys.len().min(MOST_NAMED)].join(", ") + ellipsis;
        lines.push(match keys.len() {
            1 => format!(
                "{consumer} KEEPS the deleted key {key_names}: its tombstone expired before it was read"
            ),
            count => format!(
                "{consumer} KEEPS {count} deleted keys ({key_names}): their tombstones expired before they \
                 were read"
            ),
        });
    }
    lines
}

/// Describes the records that one consumer never read, summed over its partitions. The records were either deleted
/// before the consumer read them, or skipped because of `auto.offset.reset=latest`.
fn deleted_unread(consumer: &str, partitions: &[&DeletedUnread]) -> String {
    let sum = |count: fn(&DeletedUnread) -> u64| partitions.iter().map(|one| count(one)).sum::<u64>();
    let (deleted, skipped) = (sum(|one| one.deleted), sum(|one| one.skipped));
    let topics: BTreeSet<&str> = partitions.iter().map(|one| one.partition.topic.name()).collect_btree_set();
    let topics = Vec::from_iter(topics).join(", ");
    let unread_count = if deleted == 0 { skipped } else { deleted };
    let n_records = counted(unread_count, "record", "records");
    let them = if unread_count == 1 { "it" } else { "them" };
    let deletion_cause = match sum(|one| one.by_operator) {
        0 => "retention",
        all if all == deleted => "DeleteRecords",
        _ => "retention and DeleteRecords",
    };
    match (deleted, skipped) {
        (0, _) => {
            format!("auto.offset.reset=latest SKIPPED {n_records} of {topics} before {consumer} read {them}")
        }
        (_, 0) => format!("{deletion_cause} DELETED {n_records} of {topics} before {consumer} read {them}"),
        _ => format!(
            "{deletion_cause} DELETED {n_records} of {topics} before {consumer} read {them}, and \
             auto.offset.reset=latest SKIPPED {skipped} more that still existed"
        ),
    }
}

/// Returns the lines of a run's summary that list the properties of retention and compaction that were not checked.
/// Properties share a line if they were not checked in the same partitions for the same reason.
pub(super) fn not_judged_lines(all: &[NotJudged]) -> Vec<String> {
    let mut partitions: BTreeMap<(&str, &str), Vec<String>> = BTreeMap::new();
    for one in all {
        partitions.entry((one.reason, one.property)).or_default().push(one.partition.to_string());
    }
    let mut properties: BTreeMap<(&str, Vec<String>), Vec<&str>> = BTreeMap::new();
    for ((reason, property), partitions) in partitions {
        properties.entry((reason, partitions)).or_default().push(property);
    }
    let line = |((reason, partitions), properties): ((&str, Vec<String>), Vec<&str>)| {
        let mut named = partitions[..partitions.len().min(MOST_NAMED)].join(", ");
        if partitions.len() > MOST_NAMED {
            named += &format!(" and {} more", partitions.len() - MOST_NAMED);
        }
        format!("not judged: {} in {named} ({reason})", properties.join(" and "))
    };
    properties.into_iter().map(line).collect()
}

/// Adds the records that retention or compaction removed to a run's JSON result. Also adds the records and tombstones
/// that consumers missed because of the removal.
pub(super) fn add_json(audit: &Audit, object: &mut Value) {
    let (mut counts, mut named) = (BTreeMap::<&str, u64>::new(), Vec::new());
    for record in audit.records.all() {
        let Some(removed) = &record.removed else { continue };
        *counts.entry(removed.cause_name()).or_default() += removed.records;
        if record.is_named {
            named.push(json!({
                "record": &*record.name,
                "partition": record.partition.to_string(),
                "records": removed.records,
                "cause": removed.cause_name(),
                "replaced_by": match removed.cause {
                    RemovalCause::ReplacedBy(offset) => Some(offset.0),
                    _ => None,
                },
                "at_ms": removed.at.millis(),
                "broker": &*removed.broker,
            }));
        }
    }
    let unread = audit.deleted_unread.iter().map(|one| {
        json!({
            "reader": one.reader,
            "partition": one.partition.to_string(),
            "deleted": one.deleted,
            "by_operator": one.by_operator,
            "skipped": one.skipped,
        })
    });
    let tombstones = audit.missed_tombstones.iter().map(|one| {
        json!({ "reader": one.reader, "partition": one.partition.to_string(), "key": one.key, "offset": one.offset.0 })
    });
    object["removed"] = json!({ "counts": counts, "named": named });
    object["deleted_unread"] = unread.collect();
    object["missed_tombstones"] = tombstones.collect();
}

/// The maximum number of records that are listed for each kind of anomaly that clients can observe, such as duplicates.
pub(super) const MOST_NAMED: usize = 6;
