//! Collects the nodes, topics and record values of a scenario, so that every reference to them can be validated.
//!
//! A scenario file need not declare its producers and consumers. A step that does not name its client in the `by` key
//! gets a default client:
//!
//! - A `produce` step uses the first producer whose `acks` setting matches the step. If there is none, a producer is
//!   created: first `producer-1`, then `producer-2`, and so on.
//! - A `consume` step uses `consumer-1`.
//! - A `workload` step uses `producer-1`.

pub use super::client_kinds::ClientKind;

use super::broker_settings::log_directories;
use super::client_kinds::kind_of_client;
use crate::base::record_name;
use crate::language::grammar::cluster::{ClientSpec, TopicSpec, broker_id};
use crate::language::grammar::file::{Batches, Scenario};
use crate::language::grammar::step::records::is_generated_key;
use crate::language::grammar::step::{AcksWord, Step};
use crate::language::grammar::words::{Setting, Table};
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;
use kafka::collections::SortedMap;
use kafka::group::OFFSETS_TOPIC;
use kafka::share::SHARE_STATE_TOPIC;
use kafka::transaction::TRANSACTION_STATE_TOPIC;
use std::collections::{BTreeMap, BTreeSet};

/// A broker of the scenario.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BrokerName {
    /// The node name, such as `broker-1`.
    pub name: String,
    /// The broker id.
    pub id: i32,
}

/// A client that the file declares, or that a step creates implicitly.
#[derive(Clone, PartialEq, Debug)]
pub struct Client {
    /// The node name, such as `producer-1`.
    pub name: String,
    /// Whether the client is a producer or a consumer.
    pub kind: ClientKind,
    /// The client's entry in the scenario file. For a consumer, omitted keys are filled in from `cluster.consumers`.
    pub spec: ClientSpec,
}

/// A map from the JSON path of a step in the scenario file to the client that performs the step.
#[derive(Clone, Debug, Default)]
pub struct Doers(BTreeMap<String, String>);

impl Doers {
    /// Registers the client named `doer` as the one that performs the scenario step at the JSON path `path`.
    pub(crate) fn add(&mut self, path: &Path, doer: String) {
        self.0.insert(path.to_string(), doer);
    }

    /// Returns the name of the client that performs the scenario step at the JSON path `path`.
    pub fn of(&self, path: &Path) -> &str {
        &self.0[&path.to_string()]
    }
}

