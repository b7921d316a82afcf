//! The help for scenario files that is printed in the terminal: steps such as `kill`, conditions, and settings with
//! their defaults.
//!
//! The text is generated. Steps and their arguments come from the schema, examples from the built-in scenarios, and
//! settings and defaults from Kafka's configuration definitions.

use crate::input::suggestions;
use kafka::collections::{Collect, SortedMap};
use kafka::config::{ConfigKind, DefaultValue, Definition, HARMLESS, REFUSED, SettingGroup, is_modelled};
use serde_json::{Map, Value, json};
use simulator::base::layout::{PAGE, table, wrapped};
use simulator::language::builtin;
use simulator::language::check::eras::with_zookeeper;
use simulator::language::grammar::file::strict_schema;
use simulator::language::grammar::write::inline;
use simulator::language::syntax::ordered::Ordered;
use simulator::language::syntax::problem::near;
use simulator::language::syntax::slips;

/// The maximum length of an example in the help for scenario files. Longer examples are omitted.
const LONGEST_EXAMPLE: usize = 100;

const STEPS: &str = "Steps: each step of a scenario is one name and its argument, as in { \"kill\": \"broker-1\" }. \
     Simulated time passes in `run_for` and `run_until` steps. Refer to a node by its name (`broker-1`, \
     `producer-1`, `consumer-1`, `zookeeper`) or by its current role (`controller`, `leader of orders-0`, \
     `follower of orders-0`, `other follower of orders-0`). Write a duration as `500ms`, `10s` or `2m`. By \
     default, a step that has no effect fails the run. To allow such a step, add \
     `\"allow_no_effect\": true` next to its name. To expect that Kafka \
     refuses an admin step, add `\"refused\": \"ERROR_NAME\"` there.";
const CONDITIONS: &str = "Conditions: a `run_until` step waits for a condition, an `expect` step checks it, and a \
     `when` step runs other steps once it holds. A field that is omitted from a condition matches any value.";
const SETTINGS: &str = "Settings, by their Kafka names. `trial run FILE --set NAME=VALUE` overrides a setting without \
     editing the file. Each Kafka setting is in one of three classes. A modelled setting is listed with its \
     default. A harmless one is accepted, and does not change the outcome. Any other is refused, unless it has \
     Kafka's default or a value with the same effect.";

/// Help texts for the options of scenario steps that wait for a condition, such as the timeout `within`. The JSON
/// Schema does not describe these options. Each tuple has the step's action (such as `run_until`), the option's key and
/// the help text.
const CONDITION_OPTIONS: [(&str, &str, &str); 4] = [
    (
        "run_until",
        "within",
        "The maximum time to wait. If the condition does not hold by then, the run fails.",
    ),
    ("when", "do", "The steps to execute once the condition holds."),
    (
        "when",
        "within",
        "The maximum time to wait for the condition. If the condition does not hold by then, the \
             steps in `do` never run.",
    ),
    ("when", "after", "How long to wait after the condition holds, before the steps in `do` run."),
];

/// Help texts for the keys of scenario files that have no description in the JSON Schema.
const UNDESCRIBED_KEYS: [(&str, &str); 2] = [
    (
        "partitions",
        "The number of partitions. Their replicas are placed as Kafka places them. Default: `num.partitions`.",
    ),
    (
        "replication-factor",
        "The number of replicas of each partition. Default: `default.replication.factor`.",
    ),
];

/// Help entries for the keys that define a topic in a scenario file but are not Kafka topic settings. Each entry gives
/// the key and its default.
const OF_TOPICS: [(&str, &str); 3] = [
    ("partitions", "1"),
    ("replication-factor", "1"),
    (
        "assignment",
        "the broker ids of each partition's replicas, preferred leader first: [[0, 1, 2]]. Default: \
             Kafka's own replica placement",
    ),
];

/// Help entries for the scenario file keys that configure the simulated application which calls a consumer. Each entry
/// gives the key, its meaning and its default.
const OF_APPLICATIONS: [(&str, &str); 9] = [
    (
        "assign",
        "the partitions that a consumer without a group is assigned when the run starts. Default: none",
    ),
    (
        "from",
        "where the consumer starts reading: earliest, latest or an offset. Default: auto.offset.reset applies",
    ),
    ("subscribe", "the topics that a consumer with a group.id subscribes to. Default: none"),
    ("assignor", "a custom partition assignor. Default: none (partition.assignment.strategy applies)"),
    ("processing", "the time that the application takes to process each record. Default: 0"),
    (
        "commits",
        "when the application itself commits offsets: before-work, after-work or after-work-async. \
             Default: never (enable.auto.commit applies)",
    ),
    ("threads", "the number of worker threads. Default: 0 (the polling thread processes the records)"),
    ("pauses", "whether a partition is paused while worker threads process its records. Default: false"),
    ("once_per_key", "whether the application deduplicates records by key. Default: false"),
];

