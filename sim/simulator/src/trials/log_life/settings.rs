//! Generates broker, topic and client settings that make log segments roll, expire and get compacted within seconds.

use crate::language::check::given::Given;
use crate::language::grammar::cluster::Cluster;
use crate::language::grammar::words::{Setting, Table};
use crate::trials::draw::Random;
use crate::trials::profile::has_transactions;
use crate::trials::shape::{
    CONSUMER, LOG_DIRS, SEGMENT_BYTES, Shape, is_internal, replicate_fully, set, set_default, set_if_known,
};
use crate::trials::{clients, groups, transactions};
use kafka::config::ConfigKind;
use kafka::era::Era;
use kafka::group::OFFSETS_TOPIC;
use kafka::messages::alter_replica_log_dirs::moves_replicas;

pub(super) const INITIAL_DELAY: &str = "log.initial.task.delay.ms";
const CHECK_INTERVAL: &str = "log.retention.check.interval.ms";
const BACKOFF: &str = "log.cleaner.backoff.ms";

/// The `cleanup.policy` values that a generated topic can get, each with its relative probability.
pub(super) const POLICIES: [(&str, u32); 3] = [("delete", 3), ("compact", 4), ("compact,delete", 2)];

/// The `batch.size` of generated producers. It is small because topics get very small segments, and a broker rejects a
/// batch that is larger than a segment.
const BATCH_SIZE: u32 = 200;

/// The size in bytes of an entry in the cleaner's offset map.
const MAP_ENTRY: u32 = 24;

/// Adds a transactional producer to one generated cluster in three, and a consumer group to one in four.
pub(crate) fn add_applications(random: &Random, era: &Era, cluster: &mut Cluster, shape: &mut Shape) {
    match random.up_to(11) {
        0..4 if has_transactions(era) => transactions::add_one_producer(random, era, cluster, shape),
        4..7 => add_group(random, era, cluster, shape),
        _ => {}
    }
}

/// Adapts a generated cluster to the profile `log`, which tests retention and compaction. Some clusters get a
/// transactional producer or a consumer group, and some get two log directories on each broker.
pub(crate) fn vary_cluster(random: &Random, era: &Era, cluster: &mut Cluster, shape: &mut Shape) {
    add_applications(random, era, cluster, shape);
    for (name, spec) in &mut cluster.clients.0 {
        let settings = &mut spec.settings;
        if name.starts_with("consumer-") {
            // With `auto.offset.reset=none`, an invalid position ends the application. In generated scenarios only
            // `consumer-2` is told repeatedly where to read, which starts it again, so only it may get `none`.
            let none = u32::from(name == CONSUMER) * 2;
            settings.replace(
                "auto.offset.reset",
                random.weighed(&[("earliest", 1), ("latest", 1), ("none", none)]),
            );
        } else if !shape.transactional.contains(name) {
            clients::vary_idempotence(random, era, settings);
            if random.one_in(6) {
                set(settings, "compression.type", random.of(&["gzip", "snappy", "lz4"]));
            }
        }
    }
    if random.one_in(5) && moves_replicas(era.release) {
        for (_, settings) in &mut cluster.brokers.0.0 {
            set(settings, "log.dirs", LOG_DIRS.join(","));
        }
    }
    shorten_limits(random, era, cluster);
}

/// Returns whether the broker with this name has the log directories [`LOG_DIRS`].
pub(super) fn has_log_dirs(cluster: &Cluster, broker: &str) -> bool {
    let dirs = cluster.brokers.0.get(broker).and_then(|settings| settings.get("log.dirs"));
    dirs.is_some_and(|Setting(dirs)| dirs.split(',').eq(LOG_DIRS))
}

/// Adds a consumer group, and gives `__consumer_offsets` three replicas (fewer if there are fewer brokers). The
/// replicas protect the committed offsets when a machine loses power.
fn add_group(random: &Random, era: &Era, cluster: &mut Cluster, shape: &mut Shape) {
    groups::add(random, era, cluster, shape);
    for (_, spec) in cluster.topics.0.iter_mut().filter(|(name, _)| name == OFFSETS_TOPIC) {
        replicate_fully(spec, shape.brokers);
    }
}

