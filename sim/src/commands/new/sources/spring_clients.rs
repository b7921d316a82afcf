//! Translates the keys below `spring.kafka` into the settings of a producer or a consumer, as Spring Boot does.

use super::spring::{Configuration, relaxed};
use crate::commands::new::notes::{Notes, joined};
use crate::commands::new::options::Options;
use crate::formats::properties::{Property, last_of_each_name};
use kafka::config::{ConfigKind, has_an_effect};
use simulator::language::syntax::problem::Problem;

/// The units of a value, each with its factor.
type Units = &'static [(&'static str, u64)];

const TEXT: Units = &[];
const MILLISECONDS: Units =
    &[("", 1), ("ms", 1), ("s", 1000), ("m", 60_000), ("h", 3_600_000), ("d", 86_400_000)];
const BYTES: Units = &[("", 1), ("b", 1), ("kb", 1 << 10), ("mb", 1 << 20), ("gb", 1 << 30)];

/// The keys of Spring's own below `producer` and `consumer`, each with Kafka's setting.
const KEYS: [(&str, &str, Units); 17] = [
    ("acks", "acks", TEXT),
    ("auto-commit-interval", "auto.commit.interval.ms", MILLISECONDS),
    ("auto-offset-reset", "auto.offset.reset", TEXT),
    ("batch-size", "batch.size", BYTES),
    ("bootstrap-servers", "bootstrap.servers", TEXT),
    ("buffer-memory", "buffer.memory", BYTES),
    ("compression-type", "compression.type", TEXT),
    ("enable-auto-commit", "enable.auto.commit", TEXT),
    ("fetch-max-wait", "fetch.max.wait.ms", MILLISECONDS),
    ("fetch-min-size", "fetch.min.bytes", BYTES),
    ("group-id", "group.id", TEXT),
    ("heartbeat-interval", "heartbeat.interval.ms", MILLISECONDS),
    ("isolation-level", "isolation.level", TEXT),
    ("max-poll-interval", "max.poll.interval.ms", MILLISECONDS),
    ("max-poll-records", "max.poll.records", TEXT),
    ("retries", "retries", TEXT),
    ("transaction-id-prefix", "transactional.id", TEXT),
];

/// The keys below `listener` that change the outcome, each with the value that a new scenario has, and what to do
/// instead of another one.
const OF_LISTENER: [(&str, &str, &str); 5] = [
    (
        "ack-mode",
        "batch",
        "write `batch`, which commits after the records of each poll; with `max-poll-records: 1`, after each record",
    ),
    ("async-acks", "false", "write `false`"),
    ("auth-exception-retry-interval", "", "remove the key"),
    (CONCURRENCY, "1", "give the number of consumers in all instances with --consumers"),
    ("idle-between-polls", "0", "remove the key, and give the time for a record with --processing"),
];
const CONCURRENCY: &str = "concurrency";

/// Checks that the consumers of a new scenario act as a key below `listener` says.
fn check_listener(key: &str, property: &Property, options: &Options) -> Result<(), Problem> {
    let Some((key, usual, instead)) = OF_LISTENER.iter().find(|own| relaxed(own.0) == relaxed(key)) else {
        return Ok(());
    };
    if property.value.eq_ignore_ascii_case(usual) || *key == CONCURRENCY && options.consumers.is_some() {
        return Ok(());
    }
    Err(property
        .place
        .problem(format!("Trial cannot simulate the value of `{}`", property.name))
        .help(*instead))
}

/// Returns whether a key of Spring Cloud Stream gives this kind of client a setting that can change the outcome.
fn matters_to_binder(key: &str, kind: ConfigKind) -> bool {
    let Some(key) = key.strip_prefix("spring.cloud.stream.kafka.") else { return false };
    let is_setting = |(dot, _): (usize, &str)| has_an_effect(kind, &key[dot + 1..]);
    key.match_indices('.').any(is_setting)
        || kind == ConfigKind::Producer && relaxed(key) == relaxed("binder.required-acks")
}

