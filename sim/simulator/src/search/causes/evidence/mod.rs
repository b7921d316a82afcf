//! The evidence that a failing run must contain before a known Kafka bug is reported as its cause.
//!
//! To test whether a known bug is the cause, Trial sometimes changes the scenario so that the bug cannot occur. For
//! example, it flushes page caches before a power loss, or lengthens timeouts. Such a change can prevent unrelated
//! failures too. Trial therefore also checks that the bug was really triggered in the failing run, before the property
//! violation. Evidence must show every precondition of its flaw, for the partition and the record that failed.
//! Otherwise a bug in Trial could pass as a known flaw of Kafka.

pub mod groups;
mod logs;
mod metadata;
mod power_loss;
mod producers;
pub mod transactions;

use super::case::Case;
use super::scope::Scope;
use super::{deleted_producer_state, expired_producer, missed_epoch_start};
use crate::observers::checkers::Violation;
use crate::observers::checkers::properties::KEPT_POSITION;
use crate::observers::checkers::share::leaders::NO_STORED_START;
use crate::scenarios::run::Budget;
use crate::simulation::World;
use kafka::collections::SortedMap;
use kafka::coordinator::is_internal;
use kafka::ids::TopicPartition;
use kafka::time::Time;
use power_loss::Readmission;

/// What must be observed in a failing run to show that a known Kafka bug was triggered.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Evidence {
    /// No separate evidence is needed, because the simulator can switch this Kafka bug off. If the runs with and
    /// without the bug differ, the bug was triggered. [`super::confirm`] finds the point at which they first differ.
    Decision,
    /// A replica lost a committed record in a power failure, and never left the ISR.
    LossInIsr,
    /// The last leader lost a committed record in a power failure, and was elected because no replica was eligible.
    LossOfLastLeader,
    /// A voter of a static quorum restarted with a new disk, and so without committed metadata.
    MetadataLost,
    /// A KRaft controller restarted without its metadata log and its quorum epoch. Its file system is one that loses
    /// unflushed directory entries.
    MetadataDirectoryLost,
    /// The registration of a broker's previous process replaced that of a later one.
    RegistrationReplaced,
    /// A request of the failed record's producer was still in flight after its transaction had ended.
    LateRequest,
    /// Two copies of a marker of the failed record's producer were in flight to its partition at once.
    RepeatedMarker,
    /// A transaction stored an offset of a group after one that was sent later.
    PendingOffsetRestored,
    /// The record that was overtaken was in a batch that its producer had split.
    SplitBatch,
    /// A batch was committed with two producer epochs.
    ResentInNewEpoch,
    /// The lost record was taken for a duplicate after its producer had failed a batch that may have been written.
    SequenceReused,
    /// An unclean election removed the marker of the hanging transaction, or records of its coordinator.
    TransactionEndLost,
    /// The hanging transaction has timed out, but not according to the clock of its coordinator.
    CoordinatorClockBehind,
    /// A consumer skipped records of a topic. It had earlier read from a deleted topic with the same name.
    PositionOfDeletedTopic,
    /// A replica never copied a tombstone or a transaction marker, because the leader's log cleaner had removed it.
    TombstoneMissed,
    /// A cleaner's checkpoint passed a tombstone below the log start offset, and a restart then lowered that offset.
    TombstoneSkipped,
    /// A leader's epoch cache has too high a start offset for a leader epoch. This happens if the broker, as a
    /// follower, copied the log after compaction had removed the first batches of that epoch.
    EpochStartMissed,
    /// A batch was deleted before the producer's retry of that batch reached the leader.
    RetriedBatchDeleted,
    /// A batch was older than `producer.id.expiration.ms` when its retry was committed.
    RetriedBatchExpired,
    /// A leader lacked records that another replica had deleted.
    OffsetsReused,
    /// A broker restarted with a batch that it had truncated.
    TruncationUndone,
    /// A power failure removed the directory of a replica that the high watermark checkpoint did not have yet.
    DirectoryLost,
    /// A power failure removed a segment that the log cleaner was replacing.
    ReplacedSegmentLost,
    /// A broker restarted with too low a largest timestamp for the rolled segment that retention then deleted.
    LargestTimestampLost,
    /// A coordinator failed to load the records of a converted group, after it had copied a compacted log.
    UpgradeMissed,
    /// A member lost its session timer while its coordinator could not append, and is still in its group.
    LeaveReverted,
    /// A transaction had all its markers while its coordinator could not append.
    CompletionRefused,
    /// A member took a partition after its coordinator had moved it to a later epoch without that partition.
    WithdrawnOfferTaken,
    /// A member has a partition only through a pattern that its full heartbeat had omitted.
    PatternKept,
    /// The committed offset of a consumer group without members expired.
    OffsetExpired,
    /// The committed offset of a topic expired while its group had only members with other topics.
    UnsubscribedOffsetExpired,
    /// A classic member of a consumer group has had no session timer since the append of its join timed out.
    JoinTimedOut,
    /// A member's first position was committed in the log, but beyond the log of a former leader, and was reset.
    ResetByFormerLeader,
    /// The leader with the open transaction never truncated a batch at an offset that another leader had deleted.
    DivergenceDeleted,
    /// A broker restarted with a checkpointed high watermark that it already had when its log was empty.
    HighWatermarkInherited,
    /// The static member got FENCED_INSTANCE_ID from a broker that the controller had replaced as its coordinator.
    FencedByFormerCoordinator,
    /// A broker with a failed directory became a leader outside the ISR through its AssignReplicasToDirs request.
    ElectedByAssignment,
    /// A share group skipped a record that replaced a lost one.
    FinishedOffsetsReused,
    /// A group that had never committed an offset of the partition applied `auto.offset.reset` a second time, and
    /// passed the skipped record.
    ResetBeforeFirstCommit,
    /// A share-partition without a stored start offset skipped records.
    NoStoredStart,
    /// The last coordinator of the hanging transaction truncated a record that it had loaded. The flaw also has a
    /// switch, so a run without this evidence is tested like one with [`Evidence::Decision`].
    LoadedStateTruncated,
}