/// One entry in the help for scenario files: a name, its description, its keys and an example.
#[derive(Clone, Debug)]
struct Entry {
    name: String,
    about: String,
    parts: Vec<(String, String)>,
    example: Option<String>,
}

/// The two kinds of keyword that have a list of their own in the help.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Scope {
    Step,
    Condition,
}

impl Scope {
    /// Returns the name of the JSON Schema's definition that lists these keywords.
    fn definition(self) -> &'static str {
        match self {
            Scope::Step => "Step",
            Scope::Condition => "Condition",
        }
    }
}

/// A map from each action (such as `kill`) or condition of scenario files to its shortest example. The map key is a
/// pair: the kind of keyword ([`Scope`]), and the keyword's name in the help text.
type Examples = SortedMap<(Scope, String), String>;

/// A section of the help for scenario files: its heading and its entries.
struct Part {
    head: String,
    entries: Vec<Entry>,
}

/// Returns the help text for the scenario actions (such as `kill`) and conditions whose names contain `wanted`, or
/// `None` if none matches.
pub fn verbs(wanted: &str) -> Option<String> {
    text(forms(&[(STEPS, Scope::Step), (CONDITIONS, Scope::Condition)]), wanted)
}

/// Returns the help text for the scenario conditions whose names contain `wanted`, or `None` if none matches.
pub fn conditions(wanted: &str) -> Option<String> {
    text(forms(&[(CONDITIONS, Scope::Condition)]), wanted)
}

/// Builds the help sections that list the keywords of scenario files, using the JSON Schema. `kinds` has one pair for
/// each section: the heading, and the kind of keyword to list ([`Scope`]), such as step actions or conditions.
fn forms(kinds: &[(&str, Scope)]) -> Vec<Part> {
    let schema = strict_schema();
    let examples = examples();
    let part = |(head, scope): &(&str, Scope)| {
        let forms = schema["$defs"][scope.definition()]["oneOf"].as_array().into_iter().flatten();
        let entries = forms.map(|form| entry(&schema, *scope, form, &examples)).collect();
        Part { head: (*head).to_owned(), entries }
    };
    kinds.iter().map(part).collect()
}

/// Returns the help text for the settings whose names contain `wanted`, or `None` if none matches.
pub fn settings(wanted: &str) -> Option<String> {
    let mut parts = setting_parts();
    parts.extend(HARMLESS.iter().map(|group| group_part("Harmless", group)));
    parts.extend(REFUSED.iter().map(|group| group_part("Refused", group)));
    text(parts, wanted)
}

/// Returns the help for every step, condition, setting and key of a scenario file that is called `word`. If there is
/// none, returns the help for those that have `word` as a part of their name, as `linger.ms` has `linger`.
pub fn of_word(word: &str) -> Option<String> {
    let parts = all_parts();
    let word = in_words(word);
    let is_called = |entry: &Entry| in_words(&entry.name) == word;
    let has_word = |entry: &Entry| in_words(&entry.name).contains(&word);
    let Some(mut text) = selected(&parts, is_called) else { return selected(&parts, has_word) };
    let others = parts.iter().flat_map(|part| &part.entries).filter(|it| has_word(it) && !is_called(it));
    let others = Vec::from_iter(others.map(|entry| entry.name.as_str()).collect_set());
    if !others.is_empty() {
        text += &format!("\n{}\n", wrapped(&format!("See also: {}", others.join(", ")), PAGE).join("\n"));
    }
    Some(text)
}

/// Returns the names of all steps, conditions, settings and keys that the help describes.
pub fn names() -> Vec<String> {
    all_parts().into_iter().flat_map(|part| part.entries).map(|entry| entry.name).collect()
}

/// Returns the names among `known` that a user may have meant by `word`, such as `kill` for `crash`.
pub fn meant_by<'a>(word: &str, known: &[&'a str]) -> Vec<&'a str> {
    let mut meant = suggestions::by_other_name(word, known);
    if meant.is_empty() {
        meant.extend(near(word, known.iter().copied()));
    }
    meant.dedup();
    meant
}

