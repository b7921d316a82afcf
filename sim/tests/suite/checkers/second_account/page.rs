//! Compares the data of the page with what the applications saw, record by record. The page lists what a consumer "has
//! read" and what a producer was "acknowledged" from the fields `reads` and `acked` of each batch.

use super::seen::{Place, Seen, SendResult};
use kafka::command::Delivery;
use serde_json::Value;
use simulator::history::accounts::audit::RecordFate;
use simulator::simulation::application_log::What;
use std::collections::{BTreeMap, BTreeSet};

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn number(value: &Value) -> i64 {
    value.as_i64().expect("a number")
}

/// An event of the page, a node, the name of a partition and an offset.
type Occurrence = (i64, i64, String, i64);

/// The occurrences that the page shows. Each has the name of the record, if the page names that record.
#[derive(Default)]
struct Shown {
    reads: BTreeMap<Occurrence, Option<String>>,
    acknowledgements: BTreeMap<Occurrence, Option<String>>,
    processed: BTreeSet<Occurrence>,
    failed_commits: Vec<(i64, i64)>,
}

fn shown(page: &Value) -> Shown {
    let mut shown = Shown::default();
    for partition in list(&page["partitions"]) {
        let partition_name = partition["name"].as_str().expect("a partition has a name");
        for replica in list(&partition["replicas"]) {
            for (cell, index) in list(&replica["log"]).iter().zip(list(&replica["batches"])) {
                let Some(index) = index.as_u64() else { continue };
                let batch = &partition["batches"][index as usize];
                let offsets = number(&cell[2])..=number(&cell[3]);
                // A batch has further cells after compaction, and the page uses the label of the first.
                let label = cell[5].as_str().expect("a batch has a label");
                let name = (offsets.start() == offsets.end()).then(|| label.to_owned());
                for read in list(&batch["reads"]) {
                    for offset in
                        number(&read[2]).max(*offsets.start())..number(&read[3]).min(offsets.end() + 1)
                    {
                        let occurrence =
                            (number(&read[0]), number(&read[1]), partition_name.to_owned(), offset);
                        shown.reads.entry(occurrence).or_insert(name.clone());
                    }
                }
                if let Some(event) = batch["acked"].as_i64() {
                    for offset in offsets {
                        let occurrence = (event, number(&batch["sender"]), partition_name.to_owned(), offset);
                        shown.acknowledgements.entry(occurrence).or_insert(name.clone());
                    }
                }
            }
        }
    }
    for consumer in list(&page["consumers"]) {
        let node = number(&consumer["node"]);
        for (partition, ranges) in consumer["processed"].as_object().expect("ranges by partition") {
            for range in list(ranges) {
                for offset in number(&range[1])..number(&range[2]) {
                    shown.processed.insert((number(&range[0]), node, partition.clone(), offset));
                }
            }
        }
        shown
            .failed_commits
            .extend(list(&consumer["failed_commits"]).iter().map(|event| (node, number(event))));
    }
    shown
}

/// Returns the first difference between the occurrences that the page shows and those that the applications saw.
/// `may_be_extra` accepts an occurrence that is shown only because the page shows whole batches.
fn first_difference(
    shown: &BTreeMap<Occurrence, Option<String>>,
    seen: &BTreeMap<Occurrence, Option<&str>>,
    may_be_extra: &dyn Fn(&Occurrence) -> bool,
) -> Option<String> {
    for (occurrence, name) in seen {
        match (shown.get(occurrence), name) {
            (None, _) => return Some(format!("lacks {occurrence:?}")),
            (Some(Some(label)), Some(name)) if label != name => {
                return Some(format!("has {label} for {name} at {occurrence:?}"));
            }
            _ => {}
        }
    }
    let excess =
        shown.keys().find(|occurrence| !seen.contains_key(*occurrence) && !may_be_extra(occurrence))?;
    Some(format!("has {excess:?} in excess"))
}

pub fn compare(seen: &Seen<'_>, page: &Value) -> Vec<String> {
    let first_event = number(&page["first_event"]);
    let occurrence = |event: u64, node: u16, (partition, offset): Place| {
        (event as i64 - first_event, i64::from(node), partition.to_string(), offset)
    };
    let mut reads = BTreeMap::new();
    // The page omits Kafka's internal topics.
    for poll in seen.polls.iter().filter(|poll| !poll.partition.topic.name().starts_with("__")) {
        for (offset, id) in &poll.records {
            let read = occurrence(poll.entry.event.0, poll.entry.node.0, (poll.partition, *offset));
            reads.insert(read, seen.records[*id].name());
        }
    }
    let mut acknowledgements = BTreeMap::new();
    let shown = shown(page);
    let mut events_of = BTreeMap::<_, Vec<i64>>::new();
    for (event, node, partition, offset) in shown.acknowledgements.keys() {
        events_of.entry((*node, partition.clone(), *offset)).or_default().push(*event);
    }
    for (_, record, send) in seen.sends() {
        let SendResult::Acknowledged { partition, offset: Some(offset), event } = send.result else {
            continue;
        };
        // The page has no batch for a record that a broker has acknowledged as the duplicate of another.
        if matches!(&send.fate, RecordFate::Lost { how, .. } if how.starts_with("a different record")) {
            continue;
        }
        let mut acknowledged = occurrence(event, send.producer.0, (partition, offset));
        // A call with records in two batches has one result, but the page has one event for each batch.
        if let Some([only]) =
            events_of.get(&(acknowledged.1, acknowledged.2.clone(), offset)).map(Vec::as_slice)
            && send.is_one_of_several
        {
            acknowledged.0 = *only;
        }
        acknowledgements.insert(acknowledged, record.name());
    }
    let mut processed = BTreeSet::new();
    let mut failed_commits = Vec::new();
    for entry in seen.log {
        match &entry.what {
            What::Result(Delivery::Worked(range)) => {
                let places = (range.from.0..range.to.0).map(|offset| (range.partition, offset));
                processed.extend(places.map(|place| occurrence(entry.event.0, entry.node.0, place)));
            }
            What::Result(Delivery::Committed { result: Err(_), .. }) => {
                failed_commits.push((i64::from(entry.node.0), entry.event.0 as i64 - first_event));
            }
            _ => {}
        }
    }
    failed_commits.sort_unstable();
    let may_be_compacted = seen.sends().any(|(_, _, send)| send.is_removed_by_cleanup);
    // A send that has thrown can share its batch with acknowledged ones.
    let has_failures = seen.sends().any(|(_, _, send)| matches!(send.result, SendResult::Failed(_)));
    let shares_a_batch = |(event, node, partition, _): &Occurrence| {
        let at = |offset| (*event, *node, partition.clone(), offset);
        has_failures && acknowledgements.range(at(0)..at(i64::MAX)).next().is_some()
    };
    let differences = [
        ("reads", first_difference(&shown.reads, &reads, &|_| may_be_compacted)),
        ("acked", first_difference(&shown.acknowledgements, &acknowledgements, &shares_a_batch)),
        (
            "processed",
            shown.processed.symmetric_difference(&processed).next().map(|at| format!("differs at {at:?}")),
        ),
        ("failed_commits", (shown.failed_commits != failed_commits).then(|| "differs".to_owned())),
    ];
    differences.into_iter().filter_map(|(field, how)| Some(format!("page: `{field}` {}", how?))).collect()
}
