//! Formats the results of operations, in the same way for a recording of a real cluster and for the simulated cluster.

use super::facts::{self, NOTHING};
use super::groups;
use super::operation::Operation;
use super::reader::At;
use kafka::ids::Offset;
use simulator::scenarios::source::Found;

/// Returns the result that an operation had on the real cluster, if the recording includes it.
pub(super) fn recorded(operation: &Operation, of: &At<'_>, beside: &At<'_>) -> Result<Option<String>, Found> {
    let result = || of.get("told").or_else(|| beside.get("told"));
    Ok(match operation {
        Operation::Produce { .. } => result().map(|result| sends(&result)).transpose()?,
        Operation::Transaction(asked) if asked.sends() => {
            result().map(|result| sends(&result)).transpose()?
        }
        Operation::Transaction(_) => result().map(|result| outcome(&result)).transpose()?,
        Operation::EpochEnds(..) => Some(epoch_ends(&beside.need("answers")?)?),
        Operation::ReadAll(_, reports_end) => {
            let values = beside.get("values").map(|values| values.texts()).transpose()?;
            let end = beside.get("endOffset").map(|end| end.integer()).transpose()?;
            values.map(|values| read(&values, end.filter(|_| *reports_end).map(Offset)))
        }
        Operation::Directories => {
            let broker = |(id, list): (&str, At<'_>)| Ok((id.to_owned(), list.texts()?));
            let brokers =
                of.entries_that_are_set()?.into_iter().map(broker).collect::<Result<Vec<_>, Found>>()?;
            Some(directories(brokers))
        }
        Operation::MetadataLogEnds => {
            let node = |(id, end): (&str, At<'_>)| {
                let [_, offset] = end.list()?.try_into().map_err(|_| {
                    end.bad(
                        "expected the end of a node's metadata log as a list of two numbers: a leader \
                         epoch and an end offset",
                    )
                })?;
                Ok((id.to_owned(), offset.integer()?))
            };
            Some(log_ends(
                of.entries_that_are_set()?.into_iter().map(node).collect::<Result<Vec<_>, Found>>()?,
            ))
        }
        Operation::ListReassignments => {
            let one = |(partition, moving): (&str, At<'_>)| {
                moving.only(&["replicas", "adding", "removing"])?;
                let ids = |key| moving.get(key).map_or(Ok(Vec::new()), |ids| ids.ids());
                Ok(reassignment(partition, ids("replicas")?, ids("adding")?, ids("removing")?))
            };
            let all = of.entries()?.into_iter().map(one).collect::<Result<Vec<_>, Found>>()?;
            Some(or_nothing(all))
        }
        Operation::SettingsOf(_) => {
            let by_broker = beside.need("by_broker")?;
            let broker = |(id, own): (&str, At<'_>)| Ok((id.to_owned(), own.settings()?));
            Some(settings(
                by_broker
                    .entries_that_are_set()?
                    .into_iter()
                    .map(broker)
                    .collect::<Result<Vec<_>, Found>>()?,
            ))
        }
        Operation::DescribeGroup(_) => Some(groups::recorded(of, beside)?),
        tool if tool.is_tool() => result().map(|result| outcome(&result)).transpose()?,
        _ => None,
    })
}

/// Parses the result that an operation had on the real cluster. The result is `"ok"` or an error, given either once or
/// for each partition. If there are several errors, the first is used.
fn outcome(at: &At<'_>) -> Result<String, Found> {
    if at.value.is_string() {
        return match at.text()? {
            "ok" => Ok(NOTHING.to_owned()),
            other => Ok(other.to_owned()),
        };
    }
    if let Some(error) = at.get("error") {
        at.only(&["error", "message", "cause"])?;
        return Ok(error.text()?.to_owned());
    }
    for (_, one) in at.entries()? {
        let result = outcome(&one)?;
        if result != NOTHING {
            return Ok(result);
        }
    }
    Ok(NOTHING.to_owned())
}

fn sends(at: &At<'_>) -> Result<String, Found> {
    let one = |result: &At<'_>| {
        result.only(&["offset", "error", "message", "cause", "after_ms"])?;
        match (result.get("offset"), result.get("error")) {
            (Some(offset), None) => Ok(format!("offset {}", offset.integer()?)),
            (None, Some(error)) => Ok(error.text()?.to_owned()),
            _ => Err(result.bad("a send result must have exactly one of `offset` and `error`")),
        }
    };
    Ok(at.list()?.iter().map(one).collect::<Result<Vec<String>, Found>>()?.join(", "))
}

fn epoch_ends(at: &At<'_>) -> Result<String, Found> {
    let one = |one: &At<'_>| {
        one.only(&["error", "askedEpoch", "epoch", "endOffset"])?;
        let error = one.get("error").map_or(Ok(0), |error| error.integer())?;
        let epoch = one.get("epoch").map(|epoch| epoch.integer()).transpose()?;
        let end = one.get("endOffset").map_or(Ok(-1), |end| end.integer())?;
        Ok(format!("{}: {}", one.need("askedEpoch")?.id()?, epoch_end(error, epoch, end)))
    };
    Ok(at.list()?.iter().map(one).collect::<Result<Vec<String>, Found>>()?.join("; "))
}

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
