//! The release and the settings that each node has after the steps that change them, such as `restart_with`. The same
//! code validates those steps before the run, and builds the node during the run.
//!
//! With ZooKeeper, brokers keep the `inter.broker.protocol.version` of the oldest release in which one of them started,
//! as Kafka's procedure for upgrades demands, until a step changes that setting.

use super::broker_settings::{of_broker, pairs};
use super::eras::{self, has_quorum, of_node};
use super::names::{Client, ClientKind, Names};
use crate::base::spec::NodeKind;
use crate::language::grammar::cluster::{Controllers, broker_id};
use crate::language::grammar::file::Scenario;
use crate::language::grammar::words::{Setting, Table};
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;
use kafka::collections::SortedMap;
use kafka::config::{self, BrokerConfig, ConfigError, ConfigKind, ConsumerConfig, ProducerConfig};
use kafka::era::{Era, Release};
use kafka::ids::BrokerId;
use kafka::log::batch::MessageFormat;
use kafka::messages::ApiKey;
use kafka::metadata::version::MetadataVersion;

pub(super) const PROTOCOL_VERSION: &str = "inter.broker.protocol.version";

/// The settings that identify a node, its data or its place. A restart cannot change them.
const IDENTITY: [&str; 9] = [
    "broker.id",
    "node.id",
    "broker.rack",
    "log.dir",
    "log.dirs",
    "metadata.log.dir",
    "client.id",
    "group.id",
    "transactional.id",
];

/// A scenario and the release in which it starts.
#[derive(Copy, Clone)]
pub struct Start<'a> {
    pub scenario: &'a Scenario,
    pub names: &'a Names,
    pub era: &'a Era,
}

/// What a step changes in a node. A setting without a value returns to its default.
#[derive(Copy, Clone)]
pub struct Change<'a> {
    pub release: Option<&'a str>,
    pub settings: &'a Table<Option<Setting>>,
    /// Whether the node is a broker that starts for the first time.
    pub is_new: bool,
}

impl<'a> Change<'a> {
    /// Returns the client's new user, or that it has none from now on, if the change concerns the user.
    pub fn user(self) -> Option<Option<&'a str>> {
        let user = self.settings.get(config::USER_SETTING)?;
        Some(user.as_ref().map(|Setting(user)| user.trim()).filter(|user| !user.is_empty()))
    }

    pub fn is_empty(self) -> bool {
        self.release.is_none() && self.settings.is_empty()
    }

    /// Describes the change for a heading, with a leading space.
    pub fn in_words(self) -> String {
        let settings = self.settings.0.iter().map(|(name, value)| match value {
            Some(Setting(value)) => format!("{name}={value}"),
            None => format!("the default {name}"),
        });
        let parts: Vec<String> =
            self.release.map(|it| format!("Kafka {it}")).into_iter().chain(settings).collect();
        if parts.is_empty() { String::new() } else { format!(" with {}", parts.join(", ")) }
    }
}

/// A node after a change.
pub struct Deployed {
    pub era: Era,
    pub kind: NodeKind,
    /// The node's earlier settings that its new release does not have. Kafka ignores them.
    pub ignored: Vec<String>,
    /// The settings that the node has now.
    pub(super) settings: Vec<(String, String)>,
}

/// Why a change is not possible.
pub enum Refused {
    /// A setting of this kind is invalid in this release, or Trial does not simulate its value.
    Setting(ConfigKind, Box<Era>, ConfigError),
    Other(Found),
}

#[derive(Clone)]
struct Deployment {
    era: Era,
    /// The release of a broker's `inter.broker.protocol.version`. `None` for other nodes, and with KRaft.
    protocol: Option<Era>,
    settings: Vec<(String, String)>,
}

/// The nodes that steps have changed so far, by name.
#[derive(Clone, Default)]
pub struct Deployments(SortedMap<String, Deployment>);

/// Returns the settings of a client.
pub fn client_settings(client: &Client) -> Vec<(String, String)> {
    let mut settings = pairs(&client.spec.settings);
    let is_in_group = client.spec.settings.get("group.id").is_some();
    if is_in_group && client.spec.settings.get("client.id").is_none() {
        // The group member id starts with the `client.id`, so it then contains the client's name.
        settings.push(("client.id".to_owned(), client.name.clone()));
    }
    settings
}

