//! Settings given on the command line: `--set min.insync.replicas=1`, `--set orders.min.insync.replicas=1`,
//! `--set broker-1.log.flush.interval.messages=1`.
//!
//! 1. A prefix before the setting names a broker, a client or a topic of the scenario. Without a prefix, the setting
//!    applies to all brokers, topics, producers and consumers that have it. `--set` can also describe a broker's
//!    machine or a group member's application: `--set cores=2`, `--set consumer-1.threads=1`.
//! 2. The value overrides the one in the file. The changed scenario is then validated like any other.
//! 3. The file's expected results (`verdicts`) and `expect` steps are not enforced for such a run.
//!
//! Limitation: `--set` does not override a `set` step that changes the setting later.

use super::eras::{has_quorum, of_node};
use super::given_fields::{self, Entry};
use super::members::check_client;
use super::names::{Client, ClientKind, Names};
use super::refusals;
use crate::language::grammar::cluster::OF_APPLICATIONS;
use crate::language::grammar::file::Scenario;
use crate::language::grammar::step::{Application, Machines, Produce, Step, each_step};
use crate::language::grammar::words::{Setting, Table};
use crate::language::syntax::problem::Problem;
use crate::language::syntax::slips;
use crate::language::syntax::source::Path;
use kafka::config::{self, BrokerConfig, ConfigError, ConfigKind, ConsumerConfig, ProducerConfig};
use kafka::era::Era;
use kafka::ids::BrokerId;

/// The help for an error that a valid file has only after `--set` has changed it.
pub const CAUSED_BY_SET: &str = "this error occurs with the settings given by `--set`";

/// The settings that Kafka refuses with `group.protocol=consumer`.
pub(crate) const CLASSIC_ONLY: [&str; 3] =
    ["session.timeout.ms", "heartbeat.interval.ms", "partition.assignment.strategy"];

/// A `--set` argument: the text before the `=` and the text after it.
pub type Given = (String, String);

/// Returns a setting as Trial keeps it, which is with [`config::HIDDEN`] in place of a secret. Every setting that a
/// user gives outside a scenario's text passes through here.
pub fn of(name: &str, value: &str) -> Given {
    // The name of a client, as in `auth-service.threads`, makes no secret of Trial's own keys.
    let is_of_trial = is_own(name) || name.split_once('.').is_some_and(|(_, key)| is_own(key));
    let is_hidden = !is_of_trial && config::is_secret(name, value);
    (name.to_owned(), if is_hidden { config::HIDDEN } else { value }.to_owned())
}

/// Parses an argument of the form `SETTING=VALUE`, and hides a secret.
///
/// # Errors
/// A message with the expected form, if the text has no `=` or no setting name.
pub fn read(text: &str) -> Result<Given, String> {
    const EXPECTED: &str = "expected SETTING=VALUE, as in min.insync.replicas=1";
    match text.split_once('=').map(|(name, value)| (name.trim(), value.trim())) {
        None | Some(("", _)) => Err(EXPECTED.to_owned()),
        Some((name, value)) => Ok(of(name, value)),
    }
}

/// The brokers, clients or topics that a `--set` argument on the command line applies to.
#[derive(Clone, PartialEq, Eq, Debug)]
enum Target {
    /// The `--set` argument names no node or topic, so it applies to every broker, topic and client that has the
    /// setting.
    All,
    Broker(String),
    Client(String, ClientKind),
    Topic(String),
}

impl Target {
    fn name(&self) -> Option<&str> {
        match self {
            Target::All => None,
            Target::Broker(name) | Target::Client(name, _) | Target::Topic(name) => Some(name),
        }
    }
}

