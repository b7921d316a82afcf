//! The `quiet` condition: nothing has changed for a given time, and no failure is waiting to be detected.
//!
//! A dead broker is detected only when its session expires, up to 18 s later, and nothing changes until then. The
//! cluster is therefore not quiet while:
//!
//! 1. a majority of the KRaft controllers has yet to elect an active controller;
//! 2. ZooKeeper or the active KRaft controller still has the session of a broker that is down, paused or disconnected
//!    from it;
//! 3. a leader's ISR contains a follower that has stopped fetching and will be removed;
//! 4. a group has a member whose consumer is gone, or is rebalancing;
//! 5. TCP has yet to retransmit a message over a link that works again.
//!
//! Offset commits do not count as changes, because groups commit all the time.

use super::observe::ClusterView;
use super::watch::Watch;
use crate::base::groups::GroupView;
use crate::base::nodes::{Process, Status};
use crate::engine::kernel::changes::LooksAt;
use crate::engine::packet::Packet;
use crate::history::majority::{QuorumState, is_cut};
use crate::history::ways::{Backoff, Way};
use crate::simulation::World;
use kafka::broker::replica::view::Role as ReplicaRole;
use kafka::group::OFFSETS_TOPIC;
use kafka::group::metadata::GroupState;
use kafka::ids::{BrokerId, NodeId, Topic, TopicPartition};
use kafka::time::Micros;
use std::hash::Hasher;

/// A follower that has not fetched for this many milliseconds has stopped fetching. A healthy follower fetches at least
/// every 500 ms (`replica.fetch.wait.max.ms`).
const SILENT: i64 = 1000;

/// A hash of the cluster state. The `quiet` condition (no activity in the cluster) holds only while this hash stays the
/// same.
#[derive(Copy, Clone, Default)]
pub(super) struct Fingerprint {
    /// The value of the simulator's state change counter (`World::version`) when the hash of the cluster state was last
    /// computed.
    taken_at: Option<u64>,
    hash: u64,
}

impl Fingerprint {
    /// Returns whether the hash of the cluster state has changed since the previous call. The hash is recomputed only
    /// if the simulator's counter of state changes (`World::version`) has advanced.
    pub(super) fn has_changed(&mut self, world: &World) -> bool {
        let now = world.version(LooksAt::ALL);
        if self.taken_at.replace(now) == Some(now) {
            if cfg!(feature = "slow-assertions") {
                assert_eq!(
                    self.hash,
                    fingerprint(world),
                    "a replica's state changed, but the replica was not marked as changed"
                );
            }
            return false;
        }
        let is = fingerprint(world);
        std::mem::replace(&mut self.hash, is) != is
    }
}