/// Builds the process of a client with these settings.
pub fn client_node(
    scenario: &Scenario,
    client: &Client,
    era: &Era,
    settings: &[(String, String)],
) -> Result<NodeKind, ConfigError> {
    let creates_topics = scenario.cluster.lets_clients_create_topics();
    if client.kind == ClientKind::Producer {
        let mut config = ProducerConfig::new(era, settings)?;
        config.allow_auto_create_topics &= creates_topics;
        return Ok(NodeKind::Producer(config));
    }
    let mut config = ConsumerConfig::new(era, settings)?;
    config.creates_topics = creates_topics;
    if let Some(assignor) = &client.spec.assignor {
        config.group.assignors = vec![assignor.assignor()];
    }
    Ok(NodeKind::Consumer(config))
}

impl Start<'_> {
    /// Returns the kind of the settings of a node.
    pub fn config_kind(self, node: &str) -> ConfigKind {
        self.names.client(node).map_or(ConfigKind::Broker, |client| client.kind.config_kind())
    }

    /// Returns the release of the brokers' `inter.broker.protocol.version` when the run starts, or `None` with KRaft.
    pub(super) fn protocol(self) -> Option<Era> {
        let eras = self.names.brokers.iter().map(|broker| of_node(self.scenario, self.era, &broker.name));
        eras.min_by_key(|era| era.release).filter(|_| !has_quorum(self.scenario, self.era))
    }

    fn build(
        self,
        node: &str,
        Deployment { era, settings, .. }: &Deployment,
    ) -> Result<NodeKind, ConfigError> {
        if let Some(client) = self.names.client(node) {
            return client_node(self.scenario, client, era, settings);
        }
        let id = BrokerId(Controllers::id(node).or(broker_id(node)).expect("a server's name has its id"));
        let config = Box::new(BrokerConfig::new(era, id, settings)?);
        let is_combined = has_quorum(self.scenario, self.era) && self.scenario.cluster.is_combined(node);
        Ok(match Controllers::id(node) {
            Some(_) => NodeKind::Controller(id, config),
            None if is_combined => NodeKind::Combined(config),
            None => NodeKind::Broker(config),
        })
    }
}

impl Deployments {
    fn of(&self, start: Start<'_>, node: &str) -> Deployment {
        self.0.get(node).cloned().unwrap_or_else(|| {
            let era = of_node(start.scenario, start.era, node);
            let settings = match start.names.client(node) {
                Some(client) => client_settings(client),
                None => of_broker(start.scenario, &era, node),
            };
            let protocol = start.protocol().filter(|_| start.names.client(node).is_none());
            Deployment { era, protocol, settings }
        })
    }

    /// Returns the release of a broker and its value of a setting, or `None` if a later step adds the broker.
    pub(super) fn release_and_setting(
        &self,
        start: Start<'_>,
        broker: &str,
        setting: &str,
    ) -> Option<(Release, Option<String>)> {
        let exists = self.0.get(broker).is_some() || start.names.brokers.iter().any(|it| it.name == broker);
        let Deployment { era, settings, .. } = exists.then(|| self.of(start, broker))?;
        Some((era.release, settings.into_iter().find(|(name, _)| name == setting).map(|(_, value)| value)))
    }

