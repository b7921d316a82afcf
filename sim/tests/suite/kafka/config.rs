//! Compares settings with those of 34 real Kafka releases: every name, every default, and every config field derived
//! from a default.

use crate::kafka::vectors;
use crate::kafka::vectors::{VERSIONS, at, covers};
use flate2::read::GzDecoder;
use kafka::config::{
    BrokerConfig, CleanupPolicy, ConfigKind, ConsumerConfig, DefaultValue, Definition, OffsetReset,
    ProducerConfig, Ratio, ThrottledReplicas, TopicConfig, default_of, has_an_effect, names,
};
use kafka::config::{HARMLESS, REFUSED, SettingClass, SettingGroup, class_of, is_modelled};
use kafka::era::{Era, RELEASES};
use kafka::ids::BrokerId;
use kafka::messages::fetch::IsolationLevel;
use kafka::messages::produce::Acks;
use kafka::raft::QuorumConfig;
use kafka::time::Micros;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use std::collections::BTreeMap;
use std::io::Read;

fn era(version: &str) -> Era {
    Era::parse(version).expect("a Kafka release")
}

/// Reads the defaults that were recorded from real Kafka for one kind of config, such as broker or topic. Maps each
/// setting's name to its defaults per release.
fn table(kind: ConfigKind) -> BTreeMap<String, String> {
    let text = vectors::read(&format!("config-defaults/{}.tsv", kind.name()));
    let rows = text.lines().skip(1).filter_map(|line| line.split_once('\t'));
    rows.map(|(name, cell)| (name.to_owned(), cell.to_owned())).collect()
}

/// Returns the default of a setting in a release, as a user would write it. Java's null is an empty string.
fn default_text(kind: ConfigKind, name: &str, version: &str) -> Option<String> {
    let cells = table(kind);
    let value = at(cells.get(name).unwrap_or_else(|| panic!("{name}")), version)?;
    Some(if value == "null" { String::new() } else { value.trim_matches('\'').to_owned() })
}

/// Removes the quotes around a string value.
fn as_kafka_prints(value: &str) -> &str {
    value.strip_prefix('\'').and_then(|rest| rest.strip_suffix('\'')).unwrap_or(value)
}

#[test]
fn every_name_and_default_equals_kafkas() {
    for kind in ConfigKind::ALL {
        let table = table(kind);
        for version in VERSIONS {
            let era = era(version);
            let expected = table.iter().filter_map(|(name, cell)| Some((name.as_str(), at(cell, version)?)));
            let expected: Vec<_> = expected.map(|(name, value)| (name, as_kafka_prints(value))).collect();
            let ours = names(kind, &era).map(|name| {
                let text = match default_of(kind, &era, name).expect("a known name") {
                    DefaultValue::Value(text) => text,
                    DefaultValue::Null => "null",
                    DefaultValue::Required => "(required)",
                };
                (name, text)
            });
            let ours: Vec<_> = ours.collect();
            assert_eq!(ours, expected, "{kind:?} {version}");
        }
    }
}

/// Formats a value from the simulator's config structs as the text of a Kafka setting.
trait Written {
    fn written(&self) -> String;
}

macro_rules! written {
    ($($type:ty: |$value:ident| $text:expr;)*) => {
        $(impl Written for $type {
            fn written(&self) -> String {
                let $value = self;
                $text
            }
        })*
    };
}

written! {
    bool: |value| value.to_string();
    u8: |value| value.to_string();
    i16: |value| value.to_string();
    u32: |value| value.to_string();
    i32: |value| value.to_string();
    u64: |value| value.to_string();
    usize: |value| value.to_string();
    // The simulator stores a setting of `Long.MAX_VALUE` milliseconds as `u64::MAX` microseconds, because the exact
    // conversion would overflow.
    Micros: |value| if value.0 == u64::MAX { i64::MAX.to_string() } else { value.millis().to_string() };
    Option<Micros>: |value| value.map_or(String::new(), |span| span.written());
    Option<std::sync::Arc<str>>: |value| value.as_deref().unwrap_or_default().to_owned();
    Ratio: |value| (value.of(1_000_000) as f64 / 1e6).to_string();
    Acks: |value| match value { Acks::All => "all", Acks::Leader => "1", Acks::None => "0" }.to_owned();
    IsolationLevel: |value| match value {
        IsolationLevel::ReadUncommitted => "read_uncommitted",
        IsolationLevel::ReadCommitted => "read_committed",
    }.to_owned();
    OffsetReset: |value| match value {
        OffsetReset::Earliest => "earliest",
        OffsetReset::Latest => "latest",
        OffsetReset::None => "none",
    }.to_owned();
}

