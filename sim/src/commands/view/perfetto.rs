//! Renders a run for <https://ui.perfetto.dev>, in Chrome's JSON trace format.
//!
//! Each node is shown as a process with several tracks. One track has the node's status and main events, and one has
//! its messages. Each replica also has a track. Flow arrows connect each message to its arrival. Metrics are shown as
//! counters. Idle messages, such as empty fetches, are left out.

use super::model::ViewModel;
use super::story::Kind;
use kafka::ids::NodeId;
use kafka::time::Time;
use serde_json::{Value, json};
use simulator::base::facts::EventId;
use simulator::base::nodes::Status;
use simulator::story::timeline::{Fate, ReplicaRole, Series, is_own};

/// The Perfetto track for a node's status and main events. Tracks start at 1, because older versions of Perfetto merge
/// track 0 with another track.
const EVENTS: usize = 1;
/// The Perfetto track for a node's messages.
const MESSAGES: usize = 2;
/// In a Perfetto trace, each partition replica on a broker has its own track. This is the number of the first such
/// track.
const REPLICAS: usize = 3;

/// Converts a run to a Perfetto trace.
pub fn perfetto(model: &ViewModel<'_>) -> Value {
    let ViewModel { head, world, moments, story, .. } = model;
    let at = |event: EventId| moments.time(event).0;
    let end = world.now();
    let mut events = Vec::new();
    let mut track = |node: usize, track: usize, name: &str| {
        events.push(json!({ "ph": "M", "name": "thread_name", "pid": node + 1, "tid": track, "args": { "name": name } }));
    };
    let partitions: Vec<_> = moments.agreed.keys().filter(|of| is_own(**of)).collect();
    for node in 0..world.nodes.slots.len() {
        track(node, EVENTS, "events");
        track(node, MESSAGES, "messages");
        for (place, of) in partitions.iter().enumerate() {
            if moments.replicas.contains_key(&(**of, NodeId(node as u16))) {
                track(node, REPLICAS + place, &of.to_string());
            }
        }
    }
    for (node, slot) in world.nodes.slots.iter().enumerate() {
        events.push(
            json!({ "ph": "M", "name": "process_name", "pid": node + 1, "args": { "name": *slot.name } }),
        );
        for (from, until, status) in spans(&moments.lives[node], &at, end) {
            let name = match status {
                Status::Up => continue,
                Status::Down => "down",
                Status::Paused => "paused",
            };
            events.push(slice(node, EVENTS, name, from, until));
        }
    }
    for ((of, node), replica) in moments.replicas.iter().filter(|((of, _), _)| is_own(*of)) {
        let place = partitions.iter().position(|own| *own == of).unwrap_or_default();
        for (from, until, (role, leader_epoch)) in spans(&replica.part, &at, end) {
            let name = match role {
                ReplicaRole::Leader => format!("leader, epoch {leader_epoch}"),
                ReplicaRole::Follower => format!("follower, epoch {leader_epoch}"),
                ReplicaRole::Neither | ReplicaRole::Down | ReplicaRole::Unknown => continue,
            };
            events.push(slice(usize::from(node.0), REPLICAS + place, &name, from, until));
        }
    }
    for line in story {
        let (pid, scope) = match (line.node, line.kind) {
            (Some(node), _) => (node + 1, "t"),
            (None, Kind::Step | Kind::Violated) => (1, "g"),
            (None, _) => continue,
        };
        events.push(json!({
            "ph": "i", "name": line.text, "cat": line.kind, "pid": pid, "tid": EVENTS, "ts": line.at.0, "s": scope,
        }));
    }
    for (id, message) in moments.messages.all.iter().enumerate().filter(|(_, message)| !message.is_idle) {
        let name = &moments.messages.words[message.words];
        let (from, to) = (usize::from(message.from.0), usize::from(message.to.0));
        let sent = at(message.sent);
        events.push(slice(from, MESSAGES, name, sent, sent + 1));
        if let Fate::Arrived(event) = message.fate {
            let arrived = at(event);
            events.push(slice(to, MESSAGES, name, arrived, arrived + 1));
            let tie = |phase: &str, node: usize, ts: u64| json!({ "ph": phase, "bp": "e", "id": id, "name": "message", "cat": "message", "pid": node + 1, "tid": MESSAGES, "ts": ts });
            events.extend([tie("s", from, sent), tie("f", to, arrived)]);
        }
    }
    for ((node, name), series) in &moments.metrics {
        for (event, value) in &series.0 {
            let Some(thousandths) = value.0 else { continue };
            let value = json!({ "value": thousandths as f64 / 1000.0 });
            events
                .push(json!({ "ph": "C", "name": name, "pid": node.0 + 1, "ts": at(*event), "args": value }));
        }
    }
    json!({
        "otherData": { "written_by": "trial view", "title": head.title, "era": head.era, "seed": head.seed },
        "displayTimeUnit": "ms",
        "traceEvents": events,
    })
}

fn slice(node: usize, track: usize, name: &str, from: u64, until: u64) -> Value {
    json!({ "ph": "X", "name": name, "pid": node + 1, "tid": track, "ts": from, "dur": until.saturating_sub(from) })
}

/// Splits the history of a value into the periods between its changes. Each period is (start time, end time, value).
fn spans<T: Copy>(series: &Series<T>, at: &impl Fn(EventId) -> u64, end: Time) -> Vec<(u64, u64, T)> {
    let ends = series.0.iter().skip(1).map(|(event, _)| at(*event)).chain([end.0]);
    series.0.iter().zip(ends).map(|((event, is), until)| (at(*event), until, *is)).collect()
}
