//! Validates the settings of brokers, topics and clients in every release that will run.
//!
//! Kafka's own config definitions ([`kafka::config`]) find the errors. This module adds the position in the scenario
//! file and the Kafka release to each error. A valid Kafka setting that Trial does not model is accepted, and the user
//! is informed.

use super::broker_settings::{all_of_broker, is_of_others, of_broker, pairs};
use super::deployments::{Change, Deployments, Refused, Start};
use super::eras::{has_quorum, of_node};
use super::names::{ClientKind, Names};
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
use kafka::config::{self, BrokerConfig, ConfigError, ConfigKind, ConfigProblem};
use kafka::config::{ConsumerConfig, LogDirsConfig, ProducerConfig, TopicConfig};
use kafka::era::Era;
use kafka::ids::BrokerId;
use std::collections::BTreeSet;

/// The note on an upgrade with ZooKeeper, in which Trial's brokers negotiate the versions of their requests.
const PROTOCOL_VERSION: &str = "inter.broker.protocol.version (a real upgrade must keep it at the old release, and \
    raise it in a second rolling restart)";

/// The valid settings of a scenario that do not act as its author would expect.
#[derive(Clone, Default)]
pub struct Findings {
    /// The settings that have no effect, in Kafka or on the outcome of a run.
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

/// Validates the scenario's broker, topic and client settings for a run in the Kafka release `base`. Settings that are
/// valid but have no effect in the simulation are added to `findings`.
///
/// # Errors
/// The first setting that is unknown or has an invalid value.
pub fn check(scenario: &Scenario, names: &Names, base: &Era, findings: &mut Findings) -> Result<(), Found> {
    let mut check = Check { base, findings };
    let cluster = Path::default().key("cluster");
    let (mut configs, mut defaults) = (BrokerConfigs::default(), None);
    let (mut of_one_directory, mut has_several_directories) = (Vec::new(), false);
    for broker in &names.brokers {
        let era = of_node(scenario, base, &broker.name);
        let of_all = cluster.key("settings");
        let own = cluster.key("brokers").key(&broker.name);
        let shared = &scenario.cluster.settings;
        check.note_unused(ConfigKind::Broker, &era, shared.names());
        check.note_unused(
            ConfigKind::Broker,
            &era,
            scenario.cluster.brokers.0.get(&broker.name).unwrap_or(shared).names(),
        );
        let config = configs.of(scenario, &era, &broker.name, BrokerId(broker.id));
        let place = |name: &str| {
            let is_own =
                scenario.cluster.brokers.0.get(&broker.name).is_some_and(|own| own.get(name).is_some());
            if is_own { &own } else { &of_all }
        };
        let config =
            config.map_err(|error| check.found(ConfigKind::Broker, &era, &error, place(&error.name)))?;
        if names.with_machine.contains(&broker.name) {
            for (name, value) in all_of_broker(scenario, &broker.name) {
                super::threads::check_value(&name, &value)
                    .map_err(|problem| (place(&name).key(&name), problem))?;
            }
        }
        if !config.log_dirs.are_several() {
            let given = all_of_broker(scenario, &broker.name).into_iter().map(|(name, _)| name);
            of_one_directory.extend(given.filter(|name| LogDirsConfig::SETTINGS.contains(&name.as_str())));
        }
        has_several_directories |= config.log_dirs.are_several();
        defaults.get_or_insert((era, config.topic_defaults));
    }
    if !has_several_directories {
        check.findings.unused.extend(of_one_directory);
    }
    for name in names.controllers.iter().filter(|_| has_quorum(scenario, base)) {
        let era = of_node(scenario, base, name);
        let id = BrokerId(Controllers::id(name).expect("controller names were validated during parsing"));
        let config = configs.of(scenario, &era, name, id);
        let entries = scenario.cluster.controller_settings.0.iter().enumerate();
        let entries: Vec<_> = entries.filter(|(_, entry)| entry.applies_to(name)).collect();
        config.map_err(|error| {
            let own = entries.iter().rfind(|(_, entry)| entry.settings.get(&error.name).is_some());
            let place = own.map_or(cluster.key("settings"), |(index, _)| controller_entry(scenario, *index));
            check.found(ConfigKind::Broker, &era, &error, &place)
        })?;
        let own = entries.iter().flat_map(|(_, entry)| entry.settings.names());
        let (missing, present): (Vec<_>, Vec<_>) =
            own.partition(|name| config::is_missing_from(ConfigKind::Broker, &era, name));
        check.note_unused(ConfigKind::Broker, &era, present.into_iter());
        check.findings.unused.extend(missing.iter().map(|name| format!("{name} (not in Kafka {era})")));
    }
    let (era, defaults) = defaults.expect("a cluster has brokers");
    let start = Start { scenario, names, era: base };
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
        check.note_unused(kind, &era, client.spec.settings.names());
    }
    Ok(())
}