    /// Applies a change to a node. `path` is the argument of the step.
    pub fn apply(
        &mut self,
        start: Start<'_>,
        node: &str,
        change: Change<'_>,
        path: &Path,
    ) -> Result<Deployed, Refused> {
        let (old, kind) = (self.of(start, node), start.config_kind(node));
        let mut new = old.clone();
        if let Some(release) = change.release {
            let refused = |problem| Refused::Other((path.key("release"), problem));
            new.era = eras::read(release).map_err(refused)?;
            eras::apply(&mut new.era, &start.scenario.rules).map_err(Refused::Other)?;
            self.check_release(start, node, &old.era, &new.era).map_err(refused)?;
        }
        let is_removed = |name: &str| config::is_missing_from(kind, &new.era, name);
        let ignored =
            new.settings.extract_if(.., |(name, _)| is_removed(name)).map(|(name, _)| name).collect();
        for (name, value) in &change.settings.0 {
            if IDENTITY.contains(&name.as_str()) && !(change.is_new && name == "broker.rack") {
                let problem = Problem::new(format!("Trial cannot change `{name}` during a run"));
                return Err(Refused::Other((
                    path.key("settings").name(name),
                    problem.help("set it in `cluster`"),
                )));
            }
            new.settings.retain(|(known, _)| known != name);
            new.settings.extend(value.iter().map(|Setting(value)| (name.clone(), value.clone())));
        }
        // The setting is accepted only with the broker's own release, which is also its default.
        if new.protocol.is_some() && change.settings.get(PROTOCOL_VERSION).is_some() {
            new.protocol = Some(new.era.clone());
        }
        let built = start
            .build(node, &new)
            .map_err(|error| Refused::Setting(kind, Box::new(new.era.clone()), error))?;
        if let (NodeKind::Producer(after), Ok(NodeKind::Producer(before))) = (&built, start.build(node, &old))
            && guarantees(after) != guarantees(&before)
        {
            let problem = Problem::new(format!(
                "the change gives {node} other `acks`, idempotence, ordering or `max.block.ms`, which Trial checks \
                 for a whole run"
            ));
            let help = "declare the new version as a second producer, and `close` the first";
            return Err(Refused::Other((path.clone(), problem.help(help))));
        }
        let Deployment { era, protocol, settings } = new.clone();
        let era = protocol.iter().fold(era, Era::with_protocol_of);
        self.0.insert(node.to_owned(), new);
        Ok(Deployed { era, kind: built, ignored, settings })
    }

    /// Checks that a node can run the release `new` in this cluster.
    fn check_release(&self, start: Start<'_>, node: &str, old: &Era, new: &Era) -> Result<(), Problem> {
        let (names, is_client) = (start.names, start.names.client(node).is_some());
        let uses_kraft = has_quorum(start.scenario, start.era);
        if !is_client && uses_kraft && MetadataVersion::supported_by(new.release).is_none() {
            let problem =
                Problem::new(format!("in Trial, Kafka {new} requires ZooKeeper, but the cluster uses KRaft"));
            return Err(problem.help("expected 3.3.1 or later"));
        }
        if !is_client && !uses_kraft && !new.has_zookeeper() {
            return Err(Problem::new(format!(
                "Kafka {new} does not support ZooKeeper, which the cluster uses"
            ))
            .help(
                "Trial does not simulate the migration to KRaft; set `controller` to `kraft` in `cluster`",
            ));
        }
        let oldest = start.protocol().map(|era| era.release);
        if !is_client
            && oldest.is_some_and(|it| new.release.is_older_than(it) && new.release.line() != it.line())
        {
            return Err(Problem::new(format!(
                "Kafka {new} is older than the cluster's `inter.broker.protocol.version`"
            ))
            .help("to simulate a rollback, start the cluster in the older release, and upgrade it first"));
        }
        if !is_client && MessageFormat::of(old) != MessageFormat::of(new) {
            return Err(Problem::new(format!("Kafka {old} and {new} have different message formats"))
                .help("Trial does not simulate an upgrade or a downgrade across 0.11"));
        }
        let peers: Vec<&String> = match is_client {
            true => names.brokers.iter().map(|broker| &broker.name).collect(),
            false => names.clients.iter().map(|client| &client.name).collect(),
        };
        for peer in peers {
            let other = self
                .0
                .get(peer)
                .map_or_else(|| of_node(start.scenario, start.era, peer), |it| it.era.clone());
            let (client, broker) = if is_client { (new, &other) } else { (&other, new) };
            if [ApiKey::Produce, ApiKey::Fetch].iter().any(|api| api.version(client, broker).is_none()) {
                return Err(Problem::new(format!(
                    "Kafka {new} is not compatible with {peer}, which runs {other}"
                )));
            }
        }
        Ok(())
    }
}

/// Returns the parts of a producer's settings by which the checkers judge its records.
fn guarantees(config: &ProducerConfig) -> impl PartialEq {
    let keeps_order = config.max_in_flight == 1 || config.retries == 0 || config.idempotence;
    (config.acks, config.idempotence, keeps_order, config.max_block)
}
