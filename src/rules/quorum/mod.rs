//! Release-dependent behaviour of KRaft clusters: the elections of the metadata quorum, and the decisions of its
//! controller.

pub mod begin_quorum_epoch;
pub mod check_quorum;
pub mod clean_shutdown_epoch;
pub mod commit_news;
pub mod deleted_name;
pub mod deleted_settings;
pub mod eligible_replicas;
pub mod empty_follower;
pub mod feature_updates;
pub mod fixed_voters;
pub mod former_life;
pub mod heartbeat_retry;
pub mod isr_broker_epoch;
pub mod isr_from_log;
pub mod isr_order;
pub mod last_known_leader;
pub mod late_registration;
pub mod leaderless_voter;
pub mod log_setting_synonyms;
pub mod lost_election;
pub mod lost_heartbeat;
pub mod migration_record;
pub mod missing_topic_id;
pub mod new_directory;
pub mod offline_directory;
pub mod offline_replica;
pub mod oversized_change;
pub mod periodic_elections;
pub mod planted;
pub mod pre_vote;
pub mod quorum_failure;
pub mod reassignment_end;
pub mod scram_with_kraft;
pub mod shutdown_offset;
pub mod snapshot_flush;
pub mod stale_brokers;
pub mod stale_fetch_epoch;
pub mod stale_registration;
pub mod starting_broker;
pub mod stopping_leader;
pub mod stray_replicas;
pub mod topic_records;
pub mod unclean_election;
pub mod valid_session;

use super::Rule;

/// Returns the names of the behaviours that differ between Kafka releases (rules) and that apply only to KRaft
/// clusters.
pub fn names() -> Vec<&'static str> {
    vec![
        pre_vote::PreVote::NAME,
        lost_election::LostElection::NAME,
        leaderless_voter::LeaderlessVoter::NAME,
        begin_quorum_epoch::BeginQuorumEpoch::NAME,
        check_quorum::CheckQuorum::NAME,
        commit_news::CommitNews::NAME,
        valid_session::ValidSession::NAME,
        heartbeat_retry::HeartbeatRetry::NAME,
        stale_brokers::StaleBrokers::NAME,
        stale_fetch_epoch::StaleFetchEpoch::NAME,
        isr_broker_epoch::IsrBrokerEpoch::NAME,
        former_life::FormerLife::NAME,
        last_known_leader::LastKnownLeader::NAME,
        unclean_election::UncleanElection::NAME,
        periodic_elections::PeriodicElections::NAME,
        reassignment_end::ReassignmentEnd::NAME,
        isr_from_log::IsrFromLog::NAME,
        empty_follower::EmptyFollower::NAME,
        snapshot_flush::SnapshotFlush::NAME,
        quorum_failure::QuorumFailure::NAME,
        isr_order::IsrOrder::NAME,
        topic_records::TopicRecords::NAME,
        stray_replicas::StrayReplicas::NAME,
        new_directory::NewDirectory::NAME,
        offline_directory::OfflineDirectory::NAME,
        offline_replica::OfflineReplica::NAME,
        missing_topic_id::MissingTopicId::NAME,
        log_setting_synonyms::LogSettingSynonyms::NAME,
        deleted_settings::DeletedSettings::NAME,
        oversized_change::OversizedChange::NAME,
        fixed_voters::FixedVoters::NAME,
        starting_broker::StartingBroker::NAME,
        stopping_leader::StoppingLeader::NAME,
        shutdown_offset::ShutdownOffset::NAME,
        deleted_name::DeletedName::NAME,
        lost_heartbeat::LostHeartbeat::NAME,
        late_registration::LateRegistration::NAME,
        stale_registration::StaleRegistration::NAME,
        planted::PlantedInQuorum::NAME,
        eligible_replicas::EligibleReplicas::NAME,
        migration_record::MigrationRecord::NAME,
        feature_updates::FeatureUpdates::NAME,
        clean_shutdown_epoch::CleanShutdownEpoch::NAME,
        scram_with_kraft::ScramWithKraft::NAME,
    ]
}
