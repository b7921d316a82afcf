//! Settings of brokers, topics and clients, checked in every era that will run.
//!
//! Kafka's own definitions ([`kafka::config`]) say what is wrong; here it gets its place in the file and its era. A
//! name that Kafka knows but nothing here depends on is allowed, and said aloud.

use super::worlds::is_of_others;
use crate::scenario::cluster::Controllers;
use crate::scenario::eras::{has_quorum, of_node};
use crate::scenario::file::Scenario;
use crate::scenario::names::{ClientKind, Names};
use crate::scenario::problem::Problem;
use crate::scenario::source::{Found, Path};
use crate::scenario::step::Step;
use crate::scenario::text::slips;
use crate::scenario::words::{Setting, Table};
use kafka::config::{self, BrokerConfig, ConfigError, ConfigKind, ConfigProblem};
use kafka::config::{ConsumerConfig, ProducerConfig, TopicConfig};
use kafka::era::Era;
use kafka::ids::BrokerId;
use std::collections::BTreeSet;

/// Settings as Kafka's configurations take them.
pub fn pairs(settings: &Table<Setting>) -> Vec<(String, String)> {
    settings.0.iter().map(|(name, Setting(value))| (name.clone(), value.clone())).collect()
}

/// A broker's settings in an era. Those of clusters of the other kind are left out.
pub fn of_broker(scenario: &Scenario, era: &Era, broker: &str) -> Vec<(String, String)> {
    let mut settings = all_of_broker(scenario, broker);
    settings.retain(|(name, _)| !is_of_others(scenario, era, name));
    settings
}

/// A broker's settings as the file has them: the cluster's, and then its own.
pub fn all_of_broker(scenario: &Scenario, broker: &str) -> Vec<(String, String)> {
    let mut settings = pairs(&scenario.cluster.settings);
    let own = scenario.cluster.brokers.0.get(broker).map_or(Vec::new(), pairs);
    settings.retain(|(name, _)| own.iter().all(|(other, _)| other != name));
    settings.extend(own);
    settings
}

/// Reads the settings of one broker after the other. Mostly all have the same, and there are a hundred.
#[derive(Default)]
pub(in crate::scenario) struct BrokerConfigs {
    /// What the last one was given.
    given: Vec<(String, String)>,
    /// What it runs, and what came of that.
    last: Option<(Era, BrokerConfig)>,
}

