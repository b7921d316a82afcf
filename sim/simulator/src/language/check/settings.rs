//! Validates the settings of brokers, topics and clients in every release that will run.
//!
//! Kafka's own config definitions ([`kafka::config`]) find the errors. This module adds the position in the scenario
//! file and the Kafka release to each error. A valid setting that Trial refuses does not end the check, because a
//! stored file with one must still play: the caller finds it in [`Findings`].

use super::broker_settings::{all_of_broker, is_of_others, of_broker, pairs};
use super::deployments::{Change, Deployments, PROTOCOL_VERSION, Refused, Start};
use super::eras::{has_quorum, of_node};
use super::names::{ClientKind, Names};
use super::refusals;
use super::threads;
use super::valid::ValidScenario;
use super::worlds::controller_entry;
use crate::language::grammar::cluster::Controllers;
use crate::language::grammar::file::Scenario;
use crate::language::grammar::step::Step;
use crate::language::grammar::step::calls::{NewClient, OwnKind};
use crate::language::grammar::words::{Setting, Table};
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::slips;
use crate::language::syntax::source::Path;
use kafka::collections::Collect;
use kafka::config::{self, BrokerConfig, ConfigError, ConfigKind, ConfigProblem};
use kafka::config::{ConsumerConfig, ProducerConfig, SettingClass, TopicConfig};
use kafka::era::Era;
use kafka::ids::BrokerId;
use std::collections::BTreeSet;

/// The valid settings of a scenario that do not act as its author would expect.
#[derive(Clone, Default)]
pub struct Findings {
    /// The names of the settings that Kafka ignores on a node, because the node's release does not have them.
    pub unused: BTreeSet<String>,
    /// The error for each setting that would change the outcome in Kafka, and that Trial does not model.
    pub unmodelled: Vec<Found>,
}

/// Builds broker configs and caches the last one, because a cluster can have a hundred brokers with identical settings.
#[derive(Default)]
pub(crate) struct BrokerConfigs {
    /// The name-value pairs from which the cached broker config in the field `last` was built.
    given: Vec<(String, String)>,
    /// The most recently built broker config, and the Kafka release that it was built for.
    last: Option<(Era, BrokerConfig)>,
}

impl BrokerConfigs {
    /// Returns the config of a broker or controller that runs the Kafka release `era`.
    pub fn of(
        &mut self,
        scenario: &Scenario,
        era: &Era,
        name: &str,
        id: BrokerId,
    ) -> Result<BrokerConfig, ConfigError> {
        let settings = of_broker(scenario, era, name);
        let names_id = settings.iter().any(|(name, _)| name == "broker.id");
        match &self.last {
            Some((of, config)) if self.given == settings && of == era && !names_id => {
                Ok(BrokerConfig { id, ..config.clone() })
            }
            _ => {
                let config = BrokerConfig::new(era, id, &settings)?;
                (self.given, self.last) = (settings, Some((era.clone(), config.clone())));
                Ok(config)
            }
        }
    }
}