/// The names of all nodes, topics, groups and records that a scenario defines.
#[derive(Clone, Debug, Default)]
pub struct Names {
    /// The scenario's brokers, in order.
    pub brokers: Vec<BrokerName>,
    /// The names of the separate KRaft controllers. They exist only in runs that use KRaft.
    pub controllers: Vec<String>,
    /// The scenario's producers and consumers, in order.
    pub clients: Vec<Client>,
    /// The partition count of each topic in `cluster.topics` or in a `create_topic` step.
    pub topics: BTreeMap<String, i32>,
    /// The partition count of each topic that the scenario names without declaring it. See [`super::undeclared`].
    pub(crate) undeclared_topics: SortedMap<String, i32>,
    /// The brokers that are also KRaft controllers.
    pub(super) combined_brokers: Vec<String>,
    /// The topics that a scenario step has deleted. A later `create_topic` step may use their names again.
    pub deleted: BTreeSet<String>,
    /// The record values that are written explicitly in the scenario's steps. The scenario refers to each such record
    /// by its value.
    pub values: BTreeSet<String>,
    /// Whether any scenario step produces records whose values are generated instead of written in the scenario file.
    /// Other steps cannot refer to an individual generated record.
    pub sends_nameless: bool,
    /// The names of the scenario's network faults. A `hold`, `delay` or `drop` step names its fault with the key `as`.
    pub message_rules: BTreeSet<String>,
    /// The names of the consumer groups for which the scenario commits offsets in a transaction. They come from the
    /// `group` key of its `send_offsets` steps.
    pub groups: BTreeSet<String>,
    /// Whether the scenario has a `transform` step (a consume-transform-produce application) that writes output
    /// records. The value of an output record is the value of its input record plus a suffix.
    pub has_results: bool,
    /// The record keys that are written explicitly in the scenario's steps.
    pub(crate) keys: BTreeSet<String>,
    /// The number of distinct generated record keys: `key-0`, `key-1` and so on. This is the maximum over all `records`
    /// steps of the scenario.
    pub(crate) generated_keys: u32,
    /// The consumers that a step makes share consumers.
    pub share_consumers: BTreeSet<String>,
    /// The users that steps give to clients when they restart them.
    pub(crate) later_users: BTreeSet<String>,
    /// The default configuration (`cluster.consumers`) for consumers that scenario steps use but the file does not
    /// declare.
    pub(super) consumers: ClientSpec,
    /// The values of `num.partitions` and `default.replication.factor`, if `cluster.settings` has them.
    pub(crate) topic_defaults: (Option<i32>, Option<i16>),
    /// The partition count and replication factor that `cluster.settings` has for each internal topic.
    pub(crate) internal_defaults: SortedMap<&'static str, (Option<i32>, Option<i16>)>,
    /// Whether any run of the scenario uses KRaft. Error messages suggest controller names only in that case.
    pub(crate) has_quorum: bool,
    /// Whether real clients can connect, so that any group id and any `transactional.id` can come into use.
    pub(crate) has_real_clients: bool,
    /// Whether a further `service` step is an error.
    pub(crate) has_service: bool,
    /// Whether a `service` step starts instances that faults can hit.
    pub(crate) has_instances: bool,
    /// The parts of the system that a `service` step starts.
    pub(crate) system: Option<crate::language::grammar::step::outline::Outline>,
    /// Whether steps may name topics that are not in `topics`, because a real client can create them in time.
    pub(crate) allows_later_topics: bool,
    /// The name of each broker, with the paths of its log directories.
    pub(crate) log_dirs: Vec<(String, Vec<std::sync::Arc<str>>)>,
    /// The names of the brokers whose hardware `machines` may limit.
    pub(crate) with_machine: BTreeSet<String>,
    /// The brokers that `add_broker` steps add. They are not in `brokers`.
    pub(crate) added_brokers: Vec<BrokerName>,
    /// The clients that the code of a Rust test creates and calls. They are in `clients` too.
    pub(crate) own_clients: BTreeSet<String>,
    /// The admin clients of a Rust test. They are in neither of those.
    pub(crate) admin_clients: BTreeSet<String>,
    /// Whether one of the own clients has sent a value that cannot be the name of its record.
    pub(crate) has_own_values: bool,
    /// The added brokers and the own clients, in the order of their first steps.
    pub(crate) added_nodes: Vec<String>,
    /// Whether `__share_group_state` is missing at the start, although a `share_subscribe` step needs it.
    pub(crate) has_late_state_topic: bool,
    /// The name and the `broker.rack` of each broker that has one.
    pub racks: Vec<(String, String)>,
    /// The client that performs each `produce`, `consume` and `workload` step.
    pub doers: Doers,
}

impl Names {
    /// Collects all names that the scenario defines.
    ///
    /// # Errors
    /// The first name that is defined twice, or the first invalid client.
    pub(crate) fn declared_in(scenario: &Scenario) -> Result<Names, Found> {
        let mut names = Names::of_cluster(scenario)?;
        names.steps(&scenario.steps, &Path::default().key("steps"))?;
        Ok(names)
    }

    /// Returns the names of a valid scenario without those that its steps define. The clients stay, because they all
    /// start with the cluster.
    pub(crate) fn before_steps(&self, scenario: &Scenario) -> Names {
        let of_cluster = Names::of_cluster(scenario).expect("the scenario is valid");
        Names {
            clients: self.clients.clone(),
            has_quorum: self.has_quorum,
            undeclared_topics: self.undeclared_topics.clone(),
            ..of_cluster
        }
    }

