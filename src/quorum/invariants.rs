//! Compares the active controller's state with the committed metadata, and checks that metadata for contradictions.

use super::{QuorumController, Task};
use crate::ids::{BrokerId, TopicPartition};
use crate::invariant::{Checked, require, require_equal};
use crate::metadata::fields::ConfigResourceType;
use crate::metadata::image::PartitionRegistration;
use crate::time::Micros;

impl QuorumController {
    /// Checks the state of an active controller.
    ///
    /// # Errors
    /// A description of the first contradiction.
    pub fn check_derived_state(&self) -> Checked {
        if self.active.is_none() {
            return Ok(());
        }
        if self.written_to == self.committed_to {
            require!(
                self.state == self.committed,
                "the controller's state differs from the committed metadata"
            );
            require!(self.waiting.is_empty(), "a response waits for metadata that is already committed");
        }
        let defaults = self.state.configs.get(&(ConfigResourceType::Broker, "".into()));
        let has_minimum = defaults.is_some_and(|settings| settings.contains_key("min.insync.replicas"));
        require!(
            has_minimum || !self.state.is_elr_enabled(),
            "ELR is on without a default for min.insync.replicas"
        );
        let is_idle = self.config.metadata_max_idle_interval == Micros::ZERO;
        require!(is_idle || self.tasks.get(Task::WriteNoOp).is_some(), "the controller writes no NoOpRecord");
        let sessions: Vec<BrokerId> = self.session_deadlines().map(|(broker, ..)| broker).collect();
        for (broker, _) in self.state.brokers.iter().filter(|(_, registration)| !registration.fenced) {
            let can_expire = sessions.contains(broker) && self.tasks.get(Task::FenceStaleBrokers).is_some();
            require!(can_expire, "broker {broker} is unfenced, but its session cannot expire");
        }
        self.state.partitions().try_for_each(|(_, partition, state)| self.check_partition(partition, state))
    }

    /// Returns the first partition whose state [`Self::check_derived_state`] objects to.
    pub fn invalid_partition(&self) -> Option<TopicPartition> {
        let mut partitions = self.state.partitions();
        let (_, partition, _) =
            partitions.find(|(_, partition, state)| self.check_partition(*partition, state).is_err())?;
        Some(partition)
    }

    /// Returns the first partition that an active controller has left without a leader, with a broker that it can
    /// elect there.
    pub fn missed_election(&self) -> Option<(TopicPartition, BrokerId)> {
        self.active.as_ref()?;
        let mut leaderless = self.state.partitions().filter(|(_, _, state)| !state.has_leader());
        leaderless.find_map(|(_, partition, state)| {
            let PartitionRegistration { replicas, isr, elr, .. } = state;
            let can_lead = |broker: &BrokerId| {
                replicas.contains(broker)
                    && self.state.is_active(*broker)
                    && self.is_replica_directory_online(state, *broker)
            };
            let candidates = if isr.is_empty() { elr } else { isr };
            Some((partition, candidates.iter().copied().find(can_lead)?))
        })
    }

    fn check_partition(&self, partition: TopicPartition, state: &PartitionRegistration) -> Checked {
        let PartitionRegistration { replicas, directories, isr, removing, adding, elr, leader, .. } = state;
        for (list, name) in [(replicas, "replicas"), (isr, "ISR"), (adding, "adding"), (removing, "removing")]
        {
            let is_valid = |(index, broker): (usize, &BrokerId)| {
                replicas.contains(broker) && !list[..index].contains(broker)
            };
            require!(
                list.iter().enumerate().all(is_valid),
                "{partition} has the {name} list {list:?} and the replicas {replicas:?}"
            );
        }
        require!(!state.has_leader() || isr.contains(leader), "the leader of {partition} is not in the ISR");
        require!(elr.iter().all(|broker| !isr.contains(broker)), "the ELR of {partition} overlaps its ISR");
        let is_fenced = |broker: &&BrokerId| self.state.brokers.get(broker).is_none_or(|it| it.fenced);
        if let Some(broker) = isr.iter().filter(|_| isr.len() > 1).find(is_fenced) {
            return Err(format!("broker {broker} is fenced, but is in the ISR of {partition}"));
        }
        if !directories.is_empty() {
            require_equal!(directories.len(), replicas.len(), "the number of log directories of {partition}");
        }
        Ok(())
    }
}
