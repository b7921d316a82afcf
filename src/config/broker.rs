//! The broker settings (`KafkaConfig`) that the simulation uses.
//!
//! Kafka 4.0 removed the ZooKeeper settings and the settings for controlled shutdown retries. For 4.0 and later, the
//! fields for those settings are zero and are never read.

use super::values::{Values, settings};
use super::{
    CleanerConfig, ConfigError, ConfigKind, LogDirsConfig, QuorumTimeouts, QuotaConfig, ThreadConfig,
    TopicConfig, TransactionConfig,
};
use crate::collections::Collect;
use crate::era::Era;
use crate::ids::BrokerId;
use crate::time::Micros;
use std::sync::Arc;

/// The broker settings that the simulation uses.
#[derive(Clone, PartialEq, Debug)]
pub struct BrokerConfig {
    /// The broker setting `broker.id`.
    pub id: BrokerId,
    /// The broker setting `broker.rack`.
    pub rack: Option<Arc<str>>,
    /// The broker setting `zookeeper.session.timeout.ms`.
    pub zookeeper_session_timeout: Micros,
    /// The broker setting `zookeeper.connection.timeout.ms`. Without it, the session timeout applies.
    pub zookeeper_connection_timeout: Option<Micros>,
    /// The broker setting `socket.connection.setup.timeout.ms`; absent before 2.7 (KIP-601).
    pub connection_setup_timeout: Option<Micros>,
    /// The broker setting `socket.connection.setup.timeout.max.ms`.
    pub connection_setup_timeout_max: Option<Micros>,
    /// The broker setting `replica.lag.time.max.ms`.
    pub replica_lag_time_max: Micros,
    /// The broker setting `replica.fetch.min.bytes`.
    pub replica_fetch_min_bytes: u32,
    /// The broker setting `replica.fetch.wait.max.ms`.
    pub replica_fetch_wait_max: Micros,
    /// The broker setting `replica.fetch.max.bytes`.
    pub replica_fetch_max_bytes: u32,
    /// `fetch.max.bytes`: the maximum size of a fetch response. Unlimited before 2.5 (KIP-541).
    pub fetch_max_bytes: u32,
    /// The broker setting `max.incremental.fetch.session.cache.slots`. Zero before 1.1, which added fetch sessions
    /// (KIP-227).
    pub fetch_sessions: u32,
    /// The broker setting `replica.fetch.response.max.bytes`.
    pub replica_fetch_response_max_bytes: u32,
    /// The broker setting `replica.fetch.backoff.ms`.
    pub replica_fetch_backoff: Micros,
    /// The broker setting `replica.socket.timeout.ms`.
    pub replica_socket_timeout: Micros,
    /// The broker setting `num.replica.fetchers`.
    pub num_replica_fetchers: u8,
    /// The broker setting `replica.high.watermark.checkpoint.interval.ms`.
    pub high_watermark_checkpoint_interval: Micros,
    /// The broker setting `log.flush.scheduler.interval.ms`.
    pub log_flush_scheduler_interval: Micros,
    /// The broker setting `log.flush.offset.checkpoint.interval.ms`.
    pub log_flush_offset_checkpoint_interval: Micros,
    /// The broker setting `log.flush.start.offset.checkpoint.interval.ms`.
    pub log_flush_start_offset_checkpoint_interval: Micros,
    /// The broker setting `log.retention.check.interval.ms`.
    pub log_retention_check_interval: Micros,
    /// `log.initial.task.delay.ms`: the delay from start-up to the first retention check, flush and checkpoint.
    pub log_initial_task_delay: Micros,
    /// The broker setting `auto.leader.rebalance.enable`.
    pub auto_leader_rebalance: bool,
    /// The broker setting `leader.imbalance.check.interval.seconds`.
    pub leader_imbalance_check_interval: Micros,
    /// The broker setting `leader.imbalance.per.broker.percentage`.
    pub leader_imbalance_percentage: u32,
    /// The broker setting `delete.topic.enable`. Its default is `false` up to Kafka 0.11.
    pub delete_topic_enable: bool,
    /// The broker setting `controlled.shutdown.enable`.
    pub controlled_shutdown: bool,
    /// The broker setting `controlled.shutdown.max.retries`.
    pub controlled_shutdown_max_retries: u32,
    /// The broker setting `controlled.shutdown.retry.backoff.ms`.
    pub controlled_shutdown_retry_backoff: Micros,
    /// The broker setting `controller.socket.timeout.ms`.
    pub controller_socket_timeout: Micros,
    /// The broker setting `request.timeout.ms`: the timeout of requests that the broker sends.
    pub request_timeout: Micros,
    /// `broker.heartbeat.interval.ms`: how often the broker sends a heartbeat to the controller quorum (KIP-631).
    pub broker_heartbeat_interval: Micros,
    /// `broker.session.timeout.ms`: how long the controller waits for a heartbeat before it fences a broker (KIP-631).
    pub broker_session_timeout: Micros,
    /// The broker setting `initial.broker.registration.timeout.ms`.
    pub initial_broker_registration_timeout: Micros,
    /// `metadata.max.idle.interval.ms`: the active controller appends a record at least this often (KIP-835).
    pub metadata_max_idle_interval: Micros,
    /// `unclean.leader.election.interval.ms`: how often the controller checks for partitions without a leader.
    pub unclean_leader_election_interval: Micros,
    /// `metadata.log.max.record.bytes.between.snapshots`: the number of committed bytes that triggers a snapshot.
    pub metadata_snapshot_bytes: u64,
    /// The broker setting `metadata.log.max.snapshot.interval.ms` (from 3.4 on): the time after which a new snapshot is
    /// due. Zero disables time-based snapshots.
    pub metadata_snapshot_interval: Micros,
    /// `metadata.max.retention.bytes`: if the metadata log and its snapshots together are larger than this, records
    /// that a snapshot covers are deleted.
    pub metadata_retention_bytes: Option<u64>,
    /// `metadata.max.retention.ms`: if a snapshot is older than this, old records of the metadata log are deleted.
    pub metadata_retention: Option<Micros>,
    /// `metadata.log.segment.ms`: the time after which the metadata log rolls a segment. Only whole segments of the
    /// metadata log are deleted.
    pub metadata_segment_ms: Micros,
    /// `controller.quorum.fetch.snapshot.max.bytes`: the maximum number of snapshot bytes in one FetchSnapshot
    /// response.
    pub snapshot_piece_bytes: u32,
    /// The broker setting `controller.quorum.auto.join.enable` (from 4.2 on): a controller that is not a voter requests
    /// to become one.
    pub quorum_auto_join: bool,
    /// The broker's timeouts for the KRaft quorum, from the `controller.quorum.*` settings.
    pub quorum_timeouts: QuorumTimeouts,
    /// The broker setting `num.partitions`.
    pub num_partitions: i32,
    /// The broker setting `default.replication.factor`.
    pub default_replication_factor: i16,
    /// The broker setting `auto.create.topics.enable`.
    pub auto_create_topics: bool,
    /// `max.request.partition.size.limit`: the maximum number of partitions in a DescribeTopicPartitions response.
    pub partition_size_limit: i32,
    /// Whether `replica.selector.class` is RackAwareReplicaSelector (KIP-392).
    pub rack_aware_reads: bool,
    /// The broker setting `group.initial.rebalance.delay.ms`; absent before 0.11 (KIP-134).
    pub group_initial_rebalance_delay: Option<Micros>,
    /// The settings of the group coordinator of Kafka 4.0 and later.
    pub groups: super::CoordinatorConfig,
    /// The settings for share groups.
    pub share: super::ShareConfig,
    /// The broker setting `group.min.session.timeout.ms`.
    pub group_min_session_timeout: Micros,
    /// The broker setting `group.max.session.timeout.ms`.
    pub group_max_session_timeout: Micros,
    /// The broker setting `offsets.topic.num.partitions`.
    pub offsets_topic_partitions: i32,
    /// The broker setting `offsets.topic.replication.factor`.
    pub offsets_topic_replication_factor: i16,
    /// The broker setting `offsets.topic.segment.bytes`.
    pub offsets_topic_segment_bytes: u32,
    /// The broker setting `offsets.commit.timeout.ms`.
    pub offsets_commit_timeout: Micros,
    /// The broker setting `offset.metadata.max.bytes`.
    pub offset_metadata_max_bytes: u32,
    /// The broker setting `offsets.retention.minutes`.
    pub offsets_retention: Micros,
    /// The broker setting `offsets.retention.check.interval.ms`.
    pub offsets_retention_check_interval: Micros,
    /// The broker setting `offsets.load.buffer.size`.
    pub offsets_load_buffer_size: u32,
    /// The settings of the transaction coordinator.
    pub transactions: TransactionConfig,
    /// The broker's log directories.
    pub log_dirs: LogDirsConfig,
    /// The settings of the log cleaner.
    pub cleaner: CleanerConfig,
    /// The settings of the socket server and the thread pools.
    pub threads: ThreadConfig,
    /// The settings of quotas.
    pub quotas: QuotaConfig,
    /// The settings for SASL, TLS and ACLs.
    pub security: super::SecurityConfig,
    /// The defaults for topic settings that a topic does not override.
    pub topic_defaults: TopicConfig,
    /// The broker's defaults for topic settings as the bug KAFKA-17584 computes them: ignoring synonyms such as
    /// `log.retention.hours` for `log.retention.ms`. An affected broker switches to these defaults after a dynamic
    /// change of a log setting (release-dependent rule `log-setting-synonyms`).
    pub topic_defaults_without_synonyms: Arc<TopicConfig>,
    /// The names and values that the broker was started with, as in `server.properties`. DescribeConfigs reports them.
    pub given: Arc<std::collections::BTreeMap<String, String>>,
}

