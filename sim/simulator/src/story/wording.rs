//! The text of one line of the story, and the phrases that the lines of several components share.

use super::Zoom;
use super::names::Names;
use super::news::News;
use crate::base::layout::few;
use crate::base::nodes::Nodes;
use crate::history::accounts::ledger::Ledger;
use kafka::command::SendId;
use kafka::era::Era;
use kafka::error::ErrorCode;
use kafka::ids::{BrokerId, NodeId, TopicPartition};
use kafka::note::Decided;
use kafka::time::Micros;
use std::fmt;
use std::sync::Arc;

/// The text of one line in the story. It consists of fixed text and a variable `item`, such as a record name. Lines of
/// the same node can be merged if they differ only in `item`.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Wording {
    /// The lowest level of detail at which the line is printed.
    pub zoom: Zoom,
    /// The partition whose name is printed at the start of this output line's text, as in `orders-0: `, if any.
    pub of: Option<TopicPartition>,
    /// The text of an output line up to its variable part (`item`), such as a record name.
    pub before: String,
    /// The variable part of an output line, such as a record name. Lines that differ only in this part are merged into
    /// one line, which lists all the values.
    pub item: Option<String>,
    /// The text of an output line after its variable part (`item`), such as a record name.
    pub after: String,
    /// The plural form of `after`, the text that ends an output line. It replaces `after` when the line lists more than
    /// one value, such as several record names.
    pub several: Option<String>,
    /// How many Kafka records this output line reports by count instead of by name. A record has a name only if its
    /// value is a short text, such as `m1`.
    pub records: u64,
    /// The rule, if any, that affected the event which this output line describes.
    pub decided: Option<Decided>,
    /// If set, a table with the state of this partition's replicas is printed after the line.
    pub table: Option<TopicPartition>,
    /// Whether this output line is printed under the controller's name, `controller@N`, instead of its broker's name.
    pub controller: bool,
    /// Whether repetitions of this output line are counted instead of printed, as for a request that keeps failing.
    /// Lines that differ only in their records or partition are also treated as repetitions.
    pub once: bool,
    /// Output lines that differ only in `item`, such as a partition name, are normally merged only if they are
    /// adjacent. If this flag is set, they are merged even if other lines of the same node lie between them. The merged
    /// line takes the position of the later line.
    pub gathers: bool,
}

/// The context needed to turn a fact into a line of the story.
pub struct LineContext<'a> {
    /// The node that reported the fact.
    pub node: NodeId,
    /// All nodes of the simulated cluster.
    pub nodes: &'a Nodes,
    /// The short names, such as `m1`, that identify record batches in the output.
    pub names: &'a Names,
    /// The records that producers sent, and whether each was acknowledged or failed.
    pub ledger: &'a Ledger,
    /// The partition leaders, committed offsets and consumer group members that have appeared in the run so far.
    pub news: &'a News,
    /// Whether the run has more than one partition, in which case printed lines must name their partition.
    pub many: bool,
    /// The highest level of detail that is recorded. No text is built for lines that are more detailed.
    pub closest: Zoom,
}

pub(super) fn story_line((zoom, text): (Zoom, String)) -> Wording {
    plain(zoom, text)
}

/// Creates an output line that consists of `text` only. All optional fields, such as the partition, are left empty.
pub fn plain(zoom: Zoom, text: impl Into<String>) -> Wording {
    Wording { zoom, before: text.into(), ..Wording::default() }
}

/// Creates a line of the story whose repetitions are only counted.
pub(super) fn once(text: impl Into<String>) -> Wording {
    Wording { once: true, ..plain(Zoom::Story, text) }
}

pub(super) fn listed(
    zoom: Zoom,
    before: impl Into<String>,
    item: impl Into<String>,
    after: impl Into<String>,
) -> Wording {
    Wording { item: Some(item.into()), after: after.into(), ..plain(zoom, before) }
}