/// Applies the command line's `--set` arguments (`given`) to the scenario. Each setting must exist in every Kafka
/// release in `eras`.
///
/// # Errors
/// The first setting that is unknown or has an invalid value.
pub fn apply(
    scenario: &mut Scenario,
    names: &mut Names,
    given: &[Given],
    eras: &[&Era],
) -> Result<(), Problem> {
    for (name, value) in given {
        let (target, setting) = target(names, name);
        if OF_APPLICATIONS.contains(&setting) {
            of_applications(names, &target, name, value)?;
            continue;
        }
        let key = (name.as_str(), target.name(), setting);
        if Machines::has(setting) {
            given_fields::set::<Machines>(scenario, names, key, value)?;
            continue;
        }
        if Application::has(setting) {
            given_fields::set::<Application>(scenario, names, key, value)?;
            continue;
        }
        let kinds = affected_kinds(kinds(&target), setting);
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
            // The valid values of these settings depend on others, so they are checked with the whole scenario.
            let is_dependent = setting.starts_with("group.consumer.")
                || setting == "group.remote.assignor"
                || given.len() > 1
                    && ["delivery.timeout.ms", "request.timeout.ms", "linger.ms"].contains(&setting);
            for kind in here.iter().filter(|_| !is_dependent).chain(here.is_empty().then_some(asked)) {
                check(*kind, era, &[(setting.to_owned(), value.clone())])
                    .map_err(|error| problem(names, &target, name, era, &error, target == Target::All))?;
            }
            for kind in &here {
                let of_owner = of_node(scenario, era, release_owner(names, &target, *kind));
                let refused =
                    refusals::of_setting(*kind, &of_owner, has_quorum(scenario, era), (setting, value));
                refused.map_or(Ok(()), |problem| Err(problem.help(CAUSED_BY_SET)))?;
            }
            everywhere.retain(|kind| here.contains(kind));
        }
        // A `--set` argument that names no node or topic can apply to brokers, topics, producers and consumers. Apply
        // it only to those that have the setting in every Kafka release that will run. For example, consumers have
        // `fetch.max.bytes` in all releases, but brokers have it only since 2.5 (KIP-541).
        let has = |kind: ConfigKind| everywhere.contains(&kind);
        match &target {
            Target::Broker(broker) => own_settings(scenario, broker, setting, value),
            Target::Client(client, _) => of_clients(names, &|known, _| known == client, setting, value),
            Target::Topic(topic) => of_topics(scenario, &|known| known == topic, setting, value),
            Target::All => {
                if has(ConfigKind::Broker) {
                    scenario.cluster.set_on_all_servers(setting, value);
                }
                if has(ConfigKind::Topic) {
                    of_topics(scenario, &|_| true, setting, value);
                }
                of_clients(names, &|_, kind| has(kind.config_kind()), setting, value);
            }
        }
        if setting == "group.protocol" && value.eq_ignore_ascii_case("consumer") {
            drop_classic_settings(names, given);
        }
        if setting == "acks" {
            let path = Path::default().key("steps");
            forget_acks(&mut scenario.steps, names, &path);
        }
    }
    scenario.cluster.check_initial(names).map_err(|(_, problem)| problem.help(CAUSED_BY_SET))
}

/// Returns a node whose release decides what a setting of this kind means for the target.
fn release_owner<'a>(names: &'a Names, target: &'a Target, kind: ConfigKind) -> &'a str {
    match target {
        Target::Broker(name) | Target::Client(name, _) => name,
        Target::All | Target::Topic(_) => {
            let client = names.clients.iter().find(|client| client.kind.config_kind() == kind);
            client.map_or(&names.brokers[0].name, |client| &client.name).as_str()
        }
    }
}

/// Removes the file's settings of the classic protocol from the consumers that now have `group.protocol=consumer`.
fn drop_classic_settings(names: &mut Names, given: &[Given]) {
    let is_dropped = |setting: &str| {
        CLASSIC_ONLY.contains(&setting) && given.iter().all(|(name, _)| !name.ends_with(setting))
    };
    for settings in names.clients.iter_mut().map(|client| &mut client.spec.settings) {
        if settings.get("group.protocol").is_some_and(|protocol| protocol.0.eq_ignore_ascii_case("consumer"))
        {
            settings.0.retain(|(setting, _)| !is_dropped(setting));
        }
    }
}

