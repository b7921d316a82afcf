//! For tests: checks the invariants of the controller's partition states (leader, leader epoch and ISR) from scratch,
//! using a copy of the previous states.

use super::incremental::Incremental;
use crate::base::nodes::Nodes;
use crate::checkers::findings::Finding;
use crate::checkers::properties::{eligible_isr, isr_subset, one_active_controller};
use kafka::collections::{Collect, SortedMap, SortedSet};
use kafka::common::znode::{PartitionState, ZnodeData, topic_path};
use kafka::ids::{BrokerId, TopicPartition};
use std::collections::BTreeMap;

/// A copy of each partition's state (leader, leader epoch and ISR) after the last event. Tests compare the next state
/// with this copy.
#[derive(Clone, Default)]
pub(crate) struct States {
    before: SortedMap<TopicPartition, PartitionState>,
    /// For each partition, the replicas that a reassignment is adding. If the reassignment is cancelled, its new
    /// replicas stay in this list until they leave the ISR.
    added: BTreeMap<TopicPartition, Vec<BrokerId>>,
}

impl States {
    /// Forgets a deleted partition, so that its state is not compared with that of a new topic.
    pub(crate) fn topic_is_deleted(&mut self, partition: TopicPartition) {
        self.before.remove(&partition);
    }

    /// Checks all partition states from scratch, and panics if the incremental checkers reported different violations.
    /// `fresh` lists the violations that the incremental checkers reported in this event.
    pub(crate) fn compare(&mut self, checks: &Incremental<'_>, nodes: &Nodes, fresh: &[Finding]) {
        let agreed = nodes.control_plane();
        let mut broken = SortedSet::new();
        for partition in agreed.partitions() {
            let (now, _) =
                agreed.partition_state(partition).expect("the controller has a state for the partition");
            if violates_isr_subset(partition, now, self.added.entry(partition).or_default(), nodes) {
                let is_reported = checks
                    .judge
                    .recorded
                    .places
                    .iter()
                    .any(|(name, of, _)| (*name, *of) == (SUBSET, partition));
                assert!(
                    is_reported || !checks.judge.in_force(SUBSET),
                    "{SUBSET} is violated for {partition}: {now:?}"
                );
                broken.insert((SUBSET, partition));
            }
            let before = self.before.insert(partition, now.clone());
            if before.as_ref() == Some(now) {
                continue;
            }
            let raised = before.as_ref().is_none_or(|before| before.leader_epoch != now.leader_epoch);
            if raised && now.controller_epoch < agreed.controller_epoch() {
                broken.insert((ONE, partition));
            }
            let Some(before) = before.filter(|before| !before.isr.is_empty()) else { continue };
            let mut came = now.isr.iter().filter(|member| !before.isr.contains(member));
            let controllers: Vec<_> = nodes
                .brokers()
                .map(|(_, broker)| broker)
                .filter(|broker| broker.controller_epoch() == Some(agreed.controller_epoch()))
                .collect();
            if came.any(|member| controllers.iter().any(|controller| !controller.controller_knows(*member))) {
                broken.insert((ELIGIBLE, partition));
            }
        }
        for property in [ONE, ELIGIBLE, SUBSET].into_iter().filter(|property| checks.judge.in_force(property))
        {
            let found = fresh.iter().filter(|finding| finding.property == property);
            let found: SortedSet<_> = found.map(|finding| (property, finding.place().0)).collect_set();
            let again: SortedSet<_> =
                broken.iter().copied().filter(|(name, _)| *name == property).collect_set();
            // A violation of `isr-subset` can last for several events. The checker reports it only in the first one.
            let agree = if property == SUBSET { found.is_subset(&again) } else { found == again };
            assert!(
                agree,
                "{property} at {:?}: the incremental checker found {found:?}, but the from-scratch check found {again:?}",
                nodes.now
            );
        }
    }
}

const ONE: &str = one_active_controller::INFO.name;
const ELIGIBLE: &str = eligible_isr::INFO.name;
const SUBSET: &str = isr_subset::INFO.name;

/// Returns whether a partition's ISR is invalid: it contains a broker that is not an assigned replica, or it does not
/// contain the leader. Also updates `added`, the list of replicas that a reassignment is adding.
fn violates_isr_subset(
    partition: TopicPartition,
    state: &PartitionState,
    added: &mut Vec<BrokerId>,
    nodes: &Nodes,
) -> bool {
    let leads = state.leader != BrokerId::NONE;
    if !nodes.has_zookeeper() {
        let assigned = nodes.control_plane().assigned(partition);
        let all = state.isr.iter().all(|member| assigned.contains(member));
        return !all || leads && !state.isr.contains(&state.leader);
    }
    let zookeeper = nodes.zookeeper();
    let held = match zookeeper.get(&topic_path(partition.topic)) {
        Some((ZnodeData::Topic(topic), _)) => topic.get(&partition.partition),
        _ => None,
    };
    added.retain(|member| {
        state.isr.contains(member) && held.is_some_and(|held| !held.replicas.contains(member))
    });
    added.extend(held.into_iter().flat_map(|held| held.adding.iter().copied()));
    let moves = match zookeeper.get("/admin/reassign_partitions") {
        Some((ZnodeData::ReassignPartitions(moving), _)) => moving.get(&partition),
        _ => None,
    };
    let assigned = |member: &BrokerId| {
        held.is_none_or(|held| {
            [&held.replicas, &held.adding, &held.removing].into_iter().any(|some| some.contains(member))
        }) || moves.is_some_and(|targets| targets.contains(member))
            || added.contains(member)
    };
    !state.isr.iter().all(assigned) || leads && !state.isr.contains(&state.leader)
}