    /// Collects the names that the scenario's `cluster` defines.
    fn of_cluster(scenario: &Scenario) -> Result<Names, Found> {
        // Ignore an invalid value of `num.partitions` or `default.replication.factor` here. The error is reported
        // later, when all settings are validated.
        let setting = |name: &str| scenario.cluster.settings.get(name).map(|Setting(value)| value.trim());
        let internal_defaults = INTERNAL_TOPICS.map(|(topic, prefix)| {
            let partitions =
                setting(&format!("{prefix}.num.partitions")).and_then(|value| value.parse().ok());
            let factor =
                setting(&format!("{prefix}.replication.factor")).and_then(|value| value.parse().ok());
            (topic, (partitions, factor))
        });
        let mut names = Names {
            internal_defaults: internal_defaults.into(),
            consumers: scenario.cluster.consumers.clone(),
            controllers: scenario.cluster.controller_names(),
            topic_defaults: (
                setting("num.partitions").and_then(|value| value.parse().ok()),
                setting("default.replication.factor").and_then(|value| value.parse().ok()),
            ),
            ..Names::default()
        };
        for name in scenario.cluster.brokers.0.names() {
            let id = broker_id(name).expect("broker names were validated during parsing");
            names.log_dirs.push((name.to_owned(), log_directories(scenario, name)));
            names.brokers.push(BrokerName { name: name.to_owned(), id });
            if scenario.cluster.is_combined(name) {
                names.combined_brokers.push(name.to_owned());
            }
            let own = scenario.cluster.brokers.0.get(name).and_then(|own| own.get("broker.rack"));
            let rack = own.map(|Setting(rack)| rack.trim()).or(setting("broker.rack"));
            names.racks.extend(rack.map(|rack| (name.to_owned(), rack.to_owned())));
        }
        let cluster = Path::default().key("cluster");
        for (name, spec) in &scenario.cluster.clients.0 {
            let path = cluster.key("clients").name(name);
            let kind = kind_of_client(name, spec).map_err(|problem| (path, problem))?;
            let spec = match kind {
                ClientKind::Producer => spec.clone(),
                ClientKind::Consumer => spec.over(&scenario.cluster.consumers),
            };
            names.clients.push(Client { name: name.clone(), kind, spec });
        }
        for (topic, spec) in &scenario.cluster.topics.0 {
            let partitions = names.declared_topic(topic, spec).partition_count();
            names.topics.insert(topic.clone(), partitions);
        }
        scenario.cluster.name_machines(&mut names)?;
        Ok(names)
    }

    /// Returns whether the scenario has `machines`.
    pub fn has_machines(&self) -> bool {
        !self.with_machine.is_empty()
    }

    /// Returns the topic with the brokers' defaults filled in for a missing partition count or replication factor.
    pub fn with_defaults(&self, spec: &TopicSpec) -> TopicSpec {
        let mut spec = spec.clone();
        if spec.assignment.is_none() {
            spec.partitions = spec.partitions.or(self.topic_defaults.0);
            spec.replication_factor = spec.replication_factor.or(self.topic_defaults.1);
        }
        spec
    }

    /// Returns a topic of `cluster.topics` with its defaults. An internal topic takes them from the broker settings for
    /// it. Without those it has three replicas, as in Kafka, but never more than there are brokers.
    pub fn declared_topic(&self, name: &str, spec: &TopicSpec) -> TopicSpec {
        let mut spec = spec.clone();
        if let Some((partitions, factor)) =
            self.internal_defaults.get(name).filter(|_| spec.assignment.is_none())
        {
            spec.partitions = spec.partitions.or(*partitions);
            spec.replication_factor.get_or_insert(factor.unwrap_or(3).min(self.brokers.len() as i16));
        }
        self.with_defaults(&spec)
    }

    /// Collects the names of the clients, topics and records that these scenario steps define.
    pub(crate) fn steps(&mut self, steps: &[Step], path: &Path) -> Result<(), Found> {
        steps.iter().enumerate().try_for_each(|(index, step)| step.names(self, &path.index(index)))
    }

