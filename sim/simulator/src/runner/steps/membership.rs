//! Executes the steps that add a broker, move all replicas away from one, and unregister one.

use super::Act;
use crate::base::layout::counted;
use crate::base::nodes::{Process, Status};
use crate::language::check::names::Names;
use crate::language::grammar::step::membership::{AddBroker, DRAIN_TIMEOUT};
use crate::language::grammar::step::verb;
use crate::language::grammar::words::Role;
use crate::language::syntax::problem::Problem;
use crate::runner::{At, Needs, Runner, Stop};
use kafka::collections::{Collect, SortedMap};
use kafka::command::NodeCommand;
use kafka::ids::{BrokerId, TopicPartition};
use std::collections::BTreeMap;

impl Act<AddBroker> for verb::AddBroker {
    fn act(new: &AddBroker, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let (node, name) = run.process_in(&Role::Node(new.name.clone()), &[Status::Down], &at.argument)?;
        let formatted = if new.wrong_cluster_id { ", formatted with another cluster id" } else { "" };
        run.heading(&format!("add {name}{}{formatted}", new.change().in_words()));
        run.deploy(node, new.change(), &at.argument)?;
        run.world.configure(node, |process| match process {
            Process::Broker(broker) if new.wrong_cluster_id => broker.use_wrong_cluster_id(),
            _ => {}
        });
        run.world.restart(node);
        Ok(())
    }
}

fn id_of(broker: &Role, run: &Runner<'_>) -> Option<BrokerId> {
    run.observed().broker_id(run.who(broker)?)
}

fn partitions_on(broker: BrokerId, run: &Runner<'_>) -> Vec<TopicPartition> {
    let all = run.world.nodes.control_plane().partitions().into_iter();
    all.filter(|partition| run.observed().assigned(*partition).contains(&broker)).collect()
}

/// Returns the reassignment of `drain_broker`, from the `current` replicas of all partitions. The replacement of the
/// broker is one of `running`: if possible in a rack that the partition does not use yet, and otherwise the one with
/// the fewest replicas.
///
/// # Errors
/// If a partition has a replica on every running broker.
pub fn assignments_without(
    drained: BrokerId,
    current: &[(TopicPartition, Vec<BrokerId>)],
    running: &[BrokerId],
    names: &Names,
) -> Result<BTreeMap<TopicPartition, Vec<BrokerId>>, Problem> {
    let rack = |id: BrokerId| {
        let name = format!("broker-{id}");
        names.racks.iter().find(|(broker, _)| *broker == name).map(|(_, rack)| rack)
    };
    let replicas_on = |id| current.iter().filter(|(_, replicas)| replicas.contains(id)).count();
    let mut loads: SortedMap<BrokerId, usize> =
        running.iter().filter(|id| **id != drained).map(|id| (*id, replicas_on(id))).collect_map();
    let mut assignments = BTreeMap::new();
    for (partition, replicas) in current.iter().filter(|(_, replicas)| replicas.contains(&drained)) {
        let shares_rack = |id| replicas.iter().any(|other| *other != drained && rack(*other) == rack(id));
        let free = loads.iter_mut().filter(|(id, _)| !replicas.contains(id));
        let Some((new, load)) = free.min_by_key(|(id, load)| (shares_rack(**id), **load)) else {
            return Err(Problem::new(format!(
                "every other running broker already has a replica of {partition}"
            ))
            .help("add a broker first, or lower the replication factor with `reassign`"));
        };
        *load += 1;
        assignments
            .insert(*partition, replicas.iter().map(|id| if *id == drained { *new } else { *id }).collect());
    }
    Ok(assignments)
}

impl Act<Role> for verb::DrainBroker {
    fn no_effect(broker: &Role, run: &Runner<'_>) -> Option<String> {
        partitions_on(id_of(broker, run)?, run).is_empty().then(|| format!("{broker} has no replicas"))
    }

    fn act(broker: &Role, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let (node, name) = run.find(broker, &at.argument)?;
        let id = run.observed().broker_id(node).unwrap_or(BrokerId::NONE);
        let observed = run.observed();
        let partitions = run.world.nodes.control_plane().partitions().into_iter();
        let current = Vec::from_iter(partitions.map(|one| (one, observed.assigned(one).to_vec())));
        let brokers = run.world.nodes.brokers().map(|(_, broker)| broker.id());
        let running = Vec::from_iter(brokers.filter(|id| observed.is_registered(*id)));
        let assignments = assignments_without(id, &current, &running, run.names())
            .map_err(|problem| Stop::Bad((at.argument.clone(), problem)))?;
        run.heading(&format!(
            "drain {name}: move {}",
            counted(assignments.len() as u64, "replica", "replicas")
        ));
        if !assignments.is_empty() {
            run.order_without_heading(NodeCommand::ReassignPartitions(assignments), at)?;
        }
        let is_drained = move |run: &Runner<'_>| partitions_on(id, run).is_empty();
        run.then_check_until(format!("{name} has no replicas"), DRAIN_TIMEOUT, is_drained);
        Ok(())
    }
}

impl Act<Role> for verb::UnregisterBroker {
    fn act(broker: &Role, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let (node, name) = run.find(broker, &at.argument)?;
        let id = run.observed().broker_id(node).unwrap_or(BrokerId::NONE);
        let command = NodeCommand::UnregisterBroker(id);
        run.order(&format!("unregister {name}"), command, None, at)
    }

    fn needs(_: &Role, _: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        None
    }
}