settings! {
    BROKER_SETTINGS, fn read(values, id: &BrokerId) -> BrokerConfig {
        rack: text("broker.rack") else None,
        zookeeper_session_timeout: span("zookeeper.session.timeout.ms") else Micros::ZERO,
        zookeeper_connection_timeout: span_if_known("zookeeper.connection.timeout.ms") else None,
        connection_setup_timeout: span_if_known("socket.connection.setup.timeout.ms") else None,
        connection_setup_timeout_max: span_if_known("socket.connection.setup.timeout.max.ms") else None,
        replica_lag_time_max: span("replica.lag.time.max.ms") else Micros::ZERO,
        replica_fetch_min_bytes: number("replica.fetch.min.bytes") else 0,
        replica_fetch_wait_max: span("replica.fetch.wait.max.ms") else Micros::ZERO,
        replica_fetch_max_bytes: number("replica.fetch.max.bytes") else 0,
        fetch_max_bytes: number("fetch.max.bytes") else u32::MAX,
        fetch_sessions: number("max.incremental.fetch.session.cache.slots") else 0,
        replica_fetch_response_max_bytes: number("replica.fetch.response.max.bytes") else 0,
        replica_fetch_backoff: span("replica.fetch.backoff.ms") else Micros::ZERO,
        replica_socket_timeout: span("replica.socket.timeout.ms") else Micros::ZERO,
        num_replica_fetchers: number("num.replica.fetchers") else 0,
        high_watermark_checkpoint_interval: span("replica.high.watermark.checkpoint.interval.ms") else Micros::ZERO,
        log_flush_scheduler_interval: span("log.flush.scheduler.interval.ms") else Micros::ZERO,
        log_flush_offset_checkpoint_interval: span("log.flush.offset.checkpoint.interval.ms") else Micros::ZERO,
        // Kafka 0.10.2 does not checkpoint log start offsets (KIP-107) and has no setting for it, so the checkpoint
        // interval is zero in that release.
        log_flush_start_offset_checkpoint_interval: span("log.flush.start.offset.checkpoint.interval.ms")
            else Micros::ZERO,
        log_retention_check_interval: span("log.retention.check.interval.ms") else Micros::ZERO,
        // Before 3.8, `log.initial.task.delay.ms` does not exist and the delay is always 30 s.
        log_initial_task_delay: span("log.initial.task.delay.ms") else Micros::from_millis(30_000),
        auto_leader_rebalance: boolean("auto.leader.rebalance.enable") else false,
        leader_imbalance_check_interval: span("leader.imbalance.check.interval.seconds") else Micros::ZERO,
        leader_imbalance_percentage: number("leader.imbalance.per.broker.percentage") else 0,
        delete_topic_enable: boolean("delete.topic.enable") else false,
        controlled_shutdown: boolean("controlled.shutdown.enable") else false,
        controlled_shutdown_max_retries: number("controlled.shutdown.max.retries") else 0,
        controlled_shutdown_retry_backoff: span("controlled.shutdown.retry.backoff.ms") else Micros::ZERO,
        controller_socket_timeout: span("controller.socket.timeout.ms") else Micros::ZERO,
        request_timeout: span("request.timeout.ms") else Micros::ZERO,
        broker_heartbeat_interval: span("broker.heartbeat.interval.ms") else Micros::ZERO,
        broker_session_timeout: span("broker.session.timeout.ms") else Micros::ZERO,
        initial_broker_registration_timeout: span("initial.broker.registration.timeout.ms") else Micros::ZERO,
        metadata_max_idle_interval: span("metadata.max.idle.interval.ms") else Micros::ZERO,
        unclean_leader_election_interval: span("unclean.leader.election.interval.ms") else Micros::from_millis(300_000),
        metadata_snapshot_bytes: number("metadata.log.max.record.bytes.between.snapshots") else u64::MAX,
        metadata_snapshot_interval: span("metadata.log.max.snapshot.interval.ms") else Micros::ZERO,
        metadata_retention_bytes: limit("metadata.max.retention.bytes") else None,
        metadata_segment_ms: span("metadata.log.segment.ms") else Micros::from_millis(604_800_000),
        metadata_retention: span_limit("metadata.max.retention.ms") else None,
        // Before Kafka 4.3, `controller.quorum.fetch.snapshot.max.bytes` does not exist and the limit is always 8 MiB.
        snapshot_piece_bytes: number("controller.quorum.fetch.snapshot.max.bytes") else 8 << 20,
        quorum_auto_join: boolean("controller.quorum.auto.join.enable") else false,
        num_partitions: number("num.partitions") else 1,
        default_replication_factor: number("default.replication.factor") else 1,
        auto_create_topics: boolean("auto.create.topics.enable") else true,
        partition_size_limit: number("max.request.partition.size.limit") else 2_000,
        rack_aware_reads: by_rack("replica.selector.class") else false,
        group_initial_rebalance_delay: span_if_known("group.initial.rebalance.delay.ms") else None,
        group_min_session_timeout: span("group.min.session.timeout.ms") else Micros::ZERO,
        group_max_session_timeout: span("group.max.session.timeout.ms") else Micros::ZERO,
        offsets_topic_partitions: number("offsets.topic.num.partitions") else 1,
        offsets_topic_replication_factor: number("offsets.topic.replication.factor") else 1,
        offsets_topic_segment_bytes: number("offsets.topic.segment.bytes") else 0,
        offsets_commit_timeout: span("offsets.commit.timeout.ms") else Micros::ZERO,
        offset_metadata_max_bytes: number("offset.metadata.max.bytes") else 0,
        offsets_retention: span("offsets.retention.minutes") else Micros::ZERO,
        offsets_retention_check_interval: span("offsets.retention.check.interval.ms") else Micros::ZERO,
        offsets_load_buffer_size: number("offsets.load.buffer.size") else 0,
        ..
        id: *id,
        quorum_timeouts: QuorumTimeouts::of_broker(values)?,
        transactions: TransactionConfig::of_broker(values)?,
        groups: super::CoordinatorConfig::of_broker(values)?,
        share: super::ShareConfig::of_broker(values)?,
        log_dirs: LogDirsConfig::of_broker(values)?,
        cleaner: CleanerConfig::of_broker(values)?,
        threads: ThreadConfig::of_broker(values)?,
        quotas: QuotaConfig::of_broker(values)?,
        security: super::SecurityConfig::of_broker(values)?,
        topic_defaults: TopicConfig::of_broker(values)?,
        topic_defaults_without_synonyms: Arc::new(TopicConfig::of_broker_without_synonyms(values)?),
        given: Arc::new(values.all_given().iter().cloned().collect_btree_map()),
    }
}