/// Returns the index of the first step that changes the machine or application key of `--set NAME` during the run.
pub(super) fn changed_later(scenario: &Scenario, names: &Names, name: &str) -> Option<usize> {
    let (target, setting) = target(names, name);
    given_fields::changed_later::<Machines>(scenario, names, target.name(), setting)
        .or_else(|| given_fields::changed_later::<Application>(scenario, names, target.name(), setting))
}

/// Checks that a Kafka setting given with `--set` applies to some broker, topic or client of the scenario.
///
/// # Errors
/// If the setting applies to nothing in the scenario.
pub fn belongs_to_somebody(names: &Names, name: &str, era: &Era) -> Result<(), Problem> {
    let (target, setting) = target(names, name);
    if is_own(setting) {
        return Ok(());
    }
    let known = |kind: &&ConfigKind| {
        config::default_of(**kind, era, setting).is_some() || config::is_passed_on(**kind, setting)
    };
    let has = |kind: &ConfigKind| match kind {
        ConfigKind::Broker => !names.brokers.is_empty(),
        ConfigKind::Topic => !names.topics.is_empty(),
        client_kind => names.clients.iter().any(|client| client.kind.config_kind() == *client_kind),
    };
    let affected_kinds = affected_kinds(kinds(&target), setting);
    let affected_kinds: Vec<&ConfigKind> = affected_kinds.iter().filter(known).collect();
    if target != Target::All || affected_kinds.iter().any(|kind| has(kind)) {
        return Ok(());
    }
    let kinds: Vec<&str> = affected_kinds.iter().map(|kind| kind.name()).collect();
    let setting_kind = kinds.join(" or ");
    let problem =
        Problem::new(format!("`--set {name}`: no broker, topic or client in this scenario has this setting"));
    Err(problem.help(format!("this is a {setting_kind} setting, but the scenario has no {setting_kind}")))
}

/// Returns the value that a setting has in a run, unless it differs between the brokers, topics or clients that have
/// it. `name` is written as for `--set`.
pub fn current_value(scenario: &Scenario, names: &Names, name: &str, era: &Era) -> Option<String> {
    let (target, setting) = target(names, name);
    let is_meant = |owner: &str| target.name().is_none_or(|meant| meant == owner);
    let mut kinds = affected_kinds(kinds(&target), setting);
    kinds.retain(|kind| config::default_of(*kind, era, setting).is_some());
    // A broker's value is only the default of its topics.
    if kinds.contains(&ConfigKind::Topic) {
        kinds.retain(|kind| *kind != ConfigKind::Broker);
    }
    let of_broker =
        |own: &Table<Setting>| own.get(setting).or(scenario.cluster.settings.get(setting)).cloned();
    let brokers = &scenario.cluster.brokers.0.0;
    let mut values: Vec<Option<String>> = Vec::new();
    for kind in kinds {
        let mut given: Vec<Option<Setting>> = Vec::new();
        match kind {
            ConfigKind::Broker => {
                given
                    .extend(brokers.iter().filter(|(name, _)| is_meant(name)).map(|(_, own)| of_broker(own)));
            }
            ConfigKind::Topic => {
                for (_, topic) in scenario.cluster.topics.0.iter().filter(|(name, _)| is_meant(name)) {
                    let own = topic.settings.get(setting);
                    given
                        .extend(brokers.iter().map(|(_, broker)| own.cloned().or_else(|| of_broker(broker))));
                }
            }
            ConfigKind::Producer | ConfigKind::Consumer => {
                let clients =
                    names.clients.iter().filter(|it| it.kind.config_kind() == kind && is_meant(&it.name));
                given.extend(clients.map(|client| client.spec.settings.get(setting).cloned()));
            }
        }
        let default = match config::default_of(kind, era, setting) {
            Some(config::DefaultValue::Value(value)) => Some(value.to_owned()),
            _ => None,
        };
        values.extend(given.into_iter().map(|value| value.map(|Setting(value)| value).or(default.clone())));
    }
    values.dedup();
    if values.len() == 1 { values.pop().flatten() } else { None }
}

