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
    truncation: replica::truncation::Truncation,
    epoch_cache: replica::epoch_cache::EpochCache,
    fencing: leader::fencing::Fencing,
    isr_admission: leader::isr_admission::IsrAdmission,
    isr_shrink: leader::isr_shrink::IsrShrink,
    isr_writer: leader::isr_writer::IsrWriter,
    isr_answer: leader::isr_answer::IsrAnswer,
    isr_answer_error: leader::isr_answer_error::IsrAnswerError,
    isr_answer_version: leader::isr_answer_version::IsrAnswerVersion,
    high_watermark: leader::high_watermark::HighWatermark,
    high_watermark_after_shrink: leader::high_watermark_after_shrink::HighWatermarkAfterShrink,
    barred_follower: leader::barred_follower::BarredFollower,
    reelected_leader: leader::reelected_leader::ReelectedLeader,
    leaving_members: leader::leaving_members::LeavingMembers,
    unassigned_member: leader::unassigned_member::UnassignedMember,
    live_brokers: leader::live_brokers::LiveBrokers,
    same_leader: replica::same_leader::SameLeader,
    truncate_at_log_end: replica::truncate_at_log_end::TruncateAtLogEnd,
    diverging_fetch: replica::diverging_fetch::DivergingFetch,
    refused_follower: leader::refused_follower::RefusedFollower,
    divergence_below_start: leader::divergence_below_start::DivergenceBelowStart,
    high_watermark_before_cut: replica::high_watermark_before_cut::HighWatermarkBeforeCut,
    earliest_epoch: replica::earliest_epoch::EarliestEpoch,
    empty_epoch_cache: replica::empty_epoch_cache::EmptyEpochCache,
    stale_epoch_answer: replica::stale_epoch_answer::StaleEpochAnswer,
    stale_fetch_answer: replica::stale_fetch_answer::StaleFetchAnswer,
    fenced_follower: replica::fenced_follower::FencedFollower,
    follower_out_of_range: replica::follower_out_of_range::FollowerOutOfRange,
    halting_follower: replica::halting_follower::HaltingFollower,
    fetcher_shutdown: replica::fetcher_shutdown::FetcherShutdown,
    overtaken_follower: replica::overtaken_follower::OvertakenFollower,
    emptied_log: replica::emptied_log::EmptiedLog,
    batch_below_start: replica::batch_below_start::BatchBelowStart,
    failed_append: replica::failed_append::FailedAppend,
    failed_fetch: replica::failed_fetch::FailedFetch,
    oversized_batch: replica::oversized_batch::OversizedBatch,
    follower_sequences: replica::follower_sequences::FollowerSequences,
    deletion_policy: leader::deletion_policy::DeletionPolicy,
    end_offset: leader::end_offset::EndOffset,
    preferred_replica: leader::preferred_replica::PreferredReplica,
    follower_reads: leader::follower_reads::FollowerReads,
    not_hosted: leader::not_hosted::NotHosted,
    unassigned_replica: leader::unassigned_replica::UnassignedReplica,
    leaderless_checkpoint: broker::leaderless_checkpoint::LeaderlessCheckpoint,
    log_directory_failure: broker::log_directory_failure::LogDirectoryFailure,
    stale_high_watermark: leader::stale_high_watermark::StaleHighWatermark,
    leader_throttle: leader::leader_throttle::LeaderThrottle,
    default_throttle: broker::default_throttle::DefaultThrottle,
    raising_fetch: leader::raising_fetch::RaisingFetch,
    session_epochs: leader::session_epochs::SessionEpochs,
    session_order: leader::session_order::SessionOrder,
    unheard_answer: leader::unheard_answer::UnheardAnswer,
    metadata_epochs: client::metadata_epochs::MetadataEpochs,
    missing_topic: client::missing_topic::MissingTopic,
    missing_positions: client::missing_positions::MissingPositions,
    reconnect_wait: client::reconnect_wait::ReconnectWait,
    silent_broker: client::silent_broker::SilentBroker,
    lost_metadata: client::lost_metadata::LostMetadata,
    least_loaded: client::least_loaded::LeastLoaded,
    overtaken_metadata: client::overtaken_metadata::OvertakenMetadata,
    unconfirmed_epoch: client::unconfirmed_epoch::UnconfirmedEpoch,
    paused_records: client::paused_records::PausedRecords,
    busy_broker: client::busy_broker::BusyBroker,
    offset_lookup: client::offset_lookup::OffsetLookup,
    validated_partitions: client::validated_partitions::ValidatedPartitions,
    position_validation: client::position_validation::PositionValidation,
    broker_epoch: broker::broker_epoch::BrokerEpochCheck,
    startup_order: broker::startup_order::StartupOrder,
    shutdown_controller: broker::shutdown_controller::ShutdownController,
    stop_replica: broker::stop_replica::StopReplicaCheck,
    stopped_replica: broker::stopped_replica::StoppedReplica,
    unread_settings: broker::unread_settings::UnreadSettings,
    dead_followers: controller::dead_followers::DeadFollowers,
    stateless_replica: controller::stateless_replica::StatelessReplica,
    late_partitions: controller::late_partitions::LatePartitions,
    controller_writes: controller::controller_writes::ControllerWrites,
    controller_session: controller::controller_session::ControllerSession,
    unclean_setting: controller::unclean_setting::UncleanSetting,
    last_isr_member: controller::last_isr_member::LastIsrMember,
    controller_election: controller::controller_election::ControllerElection,
    missed_deletion: controller::missed_deletion::MissedDeletion,
    controller_round_trips: controller::controller_round_trips::ControllerRoundTrips,
    broker_bounce: controller::broker_bounce::BrokerBounce,
    leaderless_partitions: controller::leaderless_partitions::LeaderlessPartitions,
    leaderless_metadata: broker::leaderless_metadata::LeaderlessMetadata,
    metadata_replicas: broker::metadata_replicas::MetadataReplicas,
    leaderless_error: broker::leaderless_error::LeaderlessError,
    preferred_election: controller::preferred_election::PreferredElection,
    leaving_leader: controller::leaving_leader::LeavingLeader,
    election_retry: controller::election_retry::ElectionRetry,
    leader_rebalance: controller::leader_rebalance::LeaderRebalance,
    rebalance_while_moving: controller::rebalance_while_moving::RebalanceWhileMoving,
    full_metadata: controller::full_metadata::FullMetadata,
    metadata_after_failure: controller::metadata_after_failure::MetadataAfterFailure,
    stop_replica_requests: controller::stop_replica_requests::StopReplicaRequests,
    reassignment: controller::reassignment::Reassignment,
    moving_epoch: controller::moving_epoch::MovingEpoch,
    resigned_moves: controller::resigned_moves::ResignedMoves,
    alter_partition_checks: controller::alter_partition_checks::AlterPartitionChecks,
    own_isr_write: controller::own_isr_write::OwnIsrWrite,
    log_dir_events: controller::log_dir_events::LogDirEvents,
    epoch_entries: replica::epoch_entries::EpochEntries,
    expired_isr_write: leader::expired_isr_write::ExpiredIsrWrite,
    directory_flush: broker::directory_flush::DirectoryFlush,
    clean_marker: broker::clean_marker::CleanMarker,
    rate_samples: broker::rate_samples::RateSamples,
    quota_response: broker::quota_response::QuotaResponse,
    quota_fetch_size: broker::quota_fetch_size::QuotaFetchSize,
    throttled_client: client::throttled_client::ThrottledClient,
    throttled_timeout: client::throttled_timeout::ThrottledTimeout,
    retention_bound: log::retention_bound::RetentionBound,
    retention_order: log::retention_order::RetentionOrder,
    log_size: log::log_size::LogSize,
    compacted_start: log::compacted_start::CompactedStart,
    tombstone_expiry: log::tombstone_expiry::TombstoneExpiry,
    cleanable_end: log::cleanable_end::CleanableEnd,
    last_batch: log::last_batch::LastBatch,
    cleaner_buffer: log::cleaner_buffer::CleanerBuffer,
    cleaner_failure: log::cleaner_failure::CleanerFailure,
    policy_change: log::policy_change::PolicyChange,
    cleaned_transactions: log::cleaned_transactions::CleanedTransactions,
    cleaned_aborts: log::cleaned_aborts::CleanedAborts,
    marker_key: log::marker_key::MarkerKey,
    index_entry: broker::index_entry::IndexEntry,
    recovered_point: broker::recovered_point::RecoveredPoint,
    lost_segments: broker::lost_segments::LostSegments,
    empty_segment: broker::empty_segment::EmptySegment,
    producer_snapshot: broker::producer_snapshot::ProducerSnapshot,
    rolled_producers: broker::rolled_producers::RolledProducers,
    short_snapshot: broker::short_snapshot::ShortSnapshot,
    long_topic_name: broker::long_topic_name::LongTopicName,
    deleted_directory: broker::deleted_directory::DeletedDirectory,
    failed_recovery: broker::failed_recovery::FailedRecovery,
    producer_id_source: broker::producer_id_source::ProducerIdSource,
    missing_producer_ids: broker::missing_producer_ids::MissingProducerIds,
    recovered_epochs: broker::recovered_epochs::RecoveredEpochs,
    trimmed_epochs: broker::trimmed_epochs::TrimmedEpochs,
    group_coordinator: group::group_coordinator::GroupCoordinator,
    append_linger: group::append_linger::AppendLinger,
    subscription_metadata: group::subscription_metadata::SubscriptionMetadata,
    pattern_refresh: group::pattern_refresh::PatternRefresh,
    uniform_quota: group::uniform_quota::UniformQuota,
    converted_metadata: group::converted_metadata::ConvertedMetadata,
    transactional_group: group::transactional_group::TransactionalGroup,
    replacement_downgrade: group::replacement_downgrade::ReplacementDowngrade,
    replaced_pattern: group::replaced_pattern::ReplacedPattern,
    returned_partition: group::returned_partition::ReturnedPartition,
    loaded_owners: group::loaded_owners::LoadedOwners,
    open_batch: group::open_batch::OpenBatch,
    dropped_pattern: group::dropped_pattern::DroppedPattern,
    empty_group_expiry: group::empty_group_expiry::EmptyGroupExpiry,
    downgraded_group: group::downgraded_group::DowngradedGroup,
    known_joiner: group::known_joiner::KnownJoiner,
    unsubscribed_topics: group::unsubscribed_topics::UnsubscribedTopics,
    second_revocation: group::second_revocation::SecondRevocation,
    first_group_epoch: group::first_group_epoch::FirstGroupEpoch,
    assignment_interval: group::assignment_interval::AssignmentInterval,
    classic_rejoin: group::classic_rejoin::ClassicRejoin,
    older_commit: group::older_commit::OlderCommit,
    described_revocation: group::described_revocation::DescribedRevocation,
    disabled_migration: group::disabled_migration::DisabledMigration,
    full_group: group::full_group::FullGroup,
    changed_assignor: group::changed_assignor::ChangedAssignor,
    emptied_group: group::emptied_group::EmptiedGroup,
    changed_instance: group::changed_instance::ChangedInstance,
    idempotent_write: broker::idempotent_write::IdempotentWrite,
    hidden_topic: broker::hidden_topic::HiddenTopic,
    no_acl_found: broker::no_acl_found::NoAclFound,
    denied_producer_id: client::denied_producer_id::DeniedProducerId,
    planted: planted::Planted,
    sticky_assignor: group::sticky_assignor::StickyAssignor,
    range_assignor: group::range_assignor::RangeAssignor,
    member_order: group::member_order::MemberOrder,
    subscription_generation: group::subscription_generation::SubscriptionGeneration,
    new_member: group::new_member::NewMember,
    first_session: group::first_session::FirstSession,
    sync_timeout: group::sync_timeout::SyncTimeout,
    heartbeat_while_syncing: group::heartbeat_while_syncing::HeartbeatWhileSyncing,
    heartbeat_generation: group::heartbeat_generation::HeartbeatGeneration,
    late_member: group::late_member::LateMember,
    commit_while_syncing: group::commit_while_syncing::CommitWhileSyncing,
    committed_partition: group::committed_partition::CommittedPartition,
    deleted_offsets: group::deleted_offsets::DeletedOffsets,
    simple_commit: group::simple_commit::SimpleCommit,
    unknown_instance: group::unknown_instance::UnknownInstance,
    unknown_group: group::unknown_group::UnknownGroup,
    unused_group: group::unused_group::UnusedGroup,
    join_checks: group::join_checks::JoinChecks,
    initial_delay: group::initial_delay::InitialDelay,
    leave_rebalance: group::leave_rebalance::LeaveRebalance,
    described_assignment: group::described_assignment::DescribedAssignment,
    static_rejoin: group::static_rejoin::StaticRejoin,
    static_member_id: group::static_member_id::StaticMemberId,
    rejoin_timeouts: group::rejoin_timeouts::RejoinTimeouts,
    loading_group: group::loading_group::LoadingGroup,
    loaded_offsets: group::loaded_offsets::LoadedOffsets,
    load_buffer: group::load_buffer::LoadBuffer,
    loaded_groups: group::loaded_groups::LoadedGroups,
    empty_since: group::empty_since::EmptySince,
    offset_expiry: group::offset_expiry::OffsetExpiry,
    offsets_topic: group::offsets_topic::OffsetsTopic,
    coordinator_timestamps: group::coordinator_timestamps::CoordinatorTimestamps,
    member_heartbeat: group::member_heartbeat::MemberHeartbeat,
    lost_partitions: group::lost_partitions::LostPartitions,
    matching_topics: group::matching_topics::MatchingTopics,
    poll_while_joining: group::poll_while_joining::PollWhileJoining,
    silent_application: group::silent_application::SilentApplication,
    missing_member: group::missing_member::MissingMember,
    join_prepare: group::join_prepare::JoinPrepare,
    keyless_records: client::keyless_records::KeylessRecords,
    new_partition: client::new_partition::NewPartition,
    empty_batch_size: client::empty_batch_size::EmptyBatchSize,
    lost_requests: client::lost_requests::LostRequests,
    unanswered_batch: client::unanswered_batch::UnansweredBatch,
    retry_at_new_leader: client::retry_at_new_leader::RetryAtNewLeader,
    large_batch: client::large_batch::LargeBatch,
    full_request: client::full_request::FullRequest,
    same_sequence: client::same_sequence::SameSequence,
    setup_timeout: client::setup_timeout::SetupTimeout,
    default_idempotence: client::default_idempotence::DefaultIdempotence,
    rejoin_request: group::rejoin_request::RejoinRequest,
    commit_before_joining: group::commit_before_joining::CommitBeforeJoining,
    failed_commit: group::failed_commit::FailedCommit,
    cooperative_check: group::cooperative_check::CooperativeCheck,
    missing_topic_commit: group::missing_topic_commit::MissingTopicCommit,
    lone_coordinator: group::lone_coordinator::LoneCoordinator,
    failed_join: group::failed_join::FailedJoin,
    illegal_generation: group::illegal_generation::IllegalGeneration,
    fenced_member: group::fenced_member::FencedMember,
    interrupted_sync: group::interrupted_sync::InterruptedSync,
    unwanted_assignment: group::unwanted_assignment::UnwantedAssignment,
    joined_when: group::joined_when::JoinedWhen,
    refused_join: group::refused_join::RefusedJoin,
    join_timeout: group::join_timeout::JoinTimeout,
    former_coordinator: group::former_coordinator::FormerCoordinator,
    poll_timeout: group::poll_timeout::PollTimeout,
    poll_without_coordinator: group::poll_without_coordinator::PollWithoutCoordinator,
    unstored_join: group::unstored_join::UnstoredJoin,
    moved_racks: group::moved_racks::MovedRacks,
    new_subscription: group::new_subscription::NewSubscription,
    remembered_batches: client::remembered_batches::RememberedBatches,
    forgotten_batch: leader::forgotten_batch::ForgottenBatch,
    producer_memory: client::producer_memory::ProducerMemory,
    first_sequence: client::first_sequence::FirstSequence,
    marker_memory: leader::marker_memory::MarkerMemory,
    empty_transaction: leader::empty_transaction::EmptyTransaction,
    offset_by_time: leader::offset_by_time::OffsetByTime,
    timestamp_limit: leader::timestamp_limit::TimestampLimit,
    passed_over: client::passed_over::PassedOver,
    lost_sequence: client::lost_sequence::LostSequence,
    refused_producer_id: client::refused_producer_id::RefusedProducerId,
    next_epoch: client::next_epoch::NextEpoch,
    transactional_errors: client::transactional_errors::TransactionalErrors,
    earlier_error: client::earlier_error::EarlierError,
    failed_batch: client::failed_batch::FailedBatch,
    refused_send: client::refused_send::RefusedSend,
    thrown_send: client::thrown_send::ThrownSend,
    blocking_calls: client::blocking_calls::BlockingCalls,
    repeated_call: client::repeated_call::RepeatedCall,
    closing_producer: client::closing_producer::ClosingProducer,
    idle_topic: client::idle_topic::IdleTopic,
    empty_offsets: client::empty_offsets::EmptyOffsets,
    compacted_topic: client::compacted_topic::CompactedTopic,
    timed_out_transaction: transaction::timed_out_transaction::TimedOutTransaction,
    failed_fence: transaction::failed_fence::FailedFence,
    coordinators_abort: transaction::coordinators_abort::CoordinatorsAbort,
    last_epoch: transaction::last_epoch::LastEpoch,
    late_marker: transaction::late_marker::LateMarker,
    marker_answer: transaction::marker_answer::MarkerAnswer,
    unhosted_marker: transaction::unhosted_marker::UnhostedMarker,
    removed_coordinator: transaction::removed_coordinator::RemovedCoordinator,
    coordinator_reload: transaction::coordinator_reload::CoordinatorReload,
    earlier_start: transaction::earlier_start::EarlierStart,
    failed_expiry: transaction::failed_expiry::FailedExpiry,
    lost_verification: transaction::lost_verification::LostVerification,
    refused_offsets: transaction::refused_offsets::RefusedOffsets,
    offsets_while_loading: transaction::offsets_while_loading::OffsetsWhileLoading,
    older_coordinator: transaction::older_coordinator::OlderCoordinator,
    ended_meanwhile: transaction::ended_meanwhile::EndedMeanwhile,
    verified_sequence: transaction::verified_sequence::VerifiedSequence,
    marker_only: transaction::marker_only::MarkerOnly,
    transaction_flush: transaction::transaction_flush::TransactionFlush,
    transaction_verification: transaction::verification::Verification,
    offsets_of_members: transaction::offsets_of_members::OffsetsOfMembers,
    unknown_partition: transaction::unknown_partition::UnknownPartition,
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
    wrapped_sequence: client::wrapped_sequence::WrappedSequence,
    batch_fails_in_commit: transaction::batch_fails_in_commit::BatchFailsInCommit,
    replaced_pending_offset: transaction::replaced_pending_offset::ReplacedPendingOffset,
    repeated_connection: client::repeated_connection::RepeatedConnection,
    start_inside_batch: replica::start_inside_batch::StartInsideBatch,
    restored_records: replica::restored_records::RestoredRecords,
    deleted_high_watermark: replica::deleted_high_watermark::DeletedHighWatermark,
    rebootstrap_epoch: client::rebootstrap_epoch::RebootstrapEpoch,
    uncommitted_transaction_state: transaction::uncommitted_transaction_state::UncommittedTransactionState,
    stale_registration: quorum::stale_registration::StaleRegistration,
    late_fetch: client::late_fetch::LateFetch,
    renumbered_batch: client::renumbered_batch::RenumberedBatch,
    reused_sequence: client::reused_sequence::ReusedSequence,
    removed_gap: share::removed_gap::RemovedGap,
    planted_in_share_groups: share::planted::PlantedInShareGroups,
    planted_in_groups: group::planted::PlantedInGroups,
    planted_in_quorum: quorum::planted::PlantedInQuorum,
    eligible_replicas: quorum::eligible_replicas::EligibleReplicas,
    cleanable_start: log::cleanable_start::CleanableStart,
    abandoned_reassignment: controller::abandoned_reassignment::AbandonedReassignment,
    address_lookup: client::address_lookup::AddressLookup,
    changed_host: client::changed_host::ChangedHost,
    wrong_broker: client::wrong_broker::WrongBroker,
    zookeeper_address: broker::zookeeper_address::ZooKeeperAddress,
    taken_endpoint: broker::taken_endpoint::TakenEndpoint,
    [minor]
    round_robin_batch: client::round_robin_batch::RoundRobinBatch,
    invalid_topic: client::invalid_topic::InvalidTopic,
    listener_exception: client::listener_exception::ListenerException,
    client_append_time: leader::client_append_time::ClientAppendTime,
    offset_gaps: leader::offset_gaps::OffsetGaps,
    invalid_timestamp: leader::invalid_timestamp::InvalidTimestamp,
    zstd_fetch: leader::zstd_fetch::ZstdFetch,
    malformed_produce: leader::malformed_produce::MalformedProduce,
    storage_error_code: leader::storage_error_code::StorageErrorCode,
    repeated_offset_query: leader::repeated_offset_query::RepeatedOffsetQuery,
    epoch_query_acl: leader::epoch_query_acl::EpochQueryAcl,
    cleaner_index: log::cleaner_index::CleanerIndex,
    time_index_entry: log::time_index_entry::TimeIndexEntry,
    index_loading: broker::index_loading::IndexLoading,
    deletion_checkpoint: broker::deletion_checkpoint::DeletionCheckpoint,
    snapshot_order: broker::snapshot_order::SnapshotOrder,
    transaction_log_order: transaction::transaction_log_order::TransactionLogOrder,
    assignor_tie: group::assignor_tie::AssignorTie,
    token_session: broker::token_session::TokenSession,
    scram_nonce: broker::scram_nonce::ScramNonce,
    repeated_api_versions: broker::repeated_api_versions::RepeatedApiVersions,
    internal_topic_creation: broker::internal_topic_creation::InternalTopicCreation,
    described_topic: broker::described_topic::DescribedTopic,
    list_operations: controller::list_operations::ListOperations,
    invalid_config_error: controller::invalid_config_error::InvalidConfigError,
    altered_topic: controller::altered_topic::AlteredTopic,
    metadata_topic_name: controller::metadata_topic_name::MetadataTopicName,
    default_counts: controller::default_counts::DefaultCounts,
    automatic_counts: broker::automatic_counts::AutomaticCounts,
    reassignment_checks: controller::reassignment_checks::ReassignmentChecks,
    reassignment_tool: controller::reassignment_tool::ReassignmentTool,
    add_partitions_errors: controller::add_partitions_errors::AddPartitionsErrors,
    add_partitions_tool: controller::add_partitions_tool::AddPartitionsTool,
    marked_topic: controller::marked_topic::MarkedTopic,
    creation_checks: controller::creation_checks::CreationChecks,
    partition_numbers: controller::partition_numbers::PartitionNumbers,
    disabled_tiered_storage: controller::disabled_tiered_storage::DisabledTieredStorage,
    disabled_deletion: controller::disabled_deletion::DisabledDeletion,
    creation_acl: controller::creation_acl::CreationAcl,
    migration_record: quorum::migration_record::MigrationRecord,
    feature_updates: quorum::feature_updates::FeatureUpdates,
    clean_shutdown_epoch: quorum::clean_shutdown_epoch::CleanShutdownEpoch,
    scram_with_kraft: quorum::scram_with_kraft::ScramWithKraft,
    topic_grouping: group::topic_grouping::TopicGrouping,
    subscription_order: group::subscription_order::SubscriptionOrder,
    expire_timestamp: group::expire_timestamp::ExpireTimestamp,
    unknown_records: group::unknown_records::UnknownRecords,
    state_filter: group::state_filter::StateFilter,
    repeated_offsets: group::repeated_offsets::RepeatedOffsets,
    share_coordinator_lookup: group::share_coordinator_lookup::ShareCoordinatorLookup,
    offset_fetch_acl: group::offset_fetch_acl::OffsetFetchAcl,
    list_groups_acl: group::list_groups_acl::ListGroupsAcl,
    offsets_marker_timeout: transaction::offsets_marker_timeout::OffsetsMarkerTimeout,
    verified_epoch: transaction::verified_epoch::VerifiedEpoch,
    missing_transactional_id: transaction::missing_transactional_id::MissingTransactionalId,
    several_producers: transaction::several_producers::SeveralProducers,
    last_start_time: transaction::last_start_time::LastStartTime,
    adjacent_producer_ids: transaction::adjacent_producer_ids::AdjacentProducerIds,
    pending_transition: transaction::pending_transition::PendingTransition,
    marker_acl: transaction::marker_acl::MarkerAcl,
    listed_leader: client::listed_leader::ListedLeader,
}
