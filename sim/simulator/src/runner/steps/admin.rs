//! Executes the steps that elect unclean leaders, cancel or list reassignments, and change dynamic broker settings.

use super::Act;
use crate::base::control_plane::Settings;
use crate::language::check::threads::UNLIMITED;
use crate::language::grammar::step::admin::SetBroker;
use crate::language::grammar::step::verb;
use crate::language::grammar::words::{Many, Partition, Setting, Table};
use crate::runner::{At, Runner, Stop};
use kafka::collections::Collect;
use kafka::command::NodeCommand;
use kafka::common::znode::{ZnodeData, broker_config_path};
use kafka::config::ThreadConfig;
use kafka::ids::{BrokerId, NodeId, TopicPartition};
use kafka::metadata::fields::ConfigResourceType;
use kafka::metadata::image::MetadataImage;
use std::collections::BTreeMap;

pub(super) fn all_of(many: &Many<Partition>) -> (Vec<TopicPartition>, String) {
    let all: Vec<TopicPartition> = many.0.iter().map(|partition| partition.0).collect();
    let names: Vec<String> = all.iter().map(TopicPartition::to_string).collect();
    (all, names.join(", "))
}

/// Returns the settings that a step changes, as a command has them and in words.
pub(super) fn setting_changes(
    settings: &Table<Option<Setting>>,
) -> (BTreeMap<String, Option<String>>, String) {
    let words = settings.0.iter().map(|(name, value)| match value {
        Some(Setting(value)) => format!("{name}={value}"),
        None => format!("{name} back to its default value"),
    });
    let changes =
        settings.0.iter().map(|(name, value)| (name.clone(), value.clone().map(|Setting(value)| value)));
    (changes.collect_btree_map(), words.collect::<Vec<_>>().join(", "))
}

impl Act<Many<Partition>> for verb::ElectUnclean {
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

impl Act<Many<Partition>> for verb::CancelReassignment {
    fn act(of: &Many<Partition>, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let (of, partition_names) = all_of(of);
        let text = format!("cancel the reassignment of {partition_names}");
        run.order(&text, NodeCommand::CancelReassignments(of), None, at)
    }
}

impl Act<Vec<Partition>> for verb::ListReassignments {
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

impl Act<SetBroker> for verb::SetBroker {
    fn no_effect(set: &SetBroker, run: &Runner<'_>) -> Option<String> {
        let whose = match &set.broker {
            None => None,
            Some(role) => Some(run.observed().broker_id(run.who(role)?)?),
        };
        let is_unlimited = |role| run.who(role).is_some_and(|node| run.world.machine_spec(node).is_none());
        let is_pool = |name: &str| ThreadConfig::POOLS.contains(&name);
        if set.broker.as_ref().is_some_and(is_unlimited) && set.settings.names().all(is_pool) {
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
        let (settings, changes) = setting_changes(&set.settings);
        let brokers = broker.as_ref().map_or("all brokers", |(_, called)| called.as_str());
        let text = format!("set {changes} on {brokers}");
        let broker = broker.map(|(of, _)| of);
        if set.settings.names().any(|name| ThreadConfig::CONNECTION_LIMITS.contains(&name)) {
            let all = Vec::from_iter(run.world.nodes.broker_nodes().map(|(_, node)| node));
            for node in all.into_iter().filter(|node| broker.is_none_or(|(_, named)| named == *node)) {
                run.world.prepare_connection_limits(node);
            }
        }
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
