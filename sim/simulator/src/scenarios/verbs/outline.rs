//! What a scenario knows of a system: the names of its parts, and the records that Trial writes.
//!
//! An outline has no command, no path and no port. So a scenario or a session from another machine can run nothing.

use super::expectation::{Dataset, Expectation, topic_named};
use super::service::{HIGHEST_RATE, LONGEST_VALUE};
use crate::base::markers::{LENGTHS, MOST_FEEDS, UUID_LENGTH, marker};
use crate::base::part_name::PartName;
use crate::base::programs::instance::{InstanceId, MOST_INSTANCES};
use crate::scenarios::syntax::strict::objects;
use crate::scenarios::words::Table;
use kafka::collections::SortedSet;
use kafka::ids::Topic;
use kafka::time::Micros;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The most parts of each kind.
pub const MOST_PARTS: usize = MOST_FEEDS;

/// The fewest ids per second of a feed.
pub const LOWEST_RATE: f64 = 0.001;

/// The parts of a system. `trial test --system` writes this key, and replaces it with what its file says.
#[derive(Clone, PartialEq, Default, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Outline {
    /// The services.
    pub services: Vec<ServiceOutline>,
    /// The entries of `with` that have a port.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub servers: Vec<ServerOutline>,
    /// The feeds. The position of each is a part of its ids.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub feeds: Vec<FeedOutline>,
    /// The stores that have a command.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub stores: Vec<PartName>,
    /// The further topics that are created.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub topics: Vec<String>,
    /// Whether the system has a `check`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub checked: bool,
}

/// A service of a system.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct ServiceOutline {
    /// The name of the service.
    pub name: PartName,
    /// The number of its copies.
    pub instances: u16,
    /// Whether it has a port.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub listens: bool,
}

/// A server, a stub or a registry of a system.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct ServerOutline {
    /// The name of the server.
    pub name: PartName,
    /// Whether it may be killed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub killable: bool,
    /// Whether it is a stub, and therefore also a store.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub stub: bool,
}

/// A feed of a system.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct FeedOutline {
    /// The name of the feed.
    pub name: PartName,
    /// The ids per second.
    pub rate: f64,
    /// The records of the feed. Without them, it is a command.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub records: Option<FedRecords>,
}

/// The records of a feed. In a template, `{id}`, `{number}` and `{now}` are replaced.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct FedRecords {
    /// The topic to which they are written.
    pub topic: String,
    /// The template of their keys. Without it, they have none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// The templates of their headers.
    #[serde(default, skip_serializing_if = "Table::is_empty")]
    pub headers: Table<String>,
    /// The templates of their values, which are used in turn.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub values: Vec<String>,
    /// The value of all records instead, as hexadecimal digits.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sample: Option<String>,
    /// The text in `sample` that is replaced by an id of the same length.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
}

objects!(Outline, ServiceOutline, ServerOutline, FeedOutline, FedRecords);

/// The pace of a feed.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Rate {
    per_1000_seconds: u64,
}

impl Rate {
    pub fn per_second(rate: f64) -> Rate {
        Rate { per_1000_seconds: ((rate * 1000.0).round() as u64).max(1) }
    }

    /// Returns the number of ids in a feed that lasts for `span`.
    pub fn count_in(self, span: Micros) -> u64 {
        (span.millis().saturating_mul(self.per_1000_seconds) / 1_000_000).max(1)
    }

    /// Returns the time from the beginning of the feed to the id with this number.
    pub fn time_of(self, number: u64) -> Micros {
        Micros(number * 1_000_000_000 / self.per_1000_seconds)
    }
}

impl FedRecords {
    /// Returns the bytes of `sample`, if there is a valid one.
    pub fn sample_bytes(&self) -> Option<Vec<u8>> {
        let digits = self.sample.as_ref()?;
        let byte = |start: usize| u8::from_str_radix(digits.get(start..start + 2)?, 16).ok();
        (0..digits.len()).step_by(2).map(byte).collect()
    }

    /// Returns the mean length of the records, before their placeholders are replaced.
    pub(super) fn mean_length(&self) -> usize {
        let values = self.values.iter().map(String::len).sum::<usize>() / self.values.len().max(1);
        let headers: usize = self.headers.0.iter().map(|(name, value)| name.len() + value.len()).sum();
        values
            + headers
            + self.key.as_ref().map_or(0, String::len)
            + self.sample.as_ref().map_or(0, String::len) / 2
    }

