//! The behaviours that differ between Kafka releases. Each such behaviour is called a rule, and has its own file in the
//! folder of the Kafka component that it belongs to.
//!
//! A rule is an enum with one variant for each way in which Kafka has behaved. Each variant lists the releases that
//! have it, and the KIP or KAFKA number that introduced it. A pure function next to the enum returns what the component
//! must do; the caller then does it. Only these files `match` on a rule's variants, and only `era.rs` compares
//! releases.
//!
//! A scenario may override a single rule (`"rules": {"truncation": "to-epoch-end"}`). Some rules have a second, more
//! descriptive name: see [`plain_name`].
//!
//! [`crate::fixes`] lists every known broker and client fix, each with the rules that model it.

use crate::era::{Release, ReleaseRange};

/// Declares an enum for one behaviour that differs between Kafka releases, and implements [`Rule`] for it. The
/// declaration gives the behaviour's description and category. Each variant has a name, a KIP or KAFKA number, and the
/// ranges of releases that behave that way.
macro_rules! rule {
    ($(#[doc = $doc:literal])* $rule:ident($rule_name:literal, $subject:ident) {
        $($(#[doc = $value_doc:literal])* $value:ident($name:literal, $source:literal, [$($range:expr),* $(,)?])),* $(,)?
    }) => {
        $(#[doc = $doc])*
        #[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
        pub enum $rule { $($(#[doc = $value_doc])* $value,)* }

        impl $crate::rules::Rule for $rule {
            const NAME: &'static str = $rule_name;
            const ABOUT: &'static str = concat!($($doc),*);
            const SUBJECT: $crate::rules::Subject = $crate::rules::Subject::$subject;
            const VALUES: &'static [(Self, $crate::rules::RuleValue)] = &[$((
                $rule::$value,
                $crate::rules::RuleValue {
                    name: $name,
                    source: $source,
                    about: concat!($($value_doc),*),
                    ranges: &[$($range),*],
                },
            ),)*];
        }

        impl std::fmt::Display for $rule {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.pad($crate::rules::Rule::name(*self))
            }
        }
    };
}

pub mod broker;
pub mod client;
pub mod controller;
pub mod group;
pub mod leader;
pub mod log;
pub mod planted;
pub mod quorum;
pub mod replica;
#[doc(hidden)]
pub mod share;
pub mod transaction;

// Re-export the modules of these folders, so that callers can write `rules::truncation` instead of
// `rules::replica::truncation`.
pub use {broker::*, client::*, controller::*, group::*, leader::*, log::*, replica::*, transaction::*};

/// Describes one way in which Kafka has behaved, such as truncating a log to the end of a leader epoch. Lists the
/// releases that behave that way.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct RuleValue {
    /// The name of this Kafka behaviour in scenario files and in reports, such as `to-epoch-end`.
    pub name: &'static str,
    /// The KIP or KAFKA number that introduced this behaviour, or that ended it ("before KIP-101").
    pub source: &'static str,
    /// A sentence that describes this behaviour of Kafka, for reports and documentation.
    pub about: &'static str,
    /// The releases that have this behaviour. Empty for a design that was never released.
    pub ranges: &'static [ReleaseRange],
}

impl RuleValue {
    /// Returns the KIP or KAFKA number that introduced this behaviour into Kafka, taken from the field `source`.
    /// Returns `None` if that field does not start with such a number. Examples are behaviours that Kafka had from the
    /// start, and designs that were never released.
    pub fn brought_by(&self) -> Option<&'static str> {
        ["KIP-", "KAFKA-"].iter().any(|kind| self.source.starts_with(kind)).then_some(self.source)
    }
}