fn in_base_unit(property: &Property, units: Units) -> Result<String, Problem> {
    let text = property.value.to_ascii_lowercase();
    if units.is_empty() || text.contains('$') {
        return Ok(property.value.clone());
    }
    // A duration can also have the form of ISO 8601, such as `PT30S`.
    let text = text.strip_prefix("pt").unwrap_or(&text);
    let (number, unit) =
        text.split_at(text.find(|letter: char| !letter.is_ascii_digit()).unwrap_or(text.len()));
    let factor = units.iter().find(|(name, _)| *name == unit.trim()).map(|(_, factor)| *factor);
    let value =
        number.parse::<u64>().ok().zip(factor).and_then(|(number, factor)| number.checked_mul(factor));
    value.map(|value| value.to_string()).ok_or_else(|| {
        let problem = property.place.problem(format!("the value of `{}` is not understood", property.name));
        problem.help(format!(
            "expected a whole number, alone or with {}",
            joined(units[1..].iter().map(|own| own.0))
        ))
    })
}

/// # Errors
/// If a size or a duration is not understood.
pub(super) fn settings(
    configuration: &Configuration,
    kind: ConfigKind,
    options: &Options,
    notes: &mut Notes,
) -> Result<Vec<Property>, Problem> {
    let client = if kind == ConfigKind::Producer { "producer" } else { "consumer" };
    let prefix = format!("spring.kafka.{client}.");
    // The settings have their rank: those of all clients, Spring's keys for this client, and its `properties`.
    let mut ranked = Vec::new();
    for property in configuration.in_files() {
        let renamed = |name: &str, value: String| Property {
            name: name.to_owned(),
            value,
            variable: Some(property.name.clone()),
            place: property.place.clone(),
        };
        let own_key = property.name.strip_prefix(&prefix);
        if let Some(name) = property.name.strip_prefix("spring.kafka.properties.") {
            ranked.push((0, renamed(name, property.value.clone())));
        } else if relaxed(&property.name) == relaxed("spring.kafka.bootstrap-servers") {
            ranked.push((0, renamed("bootstrap.servers", property.value.clone())));
        } else if let Some(name) = own_key.and_then(|key| key.strip_prefix("properties.")) {
            ranked.push((2, renamed(name, property.value.clone())));
        } else if let Some((_, name, units)) =
            KEYS.iter().find(|own| own_key.map(relaxed) == Some(relaxed(own.0)))
        {
            let mut value = in_base_unit(&property, units)?;
            if *name == "isolation.level" {
                value = value.to_ascii_lowercase().replace('-', "_");
            }
            ranked.push((1, renamed(name, value)));
        } else if own_key.is_some() {
            notes.harmless(&property);
        } else if let Some(key) = property.name.strip_prefix("spring.kafka.listener.")
            && kind == ConfigKind::Consumer
        {
            match check_listener(key, &property, options) {
                Ok(()) => notes.harmless(&property),
                Err(problem) => notes.refuse(problem),
            }
        } else if matters_to_binder(&property.name, kind) {
            let what = format!(
                "`{}` is for a binder of Spring Cloud Stream, whose clients Trial does not read",
                property.name
            );
            notes.refuse(
                property
                    .place
                    .problem(what)
                    .help("give the settings that the client logs at its start, as NAME=VALUE"),
            );
        }
    }
    ranked.sort_by_key(|(rank, _)| *rank);
    let mut all = last_of_each_name(ranked.into_iter().map(|(_, property)| property).collect());
    let Some(place) = all.first().map(|first| first.place.clone()) else { return Ok(all) };
    if !configuration.inactive_profiles.is_empty() {
        let profiles = joined(&configuration.inactive_profiles);
        notes.add(format!("{}: not read, because these profiles are not active: {profiles}", place.file));
    }
    if kind == ConfigKind::Consumer && all.iter().all(|own| own.name != "enable.auto.commit") {
        notes.add("the consumers are given enable.auto.commit=false, as Spring's listener containers do");
        all.push(Property::new("enable.auto.commit", "false", &place));
    }
    Ok(all)
}
