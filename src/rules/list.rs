//! The list of all rules, and [`Rules`], which has a value for each. The rules after `[minor]` decide only details: see
//! [`is_minor`].

use super::*;
use crate::safety::{CheckSet, SafetyCheck, SwitchedOff};

/// The name under which [`Rules::set`] takes a safety check to switch off. It is not in [`Rules::list`], because no
/// release has any of its hundreds of values.
pub const MISSING_CHECK: &str = "missing-check";

/// A rule without its type. The methods of [`Rules`] work on these rows, so that they are compiled once, and not once
/// for each rule.
struct Row {
    name: &'static str,
    about: &'static str,
    subject: Subject,
    values: &'static [RuleValue],
}

macro_rules! rules {
    ($($field:ident: $rule:path,)* [minor] $($minor_field:ident: $minor_rule:path,)*) => {
        rules! { $($field: $rule,)* $($minor_field: $minor_rule,)* }

        /// Returns whether the named rule is minor: it decides a detail, such as an error code or the order of entries
        /// in a file, and no known violation of a property depends on it.
        ///
        /// Each rule that a search tries costs runs. The searches for a cause therefore try minor rules only if no
        /// other rule explains a result, and the bug catalogue does not tell releases apart by them.
        pub fn is_minor(rule: &str) -> bool {
            const NAMES: &[&str] = &[$(<$minor_rule as Rule>::NAME,)*];
            NAMES.contains(&rule)
        }
    };
    ($($field:ident: $rule:path,)*) => {
        /// One setting for each behaviour that differs between Kafka releases. Together the settings describe how one
        /// release behaves, including any overrides from the scenario.
        #[derive(Copy, Clone, PartialEq, Eq, Hash, Debug)]
        pub struct Rules {
            $(#[doc = concat!("See [`", stringify!($rule), "`].")] pub $field: $rule,)*
            /// A safety check that the node lacks, to test whether a search notices that.
            pub missing_check: Option<SafetyCheck>,
        }

        /// The position of each rule in `ROWS`, by the name of its field.
        #[allow(non_camel_case_types, reason = "the variants are named after fields")]
        enum Position { $($field,)* }

        const COUNT: usize = [$(Position::$field,)*].len();

        static ROWS: [Row; COUNT] = [$(Row {
            name: <$rule as Rule>::NAME,
            about: <$rule as Rule>::ABOUT,
            subject: <$rule as Rule>::SUBJECT,
            values: <$rule>::DESCRIPTIONS,
        },)*];

        impl Rules {
            /// Returns the index of each rule's value, in the order of `ROWS`.
            fn indexes(&self) -> [u8; COUNT] {
                [$(self.$field as u8,)*]
            }

            fn from_indexes(indexes: &[u8; COUNT], missing_check: Option<SafetyCheck>) -> Rules {
                Rules {
                    $($field: <$rule as Rule>::VALUES[indexes[Position::$field as usize] as usize].0,)*
                    missing_check,
                }
            }
        }
    };
}

impl Rules {
    /// Returns the settings that make the simulator behave like the given Kafka release.
    pub fn of(release: Release) -> Rules {
        let mut indexes = [0; COUNT];
        for (index, row) in indexes.iter_mut().zip(&ROWS) {
            let found = row.values.iter().position(|value| release.is_in(value.ranges));
            *index = found.expect("the ranges of a rule cover every release") as u8;
        }
        Rules::from_indexes(&indexes, None)
    }

    /// Overrides the value of one release-dependent rule, given by its name or its alias.
    ///
    /// # Errors
    /// If there is no such rule, or no such value of it.
    pub fn set(&mut self, rule: &str, value: &str) -> Result<(), UnknownRule> {
        if rule == MISSING_CHECK {
            let Some(check) = SafetyCheck::all().find(|check| check.name() == value) else {
                return Err(UnknownRule::Value { rule: MISSING_CHECK, given: value.to_owned() });
            };
            self.missing_check = Some(check);
            return Ok(());
        }
        let rule = original_name(rule);
        let Some(position) = ROWS.iter().position(|row| row.name == rule) else {
            return Err(UnknownRule::Rule(rule.to_owned()));
        };
        let row = &ROWS[position];
        let Some(index) = row.values.iter().position(|known| known.name == value) else {
            return Err(UnknownRule::Value { rule: row.name, given: value.to_owned() });
        };
        let mut indexes = self.indexes();
        indexes[position] = index as u8;
        *self = Rules::from_indexes(&indexes, self.missing_check);
        Ok(())
    }

    /// Returns the name and the current value of each release-specific Kafka behaviour, in declaration order. A safety
    /// check that is switched off comes last.
    pub fn values(&self) -> Vec<(&'static str, &'static str)> {
        let rows = ROWS.iter().zip(self.indexes());
        let values = rows.map(|(row, index)| (row.name, row.values[usize::from(index)].name));
        values.chain(self.missing_check.map(|check| (MISSING_CHECK, check.name()))).collect()
    }

    /// Switches off the safety checks that a node with these rules lacks, until the result is dropped. A node calls
    /// this at the start of each step.
    #[inline]
    #[must_use]
    pub(crate) fn switch_off_checks(&self) -> Option<SwitchedOff> {
        let is_sound = self.missing_check.is_none()
            && self.planted == planted::Planted::None
            && self.planted_in_quorum == quorum::planted::PlantedInQuorum::None
            && self.planted_in_groups == group::planted::PlantedInGroups::None
            && self.planted_in_share_groups == share::planted::PlantedInShareGroups::None;
        if is_sound { None } else { Some(self.missing_checks().switch_off()) }
    }

    #[cold]
    fn missing_checks(&self) -> CheckSet {
        let mut missing = CheckSet::of(self.missing_check.as_slice());
        missing.add(&self.planted.missing_checks());
        missing.add(&self.planted_in_quorum.missing_checks());
        missing.add(&self.planted_in_groups.missing_checks());
        missing.add(&self.planted_in_share_groups.missing_checks());
        missing
    }

    /// Describes every behaviour that differs between Kafka releases, with all its possible values.
    pub fn list() -> Vec<RuleInfo> {
        let describe = |row: &Row| RuleInfo {
            name: row.name,
            about: row.about.trim_start(),
            subject: row.subject,
            values: row.values.to_vec(),
        };
        ROWS.iter().map(describe).collect()
    }
}

rules! {
    truncation: truncation::Truncation,
    epoch_cache: epoch_cache::EpochCache,
    fencing: fencing::Fencing,
    isr_admission: isr_admission::IsrAdmission,
    isr_shrink: isr_shrink::IsrShrink,
    isr_writer: isr_writer::IsrWriter,
    isr_answer: isr_answer::IsrAnswer,
    isr_answer_error: isr_answer_error::IsrAnswerError,
    isr_answer_version: isr_answer_version::IsrAnswerVersion,
    high_watermark: high_watermark::HighWatermark,
    high_watermark_after_shrink: high_watermark_after_shrink::HighWatermarkAfterShrink,
    barred_follower: barred_follower::BarredFollower,
    reelected_leader: reelected_leader::ReelectedLeader,
    leaving_members: leaving_members::LeavingMembers,
    unassigned_member: unassigned_member::UnassignedMember,
    live_brokers: live_brokers::LiveBrokers,
    same_leader: same_leader::SameLeader,
    truncate_at_log_end: truncate_at_log_end::TruncateAtLogEnd,
    diverging_fetch: diverging_fetch::DivergingFetch,
    refused_follower: refused_follower::RefusedFollower,
    divergence_below_start: divergence_below_start::DivergenceBelowStart,
    high_watermark_before_cut: high_watermark_before_cut::HighWatermarkBeforeCut,
    earliest_epoch: earliest_epoch::EarliestEpoch,
    empty_epoch_cache: empty_epoch_cache::EmptyEpochCache,
    stale_epoch_answer: stale_epoch_answer::StaleEpochAnswer,
    stale_fetch_answer: stale_fetch_answer::StaleFetchAnswer,
    fenced_follower: fenced_follower::FencedFollower,
    follower_out_of_range: follower_out_of_range::FollowerOutOfRange,
    halting_follower: halting_follower::HaltingFollower,
    fetcher_shutdown: fetcher_shutdown::FetcherShutdown,
    overtaken_follower: overtaken_follower::OvertakenFollower,
    emptied_log: emptied_log::EmptiedLog,
    batch_below_start: batch_below_start::BatchBelowStart,
    failed_append: failed_append::FailedAppend,
    failed_fetch: failed_fetch::FailedFetch,
    oversized_batch: oversized_batch::OversizedBatch,
    follower_sequences: follower_sequences::FollowerSequences,
    deletion_policy: deletion_policy::DeletionPolicy,
    end_offset: end_offset::EndOffset,
    preferred_replica: preferred_replica::PreferredReplica,
    follower_reads: follower_reads::FollowerReads,
    not_hosted: not_hosted::NotHosted,
    unassigned_replica: unassigned_replica::UnassignedReplica,
    leaderless_checkpoint: leaderless_checkpoint::LeaderlessCheckpoint,
    log_directory_failure: log_directory_failure::LogDirectoryFailure,
    stale_high_watermark: stale_high_watermark::StaleHighWatermark,
    leader_throttle: leader_throttle::LeaderThrottle,
    default_throttle: default_throttle::DefaultThrottle,
    raising_fetch: raising_fetch::RaisingFetch,
    session_epochs: session_epochs::SessionEpochs,
    session_order: session_order::SessionOrder,
    unheard_answer: unheard_answer::UnheardAnswer,
    metadata_epochs: metadata_epochs::MetadataEpochs,
    missing_topic: missing_topic::MissingTopic,
    missing_positions: missing_positions::MissingPositions,
    reconnect_wait: reconnect_wait::ReconnectWait,
    silent_broker: silent_broker::SilentBroker,
    lost_metadata: lost_metadata::LostMetadata,
    least_loaded: least_loaded::LeastLoaded,
    overtaken_metadata: overtaken_metadata::OvertakenMetadata,
    unconfirmed_epoch: unconfirmed_epoch::UnconfirmedEpoch,
    paused_records: paused_records::PausedRecords,
    busy_broker: busy_broker::BusyBroker,
    offset_lookup: offset_lookup::OffsetLookup,
    validated_partitions: validated_partitions::ValidatedPartitions,
    position_validation: position_validation::PositionValidation,
    broker_epoch: broker_epoch::BrokerEpochCheck,
    startup_order: startup_order::StartupOrder,
    shutdown_controller: shutdown_controller::ShutdownController,
    stop_replica: stop_replica::StopReplicaCheck,
    stopped_replica: stopped_replica::StoppedReplica,
    unread_settings: unread_settings::UnreadSettings,
    dead_followers: dead_followers::DeadFollowers,
    stateless_replica: stateless_replica::StatelessReplica,
    late_partitions: late_partitions::LatePartitions,
    controller_writes: controller_writes::ControllerWrites,
    controller_session: controller_session::ControllerSession,
    unclean_setting: unclean_setting::UncleanSetting,
    last_isr_member: last_isr_member::LastIsrMember,
    controller_election: controller_election::ControllerElection,
    missed_deletion: missed_deletion::MissedDeletion,
    controller_round_trips: controller_round_trips::ControllerRoundTrips,
    broker_bounce: broker_bounce::BrokerBounce,
    leaderless_partitions: leaderless_partitions::LeaderlessPartitions,
    leaderless_metadata: leaderless_metadata::LeaderlessMetadata,
    metadata_replicas: metadata_replicas::MetadataReplicas,
    leaderless_error: leaderless_error::LeaderlessError,
    preferred_election: preferred_election::PreferredElection,
    leaving_leader: leaving_leader::LeavingLeader,
    election_retry: election_retry::ElectionRetry,
    leader_rebalance: leader_rebalance::LeaderRebalance,
    rebalance_while_moving: rebalance_while_moving::RebalanceWhileMoving,
    full_metadata: full_metadata::FullMetadata,
    metadata_after_failure: metadata_after_failure::MetadataAfterFailure,
    stop_replica_requests: stop_replica_requests::StopReplicaRequests,
    reassignment: reassignment::Reassignment,
    moving_epoch: moving_epoch::MovingEpoch,
    resigned_moves: resigned_moves::ResignedMoves,
    alter_partition_checks: alter_partition_checks::AlterPartitionChecks,
    own_isr_write: own_isr_write::OwnIsrWrite,
    log_dir_events: log_dir_events::LogDirEvents,
    epoch_entries: epoch_entries::EpochEntries,
    expired_isr_write: expired_isr_write::ExpiredIsrWrite,
    directory_flush: directory_flush::DirectoryFlush,
    clean_marker: clean_marker::CleanMarker,
    rate_samples: rate_samples::RateSamples,
    quota_response: quota_response::QuotaResponse,
    quota_fetch_size: quota_fetch_size::QuotaFetchSize,
    throttled_client: throttled_client::ThrottledClient,
    throttled_timeout: throttled_timeout::ThrottledTimeout,
    retention_bound: retention_bound::RetentionBound,
    retention_order: retention_order::RetentionOrder,
    log_size: log_size::LogSize,
    compacted_start: compacted_start::CompactedStart,
    tombstone_expiry: tombstone_expiry::TombstoneExpiry,
    cleanable_end: cleanable_end::CleanableEnd,
    last_batch: last_batch::LastBatch,
    cleaner_buffer: cleaner_buffer::CleanerBuffer,
    cleaner_failure: cleaner_failure::CleanerFailure,
    policy_change: policy_change::PolicyChange,
    cleaned_transactions: cleaned_transactions::CleanedTransactions,
    cleaned_aborts: cleaned_aborts::CleanedAborts,
    marker_key: marker_key::MarkerKey,
    index_entry: index_entry::IndexEntry,
    recovered_point: recovered_point::RecoveredPoint,
    lost_segments: lost_segments::LostSegments,
    empty_segment: empty_segment::EmptySegment,
    producer_snapshot: producer_snapshot::ProducerSnapshot,
    rolled_producers: rolled_producers::RolledProducers,
    short_snapshot: short_snapshot::ShortSnapshot,
    long_topic_name: long_topic_name::LongTopicName,
    deleted_directory: deleted_directory::DeletedDirectory,
    failed_recovery: failed_recovery::FailedRecovery,
    producer_id_source: producer_id_source::ProducerIdSource,
    missing_producer_ids: missing_producer_ids::MissingProducerIds,
    recovered_epochs: recovered_epochs::RecoveredEpochs,
    trimmed_epochs: trimmed_epochs::TrimmedEpochs,
    group_coordinator: group_coordinator::GroupCoordinator,
    append_linger: append_linger::AppendLinger,
    subscription_metadata: subscription_metadata::SubscriptionMetadata,
    pattern_refresh: pattern_refresh::PatternRefresh,
    uniform_quota: uniform_quota::UniformQuota,
    converted_metadata: converted_metadata::ConvertedMetadata,
    transactional_group: transactional_group::TransactionalGroup,
    replacement_downgrade: replacement_downgrade::ReplacementDowngrade,
    replaced_pattern: replaced_pattern::ReplacedPattern,
    returned_partition: returned_partition::ReturnedPartition,
    loaded_owners: loaded_owners::LoadedOwners,
    open_batch: open_batch::OpenBatch,
    dropped_pattern: dropped_pattern::DroppedPattern,
    empty_group_expiry: empty_group_expiry::EmptyGroupExpiry,
    downgraded_group: downgraded_group::DowngradedGroup,
    known_joiner: known_joiner::KnownJoiner,
    unsubscribed_topics: unsubscribed_topics::UnsubscribedTopics,
    second_revocation: second_revocation::SecondRevocation,
    first_group_epoch: first_group_epoch::FirstGroupEpoch,
    assignment_interval: assignment_interval::AssignmentInterval,
    classic_rejoin: classic_rejoin::ClassicRejoin,
    older_commit: older_commit::OlderCommit,
    described_revocation: described_revocation::DescribedRevocation,
    disabled_migration: disabled_migration::DisabledMigration,
    full_group: full_group::FullGroup,
    changed_assignor: changed_assignor::ChangedAssignor,
    emptied_group: emptied_group::EmptiedGroup,
    changed_instance: changed_instance::ChangedInstance,
    idempotent_write: idempotent_write::IdempotentWrite,
    hidden_topic: hidden_topic::HiddenTopic,
    no_acl_found: no_acl_found::NoAclFound,
    denied_producer_id: denied_producer_id::DeniedProducerId,
    planted: planted::Planted,
    sticky_assignor: sticky_assignor::StickyAssignor,
    range_assignor: range_assignor::RangeAssignor,
    member_order: member_order::MemberOrder,
    subscription_generation: subscription_generation::SubscriptionGeneration,
    new_member: new_member::NewMember,
    first_session: first_session::FirstSession,
    sync_timeout: sync_timeout::SyncTimeout,
    heartbeat_while_syncing: heartbeat_while_syncing::HeartbeatWhileSyncing,
    heartbeat_generation: heartbeat_generation::HeartbeatGeneration,
    late_member: late_member::LateMember,
    commit_while_syncing: commit_while_syncing::CommitWhileSyncing,
    committed_partition: committed_partition::CommittedPartition,
    deleted_offsets: deleted_offsets::DeletedOffsets,
    simple_commit: simple_commit::SimpleCommit,
    unknown_instance: unknown_instance::UnknownInstance,
    unknown_group: unknown_group::UnknownGroup,
    unused_group: unused_group::UnusedGroup,
    join_checks: join_checks::JoinChecks,
    initial_delay: initial_delay::InitialDelay,
    leave_rebalance: leave_rebalance::LeaveRebalance,
    described_assignment: described_assignment::DescribedAssignment,
    static_rejoin: static_rejoin::StaticRejoin,
    static_member_id: static_member_id::StaticMemberId,
    rejoin_timeouts: rejoin_timeouts::RejoinTimeouts,
    loading_group: loading_group::LoadingGroup,
    loaded_offsets: loaded_offsets::LoadedOffsets,
    load_buffer: load_buffer::LoadBuffer,
    loaded_groups: loaded_groups::LoadedGroups,
    empty_since: empty_since::EmptySince,
    offset_expiry: offset_expiry::OffsetExpiry,
    offsets_topic: offsets_topic::OffsetsTopic,
    coordinator_timestamps: coordinator_timestamps::CoordinatorTimestamps,
    member_heartbeat: member_heartbeat::MemberHeartbeat,
    lost_partitions: lost_partitions::LostPartitions,
    matching_topics: matching_topics::MatchingTopics,
    poll_while_joining: poll_while_joining::PollWhileJoining,
    silent_application: silent_application::SilentApplication,
    missing_member: missing_member::MissingMember,
    join_prepare: join_prepare::JoinPrepare,
    keyless_records: keyless_records::KeylessRecords,
    new_partition: new_partition::NewPartition,
    empty_batch_size: empty_batch_size::EmptyBatchSize,
    lost_requests: lost_requests::LostRequests,
    unanswered_batch: unanswered_batch::UnansweredBatch,
    retry_at_new_leader: retry_at_new_leader::RetryAtNewLeader,
    large_batch: large_batch::LargeBatch,
    full_request: full_request::FullRequest,
    same_sequence: same_sequence::SameSequence,
    setup_timeout: setup_timeout::SetupTimeout,
    default_idempotence: default_idempotence::DefaultIdempotence,
    rejoin_request: rejoin_request::RejoinRequest,
    commit_before_joining: commit_before_joining::CommitBeforeJoining,
    failed_commit: failed_commit::FailedCommit,
    cooperative_check: cooperative_check::CooperativeCheck,
    missing_topic_commit: missing_topic_commit::MissingTopicCommit,
    lone_coordinator: lone_coordinator::LoneCoordinator,
    failed_join: failed_join::FailedJoin,
    illegal_generation: illegal_generation::IllegalGeneration,
    fenced_member: fenced_member::FencedMember,
    interrupted_sync: interrupted_sync::InterruptedSync,
    unwanted_assignment: unwanted_assignment::UnwantedAssignment,
    joined_when: joined_when::JoinedWhen,
    refused_join: refused_join::RefusedJoin,
    join_timeout: join_timeout::JoinTimeout,
    former_coordinator: former_coordinator::FormerCoordinator,
    poll_timeout: poll_timeout::PollTimeout,
    poll_without_coordinator: poll_without_coordinator::PollWithoutCoordinator,
    unstored_join: unstored_join::UnstoredJoin,
    moved_racks: moved_racks::MovedRacks,
    new_subscription: new_subscription::NewSubscription,
    remembered_batches: remembered_batches::RememberedBatches,
    forgotten_batch: forgotten_batch::ForgottenBatch,
    producer_memory: producer_memory::ProducerMemory,
    first_sequence: first_sequence::FirstSequence,
    marker_memory: marker_memory::MarkerMemory,
    empty_transaction: empty_transaction::EmptyTransaction,
    offset_by_time: offset_by_time::OffsetByTime,
    timestamp_limit: timestamp_limit::TimestampLimit,
    passed_over: passed_over::PassedOver,
    lost_sequence: lost_sequence::LostSequence,
    refused_producer_id: refused_producer_id::RefusedProducerId,
    next_epoch: next_epoch::NextEpoch,
    transactional_errors: transactional_errors::TransactionalErrors,
    earlier_error: earlier_error::EarlierError,
    failed_batch: failed_batch::FailedBatch,
    refused_send: refused_send::RefusedSend,
    thrown_send: thrown_send::ThrownSend,
    blocking_calls: blocking_calls::BlockingCalls,
    repeated_call: repeated_call::RepeatedCall,
    closing_producer: closing_producer::ClosingProducer,
    idle_topic: idle_topic::IdleTopic,
    empty_offsets: empty_offsets::EmptyOffsets,
    compacted_topic: compacted_topic::CompactedTopic,
    timed_out_transaction: timed_out_transaction::TimedOutTransaction,
    failed_fence: failed_fence::FailedFence,
    coordinators_abort: coordinators_abort::CoordinatorsAbort,
    last_epoch: last_epoch::LastEpoch,
    late_marker: late_marker::LateMarker,
    marker_answer: marker_answer::MarkerAnswer,
    unhosted_marker: unhosted_marker::UnhostedMarker,
    removed_coordinator: removed_coordinator::RemovedCoordinator,
    coordinator_reload: coordinator_reload::CoordinatorReload,
    earlier_start: earlier_start::EarlierStart,
    failed_expiry: failed_expiry::FailedExpiry,
    lost_verification: lost_verification::LostVerification,
    refused_offsets: refused_offsets::RefusedOffsets,
    offsets_while_loading: offsets_while_loading::OffsetsWhileLoading,
    older_coordinator: older_coordinator::OlderCoordinator,
    ended_meanwhile: ended_meanwhile::EndedMeanwhile,
    verified_sequence: verified_sequence::VerifiedSequence,
    marker_only: marker_only::MarkerOnly,
    transaction_flush: transaction_flush::TransactionFlush,
    transaction_verification: verification::Verification,
    offsets_of_members: offsets_of_members::OffsetsOfMembers,
    unknown_partition: unknown_partition::UnknownPartition,
    pre_vote: quorum::pre_vote::PreVote,
    lost_election: quorum::lost_election::LostElection,
    leaderless_voter: quorum::leaderless_voter::LeaderlessVoter,
    begin_quorum_epoch: quorum::begin_quorum_epoch::BeginQuorumEpoch,
    check_quorum: quorum::check_quorum::CheckQuorum,
    commit_news: quorum::commit_news::CommitNews,
    valid_session: quorum::valid_session::ValidSession,
    heartbeat_retry: quorum::heartbeat_retry::HeartbeatRetry,
    lost_heartbeat: quorum::lost_heartbeat::LostHeartbeat,
    stale_brokers: quorum::stale_brokers::StaleBrokers,
    stale_fetch_epoch: quorum::stale_fetch_epoch::StaleFetchEpoch,
    isr_broker_epoch: quorum::isr_broker_epoch::IsrBrokerEpoch,
    former_life: quorum::former_life::FormerLife,
    last_known_leader: quorum::last_known_leader::LastKnownLeader,
    unclean_election: quorum::unclean_election::UncleanElection,
    periodic_elections: quorum::periodic_elections::PeriodicElections,
    reassignment_end: quorum::reassignment_end::ReassignmentEnd,
    isr_from_log: quorum::isr_from_log::IsrFromLog,
    empty_follower: quorum::empty_follower::EmptyFollower,
    snapshot_flush: quorum::snapshot_flush::SnapshotFlush,
    quorum_failure: quorum::quorum_failure::QuorumFailure,
    isr_order: quorum::isr_order::IsrOrder,
    topic_records: quorum::topic_records::TopicRecords,
    stray_replicas: quorum::stray_replicas::StrayReplicas,
    new_directory: quorum::new_directory::NewDirectory,
    offline_directory: quorum::offline_directory::OfflineDirectory,
    offline_replica: quorum::offline_replica::OfflineReplica,
    missing_topic_id: quorum::missing_topic_id::MissingTopicId,
    log_setting_synonyms: quorum::log_setting_synonyms::LogSettingSynonyms,
    deleted_settings: quorum::deleted_settings::DeletedSettings,
    deleted_name: quorum::deleted_name::DeletedName,
    oversized_change: quorum::oversized_change::OversizedChange,
    fixed_voters: quorum::fixed_voters::FixedVoters,
    late_registration: quorum::late_registration::LateRegistration,
    starting_broker: quorum::starting_broker::StartingBroker,
    stopping_leader: quorum::stopping_leader::StoppingLeader,
    shutdown_offset: quorum::shutdown_offset::ShutdownOffset,
    new_share_session: share::new_share_session::NewShareSession,
    pruned_state: share::pruned_state::PrunedState,
    lock_during_write: share::lock_during_write::LockDuringWrite,
    lock_limit: share::lock_limit::LockLimit,
    session_release: share::session_release::SessionRelease,
    start_within_batch: share::start_within_batch::StartWithinBatch,
    session_end_count: share::session_end_count::SessionEndCount,
    suspect_records: share::suspect_records::SuspectRecords,
    lag_after_reset: share::lag_after_reset::LagAfterReset,
    lost_share_session: share::lost_share_session::LostShareSession,
    moved_share_partition: share::moved_share_partition::MovedSharePartition,
    added_share_partition: share::added_share_partition::AddedSharePartition,
    stored_start: share::stored_start::StoredStart,
    repeated_initialization: share::repeated_initialization::RepeatedInitialization,
    first_start: share::first_start::FirstStart,
    aborted_window: share::aborted_window::AbortedWindow,
    share_leader_epoch: share::share_leader_epoch::ShareLeaderEpoch,
    wrapped_sequence: wrapped_sequence::WrappedSequence,
    batch_fails_in_commit: batch_fails_in_commit::BatchFailsInCommit,
    replaced_pending_offset: replaced_pending_offset::ReplacedPendingOffset,
    repeated_connection: repeated_connection::RepeatedConnection,
    start_inside_batch: start_inside_batch::StartInsideBatch,
    restored_records: restored_records::RestoredRecords,
    deleted_high_watermark: deleted_high_watermark::DeletedHighWatermark,
    rebootstrap_epoch: rebootstrap_epoch::RebootstrapEpoch,
    uncommitted_transaction_state: uncommitted_transaction_state::UncommittedTransactionState,
    stale_registration: quorum::stale_registration::StaleRegistration,
    late_fetch: late_fetch::LateFetch,
    renumbered_batch: renumbered_batch::RenumberedBatch,
    reused_sequence: reused_sequence::ReusedSequence,
    removed_gap: share::removed_gap::RemovedGap,
    planted_in_share_groups: share::planted::PlantedInShareGroups,
    planted_in_groups: group::planted::PlantedInGroups,
    planted_in_quorum: quorum::planted::PlantedInQuorum,
    eligible_replicas: quorum::eligible_replicas::EligibleReplicas,
    cleanable_start: cleanable_start::CleanableStart,
    abandoned_reassignment: abandoned_reassignment::AbandonedReassignment,
    [minor]
    client_append_time: client_append_time::ClientAppendTime,
    offset_gaps: offset_gaps::OffsetGaps,
    invalid_timestamp: invalid_timestamp::InvalidTimestamp,
    zstd_fetch: zstd_fetch::ZstdFetch,
    malformed_produce: malformed_produce::MalformedProduce,
    storage_error_code: storage_error_code::StorageErrorCode,
    repeated_offset_query: repeated_offset_query::RepeatedOffsetQuery,
    epoch_query_acl: epoch_query_acl::EpochQueryAcl,
    cleaner_index: cleaner_index::CleanerIndex,
    time_index_entry: time_index_entry::TimeIndexEntry,
    index_loading: index_loading::IndexLoading,
    deletion_checkpoint: deletion_checkpoint::DeletionCheckpoint,
    snapshot_order: snapshot_order::SnapshotOrder,
    transaction_log_order: transaction_log_order::TransactionLogOrder,
    assignor_tie: assignor_tie::AssignorTie,
    token_session: token_session::TokenSession,
    scram_nonce: scram_nonce::ScramNonce,
    repeated_api_versions: repeated_api_versions::RepeatedApiVersions,
    internal_topic_creation: internal_topic_creation::InternalTopicCreation,
    described_topic: described_topic::DescribedTopic,
    list_operations: list_operations::ListOperations,
    invalid_config_error: invalid_config_error::InvalidConfigError,
    altered_topic: altered_topic::AlteredTopic,
    metadata_topic_name: metadata_topic_name::MetadataTopicName,
    default_counts: default_counts::DefaultCounts,
    automatic_counts: automatic_counts::AutomaticCounts,
    reassignment_checks: reassignment_checks::ReassignmentChecks,
    reassignment_tool: reassignment_tool::ReassignmentTool,
    add_partitions_errors: add_partitions_errors::AddPartitionsErrors,
    add_partitions_tool: add_partitions_tool::AddPartitionsTool,
    marked_topic: marked_topic::MarkedTopic,
    creation_checks: creation_checks::CreationChecks,
    partition_numbers: partition_numbers::PartitionNumbers,
    disabled_tiered_storage: disabled_tiered_storage::DisabledTieredStorage,
    disabled_deletion: disabled_deletion::DisabledDeletion,
    creation_acl: creation_acl::CreationAcl,
    migration_record: quorum::migration_record::MigrationRecord,
    feature_updates: quorum::feature_updates::FeatureUpdates,
    clean_shutdown_epoch: quorum::clean_shutdown_epoch::CleanShutdownEpoch,
    scram_with_kraft: quorum::scram_with_kraft::ScramWithKraft,
    topic_grouping: topic_grouping::TopicGrouping,
    subscription_order: subscription_order::SubscriptionOrder,
    expire_timestamp: expire_timestamp::ExpireTimestamp,
    unknown_records: unknown_records::UnknownRecords,
    state_filter: state_filter::StateFilter,
    repeated_offsets: repeated_offsets::RepeatedOffsets,
    share_coordinator_lookup: share_coordinator_lookup::ShareCoordinatorLookup,
    offset_fetch_acl: offset_fetch_acl::OffsetFetchAcl,
    list_groups_acl: list_groups_acl::ListGroupsAcl,
    offsets_marker_timeout: offsets_marker_timeout::OffsetsMarkerTimeout,
    verified_epoch: verified_epoch::VerifiedEpoch,
    missing_transactional_id: missing_transactional_id::MissingTransactionalId,
    several_producers: several_producers::SeveralProducers,
    last_start_time: last_start_time::LastStartTime,
    adjacent_producer_ids: adjacent_producer_ids::AdjacentProducerIds,
    pending_transition: pending_transition::PendingTransition,
    marker_acl: marker_acl::MarkerAcl,
    listed_leader: listed_leader::ListedLeader,
}