fn timestamp_type(append_time: bool) -> String {
    if append_time { "LogAppendTime" } else { "CreateTime" }.to_owned()
}

fn never(span: Option<Micros>) -> String {
    span.unwrap_or(Micros(u64::MAX)).written()
}

/// Formats the value of a size setting such as `retention.bytes`. As in Kafka, -1 means no limit.
fn limit(bytes: Option<u64>) -> String {
    bytes.map_or("-1".to_owned(), |bytes| bytes.written())
}

/// Formats the `compression.type` of a topic, where `producer` keeps the compression that the producer chose.
fn compression(topic: &TopicConfig) -> &'static str {
    topic.compression.map_or("producer", |compression| compression.name())
}

/// Takes `setting name => the simulator's default` pairs, and asserts that each value equals Kafka's default in the
/// given release. Settings that the release does not have are skipped. Returns all the setting names.
macro_rules! fields {
    ($kind:expr, $version:expr; $($name:literal => $written:expr,)*) => {{
        let checked = [$($name,)*];
        $(if let Some(expected) = default_text($kind, $name, $version) {
            assert_eq!($written, expected, "{} in {}", $name, $version);
        })*
        checked
    }};
}

#[test]
fn every_config_field_has_kafkas_default() {
    for version in VERSIONS {
        let era = era(version);
        let broker = BrokerConfig::new(&era, BrokerId(1), &[]).expect("defaults");
        let checked = fields! { ConfigKind::Broker, version;
            "broker.rack" => broker.rack.written(),
            "zookeeper.session.timeout.ms" => broker.zookeeper_session_timeout.written(),
            "replica.lag.time.max.ms" => broker.replica_lag_time_max.written(),
            "replica.fetch.min.bytes" => broker.replica_fetch_min_bytes.written(),
            "replica.fetch.wait.max.ms" => broker.replica_fetch_wait_max.written(),
            "replica.fetch.max.bytes" => broker.replica_fetch_max_bytes.written(),
            "replica.fetch.response.max.bytes" => broker.replica_fetch_response_max_bytes.written(),
            "replication.quota.window.num" => broker.quotas.replication_samples.written(),
            "replication.quota.window.size.seconds" => (broker.quotas.replication_sample.millis() / 1000).to_string(),
            "replica.fetch.backoff.ms" => broker.replica_fetch_backoff.written(),
            "socket.connection.setup.timeout.ms" => broker.connection_setup_timeout.written(),
            "socket.connection.setup.timeout.max.ms" => broker.connection_setup_timeout_max.written(),
            "replica.socket.timeout.ms" => broker.replica_socket_timeout.written(),
            "num.replica.fetchers" => broker.num_replica_fetchers.written(),
            "replica.high.watermark.checkpoint.interval.ms" => broker.high_watermark_checkpoint_interval.written(),
            "log.flush.scheduler.interval.ms" => broker.log_flush_scheduler_interval.written(),
            "log.flush.offset.checkpoint.interval.ms" => broker.log_flush_offset_checkpoint_interval.written(),
            "log.flush.start.offset.checkpoint.interval.ms"
                => broker.log_flush_start_offset_checkpoint_interval.written(),
            "log.retention.check.interval.ms" => broker.log_retention_check_interval.written(),
            "log.cleanup.policy" => policy(broker.topic_defaults.cleanup),
            "auto.leader.rebalance.enable" => broker.auto_leader_rebalance.written(),
            "leader.imbalance.check.interval.seconds"
                => Micros(broker.leader_imbalance_check_interval.0 / 1000).written(),
            "leader.imbalance.per.broker.percentage" => broker.leader_imbalance_percentage.written(),
            "auto.create.topics.enable" => broker.auto_create_topics.written(),
            "delete.topic.enable" => broker.delete_topic_enable.written(),
            "controlled.shutdown.enable" => broker.controlled_shutdown.written(),
            "controlled.shutdown.max.retries" => broker.controlled_shutdown_max_retries.written(),
            "controlled.shutdown.retry.backoff.ms" => broker.controlled_shutdown_retry_backoff.written(),
            "controller.socket.timeout.ms" => broker.controller_socket_timeout.written(),
            "request.timeout.ms" => broker.request_timeout.written(),
            "broker.heartbeat.interval.ms" => broker.broker_heartbeat_interval.written(),
            "broker.session.timeout.ms" => broker.broker_session_timeout.written(),
            "initial.broker.registration.timeout.ms" => broker.initial_broker_registration_timeout.written(),
            "metadata.max.idle.interval.ms" => broker.metadata_max_idle_interval.written(),
            "unclean.leader.election.interval.ms" => broker.unclean_leader_election_interval.written(),
            "metadata.log.max.record.bytes.between.snapshots" => broker.metadata_snapshot_bytes.written(),
            "metadata.log.max.snapshot.interval.ms" => broker.metadata_snapshot_interval.written(),
            "metadata.max.retention.bytes" => limit(broker.metadata_retention_bytes),
            "metadata.max.retention.ms" => broker.metadata_retention.written(),
            "controller.quorum.fetch.snapshot.max.bytes" => broker.snapshot_piece_bytes.written(),
            "controller.quorum.auto.join.enable" => broker.quorum_auto_join.written(),
            "num.partitions" => broker.num_partitions.written(),
            "default.replication.factor" => broker.default_replication_factor.written(),
            "group.initial.rebalance.delay.ms" => broker.group_initial_rebalance_delay.written(),
            "group.min.session.timeout.ms" => broker.group_min_session_timeout.written(),
            "group.max.session.timeout.ms" => broker.group_max_session_timeout.written(),
            "offsets.topic.num.partitions" => broker.offsets_topic_partitions.written(),
            "offsets.topic.replication.factor" => broker.offsets_topic_replication_factor.written(),
            "offsets.topic.segment.bytes" => broker.offsets_topic_segment_bytes.written(),
            "offsets.commit.timeout.ms" => broker.offsets_commit_timeout.written(),
            "fetch.max.bytes" => broker.fetch_max_bytes.written(),
            "max.incremental.fetch.session.cache.slots" => broker.fetch_sessions.written(),
            "offsets.load.buffer.size" => broker.offsets_load_buffer_size.written(),
            "offsets.retention.check.interval.ms" => broker.offsets_retention_check_interval.written(),
            "offset.metadata.max.bytes" => broker.offset_metadata_max_bytes.written(),
            "offsets.retention.minutes" => Micros(broker.offsets_retention.0 / 60_000).written(),
            "replica.selector.class" => if broker.rack_aware_reads { "by rack".to_owned() } else { String::new() },
            "log.segment.bytes" => broker.topic_defaults.segment_bytes.written(),
            "log.roll.hours" => Micros(broker.topic_defaults.segment_ms.0 / 3_600_000).written(),
            "log.index.size.max.bytes" => broker.topic_defaults.segment_index_bytes.written(),
            "log.index.interval.bytes" => broker.topic_defaults.index_interval_bytes.written(),
            "message.max.bytes" => broker.topic_defaults.max_message_bytes.written(),
            "log.flush.interval.messages" => broker.topic_defaults.flush_messages.written(),
            "min.insync.replicas" => broker.topic_defaults.min_insync_replicas.written(),
            "unclean.leader.election.enable" => broker.topic_defaults.unclean_leader_election.written(),
            "log.message.timestamp.type" => timestamp_type(broker.topic_defaults.log_append_time),
            "transaction.max.timeout.ms" => broker.transactions.max_timeout.written(),
            "transactional.id.expiration.ms" => broker.transactions.id_expiration.written(),
            "transaction.abort.timed.out.transaction.cleanup.interval.ms" => broker.transactions.abort_interval.written(),
            "transaction.remove.expired.transaction.cleanup.interval.ms" => broker.transactions.expiration_interval.written(),
            "transaction.state.log.num.partitions" => broker.transactions.log_partitions.written(),
            "transaction.state.log.replication.factor" => broker.transactions.log_replication_factor.written(),
            "transaction.state.log.min.isr" => broker.transactions.log_min_isr.written(),
            "transaction.state.log.segment.bytes" => broker.transactions.log_segment_bytes.written(),
            "transaction.partition.verification.enable" => broker.transactions.verifies.written(),
            "producer.id.expiration.ms" => broker.transactions.producer_expiration.written(),
            "log.message.timestamp.after.max.ms" => never(broker.topic_defaults.timestamp_after_max),
            "log.message.timestamp.before.max.ms" => never(broker.topic_defaults.timestamp_before_max),
            "log.message.timestamp.difference.max.ms" => never(broker.topic_defaults.timestamp_difference_max),
            "compression.type" => compression(&broker.topic_defaults),
            "log.roll.jitter.hours" => Micros(broker.topic_defaults.segment_jitter.0 / 3_600_000).written(),
            "log.retention.hours"
                => broker.topic_defaults.retention_ms.map(|span| Micros(span.0 / 3_600_000)).written(),
            "log.retention.bytes" => limit(broker.topic_defaults.retention_bytes),
            "log.segment.delete.delay.ms" => broker.topic_defaults.file_delete_delay.written(),
            "log.cleaner.delete.retention.ms" => broker.topic_defaults.delete_retention.written(),
            "log.cleaner.min.compaction.lag.ms" => broker.topic_defaults.min_compaction_lag.written(),
            "log.cleaner.max.compaction.lag.ms" => never(broker.topic_defaults.max_compaction_lag),
            "log.cleaner.min.cleanable.ratio" => broker.topic_defaults.min_cleanable_ratio.written(),
            "log.cleaner.enable" => broker.cleaner.enabled.written(),
            "num.network.threads" => broker.threads.network_threads.written(),
            "num.io.threads" => broker.threads.io_threads.written(),
            "queued.max.requests" => broker.threads.queued_max_requests.written(),
            "connections.max.idle.ms" => broker.threads.connections_max_idle.written(),
            "max.connections" => broker.threads.max_connections.written(),
            "max.connections.per.ip" => broker.threads.max_connections_per_ip.written(),
            "max.connection.creation.rate" => broker.threads.max_connection_creation_rate.written(),
            "socket.listen.backlog.size" => broker.threads.listen_backlog.written(),
            "control.plane.listener.name" => broker.threads.control_plane_listener.written(),
            "num.recovery.threads.per.data.dir" => broker.threads.recovery_threads.written(),
            "log.cleaner.threads" => broker.cleaner.threads.written(),
            "quota.window.num" => broker.quotas.samples.written(),
            "quota.window.size.seconds" => (broker.quotas.sample.millis() / 1000).to_string(),
            "quota.producer.default" => broker.quotas.producer_default.unwrap_or(0).to_string(),
            "quota.consumer.default" => broker.quotas.consumer_default.unwrap_or(0).to_string(),
            "log.cleaner.backoff.ms" => broker.cleaner.backoff.written(),
            "log.cleaner.dedupe.buffer.size" => broker.cleaner.dedupe_buffer_size.written(),
            "log.cleaner.io.buffer.load.factor" => broker.cleaner.load_factor.written(),
            "log.initial.task.delay.ms" => broker.log_initial_task_delay.written(),
            "log.dir.failure.timeout.ms" => broker.log_dirs.failure_timeout.written(),
            "cordoned.log.dirs" => format!("{:?}", broker.log_dirs.cordoned),
            "metadata.log.segment.ms" => broker.metadata_segment_ms.written(),
            "producer.id.expiration.check.interval.ms"
                => broker.transactions.producer_expiration_check_interval.written(),
            "group.consumer.session.timeout.ms" => broker.groups.session_timeout.written(),
            "group.consumer.heartbeat.interval.ms" => broker.groups.heartbeat_interval.written(),
            "group.consumer.assignment.interval.ms" => broker.groups.assignment_interval.written(),
        };
        // By default, a broker has one log directory, which also holds the metadata log.
        assert_eq!(broker.log_dirs.paths.len(), 1, "{version}");
        assert_eq!(broker.log_dirs.metadata, broker.log_dirs.paths[0], "{version}");
        // The test does not compare the following broker settings with Kafka's defaults.
        let others = [
            // `broker.id` is not compared with its default, because each broker has a different id.
            "broker.id",
            // These settings take their value from another setting when they are not set.
            "zookeeper.connection.timeout.ms",
            "log.roll.ms",
            "log.roll.jitter.ms",
            "log.retention.ms",
            "log.retention.minutes",
            "log.flush.interval.ms",
            "log.dirs",
            "metadata.log.dir",
            // The only log directory of a simulated broker has a fixed path.
            "log.dir",
            // The fields of these settings are private. `group_cases.rs` and `settings.rs` show their effects.
            "group.consumer.assignors",
            "group.consumer.max.assignment.interval.ms",
            "group.consumer.max.heartbeat.interval.ms",
            "group.consumer.max.session.timeout.ms",
            "group.consumer.max.size",
            "group.consumer.migration.policy",
            "group.consumer.min.assignment.interval.ms",
            "group.consumer.min.heartbeat.interval.ms",
            "group.consumer.min.session.timeout.ms",
            "group.consumer.regex.refresh.interval.ms",
            "group.coordinator.append.linger.ms",
            "group.coordinator.rebalance.protocols",
        ];
        // The simulator keeps the KRaft quorum timeouts in a separate struct, `QuorumConfig`. Check that their defaults
        // equal those of Kafka 4.4.0.
        let quorum = QuorumConfig::new(Vec::new());
        let of_quorum = fields! { ConfigKind::Broker, "4.4.0";
            "controller.quorum.election.timeout.ms" => quorum.election_timeout.written(),
            "controller.quorum.fetch.timeout.ms" => quorum.fetch_timeout.written(),
            "controller.quorum.election.backoff.max.ms" => quorum.election_backoff_max.written(),
            "controller.quorum.append.linger.ms" => quorum.append_linger.written(),
            "controller.quorum.request.timeout.ms" => quorum.request_timeout.written(),
            "controller.quorum.retry.backoff.ms" => quorum.retry_backoff.written(),
        };
        assert!(!broker.security.has_authorizer, "{version}");
        complete(
            ConfigKind::Broker,
            &[&checked[..], &of_quorum, &["authorizer.class.name"]].concat(),
            &others,
        );

        // A topic without config overrides inherits the broker's defaults. Check that these equal the defaults of
        // Kafka's topic configs (`LogConfig`).
        let topic: TopicConfig = broker.topic_defaults.with(&era, &[]).expect("no settings");
        let checked = fields! { ConfigKind::Topic, version;
            "segment.bytes" => topic.segment_bytes.written(),
            "segment.ms" => topic.segment_ms.written(),
            "segment.index.bytes" => topic.segment_index_bytes.written(),
            "index.interval.bytes" => topic.index_interval_bytes.written(),
            "max.message.bytes" => topic.max_message_bytes.written(),
            "flush.messages" => topic.flush_messages.written(),
            "flush.ms" => never(topic.flush_ms),
            "min.insync.replicas" => topic.min_insync_replicas.written(),
            "unclean.leader.election.enable" => topic.unclean_leader_election.written(),
            "message.timestamp.type" => timestamp_type(topic.log_append_time),
            "message.timestamp.after.max.ms" => never(topic.timestamp_after_max),
            "cleanup.policy" => policy(topic.cleanup),
            "message.timestamp.before.max.ms" => never(topic.timestamp_before_max),
            "message.timestamp.difference.max.ms" => never(topic.timestamp_difference_max),
            "compression.type" => compression(&topic),
            "segment.jitter.ms" => topic.segment_jitter.written(),
            "retention.ms" => topic.retention_ms.written(),
            "retention.bytes" => limit(topic.retention_bytes),
            "file.delete.delay.ms" => topic.file_delete_delay.written(),
            "delete.retention.ms" => topic.delete_retention.written(),
            "min.compaction.lag.ms" => topic.min_compaction_lag.written(),
            "max.compaction.lag.ms" => never(topic.max_compaction_lag),
            "min.cleanable.dirty.ratio" => topic.min_cleanable_ratio.written(),
            "leader.replication.throttled.replicas" => no_replicas(&topic.leader_throttled),
            "follower.replication.throttled.replicas" => no_replicas(&topic.follower_throttled),
        };
        // `internal.segment.bytes` takes its value from `segment.bytes` when it is not set.
        complete(ConfigKind::Topic, &checked, &["internal.segment.bytes"]);

        let producer = ProducerConfig::new(&era, &[]).expect("defaults");
        let checked = fields! { ConfigKind::Producer, version;
            "acks" => producer.acks.written(),
            "client.id" => producer.client_id.written(),
            "retries" => producer.retries.written(),
            "retry.backoff.ms" => producer.retry_backoff.written(),
            "retry.backoff.max.ms" => producer.retry_backoff_max.written(),
            "delivery.timeout.ms" => producer.delivery_timeout.written(),
            "request.timeout.ms" => producer.request_timeout.written(),
            "max.in.flight.requests.per.connection" => producer.max_in_flight.written(),
            "transactional.id" => producer.transactional_id.written(),
            "transaction.timeout.ms" => producer.transaction_timeout.written(),
            "max.block.ms" => producer.max_block.written(),
            "buffer.memory" => producer.buffer_memory.map_or(String::new(), |bytes| bytes.written()),
            "metadata.max.idle.ms" => producer.metadata_max_idle.written(),
            "connections.max.idle.ms" => producer.connections_max_idle.written(),
            "metadata.recovery.rebootstrap.trigger.ms" => producer.rebootstrap_trigger.written(),
            "linger.ms" => producer.linger.written(),
            "batch.size" => producer.batch_size.written(),
            "compression.type" => producer.compression.name().to_owned(),
            "max.request.size" => producer.max_request_size.written(),
            "metadata.recovery.strategy" => producer.recovery.clone().unwrap_or_default().to_string(),
            "partitioner.ignore.keys" => producer.ignores_keys.written(),
            "partitioner.adaptive.partitioning.enable" => producer.adapts_partitions.written(),
            "metadata.max.age.ms" => producer.metadata_max_age.written(),
            "reconnect.backoff.ms" => producer.reconnect_backoff.written(),
            "reconnect.backoff.max.ms" => producer.reconnect_backoff_max.written(),
            "socket.connection.setup.timeout.ms" => producer.connection_setup_timeout.written(),
            "socket.connection.setup.timeout.max.ms" => producer.connection_setup_timeout_max.written(),
        };
        assert_eq!(producer.partitioner, None, "{version}");
        complete(
            ConfigKind::Producer,
            &checked,
            &[&BOOTSTRAP[..], &["enable.idempotence", "partitioner.class"]].concat(),
        );

        let consumer = ConsumerConfig::new(&era, &[]).expect("defaults");
        let checked = fields! { ConfigKind::Consumer, version;
            "fetch.min.bytes" => consumer.fetch_min_bytes.written(),
            "fetch.max.bytes" => consumer.fetch_max_bytes.written(),
            "max.partition.fetch.bytes" => consumer.max_partition_fetch_bytes.written(),
            "fetch.max.wait.ms" => consumer.fetch_max_wait.written(),
            "request.timeout.ms" => consumer.request_timeout.written(),
            "retry.backoff.ms" => consumer.retry_backoff.written(),
            "retry.backoff.max.ms" => consumer.retry_backoff_max.written(),
            "metadata.max.age.ms" => consumer.metadata_max_age.written(),
            "reconnect.backoff.ms" => consumer.reconnect_backoff.written(),
            "reconnect.backoff.max.ms" => consumer.reconnect_backoff_max.written(),
            "socket.connection.setup.timeout.ms" => consumer.connection_setup_timeout.written(),
            "socket.connection.setup.timeout.max.ms" => consumer.connection_setup_timeout_max.written(),
            "metadata.recovery.strategy" => consumer.recovery.clone().unwrap_or_default().to_string(),
            "connections.max.idle.ms" => consumer.connections_max_idle.written(),
            "metadata.recovery.rebootstrap.trigger.ms" => consumer.rebootstrap_trigger.written(),
            "default.api.timeout.ms" => consumer.group.api_timeout.written(),
            "auto.offset.reset" => consumer.auto_offset_reset.written(),
            "isolation.level" => consumer.isolation.written(),
            "allow.auto.create.topics" => consumer.allow_auto_create_topics.written(),
            "client.rack" => consumer.client_rack.written(),
            "group.id" => consumer.group.id.written(),
            "group.instance.id" => consumer.group.instance.written(),
            "client.id" => consumer.group.client.written(),
            "session.timeout.ms" => consumer.group.session_timeout.written(),
            "heartbeat.interval.ms" => consumer.group.heartbeat_interval.written(),
            "max.poll.interval.ms" => consumer.group.max_poll_interval.written(),
            "max.poll.records" => consumer.group.max_poll_records.written(),
            "enable.auto.commit" => consumer.group.auto_commit.written(),
            "auto.commit.interval.ms" => consumer.group.auto_commit_interval.written(),
            "group.protocol" => if consumer.group.has_consumer_protocol { "consumer" } else { "classic" }.to_owned(),
            "group.remote.assignor" => consumer.group.remote_assignor.written(),
        };
        let names: Vec<&str> = consumer.group.assignors.iter().map(|assignor| assignor.name()).collect();
        let classes = default_text(ConfigKind::Consumer, "partition.assignment.strategy", version);
        let classes =
            classes.expect("every release has it").replace("CooperativeStickyAssignor", "cooperative-sticky");
        let classes = classes.replace("RangeAssignor", "range");
        let classes = classes
            .trim_matches(['[', ']'])
            .split(',')
            .map(|class| class.rsplit('.').next().unwrap_or(class));
        assert_eq!(names, classes.collect::<Vec<_>>(), "{version}");
        complete(
            ConfigKind::Consumer,
            &checked,
            &[&BOOTSTRAP[..], &["partition.assignment.strategy"]].concat(),
        );
    }
}

