//! The lines of the story about the threads and the hardware of a broker with hardware limits.

use super::Zoom;
use super::duration::{elapsed, latency};
use super::wording::{LineContext, Wording, listed, plain};
use crate::base::layout::{counted, milliseconds};
use kafka::note::{BrokerNote, RequestStage};
use kafka::time::Micros;

/// Returns the output line for an event about a broker's threads, queues or connections, or `None` for any other event.
pub(super) fn line(note: &BrokerNote, context: &LineContext<'_>) -> Option<Wording> {
    let name = |node: &kafka::ids::NodeId| context.nodes.name(*node);
    let text = match note {
        BrokerNote::HandlersBusy { on_cpu, on_disk, on_lock, queued, waited } => {
            let threads = [(on_disk, "disk"), (on_lock, "log lock"), (on_cpu, "CPU")];
            let threads = threads.iter().filter(|(count, _)| **count > 0);
            let threads: Vec<_> = threads.map(|(count, what)| format!("{what}: {count}")).collect();
            let (threads, waited) = (threads.join(", "), elapsed(*waited));
            format!("has NO IDLE handler thread ({threads}); {queued} queued, the oldest for {waited}")
        }
        BrokerNote::FollowerFetchQueued { follower, waited } => {
            let (follower, waited) = (name(follower), elapsed(*waited));
            format!(
                "has left a Fetch of {follower} in its request queue for {waited}: the follower SEEMS to lag"
            )
        }
        BrokerNote::RequestQueueFull { capacity } => {
            format!("has a FULL request queue ({capacity}): its network threads block")
        }
        BrokerNote::ColdRead { thread, client, took, connections } => {
            let (client, took) = (name(client), elapsed(*took));
            let connections = counted(*connections as u64, "connection", "connections");
            format!(
                "network thread {thread} ({connections}) was BLOCKED for {took} by a disk read for {client}"
            )
        }
        BrokerNote::Saturated { resource } => format!("has SATURATED its {resource}"),
        BrokerNote::WritersThrottled => {
            "has too much dirty data in its page cache: appends WAIT for the disk".into()
        }
        BrokerNote::BacklogFull { size } => {
            format!("has a FULL listen backlog ({size}): connection attempts are dropped and repeated")
        }
        BrokerNote::AcceptorWaits { setting } => format!("DELAYS new connections: it has reached {setting}"),
        BrokerNote::ConnectionClosed { client, setting } => {
            let line =
                listed(Zoom::Story, "closes its connection from ", name(client), format!(" ({setting})"));
            return Some(Wording { once: true, ..line });
        }
        BrokerNote::ClientHasGone { client, api } => {
            let before =
                format!("still handles {} requests from CLOSED connections of ", api.name_in(context.era()));
            let line = listed(Zoom::Story, before, name(client), "");
            return Some(Wording { once: true, ..line });
        }
        BrokerNote::LogsLoaded { segments, recovered_bytes, took } => {
            let (segments, took) = (counted(*segments, "log segment", "log segments"), elapsed(*took));
            match recovered_bytes {
                0 => format!("needs {took} to load {segments}"),
                bytes => format!("needs {took} to load {segments} and to recover {bytes} bytes"),
            }
        }
        BrokerNote::LogsClosed { took } => format!("needs {} to flush and close its logs", elapsed(*took)),
        BrokerNote::LoadingInterrupted => "has NOT FINISHED loading its logs".into(),
        BrokerNote::ClosingInterrupted => {
            "has NOT FINISHED closing its logs, so its shutdown is unclean".into()
        }
        BrokerNote::WaitsForDisk { thread, expected } => {
            format!("WAITS for its slow disk: {thread} is blocked for about {}", elapsed(*expected))
        }
        BrokerNote::ConnectionAccepted { client, thread, connections } => {
            let (client, connections) =
                (name(client), counted(*connections as u64, "connection", "connections"));
            format!(
                "the acceptor hands a connection of {client} to network thread {thread}, which has {connections}"
            )
        }
        BrokerNote::BytesMoved { bytes, from, to, how, took } => {
            let way = if from == to { format!("in the {to}") } else { format!("{from} → {to}") };
            let took = if *took == Micros::ZERO {
                String::new()
            } else {
                format!(" ({} ms)", milliseconds(*took, 2))
            };
            format!("{} {way}: {how}{took}", size(*bytes))
        }
        BrokerNote::PartitionsApplied { partitions, took } => {
            let partitions = counted(*partitions as u64, "partition", "partitions");
            format!("has needed {} to apply the changes of {partitions}", latency(*took))
        }
        BrokerNote::Footprint { replicas, open_files, memory_maps, heap } => {
            let replicas = counted(*replicas as u64, "replica", "replicas");
            let open_files = counted(*open_files as u64, "open file", "open files");
            format!("has {replicas}: {open_files}, {memory_maps} memory maps, about {} of heap", size(*heap))
        }
        BrokerNote::RequestStage { client, stage, thread } => request_stage(name(client), *stage, *thread),
        BrokerNote::RequestCompleted { total, parts } => {
            let names = ["request queue", "local", "remote", "response queue", "send"];
            let parts: Vec<_> = names
                .iter()
                .zip(parts)
                .map(|(name, part)| format!("{name} {}", milliseconds(*part, 2)))
                .collect();
            format!(
                "TotalTimeMs {total}: {stage_times}",
                total = milliseconds(*total, 2),
                stage_times = parts.join(", ")
            )
        }
        _ => return None,
    };
    Some(plain(Zoom::Story, text))
}

/// Formats a number of bytes in the largest unit of which it has at least one, rounded down.
fn size(bytes: u64) -> String {
    match bytes {
        ..1_000 => counted(bytes, "byte", "bytes"),
        1_000..1_000_000 => format!("{} kB", bytes / 1_000),
        _ => format!("{}.{} MB", bytes / 1_000_000, bytes / 100_000 % 10),
    }
}

fn request_stage(client: &str, stage: RequestStage, thread: usize) -> String {
    match stage {
        RequestStage::Reading => {
            format!("network thread {thread} reads a Produce request of {client}, and mutes the connection")
        }
        RequestStage::Queued => {
            format!("network thread {thread} puts the request of {client} into the request queue")
        }
        RequestStage::Handling => format!("handler thread {thread} takes the request of {client}"),
        RequestStage::Delayed => {
            format!("handler thread {thread} is free; the request of {client} is in the purgatory")
        }
        RequestStage::Responded => format!("queues the response to {client} for network thread {thread}"),
        _ => format!("network thread {thread} writes the response to {client}, then unmutes the connection"),
    }
}
