//! Passes what one event has changed to the checkers: commands, processes, partition states, replicas and results.

use super::replica_change::recheck_isr_members;
use super::state::Checks;
use crate::base::facts::{Handed, LifeEvent, Observed};
use crate::base::nodes::{Nodes, Process};
use crate::checkers::judge::Moment;
use crate::checkers::properties::*;
use kafka::group::OFFSETS_TOPIC;
use kafka::ids::NodeId;

impl Checks {
    /// Checks the properties against what the last event changed. Returns quickly if nothing changed.
    pub fn observe(&mut self, observed: Observed<'_>, nodes: &Nodes) {
        self.last_event.clear();
        if !self.on {
            for (node, delivery) in observed.deliveries {
                self.ledger.on_delivery(*node, delivery, observed.at, &self.history);
                self.consumed.on_delivery(*node, delivery, false, &self.history, &self.ledger, nodes);
            }
            return;
        }
        if let Some(node) = observed.controller {
            self.rebuilds.on_controller(node, observed.event, nodes);
        }
        let leading = observed.controller.and_then(|node| self.quorum.observe(node, nodes));
        let is_quiet = leading.is_none()
            && !(observed.controller.is_some() && self.checkers.unfenced_isr.is_behind(nodes))
            && observed.marks.is_empty()
            && observed.handed.is_empty()
            && observed.deliveries.is_empty()
            && observed.lives.is_empty()
            && observed.spun.is_none()
            && nodes.control_plane().partition_states_version() == self.history.states_version;
        if is_quiet {
            return;
        }
        let moment = Moment { at: observed.at, event: observed.event, nodes };
        let received = observed.deliveries;
        let restored = self.history.cleanups.with_originals(received);
        let observed = Observed { deliveries: restored.as_deref().unwrap_or(received), ..observed };
        self.check_cluster(&observed, moment);
        for ((node, restored), (_, received)) in observed.deliveries.iter().zip(received) {
            self.check_delivery(*node, restored, received, moment);
        }
        self.check_quorum(&observed, leading.as_ref(), moment);
        if let Some(mut full) = self.full.take() {
            let fresh = self.judge.reported.violations.clone();
            self.judge.record();
            full.compare(&self.incremental(), nodes, &observed, &fresh);
            self.full = Some(full);
        }
        self.judge.record();
    }

    /// Returns whether the event that was just observed may have changed a replica's role, leader epoch or ISR.
    #[inline]
    pub(crate) fn has_role_or_isr_changed(&self, observed: &Observed<'_>) -> bool {
        if self.on { !self.last_event.role_or_isr_changed.is_empty() } else { !observed.marks.is_empty() }
    }

    /// Checks everything that an event has changed, except the quorum and the results of clients.
    fn check_cluster(&mut self, observed: &Observed<'_>, moment: Moment<'_>) {
        self.history.cleanups.tasks.clear();
        for (client, handed) in observed.handed {
            self.on_handed(*client, handed);
        }
        self.forget_deleted_topics(moment.nodes);
        self.check_processes(observed, moment);
        self.check_partition_states(moment);
        if let Some((node, turns)) = observed.spun {
            let context = &mut self.judge.context(moment, &self.ledger);
            self.checkers.bounded_poll_rate.on_turns(node, turns, &self.history, context);
        }
        for &(node, partition) in observed.marks {
            self.external.on_replica_changed(node, partition, moment.nodes);
            if partition.topic.name() == OFFSETS_TOPIC {
                self.check_groups(node, partition, moment);
            }
            self.check_replica(node, partition, moment);
        }
    }

    /// Follows a command that an application or an operator has given to its client.
    pub(super) fn on_handed(&mut self, client: NodeId, handed: &Handed) {
        match handed {
            Handed::Deletion(partition, before) => {
                let committed_log = self.history.committed_log_mut(*partition);
                committed_log.ordered = committed_log.ordered.max(*before);
            }
            Handed::TopicDeletion(topic) => self.history.order_deletion(*topic),
            _ => {}
        }
        self.positions.on_handed(client, handed);
        self.checkers.at_least_once.on_handed(client, handed);
    }

    /// Discards the state of the partitions whose topic was deleted in the current event.
    fn forget_deleted_topics(&mut self, nodes: &Nodes) {
        let version = nodes.control_plane().partition_states_version();
        if nodes.has_zookeeper() && version == self.history.states_version {
            return;
        }
        self.last_event.deleted_partitions = self.history.end_deleted(nodes);
        for &partition in &self.last_event.deleted_partitions {
            self.ledger.topic_is_deleted(partition);
            self.consumed.topic_is_deleted(partition);
            self.positions.topic_is_deleted(partition);
            self.external.topic_is_deleted(partition);
            self.checkers.end_offset_monotone.topic_is_deleted(partition);
            self.checkers.at_least_once.topic_is_deleted(partition, &self.groups);
        }
    }

    /// Follows the processes that have started or ended, and the machines that have lost power or data.
    fn check_processes(&mut self, observed: &Observed<'_>, moment: Moment<'_>) {
        let nodes = moment.nodes;
        if let Some((node, Process::Broker(broker))) = observed.ended {
            for (_, partition) in observed.marks.iter().filter(|(changed, _)| *changed == node) {
                self.history.on_last_change(node, *partition, broker, nodes, moment.at);
            }
            self.history.on_broker_exit(node, broker);
        }
        for &(node, process_event) in observed.lives {
            self.history.on_process_event(node, process_event, nodes);
            if matches!(process_event, LifeEvent::Ended | LifeEvent::LostPower) {
                self.ledger.on_end(node, nodes.now);
            }
            if process_event != LifeEvent::DiskDamaged {
                self.positions.forget_all(node);
            }
        }
        let context = &mut self.judge.context(moment, &self.ledger);
        self.checkers.accepted_requests.observe(&self.history, context);
        for &(node, process_event) in observed.lives {
            if process_event != LifeEvent::DiskDamaged {
                self.checkers.at_least_once.on_process_end(node, &self.groups, &self.history, context);
            }
        }
    }

    /// Checks the partitions whose leader, ISR or assignment has changed in ZooKeeper or in the metadata log.
    fn check_partition_states(&mut self, moment: Moment<'_>) {
        let nodes = moment.nodes;
        let deleted = &self.last_event.deleted_partitions;
        if self.history.states_version == nodes.control_plane().partition_states_version()
            && deleted.is_empty()
        {
            return;
        }
        for change in self.history.read_states(nodes, deleted) {
            self.ledger.transactions.partition_exists(change.partition);
            let added = self.history.read_added(change.partition, nodes);
            let committed_log = self.history.committed_log_mut(change.partition);
            let context = &mut self.judge.context(moment, &self.ledger);
            protocols::servers::partition_changes::on_state(&change, committed_log, context);
            one_active_controller::on_state(&change, committed_log, context);
            isr_subset::on_state(committed_log, &added, context);
            eligible_isr::on_state(&change, committed_log, context);
            log_matching::on_state(committed_log, context);
            candidate_completeness::on_state(committed_log, context);
            eligible_completeness::on_state(committed_log, context);
            quorum_superset::on_state(committed_log, context);
            let lost_before = committed_log.lost.len();
            let missing = leader_completeness::on_state(committed_log, context);
            consistent_read::on_leader_without(&missing, committed_log, context);
            recheck_isr_members(lost_before, committed_log, context);
        }
    }
}