/// Validates the scenario's broker, topic and client settings for a run in the Kafka release `base`. Valid settings
/// that Kafka ignores or that Trial refuses are added to `findings`.
///
/// # Errors
/// The first setting that is unknown or has an invalid value.
pub fn check(scenario: &Scenario, names: &Names, base: &Era, findings: &mut Findings) -> Result<(), Found> {
    let mut check = Check { base, has_quorum: has_quorum(scenario, base), findings };
    let cluster = Path::default().key("cluster");
    let (mut configs, mut defaults) = (BrokerConfigs::default(), None);
    let start = Start { scenario, names, era: base };
    let place_for = |broker: &str, name: &str| {
        let is_own = scenario.cluster.brokers.0.get(broker).is_some_and(|own| own.get(name).is_some());
        if is_own { cluster.key("brokers").key(broker) } else { cluster.key("settings") }
    };
    let mut has_protocol_version = false;
    for broker in &names.brokers {
        let era = of_node(scenario, base, &broker.name);
        let place = |name: &str| place_for(&broker.name, name);
        let config = configs.of(scenario, &era, &broker.name, BrokerId(broker.id));
        let config =
            config.map_err(|error| check.found(ConfigKind::Broker, &era, &error, &place(&error.name)))?;
        let given = all_of_broker(scenario, &broker.name);
        check.classify(ConfigKind::Broker, &era, &given, &|name| place(name).key(name));
        for (name, problem) in refusals::of_broker(scenario, &broker.name, &config) {
            check.refuse(place(&name).key(&name), problem);
        }
        has_protocol_version |= given.iter().any(|(name, _)| name == PROTOCOL_VERSION);
        for (name, value) in &given {
            if let Err(problem) = threads::check_value(name, value)
                && threads::may_be_simulated(scenario, names, &broker.name)
            {
                return Err((place(name).key(name), problem));
            }
        }
        defaults.get_or_insert((era, config.topic_defaults));
    }
    if has_protocol_version
        && let Some((broker, problem)) = refusals::of_protocol_versions(start, &Deployments::default())
    {
        check.refuse(place_for(broker, PROTOCOL_VERSION).key(PROTOCOL_VERSION), problem);
    }
    for name in names.controllers.iter().filter(|_| has_quorum(scenario, base)) {
        let era = of_node(scenario, base, name);
        let id = BrokerId(Controllers::id(name).expect("controller names were validated during parsing"));
        let config = configs.of(scenario, &era, name, id);
        let entries = scenario.cluster.controller_settings.0.iter().enumerate();
        let entries: Vec<_> = entries.filter(|(_, entry)| entry.applies_to(name)).collect();
        let place = |name: &str| {
            let own = entries.iter().rfind(|(_, entry)| entry.settings.get(name).is_some());
            own.map_or(cluster.key("settings"), |(index, _)| controller_entry(scenario, *index))
        };
        config.map_err(|error| check.found(ConfigKind::Broker, &era, &error, &place(&error.name)))?;
        check.classify(ConfigKind::Broker, &era, &all_of_broker(scenario, name), &|name| {
            place(name).key(name)
        });
        let own = entries.iter().flat_map(|(_, entry)| entry.settings.names());
        let missing = own.filter(|name| config::is_missing_from(ConfigKind::Broker, &era, name));
        check.findings.unused.extend(missing.map(str::to_owned));
    }
    let (era, defaults) = defaults.expect("a cluster has brokers");
    let mut topics = SettingsCheck { check, era, defaults, start, deployments: Deployments::default() };
    for (topic, spec) in &scenario.cluster.topics.0 {
        topics.settings(&pairs(&spec.settings), &cluster.key("topics").key(topic))?;
    }
    topics.steps(&scenario.steps, &Path::default().key("steps"))?;
    let mut check = topics.check;
    for client in &names.clients {
        let era = of_node(scenario, base, &client.name);
        let settings = pairs(&client.spec.settings);
        let own = cluster.key("clients").key(&client.name);
        let of_all = cluster.key("consumers");
        let (kind, result) = match client.kind {
            ClientKind::Producer => (ConfigKind::Producer, ProducerConfig::new(&era, &settings).map(drop)),
            ClientKind::Consumer => (ConfigKind::Consumer, ConsumerConfig::new(&era, &settings).map(drop)),
        };
        let place = |name: &str| {
            let shared = scenario.cluster.consumers.settings.get(name).is_some();
            let is_own = scenario.cluster.clients.get(&client.name);
            let is_own = is_own.is_some_and(|spec| spec.settings.get(name).is_some());
            if shared && !is_own { &of_all } else { &own }
        };
        result.map_err(|error| check.found(kind, &era, &error, place(&error.name)))?;
        left_out(&client.spec.settings).map_err(|(name, problem)| (place(name).key(name), problem))?;
        // The client of a Rust test has its settings in the step that creates it.
        if !names.own_clients.contains(&client.name) {
            check.classify(kind, &era, &settings, &|name| place(name).key(name));
        }
    }
    Ok(())
}

