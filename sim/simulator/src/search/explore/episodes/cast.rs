//! The nodes and partitions that episodes use, and the clients and settings that a plan gets for them.

use crate::scenarios::cluster::{ClientSpec, Cluster, TopicSpec};
use crate::scenarios::given::CLASSIC_ONLY;
use crate::scenarios::step::Step;
use crate::scenarios::words::{Many, Role, Setting};
use crate::search::explore::draw::Draw;
use crate::search::explore::extensions::Draft;
use crate::search::explore::log::{SEGMENT_BYTES, is_internal};
use crate::search::explore::settings::{METADATA_AGE, Shape, set};
use crate::search::explore::transforms::INSTANCES;
use crate::simulation::World;
use kafka::ids::TopicPartition;

/// An idempotent producer that sends each record in a request of its own, so that it has many in flight.
pub(super) const WRITER: &str = "producer-30";

/// Two producers with the same `transactional.id`.
pub(super) const RIVALS: [&str; 2] = ["producer-31", "producer-32"];
pub(super) const TRANSACTIONAL_ID: &str = "e";

/// A consumer with the `group.instance.id` of the group's first member. It subscribes only to replace that member.
pub(super) const SUCCESSOR: &str = "consumer-32";

const INSTANCE_ID: &str = "group.instance.id";

/// A partition with its replicas, the leader first.
pub(super) type Replicas = (TopicPartition, Vec<i32>);

/// What a cluster has for episodes.
pub(in crate::search::explore) struct Cast<'a> {
    pub(super) cluster: &'a Cluster,
    pub(super) shape: &'a Shape,
    /// The partitions that applications use, and those of the internal topics.
    pub(super) partitions: Vec<Replicas>,
    pub(super) share_members: Vec<String>,
    /// Whether a consume-transform-produce application runs.
    pub(super) has_transform: bool,
    pub(super) may_delete_topics: bool,
}

impl<'a> Cast<'a> {
    /// Returns `None` if the cluster was not prepared for episodes.
    pub fn of(cluster: &'a Cluster, shape: &'a Shape) -> Option<Cast<'a>> {
        cluster.clients.get(WRITER)?;
        let mut partitions = shape.partitions.clone();
        for (name, spec) in cluster.topics.0.iter().filter(|(name, _)| is_internal(name)) {
            for (number, replicas) in (0..).zip(spec.assignment.iter().flatten()) {
                partitions.push((TopicPartition::new(name, number), replicas.clone()));
            }
        }
        let sharing = cluster
            .clients
            .0
            .iter()
            .filter(|(_, it)| it.settings.get("share.acknowledgement.mode").is_some());
        Some(Cast {
            cluster,
            shape,
            partitions,
            share_members: sharing.map(|(name, _)| name.clone()).collect(),
            has_transform: cluster.clients.get(INSTANCES[0].0).is_some(),
            may_delete_topics: false,
        })
    }

    /// Replaces the initial replicas and leaders by those that a run has now.
    pub fn follow(&mut self, world: &World) {
        for (partition, replicas) in &mut self.partitions {
            let log = world.checks.history.get(*partition);
            let Some(state) = log.and_then(|log| log.state.as_ref()).filter(|it| !it.assigned.is_empty())
            else {
                continue;
            };
            *replicas = state.assigned.iter().map(|id| id.0).collect();
            let leader = replicas.iter().position(|id| *id == state.leader.0);
            replicas.rotate_left(leader.unwrap_or(0));
        }
    }

    pub(super) fn has_members(&self) -> bool {
        !self.shape.members.is_empty() || !self.share_members.is_empty() || self.has_transform
    }

    pub(super) fn has_transactions(&self) -> bool {
        self.cluster.clients.get(RIVALS[0]).is_some()
    }

    pub(super) fn brokers(&self) -> Vec<Role> {
        self.shape.broker_names().into_iter().map(Role::Node).collect()
    }

    pub(super) fn controllers(&self) -> Vec<Role> {
        self.cluster.controller_names().into_iter().map(Role::Node).collect()
    }
}

