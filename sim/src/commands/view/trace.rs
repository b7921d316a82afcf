//! Converts a run to JSON, in the format of `docs/internals/trace.md`.
//!
//! All state is stored as lists of changes: `[event, new value]`. Events are numbered from the end of cluster startup.

use super::details::merged;
use super::model::{Causes, Head, ViewModel};
use super::story::StoryLine;
use crate::output::waits::{self, wait_json};
use kafka::ids::NodeId;
use serde_json::{Map, Value, json};
use simulator::base::facts::EventId;
use simulator::base::nodes::{NodeSlot, Process, Status};
use simulator::metrics::Value as Metric;
use simulator::simulation::World;
use simulator::story::json::time;
use simulator::story::timeline::{Agreed, Cell, Fate, Message, Replica, ReplicaRole, Series, is_own};

/// The version of the JSON trace format. The HTML page reports an error for a trace with a newer version.
pub const VERSION: u32 = 1;

/// The bit flags that describe a network message in the JSON trace of a run. A message can be idle (such as an empty
/// fetch), held back in the network, or lost.
const IDLE: u8 = 1;
const HELD: u8 = 2;
const LOST: u8 = 4;

/// Converts a run to a JSON trace.
pub fn trace(model: &ViewModel<'_>) -> Value {
    let first = model.moments.first.0;
    // The JSON trace stores the cause of an event as a distance: 1 means that the previous event was the cause. A cause
    // during cluster startup is stored as 0, because the trace omits startup.
    let distance = |(index, (_, cause)): (u64, &(_, EventId))| {
        cause.0.checked_sub(first).map_or(0, |cause| index - cause.min(index))
    };
    let mut trace = without_causes(model);
    trace["causes"] = (0..).zip(&model.moments.events).map(distance).collect();
    trace
}

/// Returns the trace without the cause of each event, which the playground does not read.
pub(crate) fn without_causes(model: &ViewModel<'_>) -> Value {
    let ViewModel { head, world, moments, story, end, causes, wait } = model;
    let first = moments.first.0;
    let mut before = moments.events[0].0;
    let mut times = Vec::with_capacity(moments.events.len());
    for (at, _) in &moments.events {
        times.push(at.since(before).0);
        before = *at;
    }
    let mut sent = first;
    let message = |message: &Message| {
        let Message { from, to, words, .. } = message;
        let since = message.sent.0 - std::mem::replace(&mut sent, message.sent.0);
        let took = |event: EventId| Some(event.0.saturating_sub(message.sent.0));
        let (took, lost) = match message.fate {
            Fate::Arrived(event) => (took(event), 0),
            Fate::Lost(event) => (took(event), LOST),
            Fate::UnderWay | Fate::Held => (None, 0),
        };
        let flags = lost + if message.is_idle { IDLE } else { 0 } + if message.was_held { HELD } else { 0 };
        match flags {
            0 => json!([since, from.0, to.0, words, took]),
            flags => json!([since, from.0, to.0, words, took, flags]),
        }
    };
    let mut metrics = Map::new();
    for ((node, name), series) in &moments.metrics {
        let of_node = metrics.entry(world.nodes.name(*node)).or_insert_with(|| Value::Object(Map::new()));
        of_node[*name] = model.changes(series, |value| number(*value));
    }
    let real = moments.details.real_members.owners.iter().map(|((node, _), series)| (node, series));
    let owners = moments
        .owners
        .iter()
        .chain(real)
        .filter(|(_, series)| series.0.iter().any(|(_, owns)| owns.is_some()));
    let owners = owners.map(|(node, series)| {
        let owns = model.optional(series, |owns| {
            let partitions: Vec<String> = owns.partitions.iter().map(ToString::to_string).collect();
            json!({ "group": *owns.group, "partitions": partitions })
        });
        json!({ "node": node.0, "owns": owns })
    });
    let nodes = world.nodes.slots.iter().zip(&moments.lives).map(|(slot, life)| node(model, slot, life));
    let mut trace = json!({
        "format": "trial-trace",
        "version": VERSION,
        "head": self::head(head, model),
        "first_event": first,
        "begins_us": moments.events[0].0.0,
        "nodes": nodes.collect::<Vec<_>>(),
        "controller": model.optional(&moments.controller, |(node, epoch)| json!([node.0, epoch.0])),
        "owners": owners.collect::<Vec<_>>(),
        "charts": simulator::simulation::metrics_report::charts_json(world),
        "faults": faults(model),
        "words": moments.messages.words,
        "why": causes.iter().map(|Causes { of, places }| json!({ "of": of, "story": places })).collect::<Vec<_>>(),
        "wait": wait.as_ref().map(|it| wait_json(it, &waits::in_words(&it.wait, &world.nodes))),
        "end": end,
    });
    // `json!` would copy these, and they are most of a trace.
    trace["times"] = times.into();
    trace["partitions"] = partitions(model).into();
    trace["metrics"] = metrics.into();
    trace["messages"] = moments.messages.all.iter().map(message).collect();
    trace["story"] = story.iter().map(|story_line| line(model, story_line)).collect();
    merged(trace, model.details())
}

fn head(head: &Head, model: &ViewModel<'_>) -> Value {
    json!({
        "trial": env!("CARGO_PKG_VERSION"),
        "file": head.file,
        "title": head.title,
        "about": head.about,
        "lesson": head.lesson,
        "era": head.era,
        "seed": head.seed,
        "set": head.set,
        "rules": head.rules.iter().map(|(name, value)| json!({ "name": name, "value": value })).collect::<Vec<_>>(),
        "hash": format!("{:016x}", model.world.hash()),
        "events": model.world.events(),
    })
}