fn config_kind(client: &NewClient) -> ConfigKind {
    if client.kind == OwnKind::Producer { ConfigKind::Producer } else { ConfigKind::Consumer }
}

/// Removes the settings that Java's client does not know and ignores, such as `schema.registry.url`, from a client that
/// a Rust test creates. An evident typo stays, so that [`check_own_client`] reports it.
pub fn remove_foreign_settings(client: &mut NewClient) {
    let kind = config_kind(client);
    client
        .settings
        .0
        .retain(|(name, _)| !config::is_foreign(kind, name) || slips::setting(kind, name).is_some());
}

/// Checks the settings of a client that a Rust test creates.
pub fn check_own_client(
    scenario: &Scenario,
    base: &Era,
    name: &str,
    client: &NewClient,
) -> Result<(), Problem> {
    client.check_for_kind(name)?;
    let (kind, era, settings) = (config_kind(client), of_node(scenario, base, name), pairs(&client.settings));
    let mut findings = Findings::default();
    let mut check = Check { base, has_quorum: has_quorum(scenario, base), findings: &mut findings };
    super::given::check(kind, &era, &settings)
        .map_err(|error| check.found(kind, &era, &error, &Path::default()).1)?;
    left_out(&client.settings).map_err(|(_, problem)| problem)?;
    check.classify(kind, &era, &settings, &|_| Path::default());
    findings.unmodelled.into_iter().next().map_or(Ok(()), |(_, problem)| Err(problem))
}

/// Client settings that enable a protocol which Trial does not implement. Each tuple is (setting name, unsupported
/// value, name of the unimplemented protocol, supported value).
const LEFT_OUT: [(&str, &str, &str, &str); 1] =
    [("transaction.two.phase.commit.enable", "true", "two-phase commit (KIP-939)", "false")];

/// Rejects Kafka settings that enable a protocol which Trial does not implement, such as two-phase commit. Ignoring
/// such a setting would simulate a different protocol and give a misleading result.
fn left_out(settings: &Table<Setting>) -> Result<(), (&'static str, Problem)> {
    for (name, value, protocol, other) in LEFT_OUT {
        if settings.get(name).is_some_and(|Setting(given)| given.trim().eq_ignore_ascii_case(value)) {
            let problem =
                Problem::new(format!("`{name}={value}` selects {protocol}, which Trial does not implement"));
            return Err((name, problem.help(format!("expected `{other}`"))));
        }
    }
    Ok(())
}

/// Returns the names of the broker settings that Kafka ignores in this release: ZooKeeper settings if the run uses
/// KRaft, and KRaft settings if it uses ZooKeeper. Those that are harmless in their own mode are left out.
pub fn of_others(scenario: &Scenario, names: &Names, era: &Era) -> BTreeSet<String> {
    let all = names.brokers.iter().flat_map(|broker| all_of_broker(scenario, &broker.name));
    let is_ignored = |name: &str, value: &str| {
        config::is_of_other_control_plane(name, has_quorum(scenario, era))
            && matches!(
                config::class_of(ConfigKind::Broker, era, name, value),
                Some(SettingClass::Modelled | SettingClass::Refused(_))
            )
    };
    let others = all.filter(|(name, value)| is_of_others(scenario, era, name) || is_ignored(name, value));
    others.map(|(name, _)| name).collect_btree_set()
}

struct Check<'a> {
    base: &'a Era,
    has_quorum: bool,
    findings: &'a mut Findings,
}

