//! Who may commit and fetch the offsets of a consumer group (`ConsumerGroup.validateOffsetCommit`).
//!
//! A member that sends its current epoch may commit any partition, also one that it does not own. A commit does not
//! count as a heartbeat.

use super::state::{ConsumerGroup, ConsumerMember};
use crate::error::ErrorCode;
use crate::group::topics::Topics;
use crate::messages::offset_commit::OffsetCommitPartition;
use crate::messages::offset_fetch::FetchingMember;
use crate::node::Env;
use crate::rules::Rules;
use crate::safety::GroupCheck;

impl ConsumerMember {
    /// Returns the error of a request that has another epoch than this member.
    fn stale_epoch(&self) -> ErrorCode {
        if self.is_classic() { ErrorCode::ILLEGAL_GENERATION } else { ErrorCode::STALE_MEMBER_EPOCH }
    }
}

impl ConsumerGroup {
    /// Checks the member and the epoch of an offset commit. `knows_epochs` is false for a version of OffsetCommit that
    /// members of the consumer protocol must not use. `stale` is the safety check that refuses an old epoch.
    pub(in crate::group) fn validate_commit(
        &self,
        (id, epoch, knows_epochs): (&str, i32, bool),
        partitions: &[OffsetCommitPartition],
        (topics, rules): (&Topics, &Rules),
        stale: GroupCheck,
        env: &mut Env<'_>,
    ) -> Result<(), ErrorCode> {
        if epoch < 0 && self.members.is_empty() {
            return Ok(());
        }
        let Some(member) = self.members.get(id) else {
            let check = if epoch < 0 {
                GroupCheck::StandaloneCommitToActiveGroup
            } else {
                GroupCheck::CommitOfRemovedConsumer
            };
            return if check.decides(true) { Err(ErrorCode::UNKNOWN_MEMBER_ID) } else { Ok(()) };
        };
        if !knows_epochs && !member.is_classic() {
            return Err(ErrorCode::UNSUPPORTED_VERSION);
        }
        let own = &member.assignment;
        let is_owned_since = |committed: &OffsetCommitPartition| {
            let partition = topics
                .get(committed.partition.topic.name())
                .map(|info| (info.id, committed.partition.partition));
            let since =
                partition.and_then(|partition| own.assigned.get(&partition).or(own.revoking.get(&partition)));
            since.is_some_and(|since| *since <= epoch)
        };
        let is_accepted = epoch == own.epoch
            || epoch < own.epoch
                && partitions.iter().all(is_owned_since)
                && env.decide(rules.older_commit, |rule| rule.is_checked_by_partition());
        if stale.decides(!is_accepted) { Err(member.stale_epoch()) } else { Ok(()) }
    }

    /// Checks the member of an OffsetFetch request, which needs exactly its current epoch.
    pub(in crate::group) fn validate_fetch(&self, sender: &FetchingMember) -> Result<(), ErrorCode> {
        let member = self.members.get(&sender.id).ok_or(ErrorCode::UNKNOWN_MEMBER_ID)?;
        (member.assignment.epoch == sender.epoch).then_some(()).ok_or(member.stale_epoch())
    }
}
