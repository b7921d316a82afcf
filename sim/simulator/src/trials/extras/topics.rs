//! Optional features of generated scenarios in which an operator changes topics and partitions while clients use them.

use crate::language::grammar::cluster::TopicSpec;
use crate::language::grammar::condition::Condition;
use crate::language::grammar::step::Step;
use crate::language::grammar::words::{Many, Partition, Table};
use crate::trials::draft::{Draft, require};
use crate::trials::draw::Random;
use crate::trials::random_faults::fault::Fault;
use crate::trials::shape::{broker_role, millis, set};
use crate::trials::steps::{
    has_leader, not, once, once_after, partition_increase, preferred_election, reassignment, topic_creation,
    topic_deletion,
};
use kafka::coordinator::is_internal;
use kafka::ids::TopicPartition;
use kafka::messages::ApiKey;

/// Deletes a topic that the workload writes to. In most generated scenarios the topic is created again, at once or
/// later, and gets new records.
pub(super) fn delete_and_recreate(plan: &mut Draft<'_>, random: &Random) -> Option<()> {
    // Do not delete a topic in a scenario that has a consume-transform-produce application. The application cannot make
    // progress without its output topic.
    require(!plan.has_transform())?;
    let (of, _) = plan.partition(random);
    let topic = of.topic.to_string();
    let mut spec = plan.cluster.topics.get(&topic)?.clone();
    plan.shorten_waits_for_metadata();
    let mut steps = vec![topic_deletion(&topic)];
    if !random.one_in(4) {
        if random.one_in(2) {
            spec.assignment.iter_mut().flatten().for_each(|replicas| replicas.rotate_left(1));
        }
        let create = topic_creation(&topic, spec);
        let write = once_after(has_leader(of), 200, vec![Step::Produce(plan.records(of, "recreated"))]);
        let is_deleted = not(has_leader(of));
        steps.push(once_after(is_deleted, random.of(&[0, 20, 300, 3_000]), vec![create, write]));
    }
    plan.operate(plan.moment(random), of, steps);
    Some(())
}

/// Adds a partition to a topic, and produces records to the new partition.
pub(super) fn add_partitions(plan: &mut Draft<'_>, random: &Random) -> Option<()> {
    let (of, replicas) = plan.partition(random);
    let topic = of.topic.to_string();
    let count = plan.cluster.topics.get(&topic)?.partition_count();
    let new = TopicPartition { partition: count, ..of };
    let assignment = Some(vec![random.shuffled(&replicas)]);
    let add = partition_increase(&topic, count + 1, assignment);
    let write = once(has_leader(new), vec![Step::Produce(plan.records(new, "added"))]);
    plan.operate(plan.moment(random), of, vec![add, write]);
    Some(())
}

/// Reassigns a partition so that another broker gets a replica, and cancels the reassignment at once or a moment later.
pub(super) fn cancel_reassignment(plan: &mut Draft<'_>, random: &Random) -> Option<()> {
    require(plan.has_api(ApiKey::AlterPartitionReassignments, 0))?;
    let (of, replicas) = plan.partition(random);
    let others = plan.shape.brokers_besides(&replicas);
    require(!others.is_empty())?;
    let mut target = random.shuffled(&replicas);
    target[0] = random.of(&others);
    let mut steps = vec![reassignment(of, target)];
    if random.one_in(3) {
        steps.push(Step::ListReassignments(vec![Partition(of)]));
    }
    let cancel = Step::CancelReassignment(Many(vec![Partition(of)]));
    steps.push(match random.of(&[0, 0, 10, 50, 500]) {
        0 => cancel,
        after => once_after(has_leader(of), after, vec![cancel]),
    });
    plan.operate(plan.moment(random), of, steps);
    Some(())
}

/// Kills one replica and keeps it down until it has left the ISR. Then restarts that replica and kills all other
/// replicas. An operator then triggers an unclean leader election.
pub(super) fn elect_unclean(plan: &mut Draft<'_>, random: &Random) -> Option<()> {
    require(plan.has_api(ApiKey::ElectLeaders, 1))?;
    let (of, replicas) = plan.partition(random);
    let replicas = random.shuffled(&replicas);
    let (behind, others) = replicas.split_first()?;
    let (begins, expiry) = (plan.moment(random), plan.shape.session + millis(1_500));
    let (swaps, elects) = (begins + expiry, begins + expiry + expiry);
    plan.inject(Fault::kill(&broker_role(*behind)), begins, swaps);
    for other in others {
        plan.inject(Fault::kill(&broker_role(*other)), swaps, elects + millis(3_000));
    }
    let elect = Step::ElectUnclean(Many(vec![Partition(of)]));
    plan.at(elects, once(Condition::Alive(broker_role(*behind)), vec![elect]));
    Some(())
}

/// Creates a topic whose replicas the controller places, writes to it, and adds a partition.
pub(super) fn place_replicas(plan: &mut Draft<'_>, random: &Random) -> Option<()> {
    const TOPIC: &str = "placed";
    let (of, replicas) = plan.partition(random);
    if random.one_in(2) {
        for (index, (_, settings)) in plan.cluster.brokers.0.0.iter_mut().enumerate() {
            if settings.get("broker.rack").is_none() {
                set(settings, "broker.rack", ["east", "west"][index % 2]);
            }
        }
    }
    let partitions = random.between(1, 2) as i32;
    let mut settings = Table::default();
    set(&mut settings, "min.insync.replicas", plan.shape.min_isr);
    let replication_factor = Some(replicas.len() as i16);
    let spec = TopicSpec { assignment: None, partitions: Some(partitions), replication_factor, settings };
    let first = TopicPartition::new(TOPIC, 0);
    let steps =
        vec![Step::Produce(plan.records(first, TOPIC)), partition_increase(TOPIC, partitions + 1, None)];
    plan.operate(plan.moment(random), of, vec![topic_creation(TOPIC, spec), once(has_leader(first), steps)]);
    Some(())
}

/// Reassigns a partition of an internal topic. Its coordinator then moves, and may lose its replica.
pub(super) fn reassign_coordinator(plan: &mut Draft<'_>, random: &Random) -> Option<()> {
    let internal = plan.cluster.topics.0.iter().filter(|(name, _)| is_internal(name));
    let internal: Vec<_> =
        internal.filter_map(|(name, spec)| Some((name, spec.assignment.as_ref()?.first()?))).collect();
    require(!internal.is_empty())?;
    let (topic, replicas) = random.of(&internal);
    let of = TopicPartition::new(topic, 0);
    let mut target = random.shuffled(&plan.shape.broker_ids());
    target.truncate(replicas.len());
    let elect = once_after(has_leader(of), 1_000, vec![preferred_election(of)]);
    plan.operate(plan.moment(random), of, vec![reassignment(of, target), elect]);
    Some(())
}
