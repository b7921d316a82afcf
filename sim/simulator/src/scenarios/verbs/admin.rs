//! Scenario steps that send admin requests to the controller through a broker. The steps elect unclean leaders, cancel
//! or list reassignments, and change dynamic broker settings.

use super::operators::known_refusal;
use super::{Verb, verb};
use crate::base::control_plane::Settings;
use crate::scenarios::check::mentions::{NodeKinds, partition_at, partitions, role};
use crate::scenarios::check::settings::SettingsCheck;
use crate::scenarios::check::threads::{UNLIMITED, check_value};
use crate::scenarios::check::worlds::{Cluster, needs_api};
use crate::scenarios::names::Names;
use crate::scenarios::problem::Problem;
use crate::scenarios::run::{At, Runner, Stop};
use crate::scenarios::source::{Found, Path};
use crate::scenarios::step::Sentence;
use crate::scenarios::syntax::slips::MACHINES;
use crate::scenarios::syntax::strict::objects;
use crate::scenarios::words::{Many, Partition, Role, Setting, Table};
use kafka::collections::Collect;
use kafka::command::NodeCommand;
use kafka::config::{Reconfiguration, ThreadConfig, is_dynamic_with_zookeeper, reconfiguration};
use kafka::ids::{BrokerId, NodeId, TopicPartition};
use kafka::messages::ApiKey;
use kafka::metadata::fields::ConfigResourceType;
use kafka::metadata::image::MetadataImage;
use kafka::zookeeper::znode::{ZnodeData, broker_config_path};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// A change of dynamic broker settings.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct SetBroker {
    /// The broker whose settings are changed. If omitted, the step changes the cluster-wide default settings, which
    /// per-broker settings override.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub broker: Option<Role>,
    /// The settings to change, by their Kafka names. `null` removes a setting.
    pub settings: Table<Option<Setting>>,
    /// The name of the Kafka error that the request must fail with, or a map from release to error name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub refused: Option<Sentence>,
}

objects!(SetBroker);

pub(super) fn all_of(many: &Many<Partition>) -> (Vec<TopicPartition>, String) {
    let all: Vec<TopicPartition> = many.0.iter().map(|partition| partition.0).collect();
    let names: Vec<String> = all.iter().map(TopicPartition::to_string).collect();
    (all, names.join(", "))
}

impl Verb<Many<Partition>> for verb::ElectUnclean {
    fn check(of: &Many<Partition>, names: &Names, path: &Path) -> Result<(), Found> {
        partitions(names, of, path)
    }

    fn exists(_: &Many<Partition>, cluster: &Cluster<'_>) -> Result<(), Problem> {
        let instead =
            "set `unclean.leader.election.enable` of the topic instead: {\"set\": {\"topic\": ...}}";
        // Unclean elections need version 1 of the ElectLeaders API. Version 0 supports only preferred elections.
        needs_api(
            (ApiKey::ElectLeaders, 1),
            cluster,
            "Kafka has no API to request an unclean leader election",
            instead,
        )
    }

    fn no_effect(of: &Many<Partition>, run: &Runner<'_>) -> Option<String> {
        let observed = run.observed();
        let is_led = |Partition(of): &Partition| {
            observed.leader(*of).is_some_and(|leader| observed.is_registered(leader))
        };
        of.0.iter().all(is_led).then(|| "every listed partition already has a live leader".to_owned())
    }

    fn act(of: &Many<Partition>, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let (of, partition_names) = all_of(of);
        let text = format!("elect a leader of {partition_names}, allowing an unclean election");
        run.order(&text, NodeCommand::ElectUncleanLeaders(of), None, at)
    }
}

impl Verb<Many<Partition>> for verb::CancelReassignment {
    fn check(of: &Many<Partition>, names: &Names, path: &Path) -> Result<(), Found> {
        partitions(names, of, path)
    }

    fn exists(_: &Many<Partition>, cluster: &Cluster<'_>) -> Result<(), Problem> {
        let instead = "delete the reassignment znode. The controller keeps reassignments in memory, so also force \
             a controller election: {\"delete_znode\": \"/admin/reassign_partitions\"}, \
             {\"delete_znode\": \"/controller\"}";
        needs_api(
            (ApiKey::AlterPartitionReassignments, 0),
            cluster,
            "Kafka has no API to cancel a reassignment",
            instead,
        )
    }

