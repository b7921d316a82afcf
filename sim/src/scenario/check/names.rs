//! The names of a scenario: which nodes, topics and values there are, so that every mention can be checked.
//!
//! Producers and consumers need not be declared. A `produce` without `by` goes to the first producer with its `acks`, and
//! makes one if there is none: `producer-1`, `producer-2` in order of appearance. A `consume` without `by` is
//! `consumer-1`'s, a `workload` without `by` `producer-1`'s.

use crate::record_name;
use crate::scenario::cluster::{ClientSpec, TopicSpec, broker_id};
use crate::scenario::file::{Batches, Scenario};
use crate::scenario::problem::Problem;
use crate::scenario::source::{Found, Path};
use crate::scenario::step::{AcksWord, Step};
use crate::scenario::words::{Setting, Table};
use std::collections::{BTreeMap, BTreeSet};

/// A broker of the scenario.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BrokerName {
    /// Its name.
    pub name: String,
    /// Its id.
    pub id: i32,
}

/// Producer or consumer.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ClientKind {
    /// It writes.
    Producer,
    /// It reads.
    Consumer,
}

impl ClientKind {
    /// What a name says: `producer-1`, `consumer-2`.
    pub fn of(name: &str) -> Option<ClientKind> {
        let number = |prefix: &str| {
            name.strip_prefix(prefix).is_some_and(|number| {
                (1..=4).contains(&number.len())
                    && number.bytes().all(|byte| byte.is_ascii_digit())
                    && !number.starts_with('0')
            })
        };
        match (number("producer-"), number("consumer-")) {
            (true, _) => Some(ClientKind::Producer),
            (_, true) => Some(ClientKind::Consumer),
            _ => None,
        }
    }
}

/// A client, declared or implied.
#[derive(Clone, PartialEq, Debug)]
pub struct Client {
    /// Its name.
    pub name: String,
    /// What it is.
    pub kind: ClientKind,
    /// What the file says of it.
    pub spec: ClientSpec,
}

/// A verb that somebody has to do.
#[derive(Clone, Debug, Default)]
pub struct Doers(BTreeMap<String, String>);

impl Doers {
    /// Somebody does the step at `path`.
    pub(in crate::scenario) fn add(&mut self, path: &Path, doer: String) {
        self.0.insert(path.to_string(), doer);
    }

    /// Who does the step at `path`.
    pub fn of(&self, path: &Path) -> &str {
        &self.0[&path.to_string()]
    }
}

/// All names of a scenario.
#[derive(Clone, Debug, Default)]
pub struct Names {
    /// Brokers, in order.
    pub brokers: Vec<BrokerName>,
    /// The controllers of a quorum, if the release has one.
    pub controllers: Vec<String>,
    /// Clients, in order.
    pub clients: Vec<Client>,
    /// Topics, with how many partitions; of the cluster and of `create_topic`.
    pub topics: BTreeMap<String, i32>,
    /// Those of them that are deleted: their names can be used again.
    pub deleted: BTreeSet<String>,
    /// Values that are produced.
    pub values: BTreeSet<String>,
    /// Whether any step sends records that have no name.
    pub sends_nameless: bool,
    /// Names of holds, delays and drops.
    pub message_rules: BTreeSet<String>,
    /// Groups whose offsets producers commit by their names.
    pub groups: BTreeSet<String>,
    /// Whether applications write results: each has the name of its record, and a mark.
    pub has_results: bool,
    /// What consumers have that are made on their way.
    consumers: ClientSpec,
    /// `num.partitions` and `default.replication.factor`, where `cluster.settings` gives them.
    pub(in crate::scenario) topic_defaults: (Option<i32>, Option<i16>),
    /// Whether a run of the scenario has a quorum of controllers: only then do messages offer their names.
    pub(in crate::scenario) has_quorum: bool,
    /// Who does each `produce`, `consume` and `workload`.
    pub doers: Doers,
}

impl Names {
    /// Collects all names.
    ///
    /// # Errors
    /// The first thing that is named twice, or a client that cannot be.
    pub fn of(scenario: &Scenario) -> Result<Names, Found> {
        // A value that cannot be read is refused when the settings are checked.
        let setting = |name: &str| scenario.cluster.settings.get(name).map(|Setting(value)| value.trim());
        let mut names = Names {
            consumers: scenario.cluster.consumers.clone(),
            controllers: scenario.cluster.controller_names(),
            topic_defaults: (
                setting("num.partitions").and_then(|value| value.parse().ok()),
                setting("default.replication.factor").and_then(|value| value.parse().ok()),
            ),
            ..Names::default()
        };
        for name in scenario.cluster.brokers.0.names() {
            let id = broker_id(name).expect("names of brokers are checked when read");
            names.brokers.push(BrokerName { name: name.to_owned(), id });
        }
        let cluster = Path::default().key("cluster");
        for (name, spec) in &scenario.cluster.clients.0 {
            let path = cluster.key("clients").name(name);
            let Some(kind) = ClientKind::of(name) else {
                let problem = Problem::new(format!("`{name}` is not a name for a client"))
                    .help("expected `producer-` or `consumer-` and a number from 1: `producer-1`");
                return Err((path, problem));
            };
            let spec = match kind {
                ClientKind::Producer => spec.clone(),
                ClientKind::Consumer => spec.over(&scenario.cluster.consumers),
            };
            names.clients.push(Client { name: name.clone(), kind, spec });
        }
        for (topic, spec) in &scenario.cluster.topics.0 {
            let partitions = names.with_defaults(spec).partition_count();
            names.topics.insert(topic.clone(), partitions);
        }
        names.steps(&scenario.steps, &Path::default().key("steps"))?;
        Ok(names)
    }