/// Checks the settings of a client that a Rust test creates.
pub fn check_own_client(
    scenario: &Scenario,
    base: &Era,
    name: &str,
    client: &NewClient,
) -> Result<(), Problem> {
    client.check_for_kind(name)?;
    let era = of_node(scenario, base, name);
    let kind = if client.kind == OwnKind::Producer { ConfigKind::Producer } else { ConfigKind::Consumer };
    super::given::check(kind, &era, &pairs(&client.settings)).map_err(|error| {
        let check = Check { base, findings: &mut Findings::default() };
        check.found(kind, &era, &error, &Path::default()).1
    })?;
    left_out(&client.settings).map_err(|(_, problem)| problem)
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

/// Describes the broker settings that have no effect in this Kafka release: ZooKeeper settings if the run uses KRaft,
/// and KRaft settings if it uses ZooKeeper.
pub fn of_others(scenario: &Scenario, names: &Names, era: &Era) -> Vec<String> {
    let all = names.brokers.iter().flat_map(|broker| all_of_broker(scenario, &broker.name));
    let is_ignored = |name: &str| {
        config::is_of_other_control_plane(name, has_quorum(scenario, era))
            && config::has_an_effect(ConfigKind::Broker, name)
    };
    let others = all.filter(|(name, _)| is_of_others(scenario, era, name) || is_ignored(name));
    others.map(|(name, _)| with_counterpart(&name, era, has_quorum(scenario, era))).collect()
}

/// Describes a ZooKeeper setting that a KRaft run ignores, or a KRaft setting that a ZooKeeper run ignores. The
/// description also names the equivalent setting that the run would use, if there is one.
fn with_counterpart(ignored_setting: &str, era: &Era, has_quorum: bool) -> String {
    let control_plane = if has_quorum { "KRaft" } else { "ZooKeeper" };
    match config::counterpart(ignored_setting) {
        Some(equivalent) if !equivalent.is_empty() => format!(
            "{ignored_setting} (ignored by Kafka {era} in {control_plane} mode; its equivalent is {equivalent})"
        ),
        _ => format!("{ignored_setting} (ignored by Kafka {era} in {control_plane} mode)"),
    }
}

struct Check<'a> {
    base: &'a Era,
    findings: &'a mut Findings,
}

impl Check<'_> {
    fn note_unused<'a>(&mut self, kind: ConfigKind, era: &Era, names: impl Iterator<Item = &'a str>) {
        for name in names.filter(|name| config::has_no_effect(kind, era, name)) {
            self.findings.unused.insert(name.to_owned());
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
        self.check.note_unused(self.start.config_kind(node), &deployed.era, change.settings.names());
        let ignored =
            deployed.ignored.iter().map(|name| format!("{name} (removed in Kafka {})", deployed.era));
        self.check.findings.unused.extend(ignored);
        let Start { scenario, names, era } = self.start;
        if change.release.is_some() && names.client(node).is_none() && !has_quorum(scenario, era) {
            self.check.findings.unused.insert(PROTOCOL_VERSION.to_owned());
        }
        Ok(())
    }

    /// Validates the settings of one topic.
    pub fn settings(&mut self, settings: &[(String, String)], path: &Path) -> Result<(), Found> {
        let SettingsCheck { check, era, defaults, .. } = self;
        let result = defaults.with(era, settings);
        result.map_err(|error| check.found(ConfigKind::Topic, era, &error, path))?;
        check.note_unused(ConfigKind::Topic, era, settings.iter().map(|(name, _)| name.as_str()));
        Ok(())
    }

    /// Validates dynamic broker settings.
    pub fn of_brokers(&mut self, settings: &[(String, String)], path: &Path) -> Result<(), Found> {
        let SettingsCheck { check, era, .. } = self;
        let result = BrokerConfig::new(era, BrokerId(0), settings);
        result.map(drop).map_err(|error| check.found(ConfigKind::Broker, era, &error, path))
    }

    /// Validates the topic and broker settings that these scenario steps set.
    pub fn steps(&mut self, steps: &[Step], path: &Path) -> Result<(), Found> {
        steps.iter().enumerate().try_for_each(|(index, step)| step.settings(self, &path.index(index)))
    }
}

/// The state of a [`SettingsCheck`] between two steps that are validated separately.
#[derive(Clone)]
pub(super) struct LaterSettings {
    era: Era,
    defaults: TopicConfig,
    deployments: Deployments,
    /// The settings in the steps that have no effect in the simulation.
    pub findings: Findings,
}

impl LaterSettings {
    /// Returns the state before the first step of a scenario, in its first release.
    pub fn of(ready: &ValidScenario) -> LaterSettings {
        let broker = &ready.names.brokers[0];
        let era = of_node(ready.scenario(), &ready.eras[0], &broker.name);
        let config = BrokerConfigs::default().of(ready.scenario(), &era, &broker.name, BrokerId(broker.id));
        let defaults = config.expect("the scenario is valid").topic_defaults;
        LaterSettings { era, defaults, deployments: Deployments::default(), findings: Findings::default() }
    }

    /// Validates the settings that a step sets.
    pub fn check(&mut self, step: &Step, start: Start<'_>, path: &Path) -> Result<(), Found> {
        let mut check = SettingsCheck {
            check: Check { base: start.era, findings: &mut self.findings },
            era: self.era.clone(),
            defaults: self.defaults.clone(),
            start,
            deployments: std::mem::take(&mut self.deployments),
        };
        let result = step.settings(&mut check, path);
        self.deployments = check.deployments;
        result
    }
}