/// Returns those of the `given` settings that apply to every client of a kind.
pub fn of_all_clients(kind: ClientKind, era: &Era, given: &[Given]) -> Vec<Given> {
    let kind = kind.config_kind();
    let applies = |(name, _): &&Given| {
        config::default_of(kind, era, name).is_some()
            && affected_kinds(&ConfigKind::ALL, name).contains(&kind)
    };
    given.iter().filter(applies).cloned().collect()
}

/// Splits a name given to `--set`, such as `orders.min.insync.replicas`, into the node or topic that it applies to and
/// the setting. If the names of several nodes or topics match the prefix, the longest name is used.
fn target<'a>(names: &Names, name: &'a str) -> (Target, &'a str) {
    // A broker that a step adds has its machine from the start, but takes its settings from that step.
    let is_of_machine = name.split_once('.').is_some_and(|(_, key)| Machines::has(key));
    let brokers = names.brokers.iter().chain(names.added_brokers.iter().filter(|_| is_of_machine));
    let brokers = brokers.map(|broker| (broker.name.clone(), Target::Broker(broker.name.clone())));
    let clients = names
        .clients
        .iter()
        .map(|client| (client.name.clone(), Target::Client(client.name.clone(), client.kind)));
    let topics = names.topics.keys().map(|topic| (topic.clone(), Target::Topic(topic.clone())));
    let all = brokers.chain(clients).chain(topics);
    let rest = |known: &str| name.strip_prefix(known).and_then(|rest| rest.strip_prefix('.'));
    let named = all.filter_map(|(known, target)| Some((known.len(), target, rest(&known)?)));
    // Do not split a `--set` name that is itself a Kafka setting. For example, `log.retention.ms` must remain the
    // broker setting even if the scenario has a topic named `log`. It must not become `retention.ms` of that topic.
    let is_setting = ConfigKind::ALL.iter().any(|kind| config::Definition::find(*kind, name).is_some());
    match named.max_by_key(|(length, ..)| *length) {
        Some((_, target, setting)) if !is_setting => (target, setting),
        _ => (Target::All, name),
    }
}

/// Returns the config types in `kinds` (broker, topic, producer or consumer) for which Trial simulates the effect of
/// `setting`. For example, brokers, topics and producers all have `compression.type`, but Trial simulates it only for
/// producers.
///
/// Returns all of `kinds` if Trial simulates the setting for none of them.
fn affected_kinds(kinds: &[ConfigKind], setting: &str) -> Vec<ConfigKind> {
    // Both clients and brokers have `connections.max.idle.ms`. If the user does not say which is meant, the setting
    // applies only to the clients.
    let is_of_threads =
        |kind| kind == ConfigKind::Broker && config::ThreadConfig::SETTINGS.contains(&setting);
    let effective =
        kinds.iter().copied().filter(|kind| config::has_an_effect(*kind, setting) && !is_of_threads(*kind));
    let effective: Vec<ConfigKind> = effective.collect();
    if effective.is_empty() { kinds.to_vec() } else { effective }
}

fn kinds(target: &Target) -> &'static [ConfigKind] {
    match target {
        Target::All => &ConfigKind::ALL,
        Target::Broker(_) => &[ConfigKind::Broker],
        Target::Topic(_) => &[ConfigKind::Topic],
        Target::Client(_, ClientKind::Producer) => &[ConfigKind::Producer],
        Target::Client(_, ClientKind::Consumer) => &[ConfigKind::Consumer],
    }
}

/// Checks settings of one kind as Kafka does, with the defaults for all other settings.
pub fn check(kind: ConfigKind, era: &Era, settings: &[Given]) -> Result<(), ConfigError> {
    match kind {
        ConfigKind::Broker => BrokerConfig::new(era, BrokerId(0), settings).map(drop),
        ConfigKind::Topic => {
            BrokerConfig::new(era, BrokerId(0), &[])?.topic_defaults.with(era, settings).map(drop)
        }
        ConfigKind::Producer => ProducerConfig::new(era, settings).map(drop),
        ConfigKind::Consumer => ConsumerConfig::new(era, settings).map(drop),
    }
}

