//! Checks the steps that elect unclean leaders, cancel or list reassignments, and change dynamic broker settings.

use super::Verb;
use super::operators::{known_refusal, some_settings};
use crate::language::check::mentions::{NodeKinds, partition_at, partitions, role};
use crate::language::check::names::Names;
use crate::language::check::settings::SettingsCheck;
use crate::language::check::threads::{UNLIMITED, check_value};
use crate::language::check::worlds::{Cluster, needs_api};
use crate::language::grammar::step::admin::SetBroker;
use crate::language::grammar::step::verb;
use crate::language::grammar::words::{Many, Partition, Role, Setting};
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::slips::MACHINES;
use crate::language::syntax::source::Path;
use kafka::config::{Reconfiguration, ThreadConfig, is_dynamic_with_zookeeper, reconfiguration};
use kafka::messages::ApiKey;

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
}

impl Verb<SetBroker> for verb::SetBroker {
    fn check(set: &SetBroker, names: &Names, path: &Path) -> Result<(), Found> {
        some_settings(&set.settings, path)?;
        known_refusal(set.refused.as_ref(), path)?;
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
            if !has_machine && ThreadConfig::POOLS.contains(&name.as_str()) {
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
}