/// The settings whose fields are private. The stories of the chapter `network` show the effects of their defaults.
const BOOTSTRAP: [&str; 4] = [
    "bootstrap.servers",
    "bootstrap.resolve.timeout.ms",
    "client.dns.lookup",
    "metadata.cluster.check.enable",
];

fn no_replicas(throttled: &ThrottledReplicas) -> String {
    assert_eq!(*throttled, ThrottledReplicas::None, "no replica is throttled by default");
    "[]".to_owned()
}

fn policy(cleanup: CleanupPolicy) -> String {
    assert_eq!(
        (cleanup.delete, cleanup.compact),
        (true, false),
        "the default cleanup policy is `delete` in every release"
    );
    "['delete']".to_owned()
}

/// Asserts that the test has not overlooked a setting that the simulator models. Each must be in `checked` (compared
/// with Kafka's default) or in `others` (deliberately not compared).
fn complete(kind: ConfigKind, checked: &[&str], others: &[&str]) {
    for definition in Definition::all(kind).iter().filter(|known| has_an_effect(kind, known.name)) {
        let name = definition.name;
        // The fields of the settings of share groups are private. `settings.rs` shows their effects.
        let is_of_shares = name.starts_with("share.") || name.starts_with("group.share.");
        assert!(checked.contains(&name) || others.contains(&name) || is_of_shares, "{kind:?} {name}");
    }
}