/// Returns a name in lower case with a space around each of its words, so that only whole words match.
fn in_words(name: &str) -> String {
    format!(" {} ", slips::snake_case(name).replace(['.', '_'], " "))
}

/// Returns all sections, with short headings for steps and conditions.
fn all_parts() -> Vec<Part> {
    let mut parts = forms(&[
        ("Steps (`trial help steps` lists all):", Scope::Step),
        (
            "Conditions, for `run_until`, `expect` and `when` (`trial help conditions` lists all):",
            Scope::Condition,
        ),
    ]);
    parts.extend(setting_parts());
    let schema = strict_schema();
    for (head, object) in
        [("Keys of a scenario file:", &schema), ("Keys of `cluster`:", &schema["$defs"]["Cluster"])]
    {
        let entries = parts_of(&schema, object).iter().map(|(name, about)| plain(name, about)).collect();
        parts.push(Part { head: head.to_owned(), entries });
    }
    parts
}

/// Returns an entry that has only a name and a description.
fn plain(name: &str, about: &str) -> Entry {
    Entry { name: name.to_owned(), about: about.to_owned(), parts: Vec::new(), example: None }
}

/// Builds the help sections that list the simulated settings.
fn setting_parts() -> Vec<Part> {
    let schema = strict_schema();
    let of_kafka = |kind: ConfigKind| {
        let all = Definition::all(kind).iter().filter(move |known| is_modelled(kind, known.name));
        all.map(|known| plain(known.name, &default_of(known)))
    };
    let ours = |all: &[(&str, &str)]| all.iter().map(|(name, about)| plain(name, about)).collect::<Vec<_>>();
    let keys_of = |kind: &str| {
        let parts = parts_of(&schema, &schema["$defs"][kind]);
        parts.into_iter().map(|(name, about)| plain(&name, &about)).collect::<Vec<_>>()
    };
    let newest = with_zookeeper().next_back().expect("at least one supported release has ZooKeeper");
    let part = |head: &str, entries: Vec<Entry>| Part { head: head.to_owned(), entries };
    vec![
        part(SETTINGS, Vec::new()),
        part(
            &format!("Topics (`topics`), with the default values of release {newest}:"),
            ours(&OF_TOPICS).into_iter().chain(of_kafka(ConfigKind::Topic)).collect(),
        ),
        part(
            "Producers (for example, `producer-1` in `clients`), with the default values:",
            of_kafka(ConfigKind::Producer).collect(),
        ),
        part(
            "Consumers (for one consumer: `consumer-1` in `clients`; for all consumers: `consumers`), with the default values:",
            of_kafka(ConfigKind::Consumer).collect(),
        ),
        part(
            "The application that calls the consumer (put these keys in the same object as the consumer's settings):",
            ours(&OF_APPLICATIONS),
        ),
        part(
            "Brokers (for all brokers: `settings`; for one broker: `brokers`), with the default values:",
            of_kafka(ConfigKind::Broker).collect(),
        ),
        part("The network (`network`):", keys_of("Network")),
        part("Disks (`disks`):", keys_of("Disks")),
        part("The machines of brokers (`machines`):", keys_of("Machines")),
        part(
            "Exceptions and varying processing times of group members (`application`):",
            keys_of("Application"),
        ),
    ]
}

/// Builds the help section that lists settings which are harmless or refused for one reason.
fn group_part(class: &str, group: &SettingGroup) -> Part {
    let entry = |name: &&str| {
        if name.ends_with('.') {
            return plain(&format!("{name}*"), "unless it is listed above");
        }
        let kinds = ConfigKind::ALL.into_iter();
        let kinds = kinds.filter(|kind| Definition::find(*kind, name).is_some() && group.has(*kind, name));
        plain(name, &Vec::from_iter(kinds.map(ConfigKind::name)).join(", "))
    };
    Part {
        head: format!("{class}, because {}:", group.reason),
        entries: group.names.iter().map(entry).collect(),
    }
}

/// Builds the help entry for one scenario action (such as `kill`) or condition from the JSON Schema.
fn entry(schema: &Value, scope: Scope, form: &Value, examples: &Examples) -> Entry {
    let name = form["required"][0]
        .as_str()
        .expect("the schema of a step or condition lists its name under `required`")
        .to_owned();
    let mut parts = parts_of(schema, &form["properties"][&name]);
    let beside = CONDITION_OPTIONS.iter().filter(|(of, ..)| *of == name);
    parts.extend(beside.map(|(_, key, about)| ((*key).to_owned(), (*about).to_owned())));
    let example = examples.get(&(scope, name.clone())).cloned();
    Entry { about: about(form), name, parts, example }
}

