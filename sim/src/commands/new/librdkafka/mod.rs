//! Recognizes the settings of a client that is built on librdkafka, and translates them into those of Java's client.
//!
//! `table` has what becomes of each single setting. This file has the rules that involve several.

mod table;

use super::import::{Settings, is_placeholder};
use super::notes::Notes;
use crate::formats::properties::{Place, Property};
use kafka::collections::SortedMap;
use kafka::config::{ConfigKind, DefaultValue, Definition, default_of, has_an_effect, is_passed_on};
use kafka::era::Era;
use simulator::language::syntax::problem::Problem;
use table::{Row, Use, has};

const REQUEST_TIMEOUT: &str = "request.timeout.ms";
const METADATA_AGE: &str = "metadata.max.age.ms";
const LINGER: &str = "linger.ms";
const BATCH_SIZE: &str = "batch.size";

/// A producer's file that states this default must give the same client as one that is silent.
const USUAL_SOCKET_TIMEOUT: (&str, &str) = ("socket.timeout.ms", "60000");

/// Returns whether librdkafka's client of this kind has a setting.
pub(super) fn reads(kind: ConfigKind, name: &str) -> bool {
    table::find(kind, name).is_some()
}

fn is_of_java(name: &str) -> bool {
    let has = |kind| Definition::find(kind, name).is_some() || is_passed_on(kind, name);
    has(ConfigKind::Producer) || has(ConfigKind::Consumer)
}

/// Returns whether only Java's client can have a setting.
pub(super) fn is_only_of_java(property: &Property) -> bool {
    is_of_java(&property.name) && !has(&property.name)
}

/// Returns whether only librdkafka can have a setting, by its name or by its value.
pub(super) fn is_own(property: &Property, kind: ConfigKind) -> bool {
    has(&property.name) && !is_of_java(&property.name)
        || table::find(kind, &property.name).is_some_and(|row| row.has_own_word(&property.value))
}

/// Returns whether librdkafka's client of this kind reads a setting that can change the outcome.
pub(super) fn matters(property: &Property, kind: ConfigKind) -> bool {
    table::find(kind, &property.name).is_some_and(|row| row.used != Use::Harmless)
}

/// The settings of Java's client that stand for those of librdkafka.
pub(super) struct Translation {
    kind: ConfigKind,
    /// The values of the user's file, by Java's names.
    given: SortedMap<&'static str, Property>,
    /// The values that librdkafka has where the file is silent.
    defaults: Settings,
}

impl Translation {
    /// Refuses a value that cannot be translated, and a setting without a counterpart that changes the outcome.
    pub fn of(properties: &[Property], kind: ConfigKind, notes: &mut Notes) -> Translation {
        let mut translation = Translation { kind, given: SortedMap::new(), defaults: Settings::new() };
        // Of a setting and its alias, the later one counts.
        let mut rows = SortedMap::new();
        for property in properties {
            let setting = (property.name.as_str(), property.value.as_str());
            match table::find(kind, &property.name) {
                Some(_) if kind == ConfigKind::Producer && setting == USUAL_SOCKET_TIMEOUT => {
                    notes.harmless(property)
                }
                Some(row) => _ = rows.insert(row.name(), property),
                None => note_unread(property, kind, notes),
            }
        }
        for row in table::of_client(kind) {
            match rows.get(row.name()) {
                Some(property) => {
                    translation.add(row, property, notes).unwrap_or_else(|problem| notes.refuse(problem))
                }
                None => translation.add_default(row),
            }
        }
        // The expiry of librdkafka's cache does not delay its periodic request for metadata.
        translation
            .limit(METADATA_AGE, translation.defaults.get(METADATA_AGE).and_then(|own| own.parse().ok()));
        match kind {
            ConfigKind::Producer => translation.adjust_producer(notes),
            _ => translation.adjust_consumer(),
        }
        translation
    }

    fn add(&mut self, row: &Row, property: &Property, notes: &mut Notes) -> Result<(), Problem> {
        let Property { name, value, place, .. } = property;
        // The import decides whether a placeholder matters.
        let translated = row.translate(value).or_else(|| is_placeholder(value).then(|| value.clone()));
        match (row.used, translated) {
            (Use::Translated { counterparts, .. }, Some(value)) => {
                for counterpart in counterparts.split(' ').filter(|_| !value.is_empty()) {
                    let own = Property::new(counterpart, &value, place);
                    self.give(counterpart, Property { variable: Some(name.clone()), ..own })?;
                }
            }
            (Use::Translated { .. }, None) => {
                let problem =
                    place.problem(format!("Trial cannot translate the value of librdkafka's `{name}`"));
                return Err(problem.help(format!("expected {}", row.expected())));
            }
            (Use::Refused { instead }, _) if !value.is_empty() && row.translate(value).is_none() => {
                let what =
                    format!("Trial cannot simulate librdkafka's `{name}`: Java's client has no such setting");
                return Err(place.problem(what).help(format!("remove the line, or {instead}")));
            }
            (Use::Harmless | Use::Refused { .. }, _) => notes.harmless(property),
        }
        Ok(())
    }

