//! For tests: checks the metadata quorum's properties from scratch, from the whole logs of all controllers.
//!
//! This check shares one piece of logic with the incremental checkers: deciding whether so many controllers have lost
//! their disks that a loss of metadata is not a violation.

use super::incremental::Incremental;
use crate::base::nodes::Nodes;
use crate::checkers::findings::Finding;
use crate::checkers::properties::{
    committed_metadata, one_quorum_leader, quorum_high_watermark, unfenced_isr,
};
use crate::history::observation::quorum_seen;
use kafka::collections::{Collect, SortedMap, SortedSet};
use kafka::ids::{BrokerId, LeaderEpoch, NodeId, Offset, TopicPartition};
use kafka::metadata::image::MetadataImage;
use std::collections::BTreeSet;

/// Test-only state for a second, independent check of the KRaft metadata quorum, which verifies the regular checkers.
/// It holds the quorum leaders, committed batches and fenced ISR members that were observed so far.
#[derive(Clone, Default)]
pub(crate) struct Quorum {
    leaders: SortedMap<LeaderEpoch, BTreeSet<NodeId>>,
    /// The leader epoch and CRC of each committed batch of the KRaft metadata log, keyed by the batch's base offset.
    committed: SortedMap<Offset, (LeaderEpoch, u32)>,
    /// The epoch and high watermark of the most recent KRaft quorum leader that has committed metadata records.
    newest: (LeaderEpoch, Offset),
    fenced_in_isr: SortedSet<(TopicPartition, BrokerId)>,
}

impl Quorum {
    /// Checks all controllers from scratch, and panics if the incremental checkers reported different violations.
    /// `fresh` lists the violations that the incremental checkers reported in this event.
    pub(crate) fn compare(&mut self, checks: &Incremental<'_>, nodes: &Nodes, fresh: &[Finding]) {
        if nodes.has_zookeeper() {
            return;
        }
        let mut broken = BTreeSet::new();
        for (node, _) in nodes.controllers() {
            self.observe_controller(node, nodes, &mut broken);
        }
        if checks.quorum.is_excused(nodes) {
            broken.clear();
        }
        let fenced_in_isr = self.fenced_members(nodes);
        if fenced_in_isr
            .difference(&self.fenced_in_isr)
            .any(|(partition, _)| checks.history.get(*partition).is_some())
        {
            broken.insert(unfenced_isr::INFO.name);
        }
        self.fenced_in_isr = fenced_in_isr;
        let all = [
            one_quorum_leader::INFO.name,
            committed_metadata::INFO.name,
            quorum_high_watermark::INFO.name,
            unfenced_isr::INFO.name,
        ];
        for property in all.into_iter().filter(|property| checks.judge.in_force(property)) {
            let found = fresh.iter().any(|finding| finding.property == property);
            assert_eq!(found, broken.contains(property), "{property} at {:?}: {fresh:?}", nodes.now);
        }
    }

    fn observe_controller(&mut self, node: NodeId, nodes: &Nodes, broken: &mut BTreeSet<&'static str>) {
        let Some(raft) = nodes.quorum_controller(node).map(|(_, raft)| raft) else { return };
        let Some(log) = quorum_seen::leads(raft) else { return };
        let epoch = raft.election().epoch;
        let all = self.leaders.entry(epoch).or_default();
        if all.insert(node) && all.len() > 1 {
            broken.insert(one_quorum_leader::INFO.name);
        }
        if epoch < self.newest.0 {
            return;
        }
        let held: SortedMap<Offset, (LeaderEpoch, u32)> =
            log.batches().iter().map(|batch| (batch.base_offset, (batch.epoch, batch.crc))).collect_map();
        let is_lost = |(offset, batch): &(&Offset, &(LeaderEpoch, u32))| {
            **offset >= log.start_offset() && held.get(*offset) != Some(*batch)
        };
        if let Some(lost) = self.committed.iter().find(is_lost).map(|(offset, _)| *offset) {
            broken.insert(committed_metadata::INFO.name);
            self.committed.split_off(&lost);
        }
        let Some(high_watermark) = raft.high_watermark() else { return };
        if high_watermark < self.newest.1 {
            broken.insert(quorum_high_watermark::INFO.name);
        }
        self.newest = (epoch, high_watermark);
        self.committed.extend(held.into_iter().filter(|(offset, _)| *offset < high_watermark));
    }

    /// Returns the fenced brokers that are in an ISR. Uses the metadata of the controller that has read furthest in the
    /// committed metadata log.
    fn fenced_members(&self, nodes: &Nodes) -> SortedSet<(TopicPartition, BrokerId)> {
        let known = nodes.controllers().filter_map(|(node, _)| nodes.quorum_controller(node));
        let Some(newest) = known.map(|(controller, _)| controller).max_by_key(|it| it.committed_to()) else {
            return self.fenced_in_isr.clone();
        };
        // Return the previous result if no KRaft controller has read all committed metadata yet. That can happen when
        // all controllers have just restarted. Their lists of fenced brokers may then be outdated.
        let agreed = nodes.agreed.as_ref().expect("the cluster has a metadata quorum");
        if newest.committed_to() < agreed.committed_to() {
            return self.fenced_in_isr.clone();
        }
        let image: &MetadataImage = newest.committed();
        let fenced = |member: &BrokerId| image.brokers.get(member).is_none_or(|broker| broker.fenced);
        let mut fenced_in_isr = SortedSet::new();
        for (_, partition, state) in image.partitions() {
            let is_last = state.isr.len() == 1 && !state.has_leader();
            let members = state.isr.iter().copied().filter(|member| !is_last && fenced(member));
            fenced_in_isr.extend(members.map(|member| (partition, member)));
        }
        fenced_in_isr
    }
}