    /// A topic with the brokers' defaults for the number of partitions and the replication factor, where it gives none
    /// itself.
    pub(crate) fn with_defaults(&self, spec: &TopicSpec) -> TopicSpec {
        let mut spec = spec.clone();
        if spec.assignment.is_none() {
            spec.partitions = spec.partitions.or(self.topic_defaults.0);
            spec.replication_factor = spec.replication_factor.or(self.topic_defaults.1);
        }
        spec
    }

    /// Collects what these steps name.
    pub(in crate::scenario) fn steps(&mut self, steps: &[Step], path: &Path) -> Result<(), Found> {
        steps.iter().enumerate().try_for_each(|(index, step)| step.names(self, &path.index(index)))
    }

    /// A client does the step at `path`: the one that is named, or the first of its kind.
    pub(in crate::scenario) fn done_by(
        &mut self,
        by: Option<&str>,
        kind: ClientKind,
        path: &Path,
    ) -> Result<(), Found> {
        let doer = match by {
            Some(by) => self.declared(by, kind, &path.key("by"))?,
            None => self.first_or_new(kind),
        };
        self.doers.add(path, doer);
        Ok(())
    }

    /// A record is produced.
    pub(in crate::scenario) fn value(&mut self, value: &str, path: &Path) -> Result<(), Found> {
        if !record_name::is_name(value) || value.contains('@') {
            let problem = Problem::new(format!(
                "a value is the name of its record: 1 to {} printable characters, no @",
                record_name::LONGEST
            ));
            return Err((path.clone(), problem));
        }
        if Batches::parse(value).is_some() {
            let problem = Problem::new(format!("`{value}` is how a verdict speaks of a workload's batches"));
            return Err((path.clone(), problem.help("give the record another name")));
        }
        if !self.values.insert(value.to_owned()) {
            let problem = Problem::new(format!("`{value}` is produced twice"))
                .help("a value is the name of its record in the story; every record needs its own");
            return Err((path.clone(), problem));
        }
        Ok(())
    }

    /// Messages are held, late or lost, perhaps by a name.
    pub(in crate::scenario) fn message_rule(
        &mut self,
        name: Option<&String>,
        path: &Path,
    ) -> Result<(), Found> {
        let Some(name) = name else { return Ok(()) };
        let path = path.key("as");
        if name == "all" {
            return Err((path, Problem::new("`all` releases everything, and cannot be a name")));
        }
        if !self.message_rules.insert(name.clone()) {
            return Err((path, Problem::new(format!("two message rules have the name `{name}`"))));
        }
        Ok(())
    }

    /// The client of this name.
    pub(in crate::scenario) fn declared(
        &self,
        name: &str,
        kind: ClientKind,
        path: &Path,
    ) -> Result<String, Found> {
        let known = self.clients.iter().filter(|client| client.kind == kind);
        if known.clone().any(|client| client.name == name) {
            return Ok(name.to_owned());
        }
        let what = if kind == ClientKind::Producer { "producer" } else { "consumer" };
        let problem = Problem::new(format!("there is no {what} `{name}`"))
            .near_or_list(name, known.map(|client| client.name.as_str()))
            .help("clients are declared in `cluster.clients`, those that need no settings with {}");
        Err((path.clone(), problem))
    }

    fn new_client(&mut self, kind: ClientKind, settings: Table<Setting>) -> String {
        let prefix = if kind == ClientKind::Producer { "producer" } else { "consumer" };
        let name = (1..).map(|number| format!("{prefix}-{number}"));
        let name = name.into_iter().find(|name| self.clients.iter().all(|client| client.name != *name));
        let name = name.expect("there is always another number");
        let spec = match kind {
            ClientKind::Producer => ClientSpec { settings, ..ClientSpec::default() },
            ClientKind::Consumer => ClientSpec { settings, ..ClientSpec::default() }.over(&self.consumers),
        };
        self.clients.push(Client { name: name.clone(), kind, spec });
        name
    }

    fn first_or_new(&mut self, kind: ClientKind) -> String {
        match self.clients.iter().find(|client| client.kind == kind) {
            Some(client) => client.name.clone(),
            None => self.new_client(kind, Table::default()),
        }
    }

    /// The first producer with these `acks`, or a new one.
    pub(in crate::scenario) fn producer_with(&mut self, acks: Option<AcksWord>) -> String {
        let Some(acks) = acks else { return self.first_or_new(ClientKind::Producer) };
        let mut producers = self.clients.iter().filter(|client| client.kind == ClientKind::Producer);
        match producers.find(|client| acks_of(client) == Some(acks.text())) {
            Some(client) => client.name.clone(),
            None => {
                let settings = Table(vec![("acks".to_owned(), Setting(acks.text().to_owned()))]);
                self.new_client(ClientKind::Producer, settings)
            }
        }
    }

    /// A step says of its producer what is so.
    pub(in crate::scenario) fn agree_on_acks(
        &self,
        name: &str,
        acks: Option<AcksWord>,
        path: &Path,
    ) -> Result<(), Found> {
        let Some(acks) = acks else { return Ok(()) };
        let client = self.clients.iter().find(|client| client.name == name).expect("it was just found");
        if acks_of(client) == Some(acks.text()) {
            return Ok(());
        }
        let has = client.spec.settings.get("acks").map_or("the release's default", |Setting(acks)| acks);
        let problem = Problem::new(format!("{name} has acks={has}, not {}", acks.text()))
            .help("`acks` is a setting of a producer; use another one, or set it in `cluster.clients`");
        Err((path.key("acks"), problem))
    }
}

/// A producer's `acks` as the file sets it, in the newer of its spellings.
fn acks_of(client: &Client) -> Option<&str> {
    client
        .spec
        .settings
        .get("acks")
        .map(|Setting(acks)| if acks.trim() == "-1" { "all" } else { acks.trim() })
}