/// The correctness properties whose violation means that a record is missing. Such a violation includes the offset of
/// the missing record.
const OF_A_MISSING_RECORD: &[&str] = &["acked-durable", "leader-completeness", "candidate-completeness"];

/// The properties whose violation means that a consumer has stopped reading a partition.
const OF_A_STALLED_CONSUMER: &[&str] = &["consumer-progress", "consumers-arrive"];

impl Evidence {
    /// Returns whether a flaw may be named only for a run that has this evidence.
    pub(super) fn is_required(self) -> bool {
        !matches!(self, Evidence::Decision | Evidence::LoadedStateTruncated)
    }

    /// Returns whether this evidence explains a violation of `property` regardless of timing, because it concerns the
    /// same record, offset or log as the violation. Such a cause needs no reruns that reproduce the violation.
    pub(super) fn explains(self, property: &str) -> bool {
        match self {
            Evidence::LossInIsr | Evidence::LossOfLastLeader | Evidence::OffsetsReused => {
                OF_A_MISSING_RECORD.contains(&property)
            }
            Evidence::ReplacedSegmentLost => {
                OF_A_MISSING_RECORD.contains(&property) || property == "restart-keeps"
            }
            Evidence::MetadataLost => property == "committed-metadata",
            Evidence::MetadataDirectoryLost => {
                ["committed-metadata", "leader-arrives", "metadata-arrives"].contains(&property)
            }
            Evidence::PositionOfDeletedTopic => {
                ["no-silent-gap", "at-least-once"].contains(&property)
                    || OF_A_STALLED_CONSUMER.contains(&property)
            }
            Evidence::TransactionEndLost => {
                ["stable-offset-arrives", "committed-read", "whole-transaction"].contains(&property)
            }
            Evidence::SequenceReused => property == "acked-durable",
            Evidence::LateRequest => property == "committed-read",
            Evidence::CoordinatorClockBehind
            | Evidence::DivergenceDeleted
            | Evidence::LoadedStateTruncated => property == "stable-offset-arrives",
            Evidence::TombstoneSkipped => property == "compaction-keeps-latest",
            Evidence::TombstoneMissed => property == "compacted-replicas-agree",
            Evidence::RetriedBatchDeleted | Evidence::RetriedBatchExpired | Evidence::ResentInNewEpoch => {
                property == "exactly-once-append"
            }
            Evidence::UpgradeMissed => property == "coordinator-loads",
            Evidence::EpochStartMissed => ["log-matching", "prefix-per-epoch"].contains(&property),
            Evidence::PendingOffsetRestored => property == "whole-transaction",
            Evidence::FencedByFormerCoordinator => property == "one-member-per-instance",
            Evidence::ElectedByAssignment => ["isr-subset", "derived-state"].contains(&property),
            Evidence::ResetByFormerLeader => property == "exactly-one-result",
            Evidence::HighWatermarkInherited => property == "log-matching",
            Evidence::LeaveReverted | Evidence::JoinTimedOut => property == "derived-state",
            Evidence::CompletionRefused => property == "operations-finish",
            Evidence::WithdrawnOfferTaken => property == "single-owner",
            Evidence::PatternKept => property == "consumer-progress",
            Evidence::LargestTimestampLost => property == "retention-allows",
            Evidence::TruncationUndone => property == "epoch-monotone",
            Evidence::DirectoryLost => property == "restart-keeps",
            Evidence::OffsetExpired | Evidence::UnsubscribedOffsetExpired => {
                ["at-least-once", "exactly-one-result"].contains(&property)
            }
            Evidence::ResetBeforeFirstCommit => property == "at-least-once",
            Evidence::FinishedOffsetsReused | Evidence::NoStoredStart => property == "share-no-skip",
            _ => false,
        }
    }

