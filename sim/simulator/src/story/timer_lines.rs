//! The lines of the story that show a delayed request in the timing wheels of its purgatory.

use crate::base::layout::{counted, few, milliseconds};
use crate::base::nodes::Nodes;
use kafka::ids::{NodeId, TopicPartition};
use kafka::note::BrokerNote;
use kafka::time::Micros;

/// Returns the text for an event about a timer task, and `None` for any other event.
pub(super) fn text(note: &BrokerNote, nodes: &Nodes) -> Option<String> {
    let request = |partitions: &[TopicPartition], fetcher: &Option<NodeId>| match fetcher {
        Some(fetcher) => format!("Fetch of {}", nodes.name(*fetcher)),
        None => {
            format!("Produce to {}", few(&Vec::from_iter(partitions.iter().map(ToString::to_string)), ", "))
        }
    };
    Some(match note {
        BrokerNote::FetchDelayed { client, min_bytes } => {
            let wanted = counted(u64::from(*min_bytes), "byte", "bytes");
            format!("has less than {wanted} for the Fetch of {}", nodes.name(*client))
        }
        BrokerNote::TimerTaskAdded { partitions, timeout, buckets, fetcher, .. } => {
            let place = buckets.first().map_or("its timeout has already passed".to_owned(), bucket_text);
            format!(
                "PARKS {request} for {timeout} ms: {place}",
                request = request(partitions, fetcher),
                timeout = milliseconds(*timeout, 0)
            )
        }
        BrokerNote::TimerTaskMoved { partitions, remaining, bucket, fetcher } => {
            let remaining = milliseconds(*remaining, 0);
            format!(
                "MOVES {request}, {remaining} ms left: {new_bucket}",
                request = request(partitions, fetcher),
                new_bucket = bucket_text(bucket)
            )
        }
        BrokerNote::TimerTaskCancelled { partitions, fetcher, .. } => {
            format!("completes {}, and CANCELS its timer task", request(partitions, fetcher))
        }
        BrokerNote::TimerTaskExpired { partitions, fetcher } => {
            format!("EXPIRES {}", request(partitions, fetcher))
        }
        _ => return None,
    })
}

fn bucket_text((wheel, index, expires_after): &(u32, u32, Micros)) -> String {
    let (tick_ms, expires_after) = (20_u64.pow(wheel - 1), milliseconds(*expires_after, 0));
    format!("wheel {wheel} (tick {tick_ms} ms), bucket {index}, due in {expires_after} ms")
}
