//! The last observed state of each consumer group (KIP-848), and how it changes.

use crate::base::groups::GroupView;
use kafka::collections::SortedMap;
use kafka::group::consumer_group::{ConsumerGroup, ConsumerMember};
use kafka::ids::{LeaderEpoch, NodeId};
use std::sync::Arc;

/// The identity of a group coordinator: its leader epoch for the `__consumer_offsets` partition, its node, and the
/// incarnation of its process.
pub(super) type Coordinator = (LeaderEpoch, NodeId, u32);

/// A consumer group as its latest coordinator had it.
#[derive(Clone, Debug)]
pub(crate) struct ConsumerGroupSeen {
    by: Coordinator,
    newest: Arc<ConsumerGroup>,
    /// The group as of the high watermark.
    committed: Option<Arc<ConsumerGroup>>,
    /// How many removals of a group the coordinator had committed.
    removals: u64,
    /// When `newest` was observed: the version of the coordinator's topics, and whether it had compared them with the
    /// group's subscriptions.
    topics: (i64, bool),
}

/// A consumer group that its latest coordinator may have changed.
pub(crate) struct ConsumerGroupChange<'a> {
    pub view: GroupView<'a>,
    /// The group with all its writes, whether or not they are committed.
    pub newest: &'a ConsumerGroup,
    /// Whether `newest` differs from what was last observed at this coordinator.
    pub has_changed: bool,
    /// What was last observed at this coordinator, unless its topics have changed since.
    pub previous: Option<Arc<ConsumerGroup>>,
    /// The group as of the high watermark.
    pub committed: Option<&'a ConsumerGroup>,
    /// The committed state that was observed before.
    pub committed_before: Option<Arc<ConsumerGroup>>,
    /// Whether the group was last observed at this coordinator.
    pub has_same_coordinator: bool,
}

/// Replaces the last observed state of a consumer group, and returns the change. Returns `None` for a classic group.
pub(super) fn observe<'a>(
    seen: &mut Option<ConsumerGroupSeen>,
    view: GroupView<'a>,
    by: Coordinator,
) -> Option<ConsumerGroupChange<'a>> {
    let before = seen.take();
    let newest = view.consumer?;
    let committed = view.coordinator.committed_consumer_group(view.name());
    // One batch can remove a group and create another of its name, with a member that has kept its id.
    let removals = view.coordinator.committed_removals();
    let before = before.filter(|before| before.by != by || before.removals == removals);
    let own = before.as_ref().filter(|before| before.by == by);
    let unchanged = own.filter(|own| *own.newest == *newest);
    let present_topics =
        (view.coordinator.topics().version(), view.coordinator.has_compared_topics(view.name()));
    let topics = unchanged.map_or(present_topics, |own| own.topics);
    let unchanged = unchanged.map(|own| Arc::clone(&own.newest));
    let change = ConsumerGroupChange {
        view,
        newest,
        has_changed: unchanged.is_none(),
        previous: own.filter(|own| own.topics == topics).map(|own| Arc::clone(&own.newest)),
        committed,
        has_same_coordinator: own.is_some(),
        committed_before: before.and_then(|before| before.committed),
    };
    // Until the high watermark has caught up once, the committed state may be that of a former group of this name.
    let committed = committed.filter(|now| change.committed_before.is_some() || *now == newest);
    let newest = unchanged.unwrap_or_else(|| Arc::new(newest.clone()));
    let share =
        |now: &ConsumerGroup| if *now == *newest { Arc::clone(&newest) } else { Arc::new(now.clone()) };
    *seen = Some(ConsumerGroupSeen { by, committed: committed.map(share), newest, removals, topics });
    Some(change)
}

/// The members of a consumer group, by id.
pub(crate) type Members = SortedMap<Arc<str>, ConsumerMember>;

/// A member that has joined or left a group, or whose subscription or assignment has changed.
pub(crate) struct MemberChange<'a> {
    pub id: &'a Arc<str>,
    pub before: Option<&'a ConsumerMember>,
    pub now: Option<&'a ConsumerMember>,
}

/// Returns the differences between two states of a group's members, sorted by id. A large group changes once for each
/// member in a rebalance, so its checkers examine only these.
pub(crate) fn member_changes<'a>(before: &'a Members, now: &'a Members) -> Vec<MemberChange<'a>> {
    let has_left = |(id, member)| MemberChange { id, before: Some(member), now: None };
    let mut changes = Vec::new();
    let mut former = before.iter().peekable();
    for (id, member) in now {
        while let Some(left) = former.next_if(|(other, _)| !Arc::ptr_eq(other, id) && *other < id) {
            changes.push(has_left(left));
        }
        let before =
            former.next_if(|(other, _)| Arc::ptr_eq(other, id) || *other == id).map(|(_, before)| before);
        if before != Some(member) {
            changes.push(MemberChange { id, before, now: Some(member) });
        }
    }
    changes.extend(former.map(has_left));
    changes
}