#[test]
fn every_setting_of_the_newest_release_is_in_exactly_one_class() {
    let (version, mut counts) = ("4.4.0", [0; 3]);
    for kind in ConfigKind::ALL {
        for (name, default) in table(kind).iter().filter_map(|(name, cell)| Some((name, at(cell, version)?)))
        {
            let groups = |all: &[SettingGroup]| all.iter().filter(|group| group.has(kind, name)).count();
            let found = [usize::from(is_modelled(kind, name)), groups(HARMLESS), groups(REFUSED)];
            assert_eq!(found.iter().sum::<usize>(), 1, "{kind:?} {name}: {found:?}");
            let index = found.iter().position(|count| *count == 1).expect("it is in one class");
            counts[index] += 1;
            let class =
                |value: &str| class_of(kind, &era(version), name, value).expect("4.4 has the setting");
            // A default that is Java's null cannot be written, and a required setting has none.
            let default = (default != "null" && default != "(required)")
                .then(|| class(&default.replace(['[', ']', '\''], "")));
            assert!(!matches!(default, Some(SettingClass::Refused(_))), "{kind:?} {name}");
            match index {
                0 => assert!(default.is_none_or(|class| class == SettingClass::Modelled), "{kind:?} {name}"),
                1 => assert!(matches!(class("7"), SettingClass::Harmless { .. }), "{kind:?} {name}"),
                _ => assert!(matches!(class("7"), SettingClass::Refused(_)), "{kind:?} {name}"),
            }
        }
    }
    assert!(counts.iter().all(|count| *count > 30), "{counts:?}");
}

