//! The conditions on a broker's log directories: whether one is offline, and which one contains a replica.

use super::{Claim, claim};
use crate::scenarios::check::log_dirs::directory_at;
use crate::scenarios::check::mentions::partition_at;
use crate::scenarios::names::Names;
use crate::scenarios::run::watch::Watch;
use crate::scenarios::source::{Found, Path};
use crate::scenarios::strict::objects;
use crate::scenarios::words::{Partition, Role};
use kafka::broker::Broker;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::fmt;

/// A log directory that a running broker has taken offline.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
#[non_exhaustive]
pub struct OfflineDirIs {
    /// The broker that has the log directory.
    pub at: Role,
    /// The path of the directory, as in `log.dirs`.
    pub dir: String,
}

/// The log directory that contains a replica.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
#[non_exhaustive]
pub struct ReplicaDirIs {
    /// The partition that the replica belongs to.
    pub of: Partition,
    /// The broker that hosts the replica.
    pub at: Role,
    /// The path of the directory, as in `log.dirs`.
    pub is: String,
    /// Whether the replica is being moved to another log directory. Not checked if omitted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub moving: Option<bool>,
}

objects!(OfflineDirIs, ReplicaDirIs);

/// Returns the running broker that the scenario refers to as `broker`, or a message that says why there is none.
fn running<'a>(broker: &Role, watch: &'a Watch<'_>) -> Result<&'a Broker, String> {
    let observed = watch.observed();
    let node = observed.find(broker).map_err(|problem| problem.what)?;
    observed.0.nodes.broker(node).ok_or_else(|| format!("{broker} is not running"))
}

impl Claim<OfflineDirIs> for claim::OfflineDir {
    fn check(is: &OfflineDirIs, names: &Names, path: &Path) -> Result<(), Found> {
        directory_at(names, &is.at, ("dir", Some(&is.dir)), path)
    }

    fn holds(is: &OfflineDirIs, watch: &Watch<'_>) -> bool {
        running(&is.at, watch)
            .is_ok_and(|broker| broker.offline_directories().any(|offline| offline == is.dir))
    }

    fn what_is(is: &OfflineDirIs, watch: &Watch<'_>) -> Vec<String> {
        let offline = running(&is.at, watch).map(|broker| broker.offline_directories().collect::<Vec<_>>());
        let broker = &is.at;
        vec![match offline {
            Ok(offline) if offline.is_empty() => format!("all log directories of {broker} are online"),
            Ok(offline) => {
                format!("these log directories of {broker} are offline: {paths}", paths = offline.join(", "))
            }
            Err(why) => why,
        }]
    }

    fn say(is: &OfflineDirIs, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "log directory {path} of {broker} is offline", path = is.dir, broker = is.at)
    }
}

impl Claim<ReplicaDirIs> for claim::ReplicaDir {
    fn check(is: &ReplicaDirIs, names: &Names, path: &Path) -> Result<(), Found> {
        partition_at(names, is.of.0, &path.key("of"))?;
        directory_at(names, &is.at, ("is", Some(&is.is)), path)
    }

    fn holds(is: &ReplicaDirIs, watch: &Watch<'_>) -> bool {
        running(&is.at, watch).is_ok_and(|broker| {
            broker.replica(is.of.0).is_some_and(|view| view.log.log_directory() == is.is)
                && is.moving.is_none_or(|wanted| wanted == broker.future_log(is.of.0).is_some())
        })
    }

    fn what_is(is: &ReplicaDirIs, watch: &Watch<'_>) -> Vec<String> {
        let ReplicaDirIs { of: partition, at: host, .. } = is;
        let describe = |broker: &Broker| match (broker.replica(partition.0), broker.future_log(partition.0)) {
            (None, _) if broker.is_replica_offline(partition.0) => {
                format!("the replica of {partition} on {host} is offline")
            }
            (None, _) => format!("{host} has no replica of {partition}"),
            (Some(view), None) => {
                let directory = view.log.log_directory();
                format!("the replica of {partition} on {host} is in {directory}")
            }
            (Some(view), Some(future)) => format!(
                "the replica of {partition} on {host} is in {directory} and ends at offset {end_offset}; \
                 its future log in {future_directory} ends at offset {future_end_offset}",
                directory = view.log.log_directory(),
                end_offset = view.log.end_offset(),
                future_directory = future.log_directory(),
                future_end_offset = future.end_offset()
            ),
        };
        vec![running(host, watch).map_or_else(|why| why, describe)]
    }

    fn say(is: &ReplicaDirIs, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (partition, broker, directory) = (&is.of, &is.at, &is.is);
        match is.moving {
            None => write!(f, "the replica of {partition} on {broker} is in {directory}"),
            Some(true) => {
                write!(f, "the replica of {partition} on {broker} is in {directory} and is being moved")
            }
            Some(false) => {
                write!(f, "the replica of {partition} on {broker} is in {directory} and is not being moved")
            }
        }
    }
}