    /// Chooses and registers the client that performs the scenario step at the JSON path `path`. That client is the one
    /// named in `by`, or by default the first client of the given `kind` (producer or consumer).
    pub(crate) fn done_by(&mut self, by: Option<&str>, kind: ClientKind, path: &Path) -> Result<(), Found> {
        let doer = match by {
            Some(by) => self.declared(by, kind, &path.key("by"))?,
            None => self.first_or_new(kind),
        };
        self.doers.add(path, doer);
        Ok(())
    }

    /// Validates and registers the value of a produced record.
    pub(crate) fn value(&mut self, value: &str, path: &Path) -> Result<(), Found> {
        if !record_name::is_name(value) || value.contains('@') {
            let problem = Problem::new(format!(
                "a record's value identifies the record in the output, so the value must have 1 to \
                     {max_length} printable characters and no @",
                max_length = record_name::LONGEST
            ));
            return Err((path.clone(), problem));
        }
        if Batches::parse(value).is_some() {
            let problem = Problem::new(format!(
                "`{value}` cannot be a record value: in the list of expected lost records (`loses`), this \
                 text means a number of batches"
            ));
            return Err((path.clone(), problem.help("give the record a different value")));
        }
        if !self.values.insert(value.to_owned()) {
            let problem = Problem::new(format!("`{value}` is produced twice")).help(
                "the output of a run identifies each record by its value, so every value must be unique",
            );
            return Err((path.clone(), problem));
        }
        Ok(())
    }

    /// Checks that the scenario can produce a record with the key `key`. Without this check, a condition with a
    /// misspelled key would find no record, as if the key had been deleted.
    pub(crate) fn produced_key(&self, key: &str, path: &Path) -> Result<(), Found> {
        if self.keys.contains(key) || is_generated_key(key, self.generated_keys) {
            return Ok(());
        }
        let mut problem = Problem::new(format!("no record has the key `{key}`"));
        if !self.keys.is_empty() {
            problem = problem.near_or_list(key, self.keys.iter().map(String::as_str));
        }
        problem = match self.generated_keys {
            0 => {
                problem.help("to give a record a key, set `key` in a `produce` step, or `keys` in `records`")
            }
            count => {
                let last_index = count - 1;
                problem.help(format!("the generated record keys are `key-0` to `key-{last_index}`"))
            }
        };
        Err((path.clone(), problem))
    }

    /// Validates and registers the optional name that a scenario gives to a network fault: the `as` key of a `hold`,
    /// `delay` or `drop` step.
    pub(crate) fn message_rule(&mut self, name: Option<&String>, path: &Path) -> Result<(), Found> {
        let Some(name) = name else { return Ok(()) };
        let path = path.key("as");
        if name == "all" {
            return Err((
                path,
                Problem::new(
                    "the name `all` is reserved: a `release` step uses it to end all the network faults \
                     that `hold`, `delay` and `drop` steps have started",
                ),
            ));
        }
        if !self.message_rules.insert(name.clone()) {
            return Err((
                path,
                Problem::new(format!("two `hold`, `delay` or `drop` steps have the name `{name}`")),
            ));
        }
        Ok(())
    }

    /// Checks that the scenario has a producer or consumer (as given by `kind`) named `name`, and returns the name.
    pub(crate) fn declared(&self, name: &str, kind: ClientKind, path: &Path) -> Result<String, Found> {
        let known = self.clients.iter().filter(|client| client.kind == kind);
        if known.clone().any(|client| client.name == name) {
            return Ok(name.to_owned());
        }
        let client_kind = if kind == ClientKind::Producer { "producer" } else { "consumer" };
        let problem = Problem::new(format!("the scenario has no {client_kind} named `{name}`"))
            .near_or_list(name, known.map(|client| client.name.as_str()))
            .help("declare clients in `cluster.clients`; write `{}` for a client without settings");
        Err((path.clone(), problem))
    }

