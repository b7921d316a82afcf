//! Selects the settings that `trial new` copies from the user's files.
//!
//! A setting is copied only if Trial simulates it. No such setting is a secret, so no password is ever copied. The
//! other settings are listed by name, without their values.

use crate::cli::properties::Property;
use crate::scenarios::given::check;
use crate::scenarios::problem::Problem;
use crate::scenarios::words::Setting;
use kafka::config::{self, ConfigError, ConfigKind, ConfigProblem, Definition, ThreadConfig};
use kafka::era::Era;
use serde_json::{Map, Value};
use std::collections::BTreeSet;

/// The settings that describe the layout of the cluster, which `trial new` reads separately, or one machine.
const LAYOUT: [&str; 11] = [
    "broker.id",
    "node.id",
    "broker.rack",
    "process.roles",
    "controller.quorum.voters",
    "controller.quorum.bootstrap.servers",
    "zookeeper.connect",
    "bootstrap.servers",
    "client.id",
    "log.dir",
    "metadata.log.dir",
];

/// Settings that are left out although Trial simulates them, each with the reason.
const SPECIAL: [(&str, &str); 4] = [
    ("log.dirs", "each simulated broker has one log directory, unless you add the setting"),
    ("transactional.id", "the traffic uses no transactions; see `transform` in `trial help verbs`"),
    ("group.protocol", "the consumers use the classic protocol, because Trial does not simulate KIP-848"),
    ("transaction.two.phase.commit.enable", "Trial does not simulate two-phase commit"),
];

/// Returns the settings that Trial simulates in all these releases. Adds a note about the others to `notes`.
pub(super) fn simulated(
    (file, properties): (&str, &[Property]),
    kind: ConfigKind,
    eras: &[Era],
    notes: &mut Vec<String>,
) -> Result<Map<String, Value>, Problem> {
    let (mut copied, mut left_out) = (Map::new(), BTreeSet::new());
    for property in properties.iter().filter(|property| !LAYOUT.contains(&property.name.as_str())) {
        let Property { name, value, place } = property;
        let is_simulated = |era: &Era| {
            config::default_of(kind, era, name).is_some()
                && config::has_an_effect(kind, name)
                && !config::affects_only_real_clients(name)
                && !(kind == ConfigKind::Broker && ThreadConfig::SETTINGS.contains(&name.as_str()))
        };
        if let Some((_, why)) = SPECIAL.iter().find(|(special, _)| special == name) {
            notes.push(format!("{place}: {name} is not copied: {why}"));
        } else if (value.is_empty() || !property.has_plain_name()) && Definition::find(kind, name).is_none() {
            notes.push(format!("{place}: this line is not a setting, and is skipped"));
        } else if !eras.iter().all(is_simulated) {
            left_out.insert(name.as_str());
        } else if value.contains("${") {
            notes.push(format!("{place}: {name} is not copied, because its value is a placeholder"));
        } else if name.ends_with(".class") || name.ends_with(".strategy") {
            match eras.iter().all(|era| check(kind, era, &[(name.clone(), value.clone())]).is_ok()) {
                true => drop(copied.insert(name.clone(), json(value))),
                false => notes
                    .push(format!("{place}: {name} is not copied: Trial does not have this implementation")),
            }
        } else {
            copied.insert(name.clone(), json(value));
        }
    }
    if !left_out.is_empty() {
        notes.push(format!("{file}: not simulated, and not copied: {}", Vec::from_iter(left_out).join(", ")));
    }
    check_all(&copied, properties, kind, eras)?;
    Ok(copied)
}

/// Checks the copied settings together, and reports the first error with its file and line.
fn check_all(
    copied: &Map<String, Value>,
    properties: &[Property],
    kind: ConfigKind,
    eras: &[Era],
) -> Result<(), Problem> {
    let own = properties.iter().filter(|property| copied.contains_key(&property.name));
    let pairs: Vec<(String, String)> = own.map(|it| (it.name.clone(), it.value.clone())).collect();
    for era in eras {
        if let Err(ConfigError { name, problem: ConfigProblem::BadValue { expected, .. } }) =
            check(kind, era, &pairs)
        {
            let place = properties
                .iter()
                .find(|it| it.name == name)
                .map_or(String::new(), |it| format!("{}: ", it.place));
            let problem = Problem::new(format!("{place}Kafka {era} rejects the value of `{name}`"));
            return Err(problem.help(format!("expected {expected}")));
        }
    }
    Ok(())
}

fn json(value: &str) -> Value {
    serde_json::to_value(Setting(value.to_owned())).expect("a setting serializes to JSON")
}