    /// Sets one of Java's settings, for which librdkafka may have two.
    fn give(&mut self, name: &'static str, property: Property) -> Result<(), Problem> {
        if let Some(other) = self.given.get(name) {
            if name == REQUEST_TIMEOUT && other.value != property.value {
                let (one, another) = (property.written_name(), other.written_name());
                let what =
                    format!("`{one}` differs from `{another}`, but Java's client has one timeout for both");
                return Err(property.place.problem(what).help("give both the same value, or remove one"));
            }
            // Metadata is requested again when the shorter of the two times has passed.
            if other.value.parse::<i64>().ok() < property.value.parse().ok() {
                return Ok(());
            }
        }
        self.given.insert(name, property);
        Ok(())
    }

    fn add_default(&mut self, row: &Row) {
        if let (Use::Translated { counterparts, .. }, Some(default)) = (row.used, row.default) {
            let value = row.translate(default).expect("a default is valid");
            self.defaults.extend(counterparts.split(' ').map(|name| (name.to_owned(), value.clone())));
        }
    }

    fn value(&self, name: &str) -> Option<&str> {
        self.given.get(name).map(|own| &own.value).or(self.defaults.get(name)).map(String::as_str)
    }

    fn number(&self, name: &str) -> Option<i64> {
        self.value(name)?.parse().ok()
    }

    /// Lowers a value to a limit that another setting puts on it in librdkafka.
    fn limit(&mut self, name: &str, most: Option<i64>) {
        let Some(most) = most.filter(|most| self.number(name).is_some_and(|own| own > *most)) else { return };
        let value = self.given.get_mut(name).map(|own| &mut own.value).or(self.defaults.get_mut(name));
        *value.expect("the setting has a value") = most.to_string();
    }

    fn adjust_producer(&mut self, notes: &mut Notes) {
        if self.value("enable.idempotence") == Some("true") {
            self.defaults.remove("max.in.flight.requests.per.connection");
        }
        self.limit(BATCH_SIZE, self.number("max.request.size"));
        self.limit(BATCH_SIZE, self.number("buffer.memory"));
        let Some(delivery) = self.number("delivery.timeout.ms") else { return };
        if let Some(linger) = self.given.get(LINGER).filter(|_| self.number(LINGER) >= Some(delivery)) {
            let what = format!("librdkafka rejects the value of `{}`", linger.written_name());
            notes.refuse(linger.place.problem(what).help("expected less than `message.timeout.ms`"));
        }
        self.limit(LINGER, Some(delivery - 1));
        // A request of librdkafka waits no longer than its records may, and Java's client requires the same.
        self.limit(REQUEST_TIMEOUT, self.number(LINGER).map(|linger| delivery - linger));
    }

    fn adjust_consumer(&mut self) {
        if self.value("group.protocol") == Some("consumer") {
            for name in ["partition.assignment.strategy", "session.timeout.ms", "heartbeat.interval.ms"] {
                self.defaults.remove(name);
            }
        }
        if self.number("auto.commit.interval.ms") == Some(0) {
            self.remove(&["auto.commit.interval.ms", "enable.auto.commit"]);
            self.defaults.insert("enable.auto.commit".to_owned(), "false".to_owned());
        }
        // librdkafka's `poll` returns one record, so `max.poll.interval.ms` limits the time for a single one.
        self.defaults.insert("max.poll.records".to_owned(), "1".to_owned());
    }

    pub fn remove(&mut self, names: &[&str]) {
        for name in names {
            self.given.remove(*name);
            self.defaults.remove(*name);
        }
    }

    /// Returns whether the client of a release has all the settings.
    pub fn fits(&self, era: &Era) -> bool {
        let mut names = self.given.keys().copied().chain(self.defaults.keys().map(String::as_str));
        names.all(|name| default_of(self.kind, era, name).is_some() || is_passed_on(self.kind, name))
    }

    /// Returns the settings for a client of these releases, without the defaults that it has anyway. `start` is the
    /// place that the other defaults get.
    pub fn into_properties(self, eras: &[Era], start: &Place) -> Vec<Property> {
        let is_usual = |name: &str, value: &str| {
            let is_default = |era| matches!(default_of(self.kind, era, name), Some(DefaultValue::Value(own)) if own == value);
            eras.iter().all(is_default)
        };
        let is_needed = |name: &str, value: &str| !self.given.contains_key(name) && !is_usual(name, value);
        let defaults = self.defaults.iter().filter(|(name, value)| is_needed(name, value));
        let defaults = defaults.map(|(name, value)| Property::new(name, value, start));
        self.given.values().cloned().chain(defaults).collect()
    }
}

/// Adds the note about a setting that librdkafka's client of this kind does not read.
fn note_unread(property: &Property, kind: ConfigKind, notes: &mut Notes) {
    let Property { name, value, place, .. } = property;
    if has(name) {
        notes.harmless(property);
    } else if has_an_effect(kind, name) {
        let problem =
            place.problem(format!("librdkafka has no setting `{name}`, which is one of Java's client"));
        notes.refuse(problem.help(format!("remove the line, or give --{}-library java", kind.name())));
    } else if value.is_empty() || !property.has_plain_name() {
        notes.skip(place);
    } else {
        notes.list(place, "not settings of librdkafka, and not copied", name);
    }
}