/// Lists the faults that were injected during the run, for the JSON trace. In a replay of a real cluster's recording,
/// client exits are not listed as faults. Such a replay uses a new client for every operation, so clients exit
/// routinely.
fn faults(model: &ViewModel<'_>) -> Vec<Value> {
    let own = model.moments.done.iter().filter(|done| done.event > model.moments.first);
    let own = own.filter(|done| model.end.is_some() || !is_client(model.world, done.node));
    own.map(|done| {
        let to = (done.node != NodeId::ZOOKEEPER).then_some(done.node.0);
        json!({ "event": model.number(done.event), "what": done.what, "node": to, "mends": done.mends })
    })
    .collect()
}

fn is_client(world: &World, node: NodeId) -> bool {
    matches!(
        *world.nodes.slot(node).process,
        Process::Producer(_) | Process::Consumer(_) | Process::Operator(_) | Process::Admin(_)
    )
}

fn number(value: Metric) -> Value {
    serde_json::from_str(&value.to_string()).unwrap_or(Value::Null)
}

fn node(model: &ViewModel<'_>, slot: &NodeSlot, statuses: &Series<Status>) -> Value {
    let (kind, id) = match &*slot.process {
        Process::ZooKeeper(_) => ("zookeeper", None),
        Process::Broker(broker) => ("broker", Some(broker.id().0)),
        Process::Controller(server) => ("controller", Some(server.id().0)),
        Process::Producer(_) => ("producer", None),
        Process::Consumer(_) => ("consumer", None),
        Process::Operator(_) | Process::Admin(_) => ("operator", None),
        Process::Custom(_) => ("process", None),
    };
    let rack = match &*slot.process {
        Process::Broker(broker) => broker.rack(),
        _ => None,
    };
    let is = |status: &Status| match status {
        Status::Up => "up".into(),
        Status::Down => "down".into(),
        Status::Paused => "paused".into(),
    };
    json!({
        "name": *slot.name,
        "kind": kind,
        "id": id,
        "rack": rack,
        "release": slot.era.to_string(),
        "life": model.changes(statuses, is),
    })
}

/// Lists the scenario's partitions, without those of Kafka's internal topics.
fn partitions(model: &ViewModel<'_>) -> Vec<Value> {
    let places = |nodes: &[NodeId]| nodes.iter().map(|node| node.0).collect::<Vec<_>>();
    let agreed = |Agreed { leader, epoch, isr, assigned }: &Agreed| {
        json!({
            "leader": leader.map(|leader| leader.0),
            "epoch": epoch.0,
            "isr": places(isr),
            "assigned": places(assigned),
        })
    };
    let own = model.moments.agreed.iter().filter(|(of, _)| is_own(**of));
    let one = own.map(|(of, series)| {
        let replicas = model.moments.replicas.range((*of, NodeId(0))..=(*of, NodeId(u16::MAX)));
        let replicas = replicas
            .map(|((_, node), own)| merged(replica(model, *node, own), model.storage(*of, *node, &own.log)));
        Value::from_iter([
            ("name", of.to_string().into()),
            ("agreed", model.optional(series, agreed)),
            ("replicas", replicas.collect()),
            ("batches", model.batches(*of)),
        ])
    });
    one.collect()
}

fn replica(model: &ViewModel<'_>, node: NodeId, replica: &Replica) -> Value {
    let role = |role: ReplicaRole| match role {
        ReplicaRole::Leader => "leader",
        ReplicaRole::Follower => "follower",
        ReplicaRole::Neither => "neither",
        ReplicaRole::Down => "down",
        ReplicaRole::Unknown => "unknown",
    };
    let cell = |cell: &Cell| {
        let Cell { from, until, batch, name } = cell;
        let (base, last, epoch) = (batch.base_offset.0, batch.last_offset.0, batch.epoch.0);
        json!([model.number(*from), until.map(|event| model.number(event)), base, last, epoch, name])
    };
    json!({
        "node": node.0,
        "part": model.changes(&replica.part, |(is, epoch)| json!([role(*is), epoch.0])),
        "high_watermark": model.changes(&replica.high_watermark, |offset| offset.0.into()),
        "last_stable_offset": model.changes(&replica.last_stable_offset, |offset| json!(offset.map(|at| at.0))),
        "open_transactions": model.changes(&replica.open_transactions, |open| {
            open.iter().map(|(id, epoch, first)| json!([id, epoch, first.0])).collect()
        }),
        "start": model.changes(&replica.start, |offset| offset.0.into()),
        "log": replica.log.cells.iter().map(cell).collect::<Vec<_>>(),
    })
}

fn line(model: &ViewModel<'_>, story_line: &StoryLine) -> Value {
    let mut line = json!({
        "event": model.number(story_line.event),
        "time": time(story_line.at),
        "kind": story_line.kind,
        "text": story_line.text,
    });
    if let Some(node) = story_line.node {
        line["node"] = node.into();
        line["who"] = story_line.who.as_str().into();
    }
    if let Some((name, value)) = story_line.rule {
        line["rule"] = json!({ "name": name, "value": value });
    }
    // Add the event's structured data to its line in the JSON trace, under the key `fact`. Leave out the fields that
    // the line already has, such as `time` and `node`.
    if let Value::Object(facts) = &story_line.facts {
        let said = ["time", "node", "text", "rule", "event", "cause"];
        let mut facts = facts.clone();
        facts.retain(|name, _| !said.contains(&name.as_str()));
        line["fact"] = facts.into();
    }
    line
}
