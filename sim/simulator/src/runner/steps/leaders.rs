//! Executes the step `move_leaders`, which changes the leaders of a topic whatever its replicas are.

use super::Act;
use crate::language::grammar::step::verb;
use crate::language::syntax::problem::Problem;
use crate::runner::{At, Runner, Stop};
use kafka::collections::Collect;
use kafka::command::NodeCommand;
use kafka::ids::{BrokerId, TopicPartition};
use kafka::time::Micros;

/// How long the controller may take to apply a reassignment that moves no data.
pub const LONGEST_REASSIGNMENT: Micros = Micros(30_000_000);

/// Returns the replicas of a partition, beginning with the next in-sync one after the leader, if there is one.
pub fn rotated(replicas: &[BrokerId], leader: BrokerId, isr: &[BrokerId]) -> Option<Vec<BrokerId>> {
    let mut replicas = replicas.to_vec();
    let place = replicas.iter().position(|replica| *replica == leader)?;
    replicas.rotate_left(place);
    let next = replicas.iter().position(|replica| *replica != leader && isr.contains(replica))?;
    replicas.rotate_left(next);
    Some(replicas)
}

/// Returns each partition of a topic whose leader can move, with its new list of replicas.
fn targets(topic: &str, run: &Runner<'_>) -> Vec<(TopicPartition, Vec<BrokerId>)> {
    let mut partitions = run.world.nodes.control_plane().partitions();
    partitions.retain(|partition| partition.topic.name() == topic);
    partitions.sort_unstable();
    let target = |partition| {
        let (state, _) = run.observed().state(partition)?;
        Some((partition, rotated(run.observed().assigned(partition), state.leader, &state.isr)?))
    };
    partitions.into_iter().filter_map(target).collect()
}

pub const NO_TARGET: &str = "no partition of the topic has a leader and another in-sync replica";

impl Act<String> for verb::MoveLeaders {
    fn no_effect(topic: &String, run: &Runner<'_>) -> Option<String> {
        targets(topic, run).is_empty().then(|| NO_TARGET.to_owned())
    }

    fn act(topic: &String, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let targets = targets(topic, run);
        if targets.is_empty() {
            return Err(Stop::Bad((at.argument.clone(), Problem::new(NO_TARGET))));
        }
        run.heading(&format!("move the leaders of {topic}"));
        let partitions = targets.iter().map(|(partition, _)| *partition).collect();
        let mut changes = targets.clone();
        changes.retain(|(partition, replicas)| run.observed().assigned(*partition) != replicas);
        if !changes.is_empty() {
            run.order_without_heading(
                NodeCommand::ReassignPartitions(changes.into_iter().collect_btree_map()),
                at,
            )?;
        }
        run.then_check_until(
            "the replicas have their new order".to_owned(),
            LONGEST_REASSIGNMENT,
            move |run| {
                targets.iter().all(|(partition, replicas)| run.observed().assigned(*partition) == replicas)
            },
        );
        run.order_without_heading(NodeCommand::ElectPreferredLeaders(partitions), at)
    }
}
