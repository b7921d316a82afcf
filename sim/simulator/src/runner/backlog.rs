//! How far a consumer group is behind in all its partitions, including those for which it has committed nothing.

use super::observe::ClusterView;
use crate::history::accounts::external::{RecordState, log_records};
use kafka::broker::replica::view::{ReplicaView, Role};
use kafka::collections::Collect;
use kafka::group::metadata::Group;
use kafka::ids::{NodeId, Offset, Topic, TopicPartition};
use std::collections::BTreeSet;

impl<'a> ClusterView<'a> {
    /// Returns the node and the replica of the leader that the controller has chosen, if it runs and leads.
    pub fn leader_replica(self, of: TopicPartition) -> Option<(NodeId, ReplicaView<'a>)> {
        let node = self.0.nodes.broker_node(self.leader(of)?)?;
        Some((node, self.replica(node, of).filter(|replica| replica.role == Role::Leader)?))
    }

    /// Returns the partitions of the topics that a group subscribes to or has committed an offset for.
    pub fn partitions_of(self, group: &Group) -> impl Iterator<Item = TopicPartition> {
        let subscribed = self.group_view(&group.name).map(|(_, group)| group.subscribed());
        let committed = group.offsets.keys().map(|of| of.topic);
        let topics: BTreeSet<Topic> = committed.chain(subscribed.into_iter().flatten()).collect_btree_set();
        topics.into_iter().flat_map(move |topic| {
            let all = (0..i32::MAX).map(move |partition| TopicPartition { topic, partition });
            all.take_while(move |of| !self.assigned(*of).is_empty())
        })
    }

    /// Returns the high watermark minus the group's committed offset, or minus the log start offset if it has none.
    /// Returns `None` if the partition has no running leader.
    pub fn lag(self, group: &Group, of: TopicPartition) -> Option<i64> {
        let (_, leader) = self.leader_replica(of)?;
        Some(leader.high_watermark.0.saturating_sub(position(group, of, &leader).0).max(0))
    }

    /// Returns whether a group has partitions, and has committed past all their records that are not aborted. Its lag
    /// need not be 0, because transaction markers and aborted records have offsets too.
    pub fn has_caught_up(self, group: &Group) -> bool {
        let partitions: Vec<TopicPartition> = self.partitions_of(group).collect();
        // Only the log on disk shows which producer a batch is from. It is read last, because that is slow.
        let mut to_read = Vec::new();
        for &of in &partitions {
            let Some((node, leader)) = self.leader_replica(of) else { return false };
            let from = position(group, of, &leader).max(leader.log.start_offset());
            let rest = leader.log.batches_from(from).iter();
            let mut rest = rest.filter(|batch| !batch.is_control && batch.last_offset >= from).peekable();
            to_read.extend(rest.peek().map(|_| (of, node, from, leader.high_watermark)));
            if rest.any(|batch| {
                !batch.is_transactional
                    || leader.log.aborted_transactions(batch.base_offset, batch.last_offset + 1).is_empty()
            }) {
                return false;
            }
        }
        !partitions.is_empty()
            && to_read.into_iter().all(|(of, node, from, high_watermark)| {
                let log = self.batches_on_disk(node, of);
                log_records(&log, high_watermark)
                    .all(|(record, state)| record.offset < from || state == RecordState::Aborted)
            })
    }
}

fn position(group: &Group, of: TopicPartition, leader: &ReplicaView<'_>) -> Offset {
    group.offsets.get(&of).map_or(leader.log.start_offset(), |record| record.committed.offset)
}