    fn new_client(&mut self, kind: ClientKind, settings: Table<Setting>) -> String {
        let prefix = if kind == ClientKind::Producer { "producer" } else { "consumer" };
        let name = (1..).map(|number| format!("{prefix}-{number}"));
        let name = name.into_iter().find(|name| self.clients.iter().all(|client| client.name != *name));
        let name = name.expect("an unused client number exists, because the range of numbers is unbounded");
        let spec = match kind {
            ClientKind::Producer => ClientSpec { settings, ..ClientSpec::default() },
            ClientKind::Consumer => ClientSpec { settings, ..ClientSpec::default() }.over(&self.consumers),
        };
        self.clients.push(Client { name: name.clone(), kind, spec });
        name
    }

    fn first_or_new(&mut self, kind: ClientKind) -> String {
        let first = self.simulated_clients().find(|client| client.kind == kind);
        match first.map(|client| client.name.clone()) {
            Some(name) => name,
            None => self.new_client(kind, Table::default()),
        }
    }

    /// Returns the first producer with this `acks` value, and creates one if there is none.
    pub(crate) fn producer_with(&mut self, acks: Option<AcksWord>) -> String {
        let Some(acks) = acks else { return self.first_or_new(ClientKind::Producer) };
        let has_acks =
            |client: &&Client| client.kind == ClientKind::Producer && acks_of(client) == Some(acks.text());
        let first = self.simulated_clients().find(has_acks);
        match first.map(|client| client.name.clone()) {
            Some(name) => name,
            None => {
                let settings = Table(vec![("acks".to_owned(), Setting(acks.text().to_owned()))]);
                self.new_client(ClientKind::Producer, settings)
            }
        }
    }

    /// Checks that the `acks` value of a scenario step matches the `acks` setting of the producer that performs the
    /// step.
    pub(crate) fn check_acks(&self, name: &str, acks: Option<AcksWord>, path: &Path) -> Result<(), Found> {
        let Some(acks) = acks else { return Ok(()) };
        let client = self.client(name).expect("the producer is registered");
        if acks_of(client) == Some(acks.text()) {
            return Ok(());
        }
        let producer_acks =
            client.spec.settings.get("acks").map_or("<Kafka's default>", |Setting(acks)| acks);
        let problem = Problem::new(format!(
            "the step specifies acks={step_acks}, but its producer {name} has acks={producer_acks}",
            step_acks = acks.text()
        ))
        .help(
            "`acks` is a producer setting, so a step cannot change it; use a different producer, or set \
             `acks` in `cluster.clients`",
        );
        Err((path.key("acks"), problem))
    }
}

/// Returns a producer's `acks` setting from the file, with `-1` normalized to `all`.
fn acks_of(client: &Client) -> Option<&str> {
    client
        .spec
        .settings
        .get("acks")
        .map(|Setting(acks)| if acks.trim() == "-1" { "all" } else { acks.trim() })
}

impl Names {
    /// Returns the brokers of the cluster, and then those that steps add.
    pub(crate) fn all_brokers(&self) -> impl Iterator<Item = &BrokerName> {
        self.brokers.iter().chain(&self.added_brokers)
    }

    /// Returns the clients that start with the cluster, and have a simulated application.
    pub fn simulated_clients(&self) -> impl Iterator<Item = &Client> {
        self.clients.iter().filter(|client| !self.own_clients.contains(&client.name))
    }

    /// Returns the client with this name.
    pub fn client(&self, name: &str) -> Option<&Client> {
        self.clients.iter().find(|client| client.name == name)
    }

    /// Returns the `group.id` of a consumer.
    pub fn group_of(&self, consumer: &str) -> Option<&str> {
        Some(&self.client(consumer)?.spec.settings.get("group.id")?.0)
    }

    /// Returns whether the client with this name is a producer.
    pub fn is_producer(&self, name: &str) -> bool {
        self.client(name).is_some_and(|client| client.kind == ClientKind::Producer)
    }
}

/// Each internal topic, with the prefix of the broker settings for it.
pub(super) const INTERNAL_TOPICS: [(&str, &str); 3] = [
    (OFFSETS_TOPIC, "offsets.topic"),
    (TRANSACTION_STATE_TOPIC, "transaction.state.log"),
    (SHARE_STATE_TOPIC, "share.coordinator.state.topic"),
];