/// Adds the clients of episodes to a plan, and varies the settings that their checks depend on.
pub(super) fn prepare(draw: Draw, plan: &mut Draft<'_>) {
    add_producer(draw, plan, WRITER, None);
    plan.cleanup
        .extend([Step::Resume(Role::Node(WRITER.to_owned())), Step::Restart(Role::Node(WRITER.to_owned()))]);
    if !plan.shape.transactional.is_empty() {
        for name in RIVALS {
            add_producer(draw, plan, name, Some(TRANSACTIONAL_ID));
        }
        if draw.one_in(4, 4) {
            plan.cluster.features.replace("transaction.version", 1);
        }
    }
    if draw.one_in(5, 2) {
        add_successor(plan);
    }
    if plan.cluster.clients.get(INSTANCES[0].0).is_some() && draw.one_in(6, 2) {
        transform_with_consumer_protocol(&mut plan.cluster);
    }
    let has_small_segments = draw.one_in(7, 2);
    for (name, spec) in &mut plan.cluster.topics.0 {
        if is_internal(name) {
            replicate_fully(spec, plan.shape.brokers);
        } else if has_small_segments && spec.settings.get(SEGMENT_BYTES).is_none() {
            set(&mut spec.settings, SEGMENT_BYTES, 1_000);
        }
    }
    if has_small_segments {
        // A broker refuses a batch that is larger than a segment.
        for (_, spec) in plan.cluster.clients.0.iter_mut().filter(|(name, _)| name.starts_with("producer-")) {
            spec.settings.replace("batch.size", 200);
        }
    }
}

fn add_producer(draw: Draw, plan: &mut Draft<'_>, name: &str, transactional_id: Option<&str>) {
    let mut spec = ClientSpec::default();
    set(&mut spec.settings, "acks", "all");
    set(&mut spec.settings, "enable.idempotence", true);
    set(&mut spec.settings, "linger.ms", 0);
    set(&mut spec.settings, "request.timeout.ms", draw.of(0, &[500, 2_000]));
    set(&mut spec.settings, "delivery.timeout.ms", draw.of(1, &[2_000, 12_000]));
    set(&mut spec.settings, "max.block.ms", draw.of(2, &[3_000, 15_000]));
    set(&mut spec.settings, "metadata.max.age.ms", draw.of(8, &[1_000, METADATA_AGE.millis()]));
    if let Some(id) = transactional_id {
        set(&mut spec.settings, "transactional.id", id);
        set(&mut spec.settings, "transaction.timeout.ms", draw.of(3, &[5_000, 20_000]));
        plan.shape.transactional.push(name.to_owned());
    }
    plan.shape.producers.push((name.to_owned(), true));
    plan.add_client(name, spec);
}

/// Adds a consumer that can replace the first member of the group, which becomes a static member.
fn add_successor(plan: &mut Draft<'_>) {
    let Some((first, _)) = plan.shape.members.first().cloned() else { return };
    let spec = plan.client(&first);
    if spec.settings.get(INSTANCE_ID).is_none() {
        set(&mut spec.settings, INSTANCE_ID, "succeeded");
    }
    let successor = ClientSpec { subscribe: None, ..spec.clone() };
    plan.add_client(SUCCESSOR, successor);
}

fn transform_with_consumer_protocol(cluster: &mut Cluster) {
    for (_, spec) in cluster.clients.0.iter_mut().filter(|(name, _)| INSTANCES.iter().any(|it| it.0 == name))
    {
        spec.settings.0.retain(|(setting, _)| !CLASSIC_ONLY.contains(&setting.as_str()));
        set(&mut spec.settings, "group.protocol", "consumer");
    }
    for (name, value) in [("session.timeout.ms", 6_000), ("heartbeat.interval.ms", 1_000)] {
        cluster.settings.replace(&format!("group.consumer.min.{name}"), value);
        cluster.settings.replace(&format!("group.consumer.{name}"), value);
    }
}

/// Gives an internal topic three replicas if there are enough brokers, so that its coordinators can move, and survive
/// a power failure.
fn replicate_fully(spec: &mut TopicSpec, brokers: u32) {
    let wanted = brokers.min(3) as usize;
    for replicas in spec.assignment.iter_mut().flatten() {
        let others: Vec<i32> = (0..brokers as i32).filter(|id| !replicas.contains(id)).collect();
        replicas.extend(&others[..wanted.saturating_sub(replicas.len())]);
    }
    spec.settings.replace("unclean.leader.election.enable", false);
    if wanted == 3 {
        spec.settings.replace("min.insync.replicas", 2);
    }
}

/// Returns the topics of a member.
pub(super) fn topics_of(shape: &Shape, member: &str) -> Many<String> {
    let (_, topics) =
        shape.members.iter().find(|(name, _)| name == member).expect("the consumer is a member");
    topics.clone()
}

/// Returns the value of a broker setting of the plan.
pub(super) fn setting<'a>(cluster: &'a Cluster, name: &str) -> Option<&'a str> {
    cluster.settings.get(name).map(|Setting(value)| value.as_str())
}
