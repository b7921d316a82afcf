//! Evaluates the condition `latest`: the latest value that a consumer reads for a key.

use super::Evaluate;
use super::segments::host;
use crate::base::record_name;
use crate::language::grammar::condition::claim;
use crate::language::grammar::condition::latest::LatestIs;
use crate::runner::key_readers::{Keyed, Reading};
use crate::runner::watch::Watch;

impl Evaluate<LatestIs> for claim::Latest {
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
}
