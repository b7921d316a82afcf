//! Formats the results of operations, in the same way for a recording of a real cluster and for the simulated cluster.

use super::facts::{self, NOTHING};
use kafka::ids::Offset;

/// Formats an OffsetsForLeaderEpoch result. A version 0 response (up to Kafka 1.1) has no leader epoch field, so
/// clients report the epoch as -1. Such a missing epoch is shown as `-`.
pub(crate) fn epoch_end(error: i64, epoch: Option<i64>, end_offset: i64) -> String {
    let epoch = match epoch {
        _ if end_offset < 0 => "-1".to_owned(),
        Some(epoch) if epoch >= 0 => epoch.to_string(),
        _ => "-".to_owned(),
    };
    match error {
        0 => format!("epoch {epoch}, end offset {end_offset}"),
        code => format!("error {code}"),
    }
}

/// Formats the values that a consumer received and the end offset that it saw.
pub(super) fn read(values: &[String], end: Option<Offset>) -> String {
    let consumed_values = values.join(" ");
    match end {
        Some(end_offset) => format!("{consumed_values} (end offset {end_offset})"),
        None => consumed_values,
    }
}

/// Formats the replica directories on each broker's disk.
pub(super) fn directories(mut brokers: Vec<(String, Vec<String>)>) -> String {
    brokers.iter_mut().for_each(|(_, list)| list.sort_unstable());
    by_node(brokers, |list| format!("[{}]", list.join(", ")))
}

/// Describes each node's metadata log as `empty`, `partial` or `complete`, compared with the longest log of any node.
/// The end offsets themselves would differ between the real and the simulated cluster: the real log grows constantly,
/// and already existed before the recording started.
pub(super) fn log_ends(nodes: Vec<(String, i64)>) -> String {
    /// Two metadata logs count as equally long if their end offsets differ by at most this much. The nodes of a real
    /// cluster cannot all be read at once. Meanwhile the log grows by two records per second.
    const SAME: i64 = 3;
    let longest = nodes.iter().map(|(_, end)| *end).max().unwrap_or(0);
    by_node(nodes, |end| match *end {
        0 => "empty".to_owned(),
        end if end + SAME >= longest => "complete".to_owned(),
        _ => "partial".to_owned(),
    })
}

/// Formats an ongoing partition reassignment.
pub(super) fn reassignment(
    partition: &str,
    replicas: Vec<i32>,
    adding: Vec<i32>,
    removing: Vec<i32>,
) -> String {
    let (replicas, adding, removing) = (facts::list(replicas), facts::list(adding), facts::list(removing));
    format!("{partition}: replicas {replicas}, adding replicas {adding}, removing replicas {removing}")
}

/// Formats a topic's settings as each broker reports them.
pub(super) fn settings(mut brokers: Vec<(String, Vec<(String, String)>)>) -> String {
    brokers.iter_mut().for_each(|(_, own)| own.sort_unstable());
    by_node(brokers, |own| {
        let own: Vec<String> = own.iter().map(|(name, value)| format!("{name}={value}")).collect();
        or_nothing(own)
    })
}

/// Joins texts with semicolons. If the list is empty, returns the word "nothing" ([`NOTHING`]).
pub(super) fn or_nothing(all: Vec<String>) -> String {
    if all.is_empty() { NOTHING.to_owned() } else { all.join("; ") }
}

fn by_node<T>(mut nodes: Vec<(String, T)>, words: impl Fn(&T) -> String) -> String {
    nodes.sort_by_key(|(id, _)| id.parse::<i32>().unwrap_or(i32::MAX));
    let all: Vec<String> = nodes.iter().map(|(id, of)| format!("{id}: {}", words(of))).collect();
    all.join("; ")
}

/// Returns whether the real and the simulated result of an operation are equal. `NotLeaderForPartitionException` and
/// its newer name `NotLeaderOrFollowerException` (error code 6) count as equal.
pub(super) fn same(recorded: &str, ours: &str) -> bool {
    let newest = |text: &str| text.replace("NotLeaderForPartitionException", "NotLeaderOrFollowerException");
    newest(recorded) == newest(ours)
}

pub(super) fn in_words(
    state: &str,
    coordinator: i32,
    mut members: Vec<(String, Vec<String>)>,
    mut offsets: Vec<(String, i64)>,
) -> String {
    members.sort();
    offsets.sort();
    let members = members.into_iter().map(|(name, mut owned)| {
        owned.sort();
        format!("{name} [{}]", owned.join(", "))
    });
    let offsets = offsets.into_iter().map(|(partition, offset)| format!("{partition} at offset {offset}"));
    let (members, offsets) = (or_nothing(members.collect()), or_nothing(offsets.collect()));
    format!("group state {state}, coordinator {coordinator}, members {members}, committed {offsets}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn metadata_log_ends_are_relative_to_the_longest() {
        let ends = [("101", 1500), ("3", 1499), ("102", 0), ("103", 1400)];
        let ends = ends.into_iter().map(|(id, end)| (id.to_owned(), end)).collect();
        assert_eq!(log_ends(ends), "3: complete; 101: complete; 102: empty; 103: partial");
    }
}