/// Declares the subjects, such as replication, that group the behaviours that differ between Kafka releases. Each
/// subject has a heading.
macro_rules! subjects {
    ($($subject:ident: $heading:literal,)*) => {
        /// A category, such as replication, in the list of behaviours that differ between Kafka releases. The list
        /// shows the categories in the order of this enum's variants.
        #[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
        pub enum Subject { $(#[doc = $heading] $subject,)* }

        impl Subject {
            /// All subjects that group the behaviours that differ between Kafka releases, in the order in which they
            /// are listed.
            pub const ALL: &'static [Subject] = &[$(Subject::$subject,)*];

            /// Returns the heading of this subject in the list of behaviours that differ between Kafka releases.
            pub fn heading(self) -> &'static str {
                match self { $(Subject::$subject => $heading,)* }
            }
        }
    };
}

subjects! {
    Copying: "Follower replication and log truncation",
    Committing: "The high watermark and the ISR",
    Answering: "How a leader responds to requests",
    Storing: "Broker startup, shutdown and storage",
    Controlling: "The controller",
    Electing: "The KRaft quorum: elections and replication",
    Clients: "Client metadata and connections",
    Producing: "Producers: batching, retries and idempotence",
    Compacting: "Compacted topics",
    Members: "Consumer groups: members",
    Coordinators: "Consumer groups: the coordinator",
    Transactions: "Transactions",
    ShareGroups: "Share groups",
    Planted: "Deliberately injected bugs that the checkers must detect",
}

/// A behaviour that differs between Kafka releases, with its name, its description and its possible values.
pub trait Rule: Copy + Eq + 'static {
    /// The name by which scenario files and reports refer to this release-specific Kafka behaviour, such as
    /// `truncation`.
    const NAME: &'static str;
    /// A sentence that describes this behaviour, which differs between Kafka releases.
    const ABOUT: &'static str;
    /// The subject, such as replication, under which this release-specific Kafka behaviour is listed.
    const SUBJECT: Subject;
    /// All alternatives for this release-specific Kafka behaviour, oldest first.
    const VALUES: &'static [(Self, RuleValue)];

    /// Returns the name of this Kafka behaviour in scenario files and in reports, such as `to-epoch-end`.
    fn name(self) -> &'static str {
        self.value().name
    }

    /// Returns this Kafka behaviour's name, description and KIP or KAFKA number, and the releases that have it.
    fn value(self) -> &'static RuleValue {
        let found = Self::VALUES.iter().find(|(value, _)| *value == self);
        &found.expect("every value of a rule is listed").1
    }

    /// Returns the behaviour that the given Kafka release has.
    fn of(release: Release) -> Self {
        let found = Self::VALUES.iter().find(|(_, value)| release.is_in(value.ranges));
        found.expect("the ranges of a rule cover every release").0
    }

    /// Returns the Kafka behaviour with the given name, such as `to-epoch-end`, if this enum has one.
    fn parse(name: &str) -> Option<Self> {
        Self::VALUES.iter().find(|(_, value)| value.name == name).map(|(rule, _)| *rule)
    }
}

/// The description of a behaviour that differs between Kafka releases (a rule). It is used by `trial eras --list`, in
/// error messages and in the scenario schema.
#[derive(Clone, Debug)]
pub struct RuleInfo {
    /// The name of the behaviour that differs between Kafka releases, such as `truncation`.
    pub name: &'static str,
    /// A sentence that describes this behaviour, which differs between Kafka releases.
    pub about: &'static str,
    /// The subject, such as replication, under which this release-specific Kafka behaviour is listed.
    pub subject: Subject,
    /// All alternatives for this release-specific Kafka behaviour, oldest first.
    pub values: Vec<RuleValue>,
}

/// Sets one rule. Inlined for all rules, this would make one function that is very slow to compile.
#[inline(never)]
fn set_value<R: Rule>(rule: &mut R, value: &str) -> Result<(), UnknownRule> {
    *rule = R::parse(value).ok_or_else(|| unknown_value(R::NAME, value))?;
    Ok(())
}

#[inline(never)]
fn unknown_value(rule: &'static str, value: &str) -> UnknownRule {
    UnknownRule::Value { rule, given: value.to_owned() }
}

impl RuleInfo {
    /// Describes the release-specific Kafka behaviour `R` and all its alternatives.
    pub fn of<R: Rule>() -> RuleInfo {
        RuleInfo::new(R::NAME, R::ABOUT, R::SUBJECT, R::VALUES.len(), |index| R::VALUES[index].1)
    }

    /// The part of [`RuleInfo::of`] that is compiled once for all rules.
    #[inline(never)]
    fn new(
        name: &'static str,
        about: &'static str,
        subject: Subject,
        count: usize,
        value: fn(usize) -> RuleValue,
    ) -> RuleInfo {
        RuleInfo { name, about: about.trim_start(), subject, values: (0..count).map(value).collect() }
    }
}

/// The reason why a scenario's override of a release-specific Kafka behaviour is invalid.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum UnknownRule {
    /// The given name is not that of any behaviour that differs between Kafka releases (a rule).
    Rule(String),
    /// The scenario overrides a known release-specific Kafka behaviour, but sets it to an unknown value.
    Value {
        /// The name of the rule that the scenario tried to override.
        rule: &'static str,
        /// The unknown value to which the scenario tried to set a release-specific Kafka behaviour.
        given: String,
    },
}

