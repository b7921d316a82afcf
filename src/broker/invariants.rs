//! Compares what a broker keeps in memory with its logs.

use super::Broker;
use super::replica::partition::Partition;
use crate::disk::Disk;
use crate::ids::TopicPartition;
use crate::invariant::{Checked, require};
use crate::log::batch::RecordBatch;
use crate::time::Micros;

impl Broker {
    /// Compares a replica's state with its batches and its files. If the broker coordinates that partition of an
    /// internal topic, also compares the coordinator's state. The reads would change a run, so `disk` must be a copy.
    ///
    /// # Errors
    /// A description of the first difference.
    pub fn check_derived_state(&self, partition: TopicPartition, disk: &mut dyn Disk) -> Checked {
        // The broker would also lack its missing safety checks when it loads the logs.
        let _off = self.data.era.rules.switch_off_checks();
        let replicas = &self.data.replicas;
        let Some(replica) = replicas.partition(partition).filter(|_| replicas.is_usable(partition)) else {
            return Ok(());
        };
        let batches = replica.log.check_invariants(replica.high_watermark, disk)?;
        replicas.check_invariants(replica)?;
        self.data.fetchers.check_invariants(replica)?;
        self.check_coordinators(replica, &batches)?;
        match &self.data.shares {
            Some(shares) => shares.check_invariants(replica, &batches, &self.data.era.rules),
            None => Ok(()),
        }
    }

    /// Checks that the online log directories have no log that the broker has forgotten. `disk` must be a copy.
    ///
    /// # Errors
    /// A description of the first such log.
    pub fn check_log_directories(&self, disk: &mut dyn Disk) -> Checked {
        self.data.replicas.check_directories(disk)
    }

    /// Returns whether a coordinator of this broker has loaded a partition of its internal topic.
    pub fn coordinates(&self, partition: TopicPartition) -> bool {
        let TopicPartition { topic, partition: number } = partition;
        self.groups().topic() == topic && self.groups().coordinates(number)
            || self.transactions().is_some_and(|it| it.topic() == topic && it.coordinates(number))
            || self.data.shares.as_ref().is_some_and(|shares| shares.coordinates(partition))
    }

    /// Returns the current value of `transaction.partition.verification.enable`.
    pub fn verifies_transactions(&self) -> bool {
        self.data.config.transactions.verifies
    }

    /// Returns the current value of `producer.id.expiration.ms`.
    pub fn producer_expiration(&self) -> Micros {
        self.data.config.transactions.producer_expiration
    }

    fn check_coordinators(&self, replica: &Partition, batches: &[RecordBatch]) -> Checked {
        let TopicPartition { topic, partition: number } = replica.tp;
        let groups = Some(self.groups()).filter(|it| it.topic() == topic);
        let transactions = self.transactions().filter(|it| it.topic() == topic);
        if !replica.is_leader() {
            require!(!self.coordinates(replica.tp), "a follower acts as the coordinator");
            groups.map_or(Ok(()), |groups| groups.check_unloaded(number))?;
            return transactions.map_or(Ok(()), |transactions| transactions.check_unloaded(number));
        }
        // A coordinator keeps what it has loaded when records of its log are deleted.
        let has_all_records = replica.log.start_offset().0 == 0;
        if self.coordinates(replica.tp)
            && has_all_records
            && replica.high_watermark == replica.log.end_offset()
        {
            groups.map_or(Ok(()), |groups| groups.check_invariants(number, batches))?;
            transactions.map_or(Ok(()), |transactions| transactions.check_invariants(number, batches))?;
        }
        Ok(())
    }
}