    fn act(of: &Many<Partition>, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let (of, partition_names) = all_of(of);
        let text = format!("cancel the reassignment of {partition_names}");
        run.order(&text, NodeCommand::CancelReassignments(of), None, at)
    }
}

impl Verb<Vec<Partition>> for verb::ListReassignments {
    fn check(of: &Vec<Partition>, names: &Names, path: &Path) -> Result<(), Found> {
        of.iter().enumerate().try_for_each(|(index, one)| partition_at(names, one.0, &path.index(index)))
    }

    fn exists(_: &Vec<Partition>, cluster: &Cluster<'_>) -> Result<(), Problem> {
        let instead = "check the replicas with an `expect` step instead: {\"expect\": {\"replica\": ...}}";
        needs_api(
            (ApiKey::ListPartitionReassignments, 0),
            cluster,
            "Kafka has no API to list reassignments",
            instead,
        )
    }

    fn act(of: &Vec<Partition>, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let mut wanted: Vec<TopicPartition> = of.iter().map(|partition| partition.0).collect();
        wanted.sort_unstable();
        let listed =
            |run: &Runner<'_>| in_words(&run.listed.iter().map(|one| one.partition).collect::<Vec<_>>());
        run.order_list(("list reassignments", NodeCommand::ListReassignments), in_words(&wanted), listed, at)
    }
}

fn in_words(all: &[TopicPartition]) -> String {
    match all {
        [] => "no partition".to_owned(),
        all => all.iter().map(TopicPartition::to_string).collect::<Vec<_>>().join(", "),
    }
}

/// Returns the metadata that the active controller has committed.
pub(super) fn committed<'a>(run: &'a Runner<'_>) -> Option<&'a MetadataImage> {
    let nodes = &run.world.nodes;
    Some(nodes.quorum_controller(nodes.active_controller()?.0)?.0.committed())
}

/// Returns the dynamic settings of one broker, or the cluster-wide defaults if `broker` is `None`. Returns `None` if a
/// KRaft cluster has no active controller.
pub(super) fn broker_settings(run: &Runner<'_>, broker: Option<BrokerId>) -> Option<Settings> {
    if run.world.nodes.has_zookeeper() {
        return Some(match run.world.nodes.zookeeper().get(&broker_config_path(broker)) {
            Some((ZnodeData::Config(settings), _)) => (**settings).clone(),
            _ => Settings::new(),
        });
    }
    let resource = broker.map_or(String::new(), |broker| broker.to_string());
    let known = committed(run)?.configs.get(&(ConfigResourceType::Broker, resource.as_str().into()));
    Some(
        known
            .into_iter()
            .flatten()
            .map(|(name, value)| (name.to_string(), value.to_string()))
            .collect_btree_map(),
    )
}

impl Verb<SetBroker> for verb::SetBroker {
    fn check(set: &SetBroker, names: &Names, path: &Path) -> Result<(), Found> {
        if set.settings.0.is_empty() {
            return Err((
                path.key("settings"),
                Problem::new("`settings` is empty; expected at least one setting"),
            ));
        }
        if let Some(refused) = &set.refused {
            known_refusal(refused, &path.key("refused"))?;
        }
        for name in set.settings.names() {
            if reconfiguration(name) == Reconfiguration::NotHere {
                let what = format!("Kafka can change `{name}` dynamically, but Trial does not simulate that");
                let help = match name {
                    "replica.alter.log.dirs.io.max.bytes.per.second" => {
                        "give `move_replica` a `throttle` instead"
                    }
                    _ => "set the value at startup instead, in `cluster.brokers` or `cluster.settings`",
                };
                return Err((path.key("settings").name(name), Problem::new(what).help(help)));
            }
        }
        if let Some(broker) = &set.broker {
            role(names, broker, NodeKinds::Brokers, &path.key("broker"))?;
        }
        let has_machine = match &set.broker {
            Some(Role::Node(name)) => names.with_machine.contains(name),
            _ => !names.with_machine.is_empty(),
        };
        for (name, value) in set.settings.0.iter().filter(|(name, _)| ThreadConfig::is_dynamic(name)) {
            if !has_machine {
                let problem = Problem::new(format!("a change of `{name}` has no effect: {UNLIMITED}"));
                return Err((path.key("settings").name(name), problem.help(MACHINES)));
            }
            if let Some(Setting(value)) = value {
                check_value(name, value).map_err(|problem| (path.key("settings").key(name), problem))?;
            }
        }
        Ok(())
    }

