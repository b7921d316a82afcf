//! The `latest` scenario condition, which checks the latest value that a consumer reads for a record key.

use super::segments::{check_replica, host};
use super::{Claim, claim};
use crate::base::record_name;
use crate::scenarios::check::mentions::value;
use crate::scenarios::names::Names;
use crate::scenarios::run::key_readers::{Keyed, Reading};
use crate::scenarios::run::watch::Watch;
use crate::scenarios::source::{Found, Path};
use crate::scenarios::strict::objects;
use crate::scenarios::words::{Partition, Role};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};
use std::fmt;

/// The expected latest value of a record key in one replica. The replica is read from its log start offset, as a
/// `read_committed` consumer would read it.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
#[non_exhaustive]
pub struct LatestIs {
    /// The partition to read.
    pub of: Partition,
    /// The broker whose replica is read, up to its own high watermark. Default: the leader.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub at: Option<Role>,
    /// The record key whose latest value is checked.
    pub key: String,
    /// The expected value of the last record with this key. `null` expects a tombstone, or no record with this key.
    #[serde(deserialize_with = "Option::deserialize")]
    #[schemars(schema_with = "value_or_null")]
    pub is: Option<String>,
}

objects!(LatestIs);

fn value_or_null(_: &mut SchemaGenerator) -> Schema {
    json_schema!({ "type": ["string", "null"] })
}

impl Claim<LatestIs> for claim::Latest {
    fn check(latest: &LatestIs, names: &Names, path: &Path) -> Result<(), Found> {
        check_replica(latest.at.as_ref(), latest.of, names, path)?;
        names.produced_key(&latest.key, &path.key("key"))?;
        latest.is.as_ref().map_or(Ok(()), |is| value(names, is, &path.key("is")))
    }

    fn holds(latest: &LatestIs, watch: &Watch<'_>) -> bool {
        let Ok(node) = host(latest.at.as_ref(), latest.of, watch) else { return false };
        let Some(view) = watch.observed().replica(node, latest.of.0) else { return false };
        let reading = watch.sends.key_readers.read(watch.world, node, &view, &latest.key);
        let found = reading.latest.and_then(|record| record.value);
        !reading.is_blocked && found.as_deref() == latest.is.as_ref().map(String::as_bytes)
    }

    fn what_is(latest: &LatestIs, watch: &Watch<'_>) -> Vec<String> {
        let LatestIs { of, key, .. } = latest;
        let node = match host(latest.at.as_ref(), *of, watch) {
            Ok(node) => node,
            Err(problem) => return vec![problem.what],
        };
        let Some(view) = watch.observed().replica(node, of.0) else {
            return vec![watch.observed().replica_in_words(node, of.0)];
        };
        let Reading { latest, end, is_blocked } = watch.sends.key_readers.read(watch.world, node, &view, key);
        let found = match latest {
            None => format!("finds no record with key {key}"),
            Some(Keyed { offset, value: None }) => {
                format!("ends with a tombstone for key {key}, at offset {offset}")
            }
            Some(Keyed { offset, value: Some(value) }) => match record_name::own(&value) {
                Some(name) => format!("ends with {name} for key {key}, at offset {offset}"),
                None => {
                    format!("ends with a value of {} bytes for key {key}, at offset {offset}", value.len())
                }
            },
        };
        let stop = match is_blocked {
            true => "a batch that cannot be read",
            false if end < view.high_watermark => "an open transaction",
            false => "the high watermark",
        };
        vec![format!(
            "a consumer that reads {of} on {broker} from offset {start} {found}; it stops at offset {end} ({stop})",
            broker = watch.world.nodes.name(node),
            start = view.log.start_offset(),
        )]
    }

    fn say(latest: &LatestIs, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let LatestIs { of, at, key, is } = latest;
        let at = at.as_ref().map_or(String::new(), |at| format!(" at {at}"));
        match is {
            Some(value) => write!(f, "the latest value of key {key} in {of}{at} is {value}"),
            None => write!(f, "key {key} has no value in {of}{at}"),
        }
    }
}
