//! Evaluates the conditions on a broker's log directories.

use super::Evaluate;
use crate::language::grammar::condition::claim;
use crate::language::grammar::condition::log_dirs::{OfflineDirIs, ReplicaDirIs};
use crate::language::grammar::words::Role;
use crate::runner::watch::Watch;
use kafka::broker::Broker;

/// Returns the running broker that the scenario refers to as `broker`, or a message that says why there is none.
fn running<'a>(broker: &Role, watch: &'a Watch<'_>) -> Result<&'a Broker, String> {
    let observed = watch.observed();
    let node = observed.find(broker).map_err(|problem| problem.what)?;
    observed.0.nodes.broker(node).ok_or_else(|| format!("{broker} is not running"))
}

impl Evaluate<OfflineDirIs> for claim::OfflineDir {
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
}

impl Evaluate<ReplicaDirIs> for claim::ReplicaDir {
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
}
