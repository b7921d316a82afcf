//! The errors for valid settings that would change the outcome in Kafka, and that Trial does not model.

use super::broker_settings::{all_of_broker, pairs};
use super::deployments::{Deployments, PROTOCOL_VERSION, Start};
use super::eras::{has_quorum, of_node};
use crate::language::grammar::file::Scenario;
use crate::language::grammar::step::Step;
use crate::language::grammar::step::admin_calls::{AdminOperation, AlterConfigOp, ConfigResource};
use crate::language::grammar::step::calls::{Call, Method};
use crate::language::grammar::words::{Setting, Table};
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::slips::MACHINES;
use crate::language::syntax::source::Path;
use kafka::broker::ClientQuota;
use kafka::config::{self, BrokerConfig, ConfigKind, Refusal, SettingClass};
use kafka::era::Era;

/// The broker settings that Trial reads only from `cluster.settings`, and not from the entry of a single broker.
const READ_FROM_THE_CLUSTER: [&str; 2] = ["num.partitions", "default.replication.factor"];

fn problem(name: &str, value: &str, Refusal { reason, instead }: Refusal) -> Problem {
    let what = format!("Trial does not simulate `{name}={}`", value.trim());
    Problem::new(what).label("not simulated").help(reason).help(instead)
}

/// Returns the error for a setting of a node or a topic that runs the release `era`, if Trial refuses the setting.
/// `has_quorum` is true if the cluster uses KRaft.
pub(super) fn of_setting(
    kind: ConfigKind,
    era: &Era,
    has_quorum: bool,
    (name, value): (&str, &str),
) -> Option<Problem> {
    match config::class_of(kind, era, name, value)? {
        SettingClass::Refused(refusal) if !config::is_of_other_control_plane(name, has_quorum) => {
            Some(problem(name, value, refusal))
        }
        _ => None,
    }
}

/// Returns the errors for the settings of a broker that Trial models only together with others, each with the name of
/// its setting.
pub(super) fn of_broker(scenario: &Scenario, broker: &str, config: &BrokerConfig) -> Vec<(String, Problem)> {
    let refusal = |name: &str, value: &str| {
        if name == "cordoned.log.dirs" && !config.log_dirs.are_several() && !value.trim().is_empty() {
            return Some(("a broker needs a directory that is not cordoned", "list several in `log.dirs`"));
        }
        // Both settings have the default 1.
        let of_cluster = scenario.cluster.settings.get(name).map_or("1", |Setting(value)| value.trim());
        (READ_FROM_THE_CLUSTER.contains(&name) && value.trim() != of_cluster).then_some((
            "all brokers have the same defaults for new topics",
            "move the setting to `cluster.settings`",
        ))
    };
    let refused = |(name, value): (String, String)| {
        let (reason, instead) = refusal(&name, &value)?;
        let problem = problem(&name, &value, Refusal { reason, instead: instead.to_owned() });
        Some((name, problem))
    };
    all_of_broker(scenario, broker).into_iter().filter_map(refused).collect()
}

/// Returns an error, and the broker that has the setting, if `inter.broker.protocol.version` is newer than the release
/// of another broker. In Kafka, that broker closes each connection on which it gets a request that it does not know.
pub(super) fn of_protocol_versions<'a>(
    start: Start<'a>,
    deployments: &Deployments,
) -> Option<(&'a str, Problem)> {
    if has_quorum(start.scenario, start.era) {
        return None;
    }
    let brokers = start.names.all_brokers().filter_map(|broker| {
        let (release, version) = deployments.release_and_setting(start, &broker.name, PROTOCOL_VERSION)?;
        Some((broker.name.as_str(), release, version))
    });
    let brokers = Vec::from_iter(brokers);
    let (old, oldest, _) = brokers.iter().min_by_key(|(_, release, _)| *release)?;
    let mut newer = brokers.iter().filter(|(_, release, _)| release.line() != oldest.line());
    let (broker, version) = newer.find_map(|(broker, _, version)| Some((*broker, version.as_deref()?)))?;
    let what = format!(
        "Trial does not simulate `{PROTOCOL_VERSION}={version}` on {broker} while {old} runs {oldest}"
    );
    let problem = Problem::new(what)
        .label("not simulated")
        .help("a broker closes the connections on which it gets requests of a newer protocol")
        .help("remove the setting, or set it only after all brokers have been upgraded");
    Some((broker, problem))
}

