//! Generates a scenario from four built-in ones: it merges their clusters, and interleaves the steps of two or three.
//!
//! The parts keep their own clients and record values, and share topics and brokers, so that the settings and faults of
//! one part meet the traffic of another. Each setting and step is added only if the file stays valid.

use crate::json_files;
use crate::support::random::Random;
use serde_json::{Map, Value, json};
use simulator::language::check::validate::ValidScenario;
use simulator::language::syntax::source::Source;
use simulator::runner::validation::validate;
use std::collections::{BTreeMap, VecDeque};
use trial::internal::parse::parse;

/// The steps that only describe or check the original scenario.
const REMARKS: [&str; 5] = ["say", "ask", "answer", "expect", "jstack"];

/// Returns the validated scenario, or `None` if Trial rejects the file.
pub fn validated(file: &Value) -> Option<ValidScenario> {
    parse(Source::of("splice.json", &file.to_string())).and_then(|parsed| validate(parsed, None, &[])).ok()
}

/// Applies `change` to a file, unless that makes the file invalid. Returns whether the change was applied.
fn change_if_valid(file: &mut Value, change: impl FnOnce(&mut Value)) -> bool {
    let mut changed = file.clone();
    change(&mut changed);
    let is_valid = changed == *file || validated(&changed).is_some();
    if is_valid {
        *file = changed;
    }
    is_valid
}

/// Inserts steps before the last one, which lets the cluster recover. Leaves out those that make the file invalid.
fn add_steps(file: &mut Value, steps: &[Value]) {
    let is_added = change_if_valid(file, |file| {
        let all = file["steps"].as_array_mut().expect("a file has steps");
        let last = all.pop().expect("the file has its last step");
        all.extend(steps.iter().cloned().chain([last]));
        for step in all {
            step["allow_no_effect"] = json!(true);
            // Many conditions never become true in another cluster, and the default limit of a minute wastes time.
            if let Some(Value::Object(wait)) = step.get_mut("run_until") {
                wait.entry("within").or_insert(json!("20s"));
            }
        }
    });
    if !is_added && steps.len() > 1 {
        let (first, second) = steps.split_at(steps.len() / 2);
        add_steps(file, first);
        add_steps(file, second);
    }
}

/// The built-in scenarios that violate nothing in at least one release.
pub struct Splicer {
    files: Vec<Value>,
    /// For each verb, the indexes of the files that use it.
    by_verb: Vec<Vec<usize>>,
    /// For each setting of a broker or topic, the indexes of the files that set it.
    by_setting: Vec<Vec<usize>>,
}

impl Splicer {
    pub fn of_built_in_scenarios() -> Splicer {
        let read = |path| {
            let text = std::fs::read_to_string(path).expect("the file can be read");
            serde_json::from_str::<Value>(&text).expect("scenarios are JSON")
        };
        let short = json_files::scenarios().into_iter().filter(|path| !json_files::is_long(path));
        let files: Vec<Value> =
            short.map(read).filter(|file| !releases_without_violation(file).is_empty()).collect();
        let (mut by_verb, mut by_setting) = (BTreeMap::<_, Vec<_>>::new(), BTreeMap::<_, Vec<_>>::new());
        for (index, file) in files.iter().enumerate() {
            for (verb, _) in steps_of(file).iter().flat_map(entries) {
                by_verb.entry(verb.clone()).or_default().push(index);
            }
            let of_topics = entries(&file["cluster"]["topics"]).flat_map(|(_, settings)| entries(settings));
            for (name, _) in entries(&file["cluster"]["settings"]).chain(of_topics) {
                by_setting.entry(name.clone()).or_default().push(index);
            }
        }
        let (by_verb, by_setting) = (by_verb.into_values().collect(), by_setting.into_values().collect());
        Splicer { files, by_verb, by_setting }
    }

    /// Draws a feature and then a scenario that has it, so that rare features are drawn as often as common ones.
    fn draw(&self, features: &[Vec<usize>], random: &mut Random) -> &Value {
        let feature = random.one_of(features);
        &self.files[*random.one_of(feature)]
    }

