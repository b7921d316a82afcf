//! The partitions of the group members that are real clients. Their own state is unknown, so the assignment of the
//! coordinator counts.

use super::Machines;
use crate::base::facts::EventId;
use crate::base::groups::GroupView;
use crate::base::nodes::{Nodes, Status};
use crate::story::timeline::{Owns, Series};
use kafka::collections::SortedMap;
use kafka::ids::{NodeId, TopicPartition};
use std::sync::Arc;

#[derive(Clone, Default, Debug)]
pub struct RealMembers {
    /// What each instance or client owns in each group. All its members in that group count together.
    pub owners: SortedMap<(NodeId, Arc<str>), Series<Option<Owns>>>,
}

impl RealMembers {
    /// Records a group that has changed, and adds its real members to `member_ids`.
    pub(super) fn record_group(
        &mut self,
        event: EventId,
        group: GroupView<'_>,
        machines: &dyn Machines,
        member_ids: &mut SortedMap<Arc<str>, NodeId>,
    ) {
        let name = group.name();
        let mut owned: SortedMap<NodeId, Vec<TopicPartition>> = SortedMap::new();
        for member in group.members() {
            let Some(node) = machines.node_of_member(name, member) else { continue };
            member_ids.insert(Arc::clone(member.id), node);
            owned.entry(node).or_default().extend(group.partitions_of(member.id));
            self.owners.entry((node, Arc::clone(name))).or_default();
        }
        for ((node, _), series) in self.owners.iter_mut().filter(|((_, own), _)| own == name) {
            series.set(
                event,
                owned.remove(node).map(|partitions| Owns { group: Arc::clone(name), partitions }),
            );
        }
    }

    /// Records that a process which has ended owns nothing, although its coordinator may not know that yet.
    pub(super) fn record_process(&mut self, event: EventId, node: NodeId, nodes: &Nodes) {
        if nodes.slot(node).status != Status::Down {
            return;
        }
        for (_, series) in self.owners.iter_mut().filter(|((own, _), _)| *own == node) {
            series.set(event, None);
        }
    }
}
