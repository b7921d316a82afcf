//! Settings given on the command line: `--set min.insync.replicas=1`, `--set orders.min.insync.replicas=1`,
//! `--set broker-1.log.flush.interval.messages=1`.
//!
//! 1. What stands before the setting is a broker, a client or a topic of the scenario; with nothing before it the setting
//!    is everybody's who has it: brokers, topics, producers, consumers.
//!    Of an application on top of a consumer in a group its own words can be given: `--set consumer-1.threads=1`.
//! 2. It takes the place of what the file says. The changed file is then checked like any other.
//! 3. Such a run is not what the file's verdicts are about; nor is it held to what the file expects on its way.
//!
//! What is left out: settings that a `set` step changes later stay as that step says.

use super::members::check_client;
use crate::scenario::cluster::OF_APPLICATIONS;
use crate::scenario::file::Scenario;
use crate::scenario::names::{Client, ClientKind, Names};
use crate::scenario::problem::Problem;
use crate::scenario::source::Path;
use crate::scenario::step::{Produce, Step};
use crate::scenario::text::slips;
use crate::scenario::words::{Setting, Table};
use kafka::config::{self, BrokerConfig, ConfigError, ConfigKind, ConsumerConfig, ProducerConfig};
use kafka::era::Era;
use kafka::ids::BrokerId;

/// A setting and its value, as given: what stands before `=`, and after it.
pub type Given = (String, String);

/// Reads `SETTING=VALUE`.
///
/// # Errors
/// What was expected.
pub fn read(text: &str) -> Result<Given, String> {
    const EXPECTED: &str = "expected SETTING=VALUE, as in min.insync.replicas=1";
    match text.split_once('=').map(|(name, value)| (name.trim(), value.trim())) {
        None | Some(("", _)) => Err(EXPECTED.to_owned()),
        Some((name, value)) => Ok((name.to_owned(), value.to_owned())),
    }
}

/// Who is meant.
#[derive(Clone, PartialEq, Eq, Debug)]
enum Whose {
    /// Everybody who has such a setting.
    All,
    Broker(String),
    Client(String, ClientKind),
    Topic(String),
}

/// Puts settings in the place of those of the file. `eras`: where they must be known.
///
/// # Errors
/// The first that cannot be.
pub fn apply(
    scenario: &mut Scenario,
    names: &mut Names,
    given: &[Given],
    eras: &[&Era],
) -> Result<(), Problem> {
    for (name, value) in given {
        let (whose, setting) = whose(names, name);
        if OF_APPLICATIONS.contains(&setting) {
            of_applications(names, &whose, name, value)?;
            continue;
        }
        let kinds = concerned(kinds(&whose), setting);
        let mut everywhere = kinds.clone();
        for era in eras {
            let here: Vec<ConfigKind> = kinds
                .iter()
                .copied()
                .filter(|kind| {
                    config::default_of(*kind, era, setting).is_some() || config::is_passed_on(*kind, setting)
                })
                .collect();
            let anywhere = kinds.iter().find(|kind| config::Definition::find(**kind, setting).is_some());
            let asked = anywhere.unwrap_or(&kinds[0]);
            for kind in here.iter().chain(here.is_empty().then_some(asked)) {
                check(*kind, era, setting, value)
                    .map_err(|error| problem(names, &whose, name, era, &error, whose == Whose::All))?;
            }
            everywhere.retain(|kind| here.contains(kind));
        }
        // Brokers know `fetch.max.bytes` since 2.5 (KIP-541), consumers all the time.
        let has = |kind: ConfigKind| everywhere.contains(&kind);
        match &whose {
            Whose::Broker(broker) => own_settings(scenario, broker, setting, value),
            Whose::Client(client, _) => of_clients(names, &|known, _| known == client, setting, value),
            Whose::Topic(topic) => of_topics(scenario, &|known| known == topic, setting, value),
            Whose::All => {
                if has(ConfigKind::Broker) {
                    put(&mut scenario.cluster.settings, setting, value);
                    for (_, own) in &mut scenario.cluster.brokers.0.0 {
                        own.0.retain(|(known, _)| known != setting);
                    }
                }
                if has(ConfigKind::Topic) {
                    of_topics(scenario, &|_| true, setting, value);
                }
                let of_kind = |kind: ClientKind| match kind {
                    ClientKind::Producer => has(ConfigKind::Producer),
                    ClientKind::Consumer => has(ConfigKind::Consumer),
                };
                of_clients(names, &|_, kind| of_kind(kind), setting, value);
            }
        }
        if setting == "acks" {
            let path = Path::default().key("steps");
            forget_acks(&mut scenario.steps, names, &path);
        }
    }
    Ok(())
}