    /// Searches a failing run for this evidence that a known Kafka bug was triggered. Returns a sentence that describes
    /// what was found. `violation` is the run's property violation, or `None` if the run fails in another way.
    pub fn find(self, case: &Case, violation: Option<&Violation>, budget: Budget) -> Option<String> {
        let run = Run { case, until: violation.map_or(Time::NEVER, |violation| violation.at), budget };
        match self {
            Evidence::Decision => None,
            Evidence::LossInIsr => power_loss::evidence(&run, violation, Readmission::StayedInIsr),
            Evidence::LossOfLastLeader => power_loss::evidence(&run, violation, Readmission::LastKnownLeader),
            // A node's state must follow from its log, whatever that log has lost.
            Evidence::MetadataLost | Evidence::MetadataDirectoryLost
                if violation.is_some_and(|it| it.property == "derived-state") =>
            {
                None
            }
            Evidence::MetadataLost => metadata::disk_replaced(&run),
            Evidence::MetadataDirectoryLost => metadata::directory_lost(&run),
            Evidence::RegistrationReplaced => metadata::registration_replaced(&run, violation?),
            Evidence::LateRequest => transactions::late_request(&run, violation?),
            Evidence::RepeatedMarker => transactions::repeated_marker(&run, violation?),
            Evidence::SplitBatch => producers::overtaken_part(&run, violation?),
            Evidence::ResentInNewEpoch => producers::resent_in_new_epoch(&run, violation?),
            Evidence::SequenceReused => producers::sequence_reused(&run, violation?),
            Evidence::TransactionEndLost => transactions::end_lost(&run, violation?),
            Evidence::LoadedStateTruncated if !self.explains(violation?.property) => None,
            Evidence::LoadedStateTruncated => transactions::loaded_state_truncated(&run, violation?),
            Evidence::CoordinatorClockBehind => transactions::clock_behind(&run, violation?),
            Evidence::PositionOfDeletedTopic if OF_A_STALLED_CONSUMER.contains(&violation?.property) => {
                groups::epoch_of_deleted_topic(&run, violation?)
            }
            Evidence::PositionOfDeletedTopic if violation?.property == "at-least-once" => {
                groups::commit_for_deleted_topic(&run, violation?)
            }
            Evidence::PositionOfDeletedTopic => {
                violation?.report.iter().find(|line| line.ends_with(KEPT_POSITION)).cloned()
            }
            Evidence::NoStoredStart => {
                violation?.report.iter().find(|line| line.contains(NO_STORED_START)).cloned()
            }
            Evidence::TombstoneSkipped => logs::tombstone_skipped(&run, violation?),
            Evidence::TombstoneMissed => logs::tombstone_missed(&run, violation?),
            Evidence::EpochStartMissed => {
                let violation = violation?;
                let differing = self.explains(violation.property).then_some(violation.offset);
                let mut starts = SortedMap::new();
                run.first(|world| {
                    missed_epoch_start::evidence(world, violation.partition, differing, &mut starts)
                })
            }
            Evidence::RetriedBatchDeleted => deleted_producer_state::evidence(&run.end()?, violation?),
            Evidence::RetriedBatchExpired => expired_producer::evidence(case, &run.end()?, violation?),
            Evidence::OffsetsReused => logs::offsets_reused(&run.end()?, violation?),
            Evidence::TruncationUndone => logs::truncation_undone(&run, violation?),
            Evidence::ReplacedSegmentLost => logs::replaced_segment_lost(&run, violation?),
            Evidence::LargestTimestampLost => logs::largest_timestamp_lost(&run, violation?),
            Evidence::UpgradeMissed => groups::upgrade_missed(&run),
            Evidence::PendingOffsetRestored => groups::pending_offset_restored(&run, violation?),
            Evidence::LeaveReverted => groups::leave_reverted(&run, violation?),
            Evidence::CompletionRefused => transactions::completion_refused(&run, violation?),
            Evidence::WithdrawnOfferTaken => groups::withdrawn_offer_taken(&run, violation?),
            Evidence::PatternKept => groups::pattern_kept(&run, violation?),
            Evidence::DirectoryLost => logs::directory_lost(&run, violation?),
            Evidence::OffsetExpired => groups::offset_expired(&run, violation?, groups::Absent::AllMembers),
            Evidence::UnsubscribedOffsetExpired => {
                groups::offset_expired(&run, violation?, groups::Absent::Subscribers)
            }
            Evidence::JoinTimedOut => groups::join_timed_out(&run, violation?),
            Evidence::ResetByFormerLeader => groups::reset_by_former_leader(&run, violation?),
            Evidence::FencedByFormerCoordinator => groups::fenced_by_former_coordinator(&run, violation?),
            Evidence::ElectedByAssignment => metadata::elected_by_assignment(&run, violation?),
            Evidence::DivergenceDeleted => logs::divergence_deleted(&run, violation?),
            Evidence::HighWatermarkInherited => logs::high_watermark_inherited(&run, violation?),
            Evidence::ResetBeforeFirstCommit => groups::reset_before_first_commit(&run, violation?),
            Evidence::FinishedOffsetsReused => groups::finished_offsets_reused(&run.end()?, violation?),
        }
    }
}