/// Gives every topic small segments and a cleanup policy with low time and size limits. Also makes brokers run
/// retention and compaction every few seconds.
pub(super) fn shorten_limits(random: &Random, era: &Era, cluster: &mut Cluster) {
    set(&mut cluster.settings, CHECK_INTERVAL, random.of(&[1_000, 2_000, 5_000]));
    set(&mut cluster.settings, BACKOFF, random.of(&[500, 1_000, 3_000]));
    set_if_known(&mut cluster.settings, ConfigKind::Broker, era, INITIAL_DELAY, random.of(&[1_000, 5_000]));
    if random.one_in(5) {
        set(&mut cluster.settings, "log.cleaner.dedupe.buffer.size", MAP_ENTRY * random.of(&[3, 5, 10]));
    }
    for (name, spec) in &mut cluster.topics.0 {
        let settings = &mut spec.settings;
        if !is_internal(name) {
            vary_topic(random, era, settings);
        } else if random.one_in(2) {
            // The segments of an internal topic must be large enough for its coordinator's largest batch. In
            // `__consumer_offsets`, that batch holds the metadata of a group with all its members.
            set(settings, SEGMENT_BYTES, if name == OFFSETS_TOPIC { 3_000 } else { 1_000 });
        }
    }
    for (_, spec) in cluster.clients.0.iter_mut().filter(|(name, _)| name.starts_with("producer-")) {
        set_default(&mut spec.settings, "batch.size", BATCH_SIZE);
    }
}

fn vary_topic(random: &Random, era: &Era, settings: &mut Table<Setting>) {
    settings.0.retain(|(name, _)| name != "segment.bytes");
    set(settings, SEGMENT_BYTES, random.of(&[400, 600, 1_000]));
    settings.0.extend(cleanup_settings(random.weighed(&POLICIES), random, era).0);
    if random.one_in(3) {
        set(settings, "segment.ms", random.of(&[1_000, 4_000]));
    }
    if random.one_in(2) {
        set(settings, "file.delete.delay.ms", random.of(&[0, 2_000]));
    }
    if random.one_in(6) {
        set(settings, "compression.type", random.of(&["uncompressed", "gzip", "snappy", "lz4"]));
    }
    if random.one_in(6) {
        set(settings, "message.timestamp.type", "LogAppendTime");
    }
}

/// Returns topic settings with the given `cleanup.policy` and randomly chosen retention or compaction limits, most of
/// them low.
pub(super) fn cleanup_settings(policy: &str, random: &Random, era: &Era) -> Table<Setting> {
    let mut settings = Table::default();
    set(&mut settings, "cleanup.policy", policy);
    if policy.contains("delete") {
        let (by_time, by_size) = random.weighed(&[((true, false), 3), ((false, true), 2), ((true, true), 1)]);
        if by_time {
            set(&mut settings, "retention.ms", random.of(&[1_000, 4_000, 10_000, 3_600_000]));
        }
        if by_size {
            set(&mut settings, "retention.bytes", random.of(&[0, 500, 2_000]));
        }
    }
    if policy.contains("compact") {
        set(&mut settings, "delete.retention.ms", random.of(&[0, 2_000, 10_000, 60_000, 3_600_000]));
        set(&mut settings, "min.cleanable.dirty.ratio", random.of(&["0.01", "0.2", "0.5"]));
        if random.one_in(4) {
            set(&mut settings, "min.compaction.lag.ms", random.of(&[500, 3_000]));
        }
        if random.one_in(4) {
            set_if_known(
                &mut settings,
                ConfigKind::Topic,
                era,
                "max.compaction.lag.ms",
                random.of(&[3_000, 8_000]),
            );
        }
    }
    settings
}

/// Makes retention and compaction delete records during a short run on the user's cluster (`own`). With Kafka's
/// defaults they would not. Sets a small segment size, and copies the retention and cleaner intervals from the randomly
/// generated broker settings (`generated`). Never overrides a value that the user's file sets.
pub(crate) fn complete_own_cluster(own: &mut Cluster, generated: &Table<Setting>) {
    for name in [CHECK_INTERVAL, BACKOFF, INITIAL_DELAY] {
        generated
            .get(name)
            .into_iter()
            .for_each(|Setting(value)| set_default(&mut own.settings, name, value));
    }
    let has_size = own.settings.get("log.segment.bytes").is_some();
    for (name, spec) in &mut own.topics.0 {
        if !has_size && !is_internal(name) && spec.settings.get("segment.bytes").is_none() {
            set_default(&mut spec.settings, SEGMENT_BYTES, 1_000);
        }
    }
}

/// Makes a segment size that the user gave with `--set` take effect. Removes the generated topic setting
/// `internal.segment.bytes`, which would override the user's size.
pub(crate) fn yield_to_given(cluster: &mut Cluster, given: &[Given]) {
    for (topic, spec) in &mut cluster.topics.0 {
        let names =
            ["segment.bytes".to_owned(), "log.segment.bytes".to_owned(), format!("{topic}.segment.bytes")];
        if given.iter().any(|(name, _)| names.contains(name)) {
            spec.settings.0.retain(|(name, _)| name != SEGMENT_BYTES);
        }
    }
}
