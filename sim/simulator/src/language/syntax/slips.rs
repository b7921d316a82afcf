//! Suggests corrections for common mistakes in a scenario file that a search for a similarly spelled name cannot find:
//!
//! 1. Text that is not quite JSON: comments, Markdown code fences, typographic quotes or extra commas.
//! 2. A synonym in place of the name of a step or a condition, such as `crash` for `kill`.
//! 3. A Kafka setting that is spelled as in Java code, environment variables or container images.

use kafka::config::{ConfigKind, Definition};

/// The hint for a user who has not described the brokers' machines, or has written their keys in another place.
pub const MACHINES: &str = "describe the brokers' machines: \
    \"cluster\": {\"machines\": {\"cores\": 2, \"disk\": \"50MB/s\"}}";

/// Returns a hint for the error message if the user set `segment.bytes` or `log.segment.bytes` below Kafka's minimum of
/// 1 MiB. `name` is the name of the setting, and `given` is the rejected value.
pub fn small_segments(name: &str, given: &str) -> Option<&'static str> {
    let is_small = given.trim().parse().is_ok_and(|bytes: u32| (14..1 << 20).contains(&bytes));
    (is_small && matches!(name, "segment.bytes" | "log.segment.bytes")).then_some(
        "for smaller segments, use the topic setting `internal.segment.bytes`, which Trial accepts in every release",
    )
}

/// Converts `beginTransaction` or `begin-transaction` to `begin_transaction`.
pub fn snake_case(name: &str) -> String {
    let (mut snake, mut follows_lowercase) = (String::new(), false);
    for c in name.chars() {
        if follows_lowercase && c.is_uppercase() {
            snake.push('_');
        }
        snake.push(if c == '-' { '_' } else { c.to_ascii_lowercase() });
        follows_lowercase = c.is_lowercase();
    }
    snake
}

/// The keys of a topic definition in a scenario file that are not Kafka topic settings.
const OF_TOPICS: [&str; 3] = ["assignment", "partitions", "replication-factor"];

/// Returns the Kafka setting that the user probably meant by the unknown name `given`. For example, returns
/// `min.insync.replicas` for `minInsyncReplicas` or `KAFKA_MIN_INSYNC_REPLICAS`.
pub fn setting(kind: ConfigKind, given: &str) -> Option<&'static str> {
    let letters = |name: &str| name.to_lowercase().replace(|c: char| !c.is_alphanumeric(), "");
    let bare = letters(given);
    let bare = ["kafkacfg", "kafka"].iter().find_map(|prefix| bare.strip_prefix(prefix)).unwrap_or(&bare);
    let ours = OF_TOPICS.into_iter().filter(|_| kind == ConfigKind::Topic);
    let known = || Definition::all(kind).iter().map(|definition| definition.name);
    let same = ours.chain(known()).find(|name| letters(name) == bare);
    // The user may have written a topic setting (`retention.ms`) where its broker-level form is needed
    // (`log.retention.ms`). So also look for a known setting whose name ends with the given name.
    let longer = || {
        known().filter(|name| bare.len() > 8 && letters(name).ends_with(bare)).min_by_key(|name| name.len())
    };
    same.or_else(longer)
}
