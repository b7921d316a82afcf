//! Makes the subject of a violation and its sentences from one list of values.
//!
//! ```text
//! report!(context, &INFO, { partition, offset: lost.base_offset, node: change.node },
//!     "{partition}: {node} has lost offset {offset} in epoch {epoch}.", epoch = seen.leader_epoch);
//! ```
//!
//! The braces list the [`parts`] of the subject, like the fields of a struct, and may end with `..subject`. In the
//! sentence, the name of a part stands for its words, such as the name of a node. A sentence that names a part which
//! the braces do not list fails to compile, even if a variable has that name.

use super::finding::Place;
use crate::base::nodes::Nodes;
use kafka::ids::{BrokerId, NodeId};
use kafka::subject::Subject;

/// A violation whose parts are being added. `N` is `&Nodes` if its sentences can name nodes.
pub(crate) struct Draft<N> {
    pub nodes: N,
    pub subject: Subject,
    pub listed_under: Option<Place>,
}

/// How a process or a group breaks a claim. The caller that reports it adds who that is, and ends the sentence.
pub(crate) struct Breach {
    pub subject: Subject,
    pub clause: String,
}

/// An id by which a sentence can name a node.
pub(crate) trait Named: Copy {
    /// Returns the node, if the cluster has it, and its name.
    fn look_up(self, nodes: &Nodes) -> (Option<NodeId>, String);
}

impl Named for NodeId {
    fn look_up(self, nodes: &Nodes) -> (Option<NodeId>, String) {
        (Some(self), nodes.name(self).to_owned())
    }
}

impl Named for BrokerId {
    fn look_up(self, nodes: &Nodes) -> (Option<NodeId>, String) {
        nodes.broker_node(self).map_or((None, format!("broker {self}")), |node| node.look_up(nodes))
    }
}

/// Each function adds one part to a violation, and returns the words for it.
pub(crate) mod parts {
    use super::{BrokerId, Draft, Named, Nodes, Place};
    use kafka::ids::{Offset, TopicPartition};
    use std::ops::RangeInclusive;

    /// The partition may be an `Option`, which a sentence cannot name.
    pub fn partition<N, P: Copy + Into<Option<TopicPartition>>>(draft: &mut Draft<N>, partition: P) -> P {
        draft.subject.partition = partition.into();
        partition
    }

    pub fn offset<N>(draft: &mut Draft<N>, offset: Offset) -> Offset {
        draft.subject.offsets = Some(offset..=offset);
        offset
    }

    pub fn offsets<N>(draft: &mut Draft<N>, offsets: RangeInclusive<Offset>) -> String {
        draft.subject.offsets = Some(offsets.clone());
        let (first, last) = offsets.into_inner();
        if first == last { format!("offset {first}") } else { format!("offsets {first} to {last}") }
    }

    pub fn record<'a, N>(draft: &mut Draft<N>, record: &'a str) -> &'a str {
        draft.subject.record = Some(record.into());
        record
    }

    pub fn group<'a, N>(draft: &mut Draft<N>, group: &'a str) -> &'a str {
        draft.subject.group = Some(group.into());
        group
    }

    pub fn member<'a, N>(draft: &mut Draft<N>, member: &'a str) -> &'a str {
        draft.subject.member = Some(member.into());
        member
    }

    pub fn producer<N>(draft: &mut Draft<N>, producer: i64) -> i64 {
        *draft.subject.producer.insert(producer)
    }

    pub fn transactional_id<'a, N>(draft: &mut Draft<N>, id: &'a str) -> &'a str {
        draft.subject.transactional_id = Some(id.into());
        id
    }

    pub fn broker<N>(draft: &mut Draft<N>, broker: BrokerId) -> BrokerId {
        *draft.subject.broker.insert(broker)
    }

    pub fn node(draft: &mut Draft<&Nodes>, id: impl Named) -> String {
        let (node, name) = id.look_up(draft.nodes);
        draft.subject.node = node;
        name
    }

    pub fn peer(draft: &mut Draft<&Nodes>, id: impl Named) -> String {
        let (node, name) = id.look_up(draft.nodes);
        draft.subject.peers.extend(node);
        name
    }

    pub use self::peer as second_peer;

    /// Lists the violation under another place than the partition and the first offset of its subject.
    pub fn place(draft: &mut Draft<&Nodes>, place: Place) -> Place {
        *draft.listed_under.insert(place)
    }
}

/// Keeps the formatting out of the checkers' frequently executed code.
#[cold]
#[inline(never)]
pub(crate) fn cold<T>(format: impl FnOnce() -> T) -> T {
    format()
}

/// Returns the draft with the listed parts, and the value of `$text`, in which each part stands for its words.
macro_rules! worded {
    (@first $first:expr $(, $default:expr)?) => { $first };
    ($nodes:expr, { $($part:ident $(: $value:expr)?),* $(, ..$base:expr)? $(,)? }, $text:expr) => {{
        use $crate::checkers::findings::{wording};
        #[allow(unused, clippy::let_unit_value, reason = "a sentence need not name every part")]
        let worded = wording::cold(|| {
            let values = ($(wording::worded!(@first $($value,)? $part),)*);
            let subject = wording::worded!(@first $($base,)? kafka::subject::Subject::cluster());
            let mut draft = wording::Draft { nodes: $nodes, subject, listed_under: None };
            {
                // These functions hide the caller's variables of the same names.
                use wording::parts::*;
                let ($($part,)*) = values;
                $(let $part = wording::parts::$part(&mut draft, $part);)*
                (draft, $text)
            }
        });
        worded
    }};
}

/// Reports a violation, if the property is checked in this run. A semicolon begins a further line of the report.
macro_rules! report {
    ($context:expr, $property:expr, $parts:tt, $($line:literal $(, $name:ident = $value:expr)*);+) => {
        if $context.in_force($property) {
            let (draft, lines) = $crate::checkers::findings::wording::worded!(
                $context.nodes, $parts, vec![$(format!($line $(, $name = $value)*)),+]
            );
            $context.add($property, draft, lines);
        }
    };
}

/// Returns a [`Breach`]. The braces are omitted if it has no parts.
macro_rules! breach {
    ($clause:literal $(, $name:ident = $value:expr)*) => { breach!({}, $clause $(, $name = $value)*) };
    ($parts:tt, $clause:literal $(, $name:ident = $value:expr)*) => {{
        use $crate::checkers::findings::wording::{Breach, worded};
        let (draft, clause) = worded!((), $parts, format!($clause $(, $name = $value)*));
        Breach { subject: draft.subject, clause }
    }};
}

pub(crate) use {breach, report, worded};