/// Whether a scenario has anybody whom such a setting concerns: a broker, a topic, or a client of the kind.
///
/// # Errors
/// If it has nobody.
pub fn belongs_to_somebody(names: &Names, name: &str, era: &Era) -> Result<(), Problem> {
    let (whose, setting) = whose(names, name);
    if OF_APPLICATIONS.contains(&setting) {
        return Ok(());
    }
    let known = |kind: &&ConfigKind| {
        config::default_of(**kind, era, setting).is_some() || config::is_passed_on(**kind, setting)
    };
    let has = |kind: &ConfigKind| match kind {
        ConfigKind::Broker => !names.brokers.is_empty(),
        ConfigKind::Topic => !names.topics.is_empty(),
        ConfigKind::Producer => names.clients.iter().any(|client| client.kind == ClientKind::Producer),
        ConfigKind::Consumer => names.clients.iter().any(|client| client.kind == ClientKind::Consumer),
    };
    let concerned: Vec<&ConfigKind> = kinds(&whose).iter().filter(known).collect();
    if whose != Whose::All || concerned.iter().any(|kind| has(kind)) {
        return Ok(());
    }
    let kinds: Vec<&str> = concerned.iter().map(|kind| kind.name()).collect();
    let problem = Problem::new(format!("`--set {name}`: nobody in this scenario has such a setting"));
    Err(problem.help(format!("it is a setting of a {}, and there is none", kinds.join(" or a "))))
}

/// Who a name speaks of, and the setting: the longest name of a node or topic that stands before a dot.
fn whose<'a>(names: &Names, name: &'a str) -> (Whose, &'a str) {
    let brokers =
        names.brokers.iter().map(|broker| (broker.name.clone(), Whose::Broker(broker.name.clone())));
    let clients = names
        .clients
        .iter()
        .map(|client| (client.name.clone(), Whose::Client(client.name.clone(), client.kind)));
    let topics = names.topics.keys().map(|topic| (topic.clone(), Whose::Topic(topic.clone())));
    let all = brokers.chain(clients).chain(topics);
    let rest = |known: &str| name.strip_prefix(known).and_then(|rest| rest.strip_prefix('.'));
    let named = all.filter_map(|(known, whose)| Some((known.len(), whose, rest(&known)?)));
    // A topic may be called like the beginning of a setting.
    let is_setting = ConfigKind::ALL.iter().any(|kind| config::Definition::find(*kind, name).is_some());
    match named.max_by_key(|(length, ..)| *length) {
        Some((_, whose, setting)) if !is_setting => (whose, setting),
        _ => (Whose::All, name),
    }
}

/// Of kinds that have a setting of this name those in which it does something here: `compression.type` is a producer's, though
/// brokers and topics have one, too. All of them, if it does nothing anywhere.
fn concerned(kinds: &[ConfigKind], setting: &str) -> Vec<ConfigKind> {
    let effective = kinds.iter().copied().filter(|kind| config::has_an_effect(*kind, setting));
    let effective: Vec<ConfigKind> = effective.collect();
    if effective.is_empty() { kinds.to_vec() } else { effective }
}