impl BrokerConfigs {
    /// Those of a broker, or of a controller, that runs `era`.
    pub fn of(
        &mut self,
        scenario: &Scenario,
        era: &Era,
        name: &str,
        id: BrokerId,
    ) -> Result<BrokerConfig, ConfigError> {
        let mut settings = of_broker(scenario, era, name);
        if Controllers::id(name).is_some() {
            // A controller has an id of its own, and ignores what only the release of the brokers knows.
            let is_known = |name: &str| config::default_of(ConfigKind::Broker, era, name).is_some();
            settings.retain(|(name, _)| name != "broker.id" && is_known(name));
        }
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

/// Checks all settings in one era of the run. `unused` collects names that have no effect.
///
/// # Errors
/// The first setting that cannot be.
pub fn check(
    scenario: &Scenario,
    names: &Names,
    base: &Era,
    unused: &mut BTreeSet<String>,
) -> Result<(), Found> {
    let mut check = Check { base, unused };
    let cluster = Path::default().key("cluster");
    let (mut configs, mut defaults) = (BrokerConfigs::default(), None);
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
        let config = config.map_err(|error| {
            let is_own = scenario
                .cluster
                .brokers
                .0
                .get(&broker.name)
                .is_some_and(|own| own.get(&error.name).is_some());
            check.found(ConfigKind::Broker, &era, &error, if is_own { &own } else { &of_all })
        })?;
        defaults.get_or_insert((era, config.topic_defaults));
    }
    for name in names.controllers.iter().filter(|_| has_quorum(scenario, base)) {
        let era = of_node(scenario, base, name);
        let id = BrokerId(Controllers::id(name).expect("names of controllers are checked when read"));
        let config = configs.of(scenario, &era, name, id);
        config.map_err(|error| check.found(ConfigKind::Broker, &era, &error, &cluster.key("settings")))?;
    }
    let (era, defaults) = defaults.expect("a cluster has brokers");
    let mut topics = OfTopics { check, era, defaults };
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

/// Settings of clients that ask for a protocol which is not built: name, value, the protocol, and the value that runs.
const LEFT_OUT: [(&str, &str, &str, &str); 2] = [
    ("group.protocol", "consumer", "the group protocol of KIP-848", "classic"),
    ("transaction.two.phase.commit.enable", "true", "two-phase commit (KIP-939)", "false"),
];

/// A run with another protocol than the one that was asked for would say nothing about it.
fn left_out(settings: &Table<Setting>) -> Result<(), (&'static str, Problem)> {
    for (name, value, protocol, other) in LEFT_OUT {
        if settings.get(name).is_some_and(|Setting(given)| given.trim().eq_ignore_ascii_case(value)) {
            let problem =
                Problem::new(format!("`{name}={value}` asks for {protocol}, which Trial does not have"));
            return Err((name, problem.help(format!("expected `{other}`"))));
        }
    }
    Ok(())
}

/// The settings of brokers that say nothing in this era, since its clusters are of the other kind.
pub fn of_others(scenario: &Scenario, names: &Names, era: &Era) -> Vec<String> {
    let all = names.brokers.iter().flat_map(|broker| all_of_broker(scenario, &broker.name));
    let is_ignored = |name: &str| {
        config::is_of_other_control_plane(name, has_quorum(scenario, era))
            && config::has_an_effect(ConfigKind::Broker, name)
    };
    let others = all.filter(|(name, _)| is_of_others(scenario, era, name) || is_ignored(name));
    others.map(|(name, _)| with_counterpart(&name, era, has_quorum(scenario, era))).collect()
}

/// A setting that says nothing in an era, and what is set there instead.
fn with_counterpart(name: &str, era: &Era, has_quorum: bool) -> String {
    let control_plane = if has_quorum { "KRaft" } else { "ZooKeeper" };
    match config::counterpart(name) {
        Some(other) if !other.is_empty() => {
            format!("{name} in era {era} with {control_plane} (there it is {other})")
        }
        _ => format!("{name} in era {era} with {control_plane}"),
    }
}

struct Check<'a> {
    base: &'a Era,
    unused: &'a mut BTreeSet<String>,
}

impl Check<'_> {
    fn note_unused<'a>(&mut self, kind: ConfigKind, era: &Era, names: impl Iterator<Item = &'a str>) {
        for name in names.filter(|name| config::has_no_effect(kind, era, name)) {
            self.unused.insert(name.to_owned());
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
            ConfigProblem::NotInThisRelease { known } => {
                let problem = Problem::new(format!("Kafka {era} has no {kind} setting `{name}`"))
                    .label("not in this era")
                    .help(format!("it is known in {known}"));
                (path.name(name), problem)
            }
            ConfigProblem::BadValue { given, expected } => {
                let problem = Problem::new(format!("`{name}` cannot be `{given}`"))
                    .label("bad value")
                    .help(format!("expected {expected}"));
                (path.key(name), problem)
            }
        };
        let elsewhere = *era != *self.base;
        (path, if elsewhere { problem.help(format!("in a run of era {}", self.base)) } else { problem })
    }
}

/// Settings of topics, with the defaults of a cluster's first broker.
pub(in crate::scenario) struct OfTopics<'a> {
    check: Check<'a>,
    /// What that broker runs.
    pub era: Era,
    defaults: TopicConfig,
}

impl OfTopics<'_> {
    /// Checks settings of one topic.
    pub fn settings(&mut self, settings: &[(String, String)], path: &Path) -> Result<(), Found> {
        let OfTopics { check, era, defaults } = self;
        let result = defaults.with(era, settings);
        result.map_err(|error| check.found(ConfigKind::Topic, era, &error, path))?;
        check.note_unused(ConfigKind::Topic, era, settings.iter().map(|(name, _)| name.as_str()));
        Ok(())
    }

    /// Checks settings that brokers are given while they run.
    pub fn of_brokers(&mut self, settings: &[(String, String)], path: &Path) -> Result<(), Found> {
        let OfTopics { check, era, .. } = self;
        let result = BrokerConfig::new(era, BrokerId(0), settings);
        result.map(drop).map_err(|error| check.found(ConfigKind::Broker, era, &error, path))
    }

    /// Checks those that these steps give.
    pub fn steps(&mut self, steps: &[Step], path: &Path) -> Result<(), Found> {
        steps.iter().enumerate().try_for_each(|(index, step)| step.settings(self, &path.index(index)))
    }
}