fn problem(
    names: &Names,
    target: &Target,
    name: &str,
    era: &Era,
    error: &ConfigError,
    has_no_prefix: bool,
) -> Problem {
    use kafka::config::ConfigProblem::{BadValue, NotInThisRelease, NotSimulated, Unknown};
    let (setting_kind, setting) = (kinds(target)[0].name(), &error.name);
    let what = match (&error.problem, has_no_prefix) {
        (Unknown { .. }, true) => format!("`--set {name}`: Kafka has no such setting"),
        (NotInThisRelease { .. }, true) => format!("`--set {name}`: Kafka {era} has no such setting"),
        (Unknown { .. }, false) => format!("`--set {name}`: Kafka has no {setting_kind} setting `{setting}`"),
        (NotInThisRelease { .. }, false) => {
            format!("`--set {name}`: Kafka {era} has no {setting_kind} setting `{setting}`")
        }
        (BadValue { given, .. }, _) => format!("`--set {name}`: `{given}` is not a valid value"),
        (NotSimulated { given, .. }, _) => {
            format!("`--set {name}`: Trial does not simulate the value `{given}`")
        }
    };
    let problem = Problem::new(what);
    match &error.problem {
        Unknown { near } => {
            let nodes = names.brokers.iter().map(|broker| broker.name.as_str());
            let nodes = nodes.chain(names.clients.iter().map(|client| client.name.as_str()));
            let owners: Vec<&str> = nodes.chain(names.topics.keys().map(String::as_str)).collect();
            // The name given to `--set` is unknown. It may be a known setting with a misspelled prefix. The prefix ends
            // at the first dot, and names a broker, client or topic.
            let owner = name.split_once('.').filter(|(_, rest)| is_known(rest)).map(|(owner, _)| owner);
            let kinds = ConfigKind::ALL.into_iter();
            let of_others = kinds.filter(|kind| config::Definition::find(*kind, &error.name).is_some());
            let of_others: Vec<&str> = of_others.map(ConfigKind::name).collect();
            let own = Machines::KEYS.iter().chain(Application::KEYS).chain(&OF_APPLICATIONS).copied();
            let near_own =
                crate::language::syntax::problem::near(setting, own).filter(|_| !setting.contains('.'));
            match (near_own.or(near.as_deref()), owner) {
                _ if !has_no_prefix && !of_others.is_empty() => problem.help(format!(
                    "`{setting}` is a {actual_kind} setting, but the name before it in the `--set` argument \
                     refers to a {setting_kind}",
                    actual_kind = of_others.join(" or ")
                )),
                (_, Some(owner)) => problem
                    .help(format!("`{owner}` is not a broker, client or topic of this scenario"))
                    .near_or_list(owner, owners),
                (Some("costs."), None) => {
                    problem.help("name one cost, as in costs.produce_handler.request=2ms")
                }
                (Some(near), None) => problem.help(format!("did you mean `{near}`?")),
                (None, None) => {
                    let all = ConfigKind::ALL.iter().flat_map(|kind| config::names(*kind, era));
                    let other = || ConfigKind::ALL.iter().find_map(|kind| slips::setting(*kind, &error.name));
                    match crate::language::syntax::problem::near(&error.name, all).or_else(other) {
                        Some(near) => problem.help(format!("did you mean `{near}`?")),
                        None => problem.help(
                            "expected a Kafka setting name, optionally prefixed with a topic, broker or \
                             client: orders.min.insync.replicas=1",
                        ),
                    }
                }
            }
        }
        NotInThisRelease { known: releases } => problem
            .help(format!("the setting exists in {releases}"))
            .help("use `--era` to run only one Kafka release"),
        NotSimulated { expected, .. } => problem.help(format!("expected {expected}")),
        BadValue { given, expected } => {
            let hint = slips::small_segments(&error.name, given);
            hint.into_iter().fold(problem.help(format!("expected {expected}")), Problem::help)
        }
    }
}