    /// Returns the key whose value is wrong, and what is wrong with it.
    pub fn check(&self) -> Result<(), (&'static str, String)> {
        topic_named(&self.topic).map_err(|what| ("topic", what))?;
        let sample = self.sample_bytes();
        if sample.is_some() != self.values.is_empty() {
            return Err(("value", "expected either templates or a sample".to_owned()));
        }
        if self
            .values
            .iter()
            .map(String::len)
            .chain([self.mean_length()])
            .any(|length| length > LONGEST_VALUE)
        {
            return Err(("value", format!("a record is longer than the limit of {LONGEST_VALUE} bytes")));
        }
        if let Some(id) = &self.id {
            if sample.is_none_or(|sample| memchr::memmem::find(&sample, id.as_bytes()).is_none()) {
                return Err(("id", format!("the sample does not contain `{id}`")));
            }
            if !LENGTHS.contains(&id.len()) {
                let (least, most) = LENGTHS.into_inner();
                let what =
                    format!("an id of the same length replaces it, so it must have {least} to {most} bytes");
                return Err(("id", what));
            }
        }
        let has_id = |template: &String| template.contains("{id}");
        let is_in_values = self.id.is_some() || !self.values.is_empty() && self.values.iter().all(has_id);
        if !is_in_values && !self.key.iter().chain(self.headers.0.iter().map(|(_, value)| value)).any(has_id)
        {
            return Err((
                "key",
                "the records would have no id; put {id} into the key, the value or a header".to_owned(),
            ));
        }
        Ok(())
    }
}

impl FeedOutline {
    pub fn topic(&self) -> Option<Topic> {
        topic_named(&self.records.as_ref()?.topic).ok()
    }

    pub fn pace(&self) -> Rate {
        Rate::per_second(self.rate)
    }

    /// Returns the id of a record. `position` is that of the feed among all feeds.
    pub fn id(&self, position: usize, number: u64) -> String {
        let in_sample = self.records.as_ref().and_then(|records| records.id.as_ref());
        marker(position, number, in_sample.map_or(UUID_LENGTH, String::len))
    }
}

impl Outline {
    /// Returns the instances with which the system starts.
    pub fn instances(&self) -> Vec<InstanceId> {
        let mut all = Vec::new();
        for service in &self.services {
            all.extend(
                (1..=service.instances).map(|number| InstanceId { service: Some(service.name), number }),
            );
        }
        all
    }

    /// Returns the names of the servers and services that have a port.
    pub fn with_ports(&self) -> impl Iterator<Item = PartName> {
        let services = self.services.iter().filter(|service| service.listens).map(|service| service.name);
        self.servers.iter().map(|server| server.name).chain(services)
    }

    /// Returns the feeds, the stores and the stubs.
    pub fn datasets(&self) -> Vec<Dataset> {
        let mut all = Vec::new();
        for (number, feed) in self.feeds.iter().enumerate() {
            let fed = feed.topic().map(|topic| Dataset::Fed { feed: feed.name, number, topic });
            all.push(fed.unwrap_or(Dataset::Calls(feed.name)));
        }
        let stubs = self.servers.iter().filter(|server| server.stub).map(|server| server.name);
        all.extend(self.stores.iter().copied().chain(stubs).map(Dataset::Store));
        all
    }

    /// Returns an expectation in which the names of feeds, stores and stubs no longer stand for topics.
    pub fn resolve(&self, expectation: Expectation) -> Expectation {
        let own = self.datasets();
        let resolved =
            |topic: Dataset| own.iter().copied().find(|own| own.name() == topic.name()).unwrap_or(topic);
        Expectation {
            input: resolved(expectation.input),
            outputs: expectation.outputs.into_iter().map(resolved).collect(),
            guarantee: expectation.guarantee,
        }
    }

    /// Returns what is wrong with the outline, if anything.
    pub(super) fn check(&self) -> Result<(), String> {
        let counts = [self.services.len(), self.servers.len(), self.feeds.len(), self.stores.len()];
        if self.services.is_empty() || counts.iter().any(|count| *count > MOST_PARTS) {
            return Err(format!(
                "expected at least one service, and at most {MOST_PARTS} parts of each kind"
            ));
        }
        let processes =
            self.services.iter().map(|one| one.name).chain(self.servers.iter().map(|one| one.name));
        for names in [
            processes.map(PartName::text).collect::<Vec<_>>(),
            self.datasets().into_iter().map(Dataset::name).collect(),
        ] {
            let mut seen = SortedSet::new();
            if let Some(name) = names.into_iter().find(|name| !seen.insert(*name)) {
                return Err(format!("two parts have the name `{name}`"));
            }
        }
        if self.services.iter().any(|service| service.instances == 0)
            || self.instances().len() > MOST_INSTANCES.into()
        {
            return Err(format!(
                "expected at least one instance of each service, and at most {MOST_INSTANCES} in all"
            ));
        }
        for FeedOutline { name, rate, records } in &self.feeds {
            if !(LOWEST_RATE..=HIGHEST_RATE.into()).contains(rate) {
                return Err(format!(
                    "the feed `{name}`: expected {LOWEST_RATE} to {HIGHEST_RATE} ids a second"
                ));
            }
            if let Some(Err((_, what))) = records.as_ref().map(FedRecords::check) {
                return Err(format!("the feed `{name}`: {what}"));
            }
        }
        self.topics.iter().try_for_each(|name| topic_named(name).map(drop))
    }
}
