//! The request `about`: the releases, settings and built-in scenarios from which a user can choose.

use crate::commands::view::tour;
use crate::input::schema::schema;
use crate::output::course;
use crate::output::find::Story;
use kafka::config::{ConfigKind, Definition, has_an_effect};
use kafka::rules::Rules;
use serde_json::{Value, json};
use simulator::language::check::eras::can_run;
use simulator::trials::profile::Profile;

/// Returns the choices that the playground page offers to the user: Kafka releases, behaviours that differ between
/// releases, settings, fault profiles and built-in scenarios. Also returns the JSON schema of scenario files.
pub(super) fn about() -> Value {
    let mut profiles = Profile::ALL;
    profiles.sort_by_key(|profile| *profile != Profile::default());
    let profiles = profiles.iter().map(|profile| json!({ "name": profile.name(), "about": profile.about() }));
    let rules = Rules::list().into_iter().map(|rule| {
        let values: Vec<&str> = rule.values.iter().map(|value| value.name).collect();
        json!({ "name": rule.name, "about": rule.about, "values": values })
    });
    let settings = |kind: ConfigKind| {
        let known = Definition::all(kind).iter().map(|known| known.name);
        known.filter(|name| has_an_effect(kind, name)).collect::<Vec<_>>()
    };
    json!({
        "version": env!("CARGO_PKG_VERSION"),
        "releases": can_run().rev().map(|release| release.to_string()).collect::<Vec<_>>(),
        "rules": rules.collect::<Vec<_>>(),
        "settings": {
            "broker": settings(ConfigKind::Broker),
            "topic": settings(ConfigKind::Topic),
            "producer": settings(ConfigKind::Producer),
            "consumer": settings(ConfigKind::Consumer),
        },
        "profiles": profiles.collect::<Vec<_>>(),
        "stories": Story::all().iter().map(Story::json).collect::<Vec<_>>(),
        "chapters": Value::from_iter(course::chapter_names().map(|name| json!({ "name": name, "about": course::about(name) }))),
        "lessons": Value::from_iter(tour::lessons().iter().map(tour::Lesson::json)),
        "schema": serde_json::from_str::<Value>(&schema()).expect("the schema is valid JSON"),
    })
}