impl Check<'_> {
    /// Records an error for each of these valid settings that Trial refuses. `place` returns the path of a setting.
    fn classify(
        &mut self,
        kind: ConfigKind,
        era: &Era,
        settings: &[(String, String)],
        place: &dyn Fn(&str) -> Path,
    ) {
        for (name, value) in settings {
            if let Some(problem) = refusals::of_setting(kind, era, self.has_quorum, (name, value)) {
                self.refuse(place(name), problem);
            }
        }
    }

    /// Records the error for a refused setting, unless another node or release has already caused it.
    fn refuse(&mut self, path: Path, problem: Problem) {
        if self
            .findings
            .unmodelled
            .iter()
            .all(|(known, of_known)| *known != path || of_known.what != problem.what)
        {
            self.findings.unmodelled.push((path, problem));
        }
    }

    fn found(&self, kind: ConfigKind, era: &Era, error: &ConfigError, path: &Path) -> Found {
        let ConfigError { name, problem } = error;
        let (kind, meant) = (kind.name(), slips::setting(kind, name));
        let (path, problem) = match problem {
            ConfigProblem::Unknown { near } => {
                let problem = Problem::new(format!("Kafka has no {kind} setting `{name}`")).label("unknown");
                let problem = match meant.or(*near) {
                    Some(near) => problem.help(format!("did you mean `{near}`?")),
                    None => problem,
                };
                (path.name(name), problem)
            }
            ConfigProblem::NotInThisRelease { known: releases } => {
                let problem = Problem::new(format!("Kafka {era} has no {kind} setting `{name}`"))
                    .label("this setting does not exist in this Kafka release")
                    .help(format!("the setting exists in Kafka {releases}"));
                (path.name(name), problem)
            }
            ConfigProblem::NotSimulated { given, expected } => {
                let problem =
                    Problem::new(format!("Trial does not simulate the value `{given}` of `{name}`"));
                (path.key(name), problem.label("not simulated").help(format!("expected {expected}")))
            }
            ConfigProblem::BadValue { given, expected } => {
                let problem = Problem::new(format!("`{given}` is not a valid value for `{name}`"))
                    .label("bad value")
                    .help(format!("expected {expected}"));
                let hint = slips::small_segments(name, given);
                (path.key(name), hint.into_iter().fold(problem, Problem::help))
            }
        };
        let elsewhere = *era != *self.base;
        (
            path,
            if elsewhere {
                problem.help(format!("the error occurs when the scenario is run in release {}", self.base))
            } else {
                problem
            },
        )
    }
}

/// Validates the settings in a scenario file. A topic's settings are applied on top of the topic defaults of the
/// cluster's first broker.
pub(crate) struct SettingsCheck<'a> {
    check: Check<'a>,
    /// The Kafka release that the cluster's first broker runs. Topic settings are validated against this release.
    pub era: Era,
    defaults: TopicConfig,
    pub start: Start<'a>,
    deployments: Deployments,
}