/// Returns whether a setting is one of Trial's own, which describe a machine or an application.
fn is_own(setting: &str) -> bool {
    OF_APPLICATIONS.contains(&setting) || Machines::has(setting) || Application::has(setting)
}

fn is_known(setting: &str) -> bool {
    is_own(setting) || ConfigKind::ALL.iter().any(|kind| config::Definition::find(*kind, setting).is_some())
}

fn own_settings(scenario: &mut Scenario, broker: &str, setting: &str, value: &str) {
    let own = &mut scenario.cluster.brokers.0.0;
    if let Some((_, settings)) = own.iter_mut().find(|(name, _)| name == broker) {
        settings.replace(setting, value);
    }
}

fn of_topics(scenario: &mut Scenario, of: &dyn Fn(&str) -> bool, setting: &str, value: &str) {
    for (topic, spec) in &mut scenario.cluster.topics.0 {
        if of(topic) {
            spec.settings.replace(setting, value);
        }
    }
    each_step(&mut scenario.steps, &mut |step| {
        if let Step::CreateTopic(create) = step
            && of(&create.topic)
        {
            create.spec.settings.replace(setting, value);
        }
    });
}

fn of_clients(names: &mut Names, of: &dyn Fn(&str, ClientKind) -> bool, setting: &str, value: &str) {
    for client in &mut names.clients {
        if of(&client.name, client.kind) {
            client.spec.settings.replace(setting, value);
        }
    }
}

/// Applies a `--set` argument such as `consumer-1.threads=1` to the consumer group members that it targets. Such an
/// argument configures the simulated application that uses the consumer, not the Kafka client.
fn of_applications(names: &mut Names, target: &Target, name: &str, value: &str) -> Result<(), Problem> {
    let key = name.rsplit('.').next().unwrap_or(name);
    let is_meant = |client: &Client| match target {
        Target::All => client.spec.settings.get("group.id").is_some(),
        Target::Client(known, _) => *known == client.name,
        Target::Broker(_) | Target::Topic(_) => false,
    };
    let meant: Vec<usize> =
        (0..names.clients.len()).filter(|index| is_meant(&names.clients[*index])).collect();
    if meant.is_empty() {
        let problem = Problem::new(format!(
            "`--set {name}`: this setting requires a consumer that is in a consumer group"
        ));
        return Err(problem.help(
            "this setting configures the simulated application, not its Kafka consumer. The consumer must be \
             in a group. Example: consumer-1.threads=1",
        ));
    }
    for index in meant {
        let changed = names.clients[index].spec.change_application(key, value);
        changed.map_err(|reason| {
            Problem::new(format!("`--set {name}`: `{value}` is not a valid value: {reason}"))
        })?;
        let Client { name: client, spec, .. } = &names.clients[index];
        let checked = check_client(names, client, spec, &Path::default());
        checked.map_err(|(_, problem)| Problem {
            what: format!("`--set {name}`: {error_message}", error_message = problem.what),
            ..problem
        })?;
    }
    Ok(())
}

/// Removes the `acks` key from each `produce` step that no longer matches the `acks` setting of its producer. Such a
/// mismatch arises when the command-line option `--set` overrides the producer's setting.
fn forget_acks(steps: &mut [Step], names: &Names, path: &Path) {
    for (index, step) in steps.iter_mut().enumerate() {
        let path = path.index(index);
        match step.bare_mut() {
            Step::Produce(produce @ Produce { acks: Some(_), .. }) => {
                let doer = names.doers.of(&path.key("produce"));
                let is = names.client(doer).and_then(|client| client.spec.settings.get("acks"));
                if is.map(|Setting(acks)| acks.trim()) != produce.acks.map(|acks| acks.text()) {
                    produce.acks = None;
                }
            }
            Step::When(when) => forget_acks(&mut when.steps, names, &path.key("when").key("do")),
            _ => {}
        }
    }
}
