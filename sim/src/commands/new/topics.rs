//! The topics of a new scenario: the user's own with renumbered brokers, or else the topic `orders`.

use super::brokers::{Brokers, USUAL};
use super::import::{Importer, Settings};
use super::notes::{Notes, joined};
use super::options::Options;
use super::sources::found::{Input, Placement, Topic};
use crate::formats::properties::Place;
use kafka::config::{ConfigKind, ThrottleSide, ThrottledReplicas};
use kafka::coordinator::is_internal;
use serde_json::{Map, Value, json};
use simulator::base::layout::counted;
use simulator::language::check::topics::topic_name;
use simulator::language::syntax::problem::Problem;

const DEFAULT_FACTOR: &str = "default.replication.factor";

/// Returns whether a topic belongs to Kafka or to a tool, by the convention that its name starts with `__`.
pub(super) fn is_reserved(name: &str) -> bool {
    name.starts_with("__")
}

/// Returns the `topics` of the scenario's cluster.
pub(super) fn all(
    options: &Options,
    input: &Input,
    brokers: &Brokers<'_>,
    importer: &mut Importer,
) -> Result<Map<String, Value>, Problem> {
    let mut all = Map::new();
    for (name, topic) in &input.topics {
        topic_name(name)
            .map_err(|problem| Problem { help: problem.help, ..topic.place.problem(problem.what) })?;
        if is_reserved(name) && !is_internal(name) {
            importer.notes.list(&topic.place, "these internal topics are left out", name);
        } else {
            all.insert(name.clone(), own(name, topic, brokers, importer)?);
        }
    }
    let first = input.topics.iter().find(|(name, _)| !is_reserved(name));
    match (first, &options.topics) {
        (None, Some(file)) => {
            return Err(Problem::new(format!("{} describes no topic of an application", file.display()))
                .help("describe at least one topic whose name does not start with `__`"));
        }
        (None, None) => drop(all.insert("orders".to_owned(), orders(options, brokers, importer))),
        (Some((_, topic)), _) if options.partitions.is_some() => {
            return Err(topic
                .place
                .problem("your files have topics, but --partitions is for the topic `orders`"));
        }
        (Some(_), _) => {}
    }
    Ok(all)
}

fn own(name: &str, topic: &Topic, brokers: &Brokers<'_>, importer: &mut Importer) -> Result<Value, Problem> {
    let mut settings = importer.simulated(&topic.settings, ConfigKind::Topic);
    importer.origins.insert(name.to_owned(), topic.place.clone());
    renumber_throttles(&mut settings, &topic.place, brokers, &mut importer.notes);
    let mut spec = json!(settings);
    match &topic.placement {
        Placement::Assigned(assignment) => {
            let new_id =
                |id: &i32| brokers.new_id(*id).expect("each broker with a replica is in the cluster");
            spec["assignment"] =
                assignment.iter().map(|ids| Value::from_iter(ids.iter().map(new_id))).collect();
        }
        Placement::Counted { partitions, replicas } => {
            let factor = replicas.or_else(|| brokers.shared.get(DEFAULT_FACTOR)?.parse().ok()).unwrap_or(1);
            if factor > brokers.all.len() as u64 {
                let brokers = counted(brokers.all.len() as u64, "broker", "brokers");
                let what =
                    format!("the topic `{name}` needs {factor} replicas, but the cluster has {brokers}");
                return Err(topic
                    .place
                    .problem(what)
                    .help("if you have more brokers, give their number with --brokers"));
            }
            spec["partitions"] =
                json!(partitions.or_else(|| brokers.shared.get("num.partitions")?.parse().ok()).unwrap_or(1));
            spec["replication-factor"] = json!(factor);
        }
    }
    Ok(spec)
}

/// Replaces the broker ids in a topic's lists of throttled replicas.
fn renumber_throttles(settings: &mut Settings, place: &Place, brokers: &Brokers<'_>, notes: &mut Notes) {
    for name in ThrottleSide::ALL.map(ThrottleSide::replicas_setting) {
        let Some(list) = settings.get_mut(name) else { continue };
        let Some(ThrottledReplicas::Listed(replicas)) = ThrottledReplicas::parse(list) else { continue };
        *list = String::new();
        let mut unknown = Vec::new();
        for (partition, broker) in replicas.iter() {
            match brokers.new_id(broker.0) {
                Some(id) => *list += &format!("{}{partition}:{id}", if list.is_empty() { "" } else { "," }),
                None => unknown.push(format!("{partition}:{}", broker.0)),
            }
        }
        if !unknown.is_empty() {
            notes.at(
                place,
                format!("{name} loses {}, because your files name no such broker", joined(unknown)),
            );
        }
    }
}

/// Returns the topic `orders`. If the user has given broker settings, those decide its durability.
fn orders(options: &Options, brokers: &Brokers<'_>, importer: &mut Importer) -> Value {
    let (count, has_settings) = (brokers.all.len(), !options.server_properties.is_empty());
    let mut topic = json!({ "partitions": options.partitions.unwrap_or(count as u64) });
    let replicas = |count: usize| counted(count as u64, "replica", "replicas");
    match brokers.shared.get(DEFAULT_FACTOR).and_then(|factor| factor.parse::<usize>().ok()) {
        Some(factor) if factor > count => {
            topic["replication-factor"] = json!(count);
            let note = format!(
                "{DEFAULT_FACTOR} is more than the number of brokers, so Kafka cannot create a topic with it. The topic \
                 orders is given {}; if you have more brokers, give their number with --brokers",
                replicas(count)
            );
            importer.notes.at(&importer.origins[DEFAULT_FACTOR], note);
        }
        Some(1..) => {
            importer.notes.add("the topic orders is an example; use --topics to describe your own topics")
        }
        Some(0) | None => {
            topic["replication-factor"] = json!(count.min(USUAL));
            if has_settings {
                let given = replicas(count.min(USUAL));
                importer.notes.add(format!(
                    "the topic orders is given {given}; use --topics to describe your own topics"
                ));
            }
        }
    }
    if !has_settings && count >= USUAL {
        topic["min.insync.replicas"] = json!(2);
    }
    topic
}
