//! Recognizes the topics that Kafka Streams, Kafka Connect and MirrorMaker 2 keep for themselves. Their records are not
//! the application's, and repeat their keys by design.

use bytes::Bytes;
use serde_json::Value;

/// The endings of Streams' internal topics. A foreign-key join without a name has a number before `-topic`.
const STREAMS_ENDINGS: [&str; 4] =
    ["-repartition", "-changelog", "-subscription-registration-topic", "-subscription-response-topic"];
const UNNAMED_JOINS: [&str; 2] =
    ["KTABLE-FK-JOIN-SUBSCRIPTION-REGISTRATION-", "KTABLE-FK-JOIN-SUBSCRIPTION-RESPONSE-"];

/// The beginnings of the keys in Connect's status topic.
const STATUS_KEYS: [&str; 3] = ["status-connector-", "status-task-", "status-topic-"];

/// The beginnings of the keys in Connect's config topic. The topic's first record has one of the first three.
const CONFIG_KEYS: [&str; 8] = [
    "session-key",
    "connector-",
    "target-state-",
    "task-",
    "tasks-fencing-",
    "commit-",
    "restart-connector-",
    "logger-cluster-",
];

/// Returns whether `topic` is an internal topic of the Streams application whose `application.id` is `group`.
pub fn is_of_streams(topic: &str, group: &str) -> bool {
    let Some(name) = topic.strip_prefix(group).and_then(|rest| rest.strip_prefix('-')) else { return false };
    STREAMS_ENDINGS.iter().any(|ending| name.ends_with(ending))
        || (name.ends_with("-topic") && UNNAMED_JOINS.iter().any(|join| name.contains(join)))
}

/// Returns whether `topic` has the name of one of MirrorMaker's own topics.
pub(crate) fn is_of_mirror_maker(topic: &str) -> bool {
    (topic.starts_with("mm2-") && topic.ends_with(".internal"))
        || topic.ends_with(".checkpoints.internal")
        || topic.rsplit('.').next() == Some("heartbeats")
}

/// Returns whether these are the keys of a partition of Connect's status, config or offset topic. The user chooses the
/// names of those topics, so only their keys identify them.
pub fn are_keys_of_connect(keys: &[Option<Bytes>]) -> bool {
    let begins = |key: &Option<Bytes>, beginnings: &[&str]| {
        key.as_ref()
            .is_some_and(|key| beginnings.iter().any(|beginning| key.starts_with(beginning.as_bytes())))
    };
    let all_begin = |beginnings: &[&str]| keys.iter().all(|key| begins(key, beginnings));
    !keys.is_empty()
        && (all_begin(&STATUS_KEYS)
            || (all_begin(&CONFIG_KEYS) && keys.iter().any(|key| begins(key, &CONFIG_KEYS[..3])))
            || keys.iter().all(|key| key.as_deref().is_some_and(is_source_partition)))
}

/// Returns whether a key is the JSON pair of a connector's name and a source partition, with or without a schema.
fn is_source_partition(key: &[u8]) -> bool {
    let Ok(json) = serde_json::from_slice::<Value>(key) else { return false };
    let pair = json.get("payload").unwrap_or(&json).as_array().map(Vec::as_slice);
    matches!(pair, Some([Value::String(_), Value::Object(_) | Value::Null]))
}