/// The rules (behaviours that differ between Kafka releases) that have two names, as (original name, more descriptive
/// alias).
const PLAIN_NAMES: &[(&str, &str)] = &[
    ("barred-follower", "wait-for-ineligible-follower"),
    ("commit-news", "metadata-high-watermark-propagation"),
    ("earlier-start", "transaction-start-time-regression"),
    ("ended-meanwhile", "transaction-ended-during-verification"),
    ("fixed-voters", "static-voters-upgrade"),
    ("former-life", "quick-broker-restart"),
    ("joined-when", "rejoin-completion"),
    ("lone-coordinator", "standalone-coordinator-lookup"),
    ("marker-only", "producer-known-only-from-marker"),
    ("missed-deletion", "missed-controller-znode-deletion"),
    ("moving-epoch", "leader-epoch-during-reassignment"),
    ("overtaken-metadata", "new-topic-during-metadata-request"),
    ("passed-over", "empty-poll-after-aborted-records"),
    ("raising-fetch", "high-watermark-in-fetch-response"),
    ("resigned-moves", "reassignments-after-resignation"),
    ("rolled-producers", "producer-snapshot-at-roll"),
    ("silent-application", "poll-interval-exceeded"),
    ("unheard-answer", "fetch-session-after-ignored-response"),
    ("unread-settings", "leader-and-isr-after-session-expiry"),
    ("unstored-join", "join-rebalance-in-progress"),
];

/// Some rules (behaviours that differ between Kafka releases) have a more descriptive alias for their [`Rule::NAME`].
/// Returns the alias of the rule named `rule`, if it has one. Users may type either name. The simulator always prints
/// the original name, because other programs parse its output.
pub fn plain_name(rule: &str) -> Option<&'static str> {
    PLAIN_NAMES.iter().find(|(original, _)| *original == rule).map(|(_, plain)| *plain)
}

/// Converts the alias of a rule to its [`Rule::NAME`]. Returns any other text unchanged.
pub fn original_name(rule: &str) -> &str {
    PLAIN_NAMES.iter().find(|(_, plain)| *plain == rule).map_or(rule, |(original, _)| *original)
}

macro_rules! rules {
    ($($field:ident: $rule:path,)*) => {
        /// One setting for each behaviour that differs between Kafka releases. Together the settings describe how one
        /// release behaves, including any overrides from the scenario.
        #[derive(Copy, Clone, PartialEq, Eq, Hash, Debug)]
        pub struct Rules { $(#[doc = concat!("See [`", stringify!($rule), "`].")] pub $field: $rule,)* }

        impl Rules {
            /// Returns the settings that make the simulator behave like the given Kafka release.
            pub fn of(release: Release) -> Rules {
                Rules { $($field: Rule::of(release),)* }
            }

            /// Overrides the value of one release-dependent rule, given by its name or its alias.
            ///
            /// # Errors
            /// If there is no such rule, or no such value of it.
            pub fn set(&mut self, rule: &str, value: &str) -> Result<(), UnknownRule> {
                let rule = original_name(rule);
                $(if rule == <$rule as Rule>::NAME {
                    return set_value(&mut self.$field, value);
                })*
                Err(UnknownRule::Rule(rule.to_owned()))
            }

            /// Returns the name and the current value of each release-specific Kafka behaviour, in declaration order.
            pub fn values(&self) -> Vec<(&'static str, &'static str)> {
                vec![$((<$rule as Rule>::NAME, self.$field.name()),)*]
            }

            /// Describes every behaviour that differs between Kafka releases, with all its possible values.
            pub fn list() -> Vec<RuleInfo> {
                vec![$(RuleInfo::of::<$rule>(),)*]
            }
        }
    };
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
    removed_gap: share::removed_gap::RemovedGap,
    planted_in_share_groups: share::planted::PlantedInShareGroups,
    planted_in_groups: group::planted::PlantedInGroups,
    planted_in_quorum: quorum::planted::PlantedInQuorum,
    eligible_replicas: quorum::eligible_replicas::EligibleReplicas,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::era::RELEASES;

    #[test]
    fn every_release_has_exactly_one_value_of_every_rule() {
        for release in RELEASES {
            let rules = Rules::of(*release);
            for info in Rules::list() {
                let true_ones = info.values.iter().filter(|value| release.is_in(value.ranges)).count();
                assert_eq!(true_ones, 1, "{} in {release}", info.name);
            }
            assert_eq!(rules.values().len(), Rules::list().len());
        }
    }

    #[test]
    fn every_plain_name_is_unique_and_belongs_to_a_rule() {
        let is_rule = |name: &str| Rules::list().iter().any(|info| info.name == name);
        for (original, plain) in PLAIN_NAMES.iter().copied() {
            assert!(is_rule(original) && !is_rule(plain), "{original}");
            assert_eq!((plain_name(original), original_name(plain)), (Some(plain), original));
        }
        assert_eq!((plain_name("truncation"), original_name("truncation")), (None, "truncation"));
    }

    #[test]
    fn an_override_needs_a_known_rule_name_and_value_name() {
        let mut rules = Rules::of(RELEASES[0]);
        assert_eq!(rules.set("truncation", "to-epoch-end"), Ok(()));
        assert_eq!(rules.truncation, truncation::Truncation::ToEpochEnd);
        assert!(matches!(rules.set("truncation", "whatever"), Err(UnknownRule::Value { .. })));
        assert!(matches!(rules.set("truncatio", "on-fetch"), Err(UnknownRule::Rule(_))));
    }
}