impl Watch<'_> {
    /// Returns whether the cluster state has been unchanged for the duration `span`, and the cluster has no undetected
    /// failure. An example of such a failure is a dead broker whose session has not expired yet.
    pub(crate) fn is_quiet(&self, span: Micros) -> bool {
        self.world.now() >= self.quiet_since + span && self.due().is_none()
    }

    /// Describes why the `quiet` condition (nothing changes in the cluster) does not hold.
    pub(crate) fn unrest_in_words(&self) -> Vec<String> {
        let last = format!(
            "the cluster counts as idle only since {time} ms, when its state last changed or the step began \
             to wait",
            time = self.quiet_since.millis()
        );
        std::iter::once(last).chain(self.due()).collect()
    }

    /// Describes a change that the cluster is still due to make, such as expiring the session of a dead broker. While
    /// there is one, the cluster does not count as idle for the scenario condition `quiet`.
    pub(super) fn due(&self) -> Option<String> {
        let (keeper, remark) = match QuorumState::of(&self.world.nodes, &self.world.kernel.network) {
            None => (Some(NodeId::ZOOKEEPER), String::new()),
            Some(QuorumState::Working(controller)) => (Some(controller), String::new()),
            Some(QuorumState::Electing) => {
                return Some(
                    "a majority of the controllers has yet to elect an active controller".to_owned(),
                );
            }
            Some(QuorumState::NoMajority(why)) => {
                (None, format!("; the metadata quorum has no majority: {why}"))
            }
        };
        let missing_broker = self.missing_broker(keeper).map(|broker| broker + &remark);
        missing_broker
            .or_else(|| self.silent_follower())
            .or_else(|| self.missing_member())
            .or_else(|| self.retransmission())
    }

    /// Describes a message that waits for TCP's timer, if one does. It may be on a socket that is already closed.
    fn retransmission(&self) -> Option<String> {
        let (nodes, network) = (&self.world.nodes, &self.world.kernel.network);
        network.connections.all().find_map(|connection| {
            let backoff = Backoff::of(connection, network, nodes)?;
            let mut waiting = connection.lanes.iter().flat_map(|lane| &lane.backlog);
            let has_message = waiting.any(|parked| !matches!(parked.packet, Packet::Close));
            has_message.then(|| Way::of(connection, network).backoff_in_words(backoff, nodes))
        })
    }

    /// Describes a broker that has failed but is still registered, if any. `keeper` is the node that expires the
    /// sessions of brokers.
    fn missing_broker(&self, keeper: Option<NodeId>) -> Option<String> {
        let (nodes, network) = (&self.world.nodes, &self.world.kernel.network);
        nodes.broker_nodes().find_map(|(broker, node)| {
            let status = match nodes.slot(node).status {
                Status::Down => "down",
                Status::Paused => "paused",
                Status::Up if keeper.is_some_and(|keeper| is_cut(network, node, keeper)) => "cut off",
                Status::Up => {
                    Way::to_controller(node, keeper?).obstacle(network, nodes.now)?;
                    "unable to renew its session"
                }
            };
            let name = nodes.name(node);
            ClusterView(self.world)
                .is_registered(broker)
                .then(|| format!("{name} is {status}, but is still registered as a live broker"))
        })
    }

    /// Looks for a follower that has stopped fetching and that its leader will remove from the ISR. Returns a
    /// description of that follower for the user.
    fn silent_follower(&self) -> Option<String> {
        let observed = ClusterView(self.world);
        self.world.nodes.brokers().find_map(|(node, broker)| {
            let now = self.world.wall_clock(node);
            let rule = self.era.rules.isr_shrink;
            broker.partitions().into_iter().find_map(|of| {
                let view = broker.replica(of)?;
                if view.role != ReplicaRole::Leader || observed.leader(of) != Some(broker.id()) {
                    return None;
                }
                let has_to_leave = view.followers.iter().find(|follower| {
                    let last_fetch = broker.last_fetch(of, follower.broker);
                    let is_silent = last_fetch.is_none_or(|at| now.0 - at.0 >= SILENT);
                    is_silent
                        && view.isr.contains(&follower.broker)
                        && rule.lags(follower.log_end, view.log.end_offset(), false)
                })?;
                Some(silent(observed, has_to_leave.broker, of))
            })
        })
    }

    /// Looks for a consumer group that is rebalancing, or whose coordinator still lists a member that no running
    /// consumer corresponds to. Returns a description of that group for the user.
    fn missing_member(&self) -> Option<String> {
        let observed = ClusterView(self.world);
        let lives = |id: &str| {
            self.world.nodes.slots.iter().any(|slot| match &*slot.process {
                Process::Consumer(consumer) if slot.status == Status::Up => {
                    consumer.member().is_some_and(|member| **member.membership.generation().0 == *id)
                }
                _ => false,
            })
        };
        self.world.nodes.brokers().find_map(|(_, broker)| {
            let groups = broker.groups();
            GroupView::all(groups).find_map(|group| {
                let partition = groups.partition_of(group.name());
                if observed.leader(TopicPartition { topic: groups.topic(), partition }) != Some(broker.id()) {
                    return None;
                }
                if !matches!(group.state(), GroupState::Empty | GroupState::Stable) {
                    return Some(format!("group {group} is rebalancing", group = group.name()));
                }
                let gone = group.members().find(|member| !lives(member.id))?;
                Some(format!(
                    "group {group} still lists {consumer} as a member, but it is down, is paused or lost its member id",
                    consumer = gone.client, group = group.name()
                ))
            })
        })
    }
}

fn silent(observed: ClusterView<'_>, follower: BrokerId, partition: TopicPartition) -> String {
    let follower = observed.name(follower);
    format!("{follower} has stopped fetching {partition}, but is still in the ISR")
}

/// Hashes the state that the `quiet` condition observes: replicas, partition states and the controller.
pub(super) fn fingerprint(world: &World) -> u64 {
    let mut hash = xxhash_rust::xxh3::Xxh3::new();
    hash.write_u64(world.nodes.control_plane().partition_states_version());
    let (controller, epoch) = ClusterView(world).controller();
    hash.write_i32(controller.map_or(-1, |broker| broker.0));
    hash.write_i32(epoch.map_or(-1, |epoch| epoch.0));
    let commits = Topic::new(OFFSETS_TOPIC);
    for (node, broker) in world.nodes.brokers() {
        for partition in broker.partitions() {
            let Some(view) = broker.replica(partition) else { continue };
            let (role, leader) = match view.role {
                ReplicaRole::Leader => (0, -1),
                ReplicaRole::Follower(leader) => (1, leader.0),
                ReplicaRole::Idle => (2, -1),
            };
            for number in [i64::from(node.0), role, i64::from(leader), i64::from(view.leader_epoch.0)] {
                hash.write_i64(number);
            }
            // This hash detects whether the cluster is idle, so leave out the log offsets of `__consumer_offsets`.
            // Groups commit every few seconds even when idle, so that log never stops growing.
            if partition.topic != commits {
                for offset in [view.log.start_offset(), view.log.end_offset(), view.high_watermark] {
                    hash.write_i64(offset.0);
                }
            }
            view.isr.iter().for_each(|broker| hash.write_i32(broker.0));
        }
    }
    hash.finish()
}