#[test]
fn a_release_without_a_table_has_the_settings_of_its_release_line() {
    // For some patch releases, no list of settings was recorded from real Kafka. Check that each of them has the same
    // settings as its release line (such as 2.8). Other tests cover the settings that patch releases add: from 4.0.1
    // on, nearly every patch release has a recorded list.
    for release in RELEASES.iter().filter(|release| !VERSIONS.contains(&release.to_string().as_str())) {
        let line = era(&release.line());
        for kind in ConfigKind::ALL {
            assert!(names(kind, &Era::of(*release)).eq(names(kind, &line)), "{kind:?} {release}");
        }
    }
}

#[test]
fn a_producer_derives_the_same_effective_settings_as_kafkas() {
    let path = format!("{}/vectors/producer-config/effective.jsonl.gz", env!("CARGO_MANIFEST_DIR"));
    let mut text = String::new();
    let file = std::fs::File::open(path).expect("the vector");
    GzDecoder::new(file).read_to_string(&mut text).expect("the test vector can be decompressed");
    let mut compared = 0;
    for line in text.lines() {
        let case: serde_json::Value = serde_json::from_str(line).expect("one JSON object per line");
        let given: Vec<(String, String)> = case["config"]
            .as_object()
            .expect("settings")
            .iter()
            .map(|(name, value)| (name.clone(), value.as_str().expect("the value is text").to_owned()))
            .collect();
        // Skips the producer configurations that have a `transactional.id`.
        if given.iter().any(|(name, _)| name == "transactional.id") {
            continue;
        }
        for version in VERSIONS {
            let effects = case["effect"].as_array().expect("effects");
            let effect = effects
                .iter()
                .find(|effect| covers(effect["versions"].as_str().expect("versions"), version) == Some(true))
                .expect("an effect for every version");
            let era = era(version);
            // Removes the settings that the release does not have: old Java clients ignore them, but Trial rejects
            // them.
            let given: Vec<_> = given
                .iter()
                .filter(|(name, _)| default_of(ConfigKind::Producer, &era, name).is_some())
                .cloned()
                .collect();
            let ours = ProducerConfig::new(&era, &given);
            compared += 1;
            if effect.get("error").is_some() {
                assert!(ours.is_err(), "{version} {given:?}: {effect}");
                continue;
            }
            let ours = ours.unwrap_or_else(|error| panic!("{version} {given:?}: {error}"));
            let number = |name: &str| effect[name].as_i64();
            let millis = |span: Micros| Some(span.millis() as i64);
            let acks = match ours.acks {
                Acks::All => -1,
                Acks::Leader => 1,
                Acks::None => 0,
            };
            assert_eq!(Some(acks), number("acks"), "{version} {given:?}");
            assert_eq!(Some(i64::from(ours.retries)), number("retries"), "{version} {given:?}");
            assert_eq!(Some(i64::from(ours.max_in_flight)), number("inflight"), "{version} {given:?}");
            assert_eq!(millis(ours.linger), number("linger"), "{version} {given:?}");
            assert_eq!(millis(ours.request_timeout), number("request.timeout"), "{version} {given:?}");
            let delivery = ours.delivery_timeout.map(|span| span.millis() as i64);
            assert_eq!(delivery, number("delivery.timeout"), "{version} {given:?}");
            assert_eq!(Some(ours.idempotence), effect["idempotent"].as_bool(), "{version} {given:?}");
        }
    }
    assert!(compared > 2000, "only {compared} cases");
}

