//! Converts the story to JSON: one object per entry, with both its structured values and its text.

use super::Zoom;
use super::entry::{Entry, Line, Voice};
use super::kept::Kept;
use crate::base::nodes::Nodes;
use kafka::note::value::Value;
use kafka::time::Time;
use serde_json::{Map, Value as Json, json};

/// Returns, as JSON and in order, the entries of the story that are visible at the level of detail `zoom`.
pub fn story(entries: &[Entry], nodes: &Nodes, zoom: Zoom) -> Vec<Json> {
    let shown = entries.iter().filter(|entry| !matches!(entry, Entry::Line(line) if line.zoom > zoom));
    shown.map(|entry| one(entry, nodes)).collect()
}

/// Converts a time to milliseconds, the unit in all printed output, keeping the fraction.
pub fn time(at: Time) -> f64 {
    at.0 as f64 / 1000.0
}

fn one(entry: &Entry, nodes: &Nodes) -> Json {
    match entry {
        Entry::Step { at, heading } => json!({ "time": time(*at), "kind": "Step", "text": heading }),
        Entry::Words { voice, text } => {
            let kind = match voice {
                Voice::Says => "Says",
                Voice::Asks => "Asks",
                Voice::Answers => "Answers",
            };
            json!({ "kind": kind, "text": text })
        }
        Entry::Line(line) => self::line(line, nodes),
        Entry::Table { partition, rows } => {
            let row = |[broker, role, epoch, log]: &[String; 4]| json!({ "broker": broker, "role": role, "epoch": epoch, "log": log });
            let rows: Vec<Json> = rows.iter().map(row).collect();
            json!({ "kind": "Table", "partition": partition.to_string(), "rows": rows })
        }
        Entry::Violated { at, property, report } => {
            let values = json!({ "property": property });
            json!({ "time": time(*at), "kind": "Violated", "values": values, "text": report.join("\n") })
        }
    }
}

/// Converts a line of the story, and the facts that it describes, to JSON.
pub fn line(line: &Line, nodes: &Nodes) -> Json {
    let mut object = json!({
        "time": time(line.at),
        "kind": line.facts.first().map(|fact| fact.kind),
        "node": *nodes.slot(line.node).name,
    });
    if let Some((first, others)) = line.facts.split_first() {
        let (partition, values) = about(first);
        object["partition"] = partition;
        object["values"] = values;
        if !others.is_empty() {
            let other = |fact: &Kept| {
                let (partition, values) = about(fact);
                json!({ "partition": partition, "values": values })
            };
            object["others"] = others.iter().map(other).collect();
        }
    }
    object["text"] = line.text().into();
    if let Some(decided) = line.decided {
        object["rule"] = json!({ "name": decided.rule, "value": decided.value });
    }
    object["event"] = line.event.0.into();
    object["cause"] = line.cause.0.into();
    object
}

/// Returns the partition and the field values of a fact as JSON.
fn about(fact: &Kept) -> (Json, Json) {
    let partition = fact.partition.map_or(Json::Null, |partition| partition.to_string().into());
    let mut values: Map<String, Json> = fact.fields.iter().map(field).collect();
    if !fact.records.is_empty() {
        values.insert("names".to_owned(), fact.records.iter().map(|name| Json::from(&**name)).collect());
    }
    (partition, values.into())
}

fn field((name, value): &(&'static str, Value)) -> (String, Json) {
    ((*name).to_owned(), plain(value))
}

fn plain(value: &Value) -> Json {
    match value {
        Value::Nothing => Json::Null,
        Value::Flag(flag) => (*flag).into(),
        Value::Number(number) => (*number).into(),
        Value::Text(text) => (**text).into(),
        Value::List(list) => list.iter().map(plain).collect(),
        Value::Fields(fields) => Json::Object(fields.iter().map(field).collect()),
    }
}