impl SettingsCheck<'_> {
    /// Checks that a node can restart with another release or other settings. `path` is the argument of the step.
    pub fn deployment(&mut self, node: &str, change: Change<'_>, path: &Path) -> Result<(), Found> {
        let settings = path.key("settings");
        let deployed =
            self.deployments.apply(self.start, node, change, path).map_err(|refused| match refused {
                Refused::Setting(kind, era, error) => self.check.found(kind, &era, &error, &settings),
                Refused::Other(found) => found,
            })?;
        let given = change.settings.0.iter().filter_map(|(name, value)| Some((name.clone(), value.clone()?)));
        left_out(&Table(given.collect())).map_err(|(name, problem)| (settings.key(name), problem))?;
        // In a new release, a setting that the node has had before may be refused, such as its old protocol version.
        let is_changed = |name: &str| change.settings.get(name).is_some();
        let place = |name: &str| if is_changed(name) { settings.key(name) } else { path.key("release") };
        let mut in_question = deployed.settings;
        in_question.retain(|(name, _)| change.release.is_some() || is_changed(name));
        let kind = self.start.config_kind(node);
        self.check.classify(kind, &deployed.era, &in_question, &place);
        if kind == ConfigKind::Broker
            && (change.release.is_some() || is_changed(PROTOCOL_VERSION))
            && let Some((_, problem)) = refusals::of_protocol_versions(self.start, &self.deployments)
        {
            self.check.refuse(place(PROTOCOL_VERSION), problem);
        }
        self.check.findings.unused.extend(deployed.ignored);
        Ok(())
    }

    /// Validates the settings of one topic.
    pub fn settings(&mut self, settings: &[(String, String)], path: &Path) -> Result<(), Found> {
        self.of_rejected_topic(settings, path)?;
        self.check.classify(ConfigKind::Topic, &self.era, settings, &|name| path.key(name));
        Ok(())
    }

    /// Validates the settings of a topic that Kafka will not create, so that Trial need not model them.
    pub fn of_rejected_topic(&self, settings: &[(String, String)], path: &Path) -> Result<(), Found> {
        let result = self.defaults.with(&self.era, settings);
        result.map(drop).map_err(|error| self.check.found(ConfigKind::Topic, &self.era, &error, path))
    }

    /// Validates dynamic broker settings.
    pub fn of_brokers(&mut self, settings: &[(String, String)], path: &Path) -> Result<(), Found> {
        let result = BrokerConfig::new(&self.era, BrokerId(0), settings);
        result.map_err(|error| self.check.found(ConfigKind::Broker, &self.era, &error, path))?;
        // Kafka rejects the change of a setting that needs a restart.
        let is_applied = |name: &str| config::reconfiguration(name) != config::Reconfiguration::Refused;
        let applied = Vec::from_iter(settings.iter().filter(|(name, _)| is_applied(name)).cloned());
        self.check.classify(ConfigKind::Broker, &self.era, &applied, &|name| path.key(name));
        Ok(())
    }

    /// Validates the settings that these scenario steps set.
    pub fn steps(&mut self, steps: &[Step], path: &Path) -> Result<(), Found> {
        steps.iter().enumerate().try_for_each(|(index, step)| self.step(step, &path.index(index)))
    }

    fn step(&mut self, step: &Step, path: &Path) -> Result<(), Found> {
        if let Some((path, problem)) = refusals::of_step(step, self.start, path) {
            self.check.refuse(path, problem);
        }
        step.settings(self, path)
    }
}

/// The state of a [`SettingsCheck`] between two steps that are validated separately.
#[derive(Clone)]
pub(super) struct LaterSettings {
    era: Era,
    defaults: TopicConfig,
    deployments: Deployments,
    /// The settings that Kafka ignores since a step has changed the release of a node.
    pub unused: BTreeSet<String>,
}

impl LaterSettings {
    /// Returns the state before the first step of a scenario, in its first release.
    pub fn of(ready: &ValidScenario) -> LaterSettings {
        let broker = &ready.names.brokers[0];
        let era = of_node(ready.scenario(), &ready.eras[0], &broker.name);
        let config = BrokerConfigs::default().of(ready.scenario(), &era, &broker.name, BrokerId(broker.id));
        let defaults = config.expect("the scenario is valid").topic_defaults;
        LaterSettings { era, defaults, deployments: Deployments::default(), unused: BTreeSet::new() }
    }

    /// Validates the settings that a step sets. A setting that Trial refuses is an error.
    pub fn check(&mut self, step: &Step, start: Start<'_>, path: &Path) -> Result<(), Found> {
        let mut findings = Findings::default();
        let has_quorum = has_quorum(start.scenario, start.era);
        let mut check = SettingsCheck {
            check: Check { base: start.era, has_quorum, findings: &mut findings },
            era: self.era.clone(),
            defaults: self.defaults.clone(),
            start,
            deployments: std::mem::take(&mut self.deployments),
        };
        let result = check.step(step, path);
        self.deployments = check.deployments;
        self.unused.extend(findings.unused);
        result?;
        findings.unmodelled.into_iter().next().map_or(Ok(()), Err)
    }
}