impl LineContext<'_> {
    /// Returns `Some(())` if output lines at the level of detail `zoom` are being recorded, and `None` otherwise.
    /// Callers apply `?` to the result, to avoid formatting a line that would be discarded.
    pub(super) fn if_recorded(&self, zoom: Zoom) -> Option<()> {
        (zoom <= self.closest).then_some(())
    }

    pub(super) fn era(&self) -> &Era {
        &self.nodes.slot(self.node).era
    }

    /// Returns the name of the record that a producer's `send()` call sent, if the record has a name.
    pub(super) fn name_of(&self, send: SendId) -> Option<Arc<str>> {
        self.ledger.own_name(send)
    }

    pub(super) fn broker(&self, id: BrokerId) -> String {
        match self.nodes.broker_node(id) {
            Some(node) => self.nodes.name(node).to_owned(),
            None => "no broker".to_owned(),
        }
    }

    pub(super) fn brokers(&self, ids: &[BrokerId]) -> String {
        few(&ids.iter().map(|id| self.broker(*id)).collect::<Vec<_>>(), ", ")
    }

    /// Marks an output line as reporting an ongoing condition of `partition`, such as requests that keep failing. The
    /// line is printed once, and its repetitions are only counted.
    pub(super) fn ongoing(&self, partition: TopicPartition, wording: Wording) -> Wording {
        Wording { of: self.many.then_some(partition), once: true, ..wording }
    }

    /// Returns the line prefix `orders-0: `, or an empty prefix if the run has only one partition.
    pub(super) fn of(&self, partition: TopicPartition) -> Of {
        Of(self.many.then_some(partition))
    }
}

/// Displays the partition name that starts an output line, such as `orders-0: `. Displays nothing for `None`.
pub(super) struct Of(pub Option<TopicPartition>);

impl fmt::Display for Of {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.map_or(Ok(()), |partition| write!(f, "{partition}: "))
    }
}

/// Formats an ISR for printing: `{0,2,1}`.
pub fn isr(ids: &[BrokerId]) -> String {
    format!("{{{}}}", ids.iter().map(|id| id.to_string()).collect::<Vec<_>>().join(","))
}

/// Formats partitions as `t-0 t-1`, or as `nothing` if there are none.
pub(super) fn partitions(partitions: &[TopicPartition]) -> String {
    let names: Vec<String> = partitions.iter().map(TopicPartition::to_string).collect();
    if names.is_empty() { "nothing".to_owned() } else { few(&names, " ") }
}

/// Describes how long a group or transaction coordinator needed to load a partition.
pub(super) fn load_time(partition: TopicPartition, bytes: u64, records: u64, took: Micros) -> String {
    let (duration, size) = (super::duration::in_two_units(took), bytes / 1024);
    format!("loading {partition} took {duration}: {records} records, {size} KiB")
}

pub(super) fn joined(parts: impl Iterator<Item = String>) -> String {
    let parts: Vec<String> = parts.collect();
    match parts.len() {
        0..=4 => parts.join("; "),
        total => format!(
            "{first_two_partitions}; … ({total} partitions)",
            first_two_partitions = parts[..2].join("; ")
        ),
    }
}

pub(super) fn or_ok(error: Option<ErrorCode>, era: &Era) -> String {
    error.map_or("ok", |error| error.name(era)).to_owned()
}

/// Describes the result of each partition in a response: its error, or else what `describe` returns.
pub(super) fn results<T>(
    results: &[(TopicPartition, Result<T, ErrorCode>)],
    era: &Era,
    describe: impl Fn(&TopicPartition, &T) -> String,
) -> String {
    joined(results.iter().map(|(partition, result)| match result {
        Ok(value) => describe(partition, value),
        Err(error) => format!("{partition} {}", error.name(era)),
    }))
}

pub(super) fn outcome<T: std::fmt::Display>(
    error: Option<ErrorCode>,
    partitions: &[(T, Option<ErrorCode>)],
    era: &Era,
) -> String {
    if let Some(error) = error {
        return error.name(era).to_owned();
    }
    let refused = partitions
        .iter()
        .filter_map(|(partition, error)| error.map(|error| format!("{partition} {}", error.name(era))));
    let refused = joined(refused);
    if refused.is_empty() { "ok".to_owned() } else { refused }
}
