//! Measures how long a broker's failover, shutdown and start-up take. All of them grow with the number of partitions.

use super::setup::TOPIC;
use kafka::broker::replica::view::Role;
use kafka::command::NodeCommand;
use kafka::ids::{NodeId, Topic, TopicPartition};
use kafka::time::Micros;
use simulator::base::nodes::Status;
use simulator::runner::observe::ClusterView;
use simulator::simulation::World;

/// The simulated time after which a measurement is given up.
const TIMEOUT: Micros = Micros(3_600_000_000);

/// A time that is longer than the default interval between a broker's heartbeats.
const HEARTBEAT_MARGIN: Micros = Micros(3_000_000);

/// The times of the failure and the restart of the broker that leads the most partitions. A time is `None` if the
/// awaited state was not reached within an hour.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Restarts {
    /// From `kill -9` until the broker's session has expired.
    pub detection: Option<Micros>,
    /// From `kill -9` until other brokers lead all of the broker's partitions. `None` if the topic has one replica.
    pub failover: Option<Micros>,
    /// From the restart after `kill -9` until the broker leads or follows all of its partitions.
    pub unclean_start: Option<Micros>,
    /// From the start of a controlled shutdown until the process exits.
    pub shutdown: Option<Micros>,
    /// From the restart after a controlled shutdown until the broker leads or follows all of its partitions.
    pub clean_start: Option<Micros>,
}

/// Stops and starts a broker in two copies of the cluster: once with `kill -9`, and once with a controlled shutdown.
pub(super) fn measure(mut world: World) -> Restarts {
    let partitions = world.nodes.control_plane().partitions();
    let partitions: Vec<_> = partitions.into_iter().filter(|of| of.topic == Topic::new(TOPIC)).collect();
    let observed = ClusterView(&world);
    let led_by = |broker| partitions.iter().copied().filter(move |of| observed.leader(*of) == Some(broker));
    // Of the brokers with the most partitions, choose the last. The first broker is the controller with ZooKeeper.
    let (broker, node) = world
        .nodes
        .broker_nodes()
        .max_by_key(|(broker, _)| led_by(*broker).count())
        .expect("a broker exists");
    let led: Vec<_> = led_by(broker).collect();
    let hosted: Vec<_> =
        partitions.iter().copied().filter(|of| observed.assigned(*of).contains(&broker)).collect();
    let has_followers = led.iter().all(|of| observed.assigned(*of).len() > 1);
    let start = |world: &mut World| {
        world.restart(node);
        time_until_all(world, &hosted, |world, of| {
            role(world, node, of).is_some_and(|role| role != Role::Idle)
        })
    };
    let mut killed = world.clone();
    killed.kill(node);
    let has_leader = |world: &World, of: TopicPartition| {
        let leader = ClusterView(world).leader(of).and_then(|leader| world.nodes.broker_node(leader));
        leader.is_some_and(|leader| role(world, leader, of) == Some(Role::Leader))
    };
    let detection = time_until(&mut killed, |world| !ClusterView(world).is_registered(broker));
    let failover = detection
        .filter(|_| has_followers)
        .and_then(|detection| Some(detection + time_until_all(&mut killed, &led, has_leader)?));
    let unclean_start = detection.and_then(|_| start(&mut killed));
    drop(killed);
    world.submit(node, NodeCommand::ShutDown);
    let shutdown = time_until(&mut world, |world| world.nodes.slot(node).status == Status::Down);
    // From Kafka 4.0 on, a broker cannot register until the session of its previous process has expired.
    let expired = world.now() + detection.unwrap_or_default() + HEARTBEAT_MARGIN;
    while world.step_unfollowed(expired).is_some() {}
    let clean_start = shutdown.and_then(|_| start(&mut world));
    Restarts { detection, failover, unclean_start, shutdown, clean_start }
}

/// Returns the role of a broker's replica, if the broker can serve requests.
fn role(world: &World, node: NodeId, partition: TopicPartition) -> Option<Role> {
    let broker = world.nodes.broker(node).filter(|_| world.is_serving(node))?;
    Some(broker.replica(partition)?.role)
}

/// Runs the cluster until `holds` has been true for each partition in turn, and returns how long that took.
fn time_until_all(
    world: &mut World,
    partitions: &[TopicPartition],
    holds: impl Fn(&World, TopicPartition) -> bool,
) -> Option<Micros> {
    let mut left = partitions.iter().peekable();
    time_until(world, |world| {
        while left.next_if(|partition| holds(world, **partition)).is_some() {}
        left.peek().is_none()
    })
}

/// Runs the cluster until `holds` is true, and returns how long that took.
fn time_until(world: &mut World, mut holds: impl FnMut(&World) -> bool) -> Option<Micros> {
    let start = world.now();
    while !holds(world) {
        // Advance to the next entry of the queue even if it is no event, such as the end of a thread's work.
        let next = world.next_at().filter(|next| *next <= start + TIMEOUT)?;
        world.step_unfollowed(next);
        world.take_request_times();
    }
    Some(world.now().since(start))
}
