//! Compares a leader's state with its partition's assignment, and checks that pending work on disk has a timer.

use super::partition::Partition;
use super::replica_manager::{ReplicaManager, TimerKey};
use crate::collections::SharedSort;
use crate::disk::Disk;
use crate::ids::TopicPartition;
use crate::invariant::{Checked, require, require_equal};

impl ReplicaManager {
    /// Returns whether a replica's log is in use. After a disk error, its state may differ from the disk.
    pub(in crate::broker) fn is_usable(&self, tp: TopicPartition) -> bool {
        self.check_running().is_ok() && !self.is_offline(tp)
    }

    pub(in crate::broker) fn check_invariants(&self, replica: &Partition) -> Checked {
        if let Some(at) = replica.log.next_file_removal() {
            let is_scheduled = self.timers.get(TimerKey::RemoveFiles).is_some_and(|timer| timer <= at);
            require!(is_scheduled, "no timer removes the files of deleted segments in time");
        }
        if self.moves.future_log(replica.tp).is_some() {
            require!(
                self.timers.get(TimerKey::MoveReplicas).is_some(),
                "no timer continues the replica's move"
            );
        }
        let Some(leader) = replica.leader() else { return Ok(()) };
        let mut followers = Vec::from_iter(leader.followers.iter().map(|follower| follower.broker));
        let mut assigned =
            Vec::from_iter(replica.replicas.iter().copied().filter(|it| *it != self.config.id));
        followers.shared_sort();
        assigned.shared_sort();
        require_equal!(followers, assigned, "the list of followers");
        let end = replica.log.end_offset();
        require!(leader.epoch_start <= end, "the leader epoch starts after the log's end");
        for follower in &leader.followers {
            require!(follower.log_end <= end, "broker {} is said to be ahead of its leader", follower.broker);
        }
        Ok(())
    }

    pub(in crate::broker) fn check_directories(&self, disk: &mut dyn Disk) -> Checked {
        if self.check_running().is_err() {
            return Ok(());
        }
        for directory in self.online_directories() {
            let namesakes = self.directories.namesakes.iter().map(|namesake| &namesake.log);
            let logs = Vec::from_iter(self.logs_in(directory).chain(namesakes));
            let manager = self.manager(directory);
            manager.check_directories(&logs, disk)?;
            if let Some(at) = manager.next_deletion() {
                let is_scheduled = self.timers.get(TimerKey::DeleteLogs).is_some_and(|timer| timer <= at);
                require!(is_scheduled, "no timer removes the directories of deleted logs in time");
            }
        }
        Ok(())
    }
}