fn kinds(whose: &Whose) -> &'static [ConfigKind] {
    match whose {
        Whose::All => &ConfigKind::ALL,
        Whose::Broker(_) => &[ConfigKind::Broker],
        Whose::Topic(_) => &[ConfigKind::Topic],
        Whose::Client(_, ClientKind::Producer) => &[ConfigKind::Producer],
        Whose::Client(_, ClientKind::Consumer) => &[ConfigKind::Consumer],
    }
}

/// Whether a release knows this setting, and this value of it.
fn check(kind: ConfigKind, era: &Era, setting: &str, value: &str) -> Result<(), ConfigError> {
    let one = [(setting.to_owned(), value.to_owned())];
    match kind {
        ConfigKind::Broker => BrokerConfig::new(era, BrokerId(0), &one).map(drop),
        ConfigKind::Topic => {
            let defaults = BrokerConfig::new(era, BrokerId(0), &[])?.topic_defaults;
            defaults.with(era, &one).map(drop)
        }
        ConfigKind::Producer => ProducerConfig::new(era, &one).map(drop),
        ConfigKind::Consumer => ConsumerConfig::new(era, &one).map(drop),
    }
}

fn problem(
    names: &Names,
    whose: &Whose,
    name: &str,
    era: &Era,
    error: &ConfigError,
    anybody: bool,
) -> Problem {
    use kafka::config::ConfigProblem::{BadValue, NotInThisRelease, Unknown};
    let what = match (&error.problem, anybody) {
        (Unknown { .. }, true) => format!("`--set {name}`: Kafka has no such setting"),
        (NotInThisRelease { .. }, true) => format!("`--set {name}`: Kafka {era} has no such setting"),
        (Unknown { .. }, false) => {
            format!("`--set {name}`: Kafka has no {} setting `{}`", kinds(whose)[0].name(), error.name)
        }
        (NotInThisRelease { .. }, false) => {
            format!("`--set {name}`: Kafka {era} has no {} setting `{}`", kinds(whose)[0].name(), error.name)
        }
        (BadValue { given, .. }, _) => format!("`--set {name}`: it cannot be `{given}`"),
    };
    let problem = Problem::new(what);
    match &error.problem {
        Unknown { near } => {
            let nodes = names.brokers.iter().map(|broker| broker.name.as_str());
            let nodes = nodes.chain(names.clients.iter().map(|client| client.name.as_str()));
            let owners: Vec<&str> = nodes.chain(names.topics.keys().map(String::as_str)).collect();
            // The setting may be right, and its owner not.
            let owner = name.split_once('.').filter(|(_, rest)| is_known(rest)).map(|(owner, _)| owner);
            let kinds = ConfigKind::ALL.into_iter();
            let of_others = kinds.filter(|kind| config::Definition::find(*kind, &error.name).is_some());
            let of_others: Vec<&str> = of_others.map(ConfigKind::name).collect();
            match (near, owner) {
                _ if !anybody && !of_others.is_empty() => {
                    problem.help(format!("it is a setting of a {}", of_others.join(", of a ")))
                }
                (_, Some(owner)) => problem
                    .help(format!("`{owner}` is not a broker, client or topic of this scenario"))
                    .near_or_list(owner, owners),
                (Some(near), None) => problem.help(format!("did you mean `{near}`?")),
                (None, None) => {
                    let all = ConfigKind::ALL.iter().flat_map(|kind| config::names(*kind, era));
                    let other = || ConfigKind::ALL.iter().find_map(|kind| slips::setting(*kind, &error.name));
                    match crate::scenario::problem::near(&error.name, all).or_else(other) {
                        Some(near) => problem.help(format!("did you mean `{near}`?")),
                        None => problem.help("expected a setting by Kafka's name, with a topic, broker or client before it if it is theirs alone: orders.min.insync.replicas=1"),
                    }
                }
            }
        }
        NotInThisRelease { known } => {
            problem.help(format!("it is known in {known}")).help("with `--era` only that era is run")
        }
        BadValue { expected, .. } => problem.help(format!("expected {expected}")),
    }
}

