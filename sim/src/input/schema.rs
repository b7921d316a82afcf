//! The JSON Schema of scenario files, as editors get it: with the alternative spellings, and with Kafka's settings.

use super::spelling::widen;
use kafka::config::{ConfigKind, DefaultValue, Definition, HARMLESS, REFUSED};
use schemars::transform::transform_subschemas;
use schemars::{Schema, json_schema};
use serde_json::{Map, Value, json};
use simulator::language::check::eras::can_run;
use simulator::language::grammar::file::strict_schema;

/// The parts of the schema whose keys are Kafka's settings, each with the kinds of its settings. Controllers and
/// brokers have the same ones.
const SETTINGS: [(&str, &[ConfigKind]); 11] = [
    ("/$defs/Cluster/properties/settings", &[ConfigKind::Broker]),
    ("/$defs/Cluster/properties/consumers", &[ConfigKind::Consumer]),
    ("/$defs/Brokers/anyOf/2/additionalProperties", &[ConfigKind::Broker]),
    ("/$defs/ControllerSettings", &[ConfigKind::Broker]),
    ("/$defs/Topic", &[ConfigKind::Topic]),
    ("/$defs/CreateTopic", &[ConfigKind::Topic]),
    ("/$defs/SetTopic/properties/settings", &[ConfigKind::Topic]),
    ("/$defs/SetBroker/properties/settings", &[ConfigKind::Broker]),
    ("/$defs/AddBroker/properties/settings", &[ConfigKind::Broker]),
    ("/$defs/RestartWith/properties/settings", OF_PROCESSES),
    ("/$defs/RollingRestart/properties/settings", OF_PROCESSES),
];

const OF_PROCESSES: &[ConfigKind] = &[ConfigKind::Broker, ConfigKind::Producer, ConfigKind::Consumer];

/// Returns the JSON Schema of scenario files.
pub fn schema() -> String {
    let mut schema = Schema::try_from(strict_schema()).expect("the schema is a JSON object");
    refer_to_boolean(&mut schema);
    schema.ensure_object()["$defs"]["Boolean"] = json!({ "type": "boolean" });
    widen(&mut schema);
    // Scenario files may contain comments and trailing commas. These two schema keywords tell the JSON editor of Visual
    // Studio Code to accept them.
    for keyword in ["allowComments", "allowTrailingCommas"] {
        schema.insert(keyword.to_owned(), true.into());
    }
    let mut schema = schema.to_value();
    add_settings(&mut schema);
    serde_json::to_string_pretty(&schema).expect("a schema is JSON") + "\n"
}

/// Makes all booleans share one definition. Every step has one, and their alternative spellings are long.
fn refer_to_boolean(schema: &mut Schema) {
    transform_subschemas(&mut refer_to_boolean, schema);
    if schema.get("type").is_some_and(|kind| kind == "boolean") {
        schema.remove("type");
        schema.insert("$ref".to_owned(), "#/$defs/Boolean".into());
    }
}

fn definition_name(kind: ConfigKind) -> String {
    format!("{kind:?}Settings")
}

fn references(kinds: &[ConfigKind]) -> Value {
    kinds.iter().map(|kind| json!({ "$ref": format!("#/$defs/{}", definition_name(*kind)) })).collect()
}

/// Lists Kafka's settings wherever a file has them, so that an editor can complete their names. The lists reject
/// nothing, because the valid names and values depend on the release.
fn add_settings(schema: &mut Value) {
    for kind in ConfigKind::ALL {
        let mut properties = Map::new();
        for setting in Definition::all(kind) {
            if let Some(description) = describe(kind, setting) {
                properties.insert(setting.name.to_owned(), json!({ "description": description }));
            }
        }
        schema["$defs"][definition_name(kind)] = json_schema!({ "properties": properties }).to_value();
    }
    for (pointer, kinds) in SETTINGS {
        let part = schema.pointer_mut(pointer).expect("the schema has each part that takes settings");
        part["allOf"] = references(kinds);
    }
    // A client with a name of its own can be of either kind.
    schema["$defs"]["Cluster"]["properties"]["clients"]["allOf"] = json!([{
        "patternProperties": {
            "^producer-": { "allOf": references(&[ConfigKind::Producer]) },
            "^consumer-": { "allOf": references(&[ConfigKind::Consumer]) },
        },
        "additionalProperties": { "allOf": references(&[ConfigKind::Producer, ConfigKind::Consumer]) },
    }]);
}

/// Describes a setting as it is in the newest release that has it. Returns `None` if no simulated release has it.
fn describe(kind: ConfigKind, setting: &Definition) -> Option<String> {
    let (release, default) =
        can_run().rev().find_map(|release| Some((release, setting.default_in(release)?)))?;
    let releases = setting.known_in_words();
    if let Some(group) = HARMLESS.iter().find(|group| group.has(kind, setting.name)) {
        return Some(format!(
            "Kafka {releases}. One of the settings that are harmless, because {}.",
            group.reason
        ));
    }
    if let Some(group) = REFUSED.iter().find(|group| group.has(kind, setting.name)) {
        return Some(format!(
            "Kafka {releases}. Refused unless it changes nothing, because {}.",
            group.reason
        ));
    }
    let default = match default {
        DefaultValue::Value("") | DefaultValue::Null | DefaultValue::Required => "none".to_owned(),
        DefaultValue::Value("[]") => "none".to_owned(),
        DefaultValue::Value(value) => value.replace(['[', ']', '\''], ""),
    };
    Some(format!(
        "Kafka {releases}. Takes {}. Default in {}: {default}.",
        setting.expected(release),
        release.line()
    ))
}