fn about(value: &Value) -> String {
    value["description"].as_str().unwrap_or_default().replace('\n', " ")
}

/// If `value` is a JSON Schema reference (`$ref`), returns the definition in `schema` that it points to. Otherwise
/// returns `value` unchanged.
fn resolve_ref<'a>(schema: &'a Value, value: &'a Value) -> &'a Value {
    let name = value["$ref"].as_str().and_then(|path| path.strip_prefix("#/$defs/"));
    name.map_or(value, |name| &schema["$defs"][name])
}

/// Returns the keys that the JSON Schema definition `value` allows in an object, each with its description. If the
/// definition has alternatives (`anyOf`), uses the first one that has keys.
fn parts_of(schema: &Value, value: &Value) -> Vec<(String, String)> {
    let value = resolve_ref(schema, value);
    if let Some(keys) = value["properties"].as_object() {
        let said = |key: &str, value: &Value| match about(value) {
            none if none.is_empty() => UNDESCRIBED_KEYS
                .iter()
                .find(|(known, _)| *known == key)
                .map_or("", |(_, about)| about)
                .to_owned(),
            about => about + &allowed_values(schema, value),
        };
        return keys.iter().map(|(key, value)| (key.clone(), said(key, value))).collect();
    }
    let forms = value["anyOf"].as_array().into_iter().flatten();
    forms.map(|form| parts_of(schema, form)).find(|parts| !parts.is_empty()).unwrap_or_default()
}

/// Returns a sentence that lists the allowed values of an enumeration in the JSON Schema of scenario files. Returns an
/// empty string if `value` is not an enumeration.
fn allowed_values(schema: &Value, value: &Value) -> String {
    let forms = resolve_ref(schema, value)["oneOf"].as_array().into_iter().flatten();
    let has_objects = forms.clone().any(|form| form["type"] == "object");
    let words: Vec<&str> = forms.filter_map(|form| form["const"].as_str()).collect();
    let allowed_values = words.join(", ");
    let or_object = if has_objects { "an object, or " } else { "" };
    if words.is_empty() {
        String::new()
    } else {
        format!(" The value is {or_object}one of: {allowed_values}.")
    }
}

/// Describes a setting's default, and its defaults in earlier releases.
fn default_of(known: &Definition) -> String {
    let written = |value: DefaultValue| match value {
        DefaultValue::Value("") | DefaultValue::Null => "none".to_owned(),
        DefaultValue::Value(value) => value
            .replace(['[', ']', '\''], "")
            .replace(',', ", ")
            .replace("org.apache.kafka.coordinator.group.assignor.", "")
            .replace("org.apache.kafka.clients.producer.internals.", ""),
        DefaultValue::Required => "required".to_owned(),
    };
    let mut runs: Vec<(String, String)> = Vec::new();
    for release in with_zookeeper().rev() {
        let value = known.default_in(release).map_or("not available".to_owned(), written);
        if runs.last().is_none_or(|(last, _)| *last != value) {
            runs.push((value, release.line()));
        }
    }
    let (newest, earlier) = runs.split_first().expect("there is at least one supported release");
    let earlier = earlier.iter().map(|(value, release)| format!("default up to Kafka {release}: {value}"));
    std::iter::once(newest.0.clone()).chain(earlier).collect::<Vec<String>>().join("; ")
}

/// For every action (such as `kill`) and condition of the scenario file format, returns its shortest example in the
/// built-in scenarios.
fn examples() -> Examples {
    let mut found = SortedMap::new();
    for (_, text) in builtin::scenarios() {
        let value: Value = serde_json::from_str(text).expect("scenarios are JSON");
        steps(&value["steps"], &mut found);
    }
    found
}

fn steps(all: &Value, found: &mut Examples) {
    for step in all.as_array().into_iter().flatten().filter_map(Value::as_object) {
        for (verb, argument) in
            step.iter().filter(|(verb, _)| !["allow_no_effect", "refused"].contains(&verb.as_str()))
        {
            keep(Scope::Step, verb, argument, found);
            if matches!(verb.as_str(), "run_until" | "expect" | "when") {
                conditions_in(argument, found);
            }
            steps(&argument["do"], found);
        }
    }
}