/// Returns the error for a refused quota, or for a refused setting in the call of a Rust test.
pub(super) fn of_step(step: &Step, start: Start<'_>, path: &Path) -> Option<Found> {
    match step.bare() {
        Step::Call(call) => of_call(call, start, &path.key("call")),
        Step::SetQuota(set) if set.sets(ClientQuota::Request) && !start.names.has_machines() => {
            let name = ClientQuota::Request.name();
            let problem = Problem::new(format!("Trial does not simulate `{name}` without `machines`"))
                .label("not simulated")
                .help("requests take no thread time on a broker with unlimited hardware")
                .help(MACHINES);
            Some((path.key("set_quota").key("settings").key(name), problem))
        }
        _ => None,
    }
}

/// Returns the error for the first refused setting in a call of a Rust test. `path` is the argument of the step.
pub(super) fn of_call(call: &Call, start: Start<'_>, path: &Path) -> Option<Found> {
    let Start { scenario, names, era } = start;
    let given = |settings: &Table<Option<Setting>>| -> Vec<(String, String)> {
        settings.0.iter().filter_map(|(name, value)| Some((name.clone(), value.clone()?.0))).collect()
    };
    let method = path.key("method");
    let (kind, settings, path) = match &call.method {
        Method::Create(client) => {
            let (kind, era) = (start.config_kind(&call.by), of_node(scenario, era, &call.by));
            return client.settings.0.iter().find_map(|(name, Setting(value))| {
                let problem = of_setting(kind, &era, false, (name, value))?;
                Some((method.key("create").key("settings").key(name), problem))
            });
        }
        Method::AdminClient(admin) => {
            let (kind, settings) = settings_of_operation(&admin.operation)?;
            (kind, settings, method.key("admin_client").key("operation"))
        }
        Method::Admin(step) => {
            let argument = method.key("admin").key(step.verb());
            match &**step {
                Step::CreateTopic(create) => (ConfigKind::Topic, pairs(&create.spec.settings), argument),
                Step::Set(set) => (ConfigKind::Topic, given(&set.settings), argument.key("settings")),
                Step::SetBroker(set) => (ConfigKind::Broker, given(&set.settings), argument.key("settings")),
                _ => return None,
            }
        }
        _ => return None,
    };
    let era = of_node(scenario, era, &names.brokers[0].name);
    settings.iter().find_map(|(name, value)| {
        let refusal = config::refusal_in_request(kind, &era, name, value)?;
        Some((path.key(name), problem(name, value, refusal)))
    })
}

/// Returns the values that a call of an admin client gives to the settings of topics or brokers.
fn settings_of_operation(operation: &AdminOperation) -> Option<(ConfigKind, Vec<(String, String)>)> {
    match operation {
        AdminOperation::CreateTopics(topics) => {
            Some((ConfigKind::Topic, topics.0.iter().flat_map(|(_, spec)| pairs(&spec.settings)).collect()))
        }
        AdminOperation::IncrementalAlterConfigs(resource, changes) => {
            let kind = match resource {
                ConfigResource::Topic(_) => ConfigKind::Topic,
                ConfigResource::Broker(_) | ConfigResource::DefaultBroker => ConfigKind::Broker,
                ConfigResource::Group(_) => return None,
            };
            let given = changes.0.iter().filter_map(|(name, change)| match change {
                AlterConfigOp::Set(value) | AlterConfigOp::Append(value) => {
                    Some((name.clone(), value.clone()))
                }
                AlterConfigOp::Delete | AlterConfigOp::Subtract(_) => None,
            });
            Some((kind, given.collect()))
        }
        _ => None,
    }
}
