//! The nodes and partitions that episodes use.

use crate::language::grammar::cluster::Cluster;
use crate::language::grammar::words::{Many, Role, Setting};
use crate::simulation::World;
use crate::trials::shape::{Shape, is_internal};
use crate::trials::transforms::INSTANCES;
use kafka::ids::TopicPartition;

/// An idempotent producer that sends each record in a request of its own, so that it has many in flight.
pub(super) const WRITER: &str = "producer-30";

/// Two producers with the same `transactional.id`.
pub(super) const RIVALS: [&str; 2] = ["producer-31", "producer-32"];
pub(super) const TRANSACTIONAL_ID: &str = "e";

/// A consumer with the `group.instance.id` of the group's first member. It subscribes only to replace that member.
pub(super) const SUCCESSOR: &str = "consumer-32";

/// A consumer that joins and leaves the plan's group or share group, so that the other members get new generations.
pub(super) const GUEST: &str = "consumer-33";

/// A consumer that this group must refuse, because it has another assignor, or expects another type of group.
pub(super) const STRANGER: &str = "consumer-34";

/// The members of a group that exists only during an episode. Transactions commit the positions of the first.
pub(super) const PAIR: [&str; 2] = ["consumer-35", "consumer-36"];

/// The changes that depend on the rest of a plan. The episodes that a guided search adds to a run have none of them.
#[derive(Default)]
pub(super) struct Permissions {
    pub deletes_topics: bool,
    pub adds_partitions: bool,
    /// Whether a change may need steps in the final phase, or a name that the cluster does not declare.
    pub adapts_plan: bool,
    /// Whether an internal topic may refuse all batches as too large.
    pub refuses_writes: bool,
    pub changes_voters: bool,
    /// The controller whose disk may be replaced. No other voter is then removed, so that a majority remains.
    pub replaced_controller: Option<Role>,
}

/// A partition with its replicas, the leader first.
pub(super) type Replicas = (TopicPartition, Vec<i32>);

/// What a cluster has for episodes.
pub(in crate::trials) struct Cast<'a> {
    pub(super) cluster: &'a Cluster,
    pub(super) shape: &'a Shape,
    /// The partitions that applications use, and those of the internal topics.
    pub(super) partitions: Vec<Replicas>,
    pub(super) share_members: Vec<String>,
    /// Whether a consume-transform-produce application runs.
    pub(super) has_transform: bool,
    pub(super) permissions: Permissions,
}

impl<'a> Cast<'a> {
    /// Returns whether a cluster was prepared for episodes.
    pub fn exists_in(cluster: &Cluster) -> bool {
        cluster.clients.get(WRITER).is_some()
    }

    pub fn of(cluster: &'a Cluster, shape: &'a Shape) -> Cast<'a> {
        let mut partitions = shape.partitions.clone();
        for (name, spec) in cluster.topics.0.iter().filter(|(name, _)| is_internal(name)) {
            for (number, replicas) in (0..).zip(spec.assignment.iter().flatten()) {
                partitions.push((TopicPartition::new(name, number), replicas.clone()));
            }
        }
        let sharing =
            cluster.clients.0.iter().filter(|(name, it)| {
                name != GUEST && it.settings.get("share.acknowledgement.mode").is_some()
            });
        Cast {
            cluster,
            shape,
            partitions,
            share_members: sharing.map(|(name, _)| name.clone()).collect(),
            has_transform: cluster.clients.get(INSTANCES[0].0).is_some(),
            permissions: Permissions::default(),
        }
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

    pub(super) fn has_client(&self, name: &str) -> bool {
        self.cluster.clients.get(name).is_some()
    }

    pub(super) fn has_log_directories(&self) -> bool {
        self.cluster.brokers.0.0.iter().all(|(_, settings)| settings.get("log.dirs").is_some())
    }

    pub(super) fn client_setting(&self, client: &str, name: &str) -> Option<&'a str> {
        self.cluster.clients.get(client)?.settings.get(name).map(|Setting(value)| value.as_str())
    }

    pub(super) fn controllers(&self) -> Vec<Role> {
        self.cluster.controller_names().into_iter().map(Role::Node).collect()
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