    fn exists(set: &SetBroker, cluster: &Cluster<'_>) -> Result<(), Problem> {
        let is_static =
            |name: &&str| ThreadConfig::is_dynamic(name) && !ThreadConfig::is_dynamic_in(name, cluster.era);
        if let Some(name) = set.settings.names().find(is_static) {
            let what = format!("Kafka {} cannot change `{name}` without a restart", cluster.era);
            return Err(Problem::new(what).help("set the value in `cluster.brokers` or `cluster.settings`"));
        }
        if cluster.has_quorum || set.settings.names().all(is_dynamic_with_zookeeper) {
            return Ok(());
        }
        let what = format!(
            "Trial supports dynamic broker settings only with KRaft, but this cluster uses ZooKeeper in release {}",
            cluster.era
        );
        Err(Problem::new(what)
            .help("to change the settings of a topic, use `set`, which works with both ZooKeeper and KRaft")
            .help("with ZooKeeper, `set_broker` can change only throttle rates, thread pools and connection limits"))
    }

    fn settings(set: &SetBroker, topics: &mut SettingsCheck<'_>, path: &Path) -> Result<(), Found> {
        let given = set.settings.0.iter();
        let given =
            given.filter_map(|(name, value)| Some((name.clone(), value.clone()?.0))).collect::<Vec<_>>();
        topics.of_brokers(&given, &path.key("settings"))
    }

    fn no_effect(set: &SetBroker, run: &Runner<'_>) -> Option<String> {
        let whose = match &set.broker {
            None => None,
            Some(role) => Some(run.observed().broker_id(run.who(role)?)?),
        };
        let is_unlimited = |role| run.who(role).is_some_and(|node| run.world.machine_spec(node).is_none());
        if set.broker.as_ref().is_some_and(is_unlimited) && set.settings.names().all(ThreadConfig::is_dynamic)
        {
            return Some(UNLIMITED.to_owned());
        }
        let known = broker_settings(run, whose)?;
        let has = |(name, value): &(String, Option<Setting>)| {
            known.get(name) == value.as_ref().map(|Setting(value)| value)
        };
        (set.refused.is_none() && set.settings.0.iter().all(has))
            .then(|| "the broker settings already have these values".to_owned())
    }

    fn act(set: &SetBroker, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let broker = match &set.broker {
            None => None,
            Some(role) => {
                let (node, called) = run.find(role, &at.argument)?;
                run.observed().broker_id(node).map(|id| ((id, node), called))
            }
        };
        let words = set.settings.0.iter().map(|(setting_name, value)| match value {
            Some(Setting(value)) => format!("{setting_name}={value}"),
            None => format!("{setting_name} back to its default value"),
        });
        let brokers = broker.as_ref().map_or("all brokers", |(_, called)| called.as_str());
        let changes = words.collect::<Vec<_>>().join(", ");
        let text = format!("set {changes} on {brokers}");
        let settings = set.settings.0.iter();
        let settings =
            settings.map(|(name, value)| (name.clone(), value.clone().map(|Setting(value)| value)));
        let settings: BTreeMap<_, _> = settings.collect_btree_map();
        let broker = broker.map(|(of, _)| of);
        let refused = set.refused.as_ref().and_then(|refused| refused.text(run.era));
        // With ZooKeeper, the simulated tool writes the settings directly. Kafka's tool sends them to a broker, which
        // validates them first. That broker's validation is therefore called here.
        if run.world.nodes.has_zookeeper() {
            let is_receiver = |(node, _): &(NodeId, _)| broker.is_none_or(|(_, named)| named == *node);
            let receiver = run.world.nodes.brokers().find(is_receiver);
            let of = broker.map(|(id, _)| id);
            let outcome = receiver.map(|(_, receiver)| {
                let [defaults, own] =
                    [None, Some(receiver.id())].map(|of| broker_settings(run, of).unwrap_or_default());
                receiver.validate_resize(of, &settings, |broker, name| {
                    if broker.is_some() { &own } else { &defaults }.get(name).map(String::as_str)
                })
            });
            if let Some(Err(error)) = outcome {
                run.heading(&text);
                if at.in_trigger && refused.is_none() {
                    run.miss(at.step, at.verb, &format!("the admin command was refused: {}", error.message));
                    return Ok(());
                }
                return run.expect_outcome(Err(error), refused, at.step);
            }
        }
        run.order(&text, NodeCommand::AlterBrokerConfig { broker, settings }, refused, at)
    }
}