fn conditions_in(value: &Value, found: &mut Examples) {
    let own = value.as_object();
    let all = value.as_array().into_iter().flatten();
    all.for_each(|one| conditions_in(one, found));
    let beside = |name: &str| CONDITION_OPTIONS.iter().any(|(_, key, _)| *key == name);
    for (name, argument) in own.into_iter().flatten().filter(|(name, _)| !beside(name)) {
        keep(Scope::Condition, name, argument, found);
        match name.as_str() {
            "all" | "any" | "not" => conditions_in(argument, found),
            "in_era" => argument
                .as_object()
                .into_iter()
                .flat_map(Map::values)
                .for_each(|one| conditions_in(one, found)),
            _ => {}
        }
    }
}

fn keep(scope: Scope, name: &str, argument: &Value, found: &mut Examples) {
    let line = inline(&Ordered::of(&json!({ name: argument })));
    let known = found.entry((scope, name.to_owned())).or_insert_with(|| line.clone());
    if line.len() < known.len() {
        *known = line;
    }
}

/// Formats the given sections of the help for scenario files. Includes only the entries whose names contain `wanted`,
/// with their headings. Returns `None` if no entry matches.
fn text(mut parts: Vec<Part>, wanted: &str) -> Option<String> {
    // A section without entries is an introduction, which only the full list has.
    let introduction = parts.extract_if(.., |part| part.entries.is_empty()).filter(|_| wanted.is_empty());
    let introduction: String =
        introduction.map(|part| wrapped(&part.head, PAGE).join("\n") + "\n\n").collect();
    let text = selected(&parts, |entry| entry.name.contains(wanted))?;
    Some(introduction + &text)
}

/// Formats the entries for which `is_wanted` holds, under their headings. Returns `None` if there is none.
fn selected(parts: &[Part], is_wanted: impl Fn(&Entry) -> bool) -> Option<String> {
    let mut text = String::new();
    for part in parts {
        let mut rows = Vec::new();
        for entry in part.entries.iter().filter(|entry| is_wanted(entry)) {
            rows.push(vec![format!("  {}", entry.name), entry.about.clone()]);
            rows.extend(entry.parts.iter().map(|(key, about)| vec![format!("    {key}"), about.clone()]));
            let example = entry.example.iter().filter(|example| example.len() <= LONGEST_EXAMPLE);
            rows.extend(example.map(|example| vec![String::new(), example.clone()]));
        }
        if !rows.is_empty() {
            wrapped(&part.head, PAGE).iter().for_each(|line| text += &format!("{line}\n"));
            text += &format!("{}\n", table(&rows, &[1]));
        }
    }
    (!text.is_empty()).then(|| text.trim_end().to_owned() + "\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_verb_condition_and_setting_is_explained() {
        let all = verbs("").expect("there are verbs");
        for part in
            ["  power_off ", "    survives ", "  acked ", "{ \"kill\": \"", "  run_until ", "    within "]
        {
            assert!(all.contains(part), "{part}: {all}");
        }
        let one = verbs("skew_clock").expect("it is a verb");
        assert!(
            one.contains("parts_per_million") && !one.contains("power_off") && !one.contains("Conditions"),
            "{one}"
        );
        assert!(verbs("no_such_verb").is_none());
        let all = conditions("").expect("there are conditions");
        assert!(all.contains("  acked ") && !all.contains("  power_off "), "{all}");
        assert!(conditions("power_off").is_none());
        let all = settings("").expect("there are settings");
        for part in [
            "  min.insync.replicas ",
            "  acks ",
            "all; default up to Kafka 2.8: 1",
            "  latency ",
            "  replication-factor ",
        ] {
            assert!(all.contains(part), "{part}: {all}");
        }
        assert!(settings("group.instance").is_some_and(|text| !text.contains("Topics")));
        let wide = verbs("")
            .into_iter()
            .chain(settings(""))
            .find(|text| text.lines().any(|line| line.chars().count() > PAGE));
        assert_eq!(wide, None);
    }

    #[test]
    fn applications_have_what_the_schema_says() {
        let schema = strict_schema();
        let keys = schema["$defs"]["Client"]["properties"].as_object().expect("it has keys").keys();
        assert_eq!(keys.collect::<Vec<_>>(), OF_APPLICATIONS.map(|(name, _)| name));
    }
}