fn is_known(setting: &str) -> bool {
    ConfigKind::ALL.iter().any(|kind| config::Definition::find(*kind, setting).is_some())
}

fn put(settings: &mut Table<Setting>, setting: &str, value: &str) {
    settings.0.retain(|(known, _)| known != setting);
    settings.0.push((setting.to_owned(), Setting(value.to_owned())));
}

fn own_settings(scenario: &mut Scenario, broker: &str, setting: &str, value: &str) {
    let own = &mut scenario.cluster.brokers.0.0;
    if let Some((_, settings)) = own.iter_mut().find(|(name, _)| name == broker) {
        put(settings, setting, value);
    }
}

fn of_topics(scenario: &mut Scenario, of: &dyn Fn(&str) -> bool, setting: &str, value: &str) {
    for (topic, spec) in &mut scenario.cluster.topics.0 {
        if of(topic) {
            put(&mut spec.settings, setting, value);
        }
    }
    of_new_topics(&mut scenario.steps, of, setting, value);
}

fn of_new_topics(steps: &mut [Step], of: &dyn Fn(&str) -> bool, setting: &str, value: &str) {
    for step in steps {
        match step.bare_mut() {
            Step::CreateTopic(create) if of(&create.topic) => put(&mut create.spec.settings, setting, value),
            Step::When(when) => of_new_topics(&mut when.steps, of, setting, value),
            _ => {}
        }
    }
}

fn of_clients(names: &mut Names, of: &dyn Fn(&str, ClientKind) -> bool, setting: &str, value: &str) {
    for client in &mut names.clients {
        if of(&client.name, client.kind) {
            put(&mut client.spec.settings, setting, value);
        }
    }
}

/// What the applications of consumers in groups do.
fn of_applications(names: &mut Names, whose: &Whose, name: &str, value: &str) -> Result<(), Problem> {
    let key = name.rsplit('.').next().unwrap_or(name);
    let is_meant = |client: &Client| match whose {
        Whose::All => client.spec.settings.get("group.id").is_some(),
        Whose::Client(known, _) => *known == client.name,
        Whose::Broker(_) | Whose::Topic(_) => false,
    };
    let meant: Vec<usize> =
        (0..names.clients.len()).filter(|index| is_meant(&names.clients[*index])).collect();
    if meant.is_empty() {
        let problem = Problem::new(format!("`--set {name}`: no consumer in a group is meant"));
        return Err(problem.help("it is about the application of one: consumer-1.threads=1"));
    }
    for index in meant {
        let changed = names.clients[index].spec.change_application(key, value);
        changed.map_err(|what| Problem::new(format!("`--set {name}`: it cannot be `{value}`: {what}")))?;
        let Client { name: client, spec, .. } = &names.clients[index];
        let checked = check_client(names, client, spec, &Path::default());
        checked.map_err(|(_, problem)| Problem {
            what: format!("`--set {name}`: {}", problem.what),
            ..problem
        })?;
    }
    Ok(())
}

/// A `produce` names the `acks` of its producer again: where they are others now, it says nothing of them.
fn forget_acks(steps: &mut [Step], names: &Names, path: &Path) {
    for (index, step) in steps.iter_mut().enumerate() {
        let path = path.index(index);
        match step.bare_mut() {
            Step::Produce(produce @ Produce { acks: Some(_), .. }) => {
                let doer = names.doers.of(&path.key("produce"));
                let client = names.clients.iter().find(|client| client.name == doer);
                let is = client.and_then(|client| client.spec.settings.get("acks"));
                if is.map(|Setting(acks)| acks.trim()) != produce.acks.map(|acks| acks.text()) {
                    produce.acks = None;
                }
            }
            Step::When(when) => forget_acks(&mut when.steps, names, &path.key("when").key("do")),
            _ => {}
        }
    }
}
