//! What a violation of a property, or an occurrence of a known flaw, concerns.

use crate::ids::{BrokerId, NodeId, Offset, TopicPartition};
use std::ops::RangeInclusive;
use std::sync::Arc;

/// The things that a violation or a flaw concerns. A part that is `None` does not apply, or is not known.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct Subject {
    /// The partition.
    pub partition: Option<TopicPartition>,
    /// The offsets in that partition.
    pub offsets: Option<RangeInclusive<Offset>>,
    /// The record, by the name that stories give it.
    pub record: Option<Arc<str>>,
    /// The id of the group.
    pub group: Option<Arc<str>>,
    /// The id of the member of that group.
    pub member: Option<Arc<str>>,
    /// The id of the producer.
    pub producer: Option<i64>,
    /// The `transactional.id` of the producer.
    pub transactional_id: Option<Arc<str>>,
    /// The broker, controller or client that has acted wrongly or is harmed.
    pub node: Option<NodeId>,
    /// The other nodes that are involved, such as the leader of a follower that lags.
    pub peers: Vec<NodeId>,
    /// The broker about which that node has decided, such as one that a controller has fenced.
    pub broker: Option<BrokerId>,
}

impl Subject {
    /// Returns the subject that concerns the cluster as a whole, to which parts can be added.
    pub fn cluster() -> Subject {
        Subject::default()
    }

    /// Returns the subject that concerns a partition.
    pub fn of(partition: TopicPartition) -> Subject {
        Subject { partition: Some(partition), ..Subject::default() }
    }

    /// Adds one offset of the partition.
    pub fn at(self, offset: Offset) -> Subject {
        self.with_offsets(offset..=offset)
    }

    /// Adds a range of offsets of the partition.
    pub fn with_offsets(self, offsets: RangeInclusive<Offset>) -> Subject {
        assert!(self.partition.is_some(), "offsets belong to a partition");
        Subject { offsets: Some(offsets), ..self }
    }

    /// Adds the group.
    pub fn with_group(self, group: &str) -> Subject {
        Subject { group: Some(group.into()), ..self }
    }

    /// Adds the member.
    pub fn with_member(self, member: &str) -> Subject {
        Subject { member: Some(member.into()), ..self }
    }

    /// Adds the producer.
    pub fn with_producer(self, producer: i64) -> Subject {
        Subject { producer: Some(producer), ..self }
    }

    /// Adds the `transactional.id`.
    pub fn with_transactional_id(self, transactional_id: &str) -> Subject {
        Subject { transactional_id: Some(transactional_id.into()), ..self }
    }

    /// Adds the node.
    pub fn with_node(self, node: NodeId) -> Subject {
        Subject { node: Some(node), ..self }
    }

    /// Returns the first of the offsets.
    pub fn offset(&self) -> Option<Offset> {
        self.offsets.as_ref().map(|offsets| *offsets.start())
    }
}
