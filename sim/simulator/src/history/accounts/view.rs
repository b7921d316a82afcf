//! A view of everything that a run has observed and accounted for.

use super::consumed::Consumed;
use super::external::clients::External;
use super::ledger::Ledger;
use super::positions::Positions;
use crate::history::observation::groups_seen::GroupsSeen;
use crate::history::observation::history::History;
use kafka::ids::{Offset, TopicPartition};

/// The observed state and the accounts of a run, for the questions that need several of them.
#[derive(Copy, Clone)]
pub struct Accounts<'a> {
    pub(crate) history: &'a History,
    pub(crate) groups: &'a GroupsSeen,
    pub(crate) ledger: &'a Ledger,
    pub(crate) consumed: &'a Consumed,
    pub(crate) positions: &'a Positions,
    pub(crate) external: &'a External,
}

impl Accounts<'_> {
    /// Returns the offset that a group has committed for a partition.
    pub fn committed_offset(&self, group: &str, partition: TopicPartition) -> Option<Offset> {
        let seen = self.groups.get(group)?;
        let stored = seen.stored.get(&partition).map(|stored| stored.offset);
        // If the group was deleted or has expired, its last committed offset still shows how far it has consumed.
        let last = seen.committed.get(&partition).filter(|_| self.history.deleted.get(partition).is_none());
        stored.or(last.map(|(offset, _)| *offset))
    }
}
