//! Compares a Raft client's state with its log and its `quorum-state` file.

use super::client::RaftClient;
use super::metadata_log::MetadataLog;
use super::quorum_state::{Election, Role};
use super::{snapshot, voters};
use crate::collections::Collect;
use crate::disk::Disk;
use crate::ids::Offset;
use crate::invariant::{Checked, require, require_equal};

impl RaftClient {
    /// Checks the state of a running Raft client. The reads would change a run, so `disk` must be a copy.
    ///
    /// # Errors
    /// A description of the first difference.
    pub fn check_derived_state(&self, disk: &mut dyn Disk) -> Checked {
        let Some(log) = self.log.as_ref().filter(|_| !self.failed) else { return Ok(()) };
        let high_watermark = self.high_watermark.unwrap_or(Offset::ZERO);
        log.log().check_invariants(high_watermark, disk)?;
        require!(log.end().epoch <= self.election.epoch, "the log has a newer epoch than the Raft client");
        // A process that starts takes the epoch of its log if the file has an older one, and does not write it.
        if let Ok(Some(stored)) = Election::read(log.directory(), disk)
            && (stored.epoch == self.election.epoch || self.election.epoch > log.end().epoch)
        {
            require_equal!(
                (self.election.epoch, self.election.voted),
                (stored.epoch, stored.voted),
                "the vote"
            );
        }
        require!(high_watermark <= log.end().offset, "the high watermark is past the end of the log");
        require!(self.next_to_deliver <= log.end().offset, "the owner has records that are not in the log");
        let start = log.log().start_offset();
        let is_covered = start == Offset::ZERO || log.latest_snapshot().is_some_and(|id| id.offset >= start);
        require!(is_covered, "no snapshot has the records below offset {start}");
        log.check_snapshot_files(disk)?;
        if self.voters.can_change()
            && let Some(stored) = self.read_voters(disk)
        {
            require_equal!(self.voters.now(), stored.now(), "the voter set");
        }
        let is_leader = matches!(self.role, Role::Leader(_));
        require!(!is_leader || self.election.leader == Some(self.own), "the leader has elected another node");
        Ok(())
    }
}

impl MetadataLog {
    fn check_snapshot_files(&self, disk: &mut dyn Disk) -> Checked {
        let names =
            disk.list(self.directory()).map_err(|error| format!("the files cannot be listed: {error:?}"))?;
        let bootstrap = voters::bootstrap_snapshot_name();
        let stored = names.iter().filter(|name| **name != bootstrap).filter_map(|name| snapshot::parse(name));
        require_equal!(self.snapshots, stored.collect_set(), "the list of snapshots");
        Ok(())
    }
}