/// Generates a random (name, value) pair for a setting. The name is usually that of a real Kafka setting, and otherwise
/// arbitrary text.
fn setting(kind: ConfigKind) -> impl Strategy<Value = (String, String)> {
    let known: Vec<_> = Definition::all(kind).iter().map(|definition| definition.name.to_owned()).collect();
    let name = prop_oneof![9 => prop::sample::select(known), 1 => ".{0,30}"];
    let value = prop_oneof![
        any::<i64>().prop_map(|number| number.to_string()),
        (-10..100i64).prop_map(|number| number.to_string()),
        prop::sample::select(vec![
            "",
            "all",
            "true",
            "FALSE",
            "none",
            "LogAppendTime",
            "9223372036854775808",
            "NaN"
        ])
        .prop_map(str::to_owned),
        ".{0,12}",
    ];
    (name, value)
}

fn settings(kind: ConfigKind) -> impl Strategy<Value = Vec<(String, String)>> {
    prop::collection::vec(setting(kind), 0..5)
}

#[test]
fn a_conflict_with_a_default_is_reported_at_the_given_setting() {
    for (release, name, value) in [
        ("2.4.0", "session.timeout.ms", "3000"),
        ("2.4.0", "heartbeat.interval.ms", "10000"),
        ("1.1", "session.timeout.ms", "305000"),
        ("1.1", "fetch.max.wait.ms", "305000"),
        ("1.1", "request.timeout.ms", "10000"),
    ] {
        let given = [("group.id", "billing"), (name, value)].map(|(name, value)| (name.into(), value.into()));
        let refused = ConsumerConfig::new(&era(release), &given).expect_err("Kafka refuses the settings");
        assert_eq!(refused.name, name, "{refused}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn no_value_panics_and_every_rejection_names_a_given_setting(
        release in prop::sample::select(RELEASES.to_vec()),
        broker in settings(ConfigKind::Broker),
        topic in settings(ConfigKind::Topic),
        producer in settings(ConfigKind::Producer),
        consumer in settings(ConfigKind::Consumer),
    ) {
        let era = Era::of(release);
        let defaults = BrokerConfig::new(&era, BrokerId(0), &[]).expect("defaults").topic_defaults;
        for (given, refused) in [
            (&broker, BrokerConfig::new(&era, BrokerId(0), &broker).err()),
            (&topic, defaults.with(&era, &topic).err()),
            (&producer, ProducerConfig::new(&era, &producer).err()),
            (&consumer, ConsumerConfig::new(&era, &consumer).err()),
        ] {
            if let Some(error) = refused {
                prop_assert!(given.iter().any(|(name, _)| *name == error.name), "{error}");
                prop_assert!(!error.to_string().is_empty());
            }
        }
    }
}