/// A failing run that is searched for evidence of a known Kafka bug. The search ends at the time of the violation.
struct Run<'a> {
    case: &'a Case,
    until: Time,
    budget: Budget,
}

impl Run<'_> {
    /// Repeats the failing run up to its property violation, to search for evidence of a known Kafka bug. Calls `look`
    /// after every event, and returns the first evidence that it finds.
    ///
    /// The search includes one event after the violation. If a scenario step such as a restart caused the violation,
    /// the step's effect is not visible until that event, or until the end of the run.
    pub fn first(&self, mut check: impl FnMut(&World) -> Option<String>) -> Option<String> {
        let (mut found, mut was_seen) = (None, false);
        let gone = self.case.watched(self.budget, &mut |world: &World| {
            let counts = world.now() <= self.until || !was_seen;
            was_seen = world.checks.violations().iter().any(|violation| violation.at >= self.until);
            found = counts.then(|| check(world)).flatten();
            found.is_none() && counts
        })?;
        found.or_else(|| (!was_seen).then(|| check(&gone.result.world)).flatten())
    }

    /// Repeats the failing run, and calls `observe` after every event. Returns the state just after the violation.
    fn watch(&self, mut observe: impl FnMut(&World)) -> Option<World> {
        let mut onlooker = |world: &World| {
            observe(world);
            world.now() <= self.until
        };
        Some(self.case.watched(self.budget, &mut onlooker)?.result.world)
    }

    /// Repeats the failing run, and returns the state of the simulation just after the violation.
    fn end(&self) -> Option<World> {
        self.watch(|_| {})
    }
}

/// Returns whether damage to `partition` can explain a violation. Apart from the violation's own partition, only the
/// log of a coordinator can, and only if the property depends on coordinators.
fn can_explain(partition: TopicPartition, violation: &Violation) -> bool {
    let needs_coordinators =
        !matches!(Scope::of(violation.property), Scope::Quorum | Scope::Replication | Scope::Producers);
    partition == violation.partition || needs_coordinators && is_internal(partition.topic.name())
}

/// Returns whether the report of a violation has `words`, other than as a part of a longer name.
pub fn mentions(report: &[String], words: &str) -> bool {
    let is_in_name = |letter: char| letter.is_alphanumeric() || matches!(letter, '-' | '_');
    for line in report {
        for (start, _) in line.match_indices(words) {
            // A full stop either ends a sentence or joins two parts of a name.
            let before = line[..start].trim_end_matches('.');
            let after = line[start + words.len()..].trim_start_matches('.');
            if !before.ends_with(is_in_name) && !after.starts_with(is_in_name) {
                return true;
            }
        }
    }
    false
}