    /// Returns the valid scenario file with this number.
    pub fn splice(&self, number: u64) -> Value {
        let random = &mut Random::new(number);
        let (base, topic, mut file) = loop {
            let base = self.draw(&self.by_verb, random);
            let own_releases = releases_without_violation(base);
            let release = match random.below(4) {
                0 => *random.one_of(&own_releases),
                1 => "3.9",
                _ => "4.4",
            };
            let file = json!({
                "format": 3, "title": format!("Splice {number}"), "seed": number, "phases": "drawn",
                "allow_no_effect": true, "cluster": base["cluster"], "steps": [{ "run_for": "20s" }],
                "verdicts": { release: "holds" },
            });
            if let (Some(topic), Some(_)) = (first_topic(base), validated(&file)) {
                break (base, topic, file);
            }
        };
        let mut lists = vec![steps_of(base)];
        for (index, features) in [&self.by_verb, &self.by_setting, &self.by_setting].into_iter().enumerate() {
            let part = renamed(self.draw(features, random), index + 1, topic);
            add_cluster(&mut file, &part["cluster"]);
            if index == 0 || index == 1 && random.below(2) == 0 {
                lists.push(steps_of(&part));
            }
        }
        let mut steps = add_traffic(&mut file, topic, random);
        while !lists.is_empty() {
            let from = random.below(lists.len());
            let count = (1 + random.below(4)).min(lists[from].len());
            steps.extend(lists[from].drain(..count));
            lists.retain(|list| !list.is_empty());
        }
        steps.extend(restarts(&file, random));
        add_steps(&mut file, &steps);
        file
    }
}

/// Adds a producer and a consumer of `topic` to a file, and returns the steps that keep them busy during the parts.
fn add_traffic(file: &mut Value, topic: &str, random: &mut Random) -> Vec<Value> {
    let mut consumer =
        json!({ "group.id": "background", "subscribe": topic, "auto.offset.reset": "earliest" });
    if random.below(2) == 0 {
        consumer["isolation.level"] = json!("read_committed");
    }
    change_if_valid(file, |file| file["cluster"]["clients"]["consumer-90"] = consumer);
    change_if_valid(file, |file| file["cluster"]["clients"]["producer-90"] = json!({ "acks": "all" }));
    let every = *random.one_of(&["100ms", "300ms", "1s"]);
    vec![
        json!({ "records": { "by": "producer-90", "keys": { "count": 4 }, "tombstones": "10%" } }),
        json!({ "workload": { "by": "producer-90", "to": topic, "every": every, "count": 80 } }),
        json!({ "run_for": *random.one_of(&["1ms", "2s", "6s"]) }),
    ]
}

/// Returns the steps that end the faults of the parts and restart each broker. A restart shows what is on the disks.
fn restarts(file: &Value, random: &mut Random) -> Vec<Value> {
    let brokers: Vec<String> = match &file["cluster"]["brokers"] {
        Value::Array(names) => names.iter().filter_map(Value::as_str).map(str::to_owned).collect(),
        Value::Object(settings) => settings.keys().cloned().collect(),
        count => (0..count.as_u64().unwrap_or(0)).map(|id| format!("broker-{id}")).collect(),
    };
    let directories = file["cluster"]["settings"]["log.dirs"].as_str();
    let mut steps = vec![json!({ "release": "all" }), json!({ "run_for": "5s" })];
    for broker in brokers {
        steps.push(json!({ *random.one_of(&["kill", "kill", "shutdown", "shutdown", "power_off"]): broker }));
        steps.push(json!({ "run_until": { "not": { "alive": broker }, "within": "5s" } }));
        steps.push(json!({ "disk": { "at": broker, "fault": "repaired" } }));
        for directory in directories.into_iter().flat_map(|list| list.split(',')) {
            steps.push(json!({ "log_dir": { "at": broker, "dir": directory, "fault": "repaired" } }));
        }
        steps.extend([json!({ "restart": broker }), json!({ "run_for": *random.one_of(&["1s", "15s"]) })]);
    }
    steps
}

fn first_topic(file: &Value) -> Option<&str> {
    entries(&file["cluster"]["topics"]).map(|(name, _)| name.as_str()).find(|name| !name.starts_with("__"))
}

fn entries(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flatten()
}

fn releases_without_violation(file: &Value) -> Vec<&str> {
    let harmless = entries(&file["verdicts"]).filter(|(_, verdict)| verdict.get("violates").is_none());
    harmless.map(|(release, _)| release.as_str()).collect()
}

