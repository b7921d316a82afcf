//! The partition assignors that a consumer can be configured with. Their algorithms are in [`crate::consumer::assignor`].

use crate::ids::TopicPartition;
use std::collections::BTreeMap;
use std::sync::Arc;

/// An assignor, by what it does.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Assignor {
    /// `RangeAssignor`.
    Range,
    /// `RoundRobinAssignor`.
    RoundRobin,
    /// `StickyAssignor` (from 0.11 on, KIP-54).
    Sticky,
    /// `CooperativeStickyAssignor` (from 2.4 on, KIP-429).
    CooperativeSticky,
    /// One of the application's own.
    Custom(CustomAssignor),
}

/// An assignor that a scenario gives as data.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CustomAssignor {
    /// Its name in the group's protocol.
    pub name: Arc<str>,
    /// Whom it gives what.
    pub deals: Deals,
}

/// How a [`CustomAssignor`] deals partitions out.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Deals {
    /// All partitions of its topics to every member: a broadcast inside one group.
    EverythingToEveryone,
    /// What stands here. A member goes by its `group.instance.id` where it has one, else by its client id, which its
    /// member id begins with; who is not named gets nothing.
    Fixed(BTreeMap<Arc<str>, Vec<TopicPartition>>),
}