/// The settings that brokers read, but that affect only real clients. For example, simulated consumers commit no
/// metadata with their offsets.
pub(super) const FOR_REAL_CLIENTS: &[&str] = &[
    "max.request.partition.size.limit",
    "offset.metadata.max.bytes",
    "connections.max.reauth.ms",
    "sasl.enabled.mechanisms",
    "sasl.server.max.receive.size",
    "ssl.client.auth",
    "ssl.principal.mapping.rules",
    "connection.failed.authentication.delay.ms",
];

/// The names of the broker settings that affect the simulation.
pub(super) fn effective() -> impl Iterator<Item = &'static str> {
    ["broker.id"]
        .iter()
        .chain(BROKER_SETTINGS)
        .chain(super::cleaner::CLEANER_SETTINGS)
        .chain(super::group::GROUP_SETTINGS)
        .chain(super::share::SHARE_SETTINGS)
        .chain(super::share::BOUNDED.as_flattened())
        .chain(LogDirsConfig::SETTINGS)
        .chain(super::quorum::QUORUM_SETTINGS)
        .chain(super::quota::QUOTA_SETTINGS)
        .chain(super::security::AUTHORIZER_SETTINGS)
        .chain(ThreadConfig::SETTINGS)
        .chain(super::transaction::TRANSACTION_SETTINGS)
        .chain(super::topic::TOPIC_DEFAULT_SETTINGS)
        .copied()
        .filter(|name| !FOR_REAL_CLIENTS.contains(name))
}