fn steps_of(file: &Value) -> VecDeque<Value> {
    let steps = file["steps"].as_array().expect("a file has steps");
    let actions = steps.iter().filter(|step| REMARKS.iter().all(|verb| step.get(verb).is_none()));
    let is_verb = |(key, _): &(&String, &Value)| *key != "allow_no_effect";
    actions
        .map(|step| {
            entries(step).filter(is_verb).map(|(verb, argument)| (verb.clone(), argument.clone())).collect()
        })
        .collect()
}

/// Returns a scenario whose clients and record values have names that only part number `index` uses, and whose first
/// topic is `shared_topic`.
fn renamed(file: &Value, index: usize, shared_topic: &str) -> Value {
    let mut file = file.clone();
    let mut names = BTreeMap::new();
    for (client, _) in entries(&file["cluster"]["clients"]) {
        names.insert(client.clone(), format!("{client}{index}"));
    }
    names.extend(first_topic(&file).map(|own_topic| (own_topic.to_owned(), shared_topic.to_owned())));
    let default_client = |kind: &str| names.keys().find(|name| name.starts_with(kind)).cloned();
    let (producer, consumer) = (default_client("producer"), default_client("consumer"));
    for step in file["steps"].as_array_mut().expect("a file has steps") {
        for (verb, client) in [("produce", &producer), ("workload", &producer), ("consume", &consumer)] {
            let Some(Value::Object(argument)) = step.get_mut(verb) else { continue };
            if let Some(client) = client.as_ref().filter(|_| !argument.contains_key("acks")) {
                argument.entry("by").or_insert_with(|| json!(client));
            }
            let values = argument.get("values").and_then(Value::as_array).into_iter().flatten();
            for value in values.chain(argument.get("value")).filter_map(Value::as_str) {
                names.insert(value.to_owned(), format!("{value}.{index}"));
            }
        }
    }
    with_names(&file, &names)
}

/// Replaces the words in all strings and keys. A partition, such as `orders-0`, follows its topic.
fn with_names(value: &Value, names: &BTreeMap<String, String>) -> Value {
    let rename_word = |word: &str| {
        let of_topic = || {
            let (topic, number) =
                word.rsplit_once('-').filter(|(_, number)| number.parse::<u32>().is_ok())?;
            Some(format!("{}-{number}", names.get(topic)?))
        };
        names.get(word).cloned().or_else(of_topic).unwrap_or_else(|| word.to_owned())
    };
    let rename = |text: &str| text.split(' ').map(rename_word).collect::<Vec<_>>().join(" ");
    match value {
        Value::String(text) => Value::String(rename(text)),
        Value::Array(items) => items.iter().map(|item| with_names(item, names)).collect(),
        Value::Object(object) => {
            let renamed = object.iter().map(|(key, value)| (rename(key), with_names(value, names)));
            Value::Object(renamed.collect::<Map<_, _>>())
        }
        other => other.clone(),
    }
}

/// Adds the brokers, settings, topics and clients of another cluster to a file.
fn add_cluster(file: &mut Value, cluster: &Value) {
    if cluster["brokers"].as_u64() > file["cluster"]["brokers"].as_u64()
        && file["cluster"]["brokers"].is_u64()
    {
        change_if_valid(file, |file| file["cluster"]["brokers"] = cluster["brokers"].clone());
    }
    for key in ["controller", "controllers", "initial_controllers", "features", "eras", "disks"] {
        if let (None, Some(value)) = (file["cluster"].get(key), cluster.get(key)) {
            change_if_valid(file, |file| file["cluster"][key] = value.clone());
        }
    }
    for (name, value) in entries(&cluster["settings"]) {
        change_if_valid(file, |file| file["cluster"]["settings"][name] = value.clone());
    }
    for (topic, settings) in entries(&cluster["topics"]) {
        for (name, value) in entries(settings) {
            if file["cluster"]["topics"][topic].get(name).is_none() {
                change_if_valid(file, |file| file["cluster"]["topics"][topic][name] = value.clone());
            }
        }
    }
    for (client, settings) in entries(&cluster["clients"]) {
        let mut settings = settings.clone();
        if client.contains("consumer") {
            for (name, value) in entries(&cluster["consumers"]) {
                settings.as_object_mut().expect("a client has settings").entry(name).or_insert(value.clone());
            }
        }
        change_if_valid(file, |file| file["cluster"]["clients"][client] = settings);
    }
}