impl BrokerConfig {
    /// Builds the settings of a broker: the defaults of its release, overridden by the name and value pairs in
    /// `settings`.
    ///
    /// # Errors
    /// Returns an error for the first invalid setting.
    pub fn new(era: &Era, id: BrokerId, settings: &[(String, String)]) -> Result<BrokerConfig, ConfigError> {
        let values = Values::over_defaults(ConfigKind::Broker, era, settings)?;
        let config = read(&values, &id)?;
        config.validate(&values)?;
        Ok(config)
    }

    /// Checks the constraints that involve more than one setting (`KafkaConfig.validateValues`).
    fn validate(&self, values: &Values<'_>) -> Result<(), ConfigError> {
        let own_id = values.number::<i32>(&["broker.id"])?.map(BrokerId);
        if values.is_given("broker.id") && own_id != Some(self.id) {
            let broker_id = self.id;
            let expected = format!("the id of this broker, which is {broker_id}");
            return Err(values.refuse("broker.id", expected));
        }
        if self.num_replica_fetchers == 0 {
            return Err(values.not_simulated("num.replica.fetchers", "at least 1 fetcher thread"));
        }
        if let Err(valid) = self.topic_defaults.check_default_retention() {
            let names = ["log.retention.ms", "log.retention.minutes", "log.retention.hours"];
            let expected = format!("{valid}; only a topic's `retention.ms` may be 0");
            return Err(values.refuse_conflict(&names, expected));
        }
        let wait = self.replica_fetch_wait_max;
        for (name, span) in [
            ("replica.lag.time.max.ms", self.replica_lag_time_max),
            ("replica.socket.timeout.ms", self.replica_socket_timeout),
        ] {
            if span < wait {
                if values.is_given(name) {
                    let wait_ms = wait.millis();
                    let expected = format!("a value of at least `replica.fetch.wait.max.ms` ({wait_ms} ms)");
                    return Err(values.refuse(name, expected));
                }
                let (limiting_setting, limit_ms) = (name, span.millis());
                let expected = format!("a wait time of at most `{limiting_setting}` ({limit_ms} ms)");
                return Err(values.refuse("replica.fetch.wait.max.ms", expected));
            }
        }
        Ok(())
    }
}
