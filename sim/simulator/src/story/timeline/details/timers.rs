//! Finds the timers that the cluster is waiting for.
//!
//! Most timers are reset long before they expire, for example by every heartbeat. A timer is listed only if the node
//! that should reset it is down, paused or cut off, or is later than a healthy node would be.

use super::Machines;
use super::coordinators::{groups_of, transactions_of};
use crate::base::nodes::{Nodes, Status};
use kafka::broker::Broker;
use kafka::collections::SortedMap;
use kafka::consumer::application::Doing;
use kafka::group::consumer_group::Timeout;
use kafka::group::metadata::DelayedJoin;
use kafka::ids::NodeId;
use kafka::raft::quorum_state::Role;
use kafka::time::{Micros, Time, Timestamp};
use kafka::transaction::records::TransactionState;
use std::sync::Arc;

/// A healthy follower fetches, and a healthy application polls, within this time.
const USUAL_DELAY: Micros = Micros(1_000_000);

/// A running timer.
#[derive(Clone, PartialEq, Debug)]
pub struct Timer {
    /// The kind of timer, as `docs/internals/trace.md` lists it.
    pub kind: &'static str,
    /// The node that acts when the timer expires.
    pub node: NodeId,
    /// The name of the node, group or transactional id that the timer is about.
    pub about: Arc<str>,
    pub ends: Time,
    pub length: Micros,
}

/// Returns the timers that the cluster is waiting for.
pub(crate) fn awaited(
    nodes: &Nodes,
    machines: &dyn Machines,
    member_ids: &SortedMap<Arc<str>, NodeId>,
) -> Vec<Timer> {
    let mut search = TimerSearch { nodes, machines, member_ids, found: Vec::new() };
    for node in nodes.ids().filter(|node| nodes.slot(*node).status == Status::Up) {
        search.of_control_plane(node);
        search.of_consumer(node);
        if let Some(broker) = nodes.broker(node) {
            search.of_leader(node, broker);
            search.of_coordinators(node, broker);
        }
    }
    search.found.retain(|timer| timer.length > Micros::ZERO);
    search.found
}

struct TimerSearch<'a> {
    nodes: &'a Nodes,
    machines: &'a dyn Machines,
    member_ids: &'a SortedMap<Arc<str>, NodeId>,
    found: Vec<Timer>,
}

impl TimerSearch<'_> {
    fn add(&mut self, kind: &'static str, node: NodeId, about: &Arc<str>, (ends, length): (Time, Micros)) {
        self.found.push(Timer { kind, node, about: Arc::clone(about), ends, length });
    }

    fn has_run_for(&self, time: Micros, (ends, length): (Time, Micros)) -> bool {
        self.nodes.now + length > ends + time
    }

    /// Adds a timer of `node` if `peer`, which should reset it within `usual`, is late or cannot reach `node`.
    fn add_if_late(
        &mut self,
        kind: &'static str,
        (node, peer): (NodeId, NodeId),
        timer: (Time, Micros),
        usual: Micros,
    ) {
        let slot = self.nodes.slot(peer);
        let is_cut = self.machines.network().links.is_cut(peer, node);
        if slot.status != Status::Up || is_cut || self.has_run_for(usual, timer) {
            self.add(kind, node, &slot.name, timer);
        }
    }

    /// Adds a session if its heartbeat is late. By default, heartbeats are at most a third of a session apart.
    fn add_session(&mut self, kind: &'static str, node: NodeId, peer: Option<NodeId>, timer: (Time, Micros)) {
        if let Some(peer) = peer {
            self.add_if_late(kind, (node, peer), timer, Micros(timer.1.0 * 2 / 5));
        }
    }

    /// Returns the end and the length of a timer that started at `start` by the wall clock of `node`.
    fn by_wall_clock(&self, node: NodeId, start: Timestamp, length: Micros) -> (Time, Micros) {
        let elapsed = self.machines.wall_clock(node).0.saturating_sub(start.0);
        let ends = (self.nodes.now.millis() + length.millis()).saturating_add_signed(-elapsed);
        (Time(ends.saturating_mul(1000)), length)
    }

    fn of_control_plane(&mut self, node: NodeId) {
        let nodes = self.nodes;
        if node == NodeId::ZOOKEEPER && nodes.has_zookeeper() {
            for (client, ends, length) in nodes.zookeeper().session_deadlines() {
                let broker = nodes.broker_nodes().map(|(_, broker)| broker).find(|broker| *broker == client);
                self.add_session("zookeeper-session", node, broker, (ends, length));
            }
        }
        let Some((controller, raft)) = nodes.quorum_controller(node) else { return };
        for (broker, ends, length) in controller.session_deadlines() {
            self.add_session("broker-session", node, nodes.broker_node(broker), (ends, length));
        }
        for (broker, ends, length) in controller.fenced_session_deadlines(nodes.now) {
            let waits = |peer: &NodeId| nodes.broker(*peer).is_some_and(|it| it.registered_epoch().is_none());
            if let Some(peer) = nodes.broker_node(broker).filter(waits) {
                self.add("former-session", node, &nodes.slot(peer).name, (ends, length));
            }
        }
        if let Role::Follower { until, .. } = raft.role()
            && raft.is_voter()
        {
            let leader = raft.voters().iter().find(|voter| Some(voter.id) == raft.election().leader);
            let timer = (*until, raft.config().fetch_timeout);
            self.add_session("quorum-fetch", node, leader.map(|leader| leader.node), timer);
        }
    }

    fn of_consumer(&mut self, node: NodeId) {
        let nodes = self.nodes;
        let busy =
            nodes.member(node).filter(|member| !matches!(member.application.doing, Doing::Polls { .. }));
        if let Some(timer) = busy.and_then(|member| member.membership.poll_deadline()) {
            self.add_if_late("poll", (node, node), timer, USUAL_DELAY);
        }
    }

    /// Adds one timer for each lagging follower: that of the partition whose ISR it would leave first.
    fn of_leader(&mut self, node: NodeId, broker: &Broker) {
        let rule = self.nodes.slot(node).era.rules.isr_shrink;
        let mut earliest: SortedMap<NodeId, (Time, Micros)> = SortedMap::new();
        for partition in broker.partitions() {
            let Some(((_, limit), view)) = broker.lag_check(partition).zip(broker.replica(partition)) else {
                continue;
            };
            for follower in view.followers.iter().filter(|follower| view.isr.contains(&follower.broker)) {
                // A fetch session does not update the followers of an unchanged partition at each fetch.
                let was_at_end = follower.log_end >= follower.leader_end_at_last_fetch;
                let fetched = broker.last_fetch(partition, follower.broker).filter(|_| was_at_end);
                if rule.lags(follower.log_end, view.log.end_offset(), false)
                    && let Some(caught_up) = follower.last_caught_up.max(fetched)
                    && let Some(peer) = self.nodes.broker_node(follower.broker)
                {
                    let timer = self.by_wall_clock(node, caught_up, limit);
                    earliest.entry(peer).and_modify(|known| *known = timer.min(*known)).or_insert(timer);
                }
            }
        }
        for (peer, timer) in earliest {
            self.add_if_late("replica-lag", (node, peer), timer, USUAL_DELAY);
        }
    }

    fn of_coordinators(&mut self, node: NodeId, broker: &Broker) {
        let nodes = self.nodes;
        for group in groups_of(broker, nodes) {
            for (id, member) in
                broker.groups().consumer_group(&group.name).into_iter().flat_map(|it| &it.members)
            {
                let ends = |timeout| broker.groups().timeout_of(&group.name, id, timeout);
                if let Some(ends) = ends(Timeout::Session) {
                    let (peer, span) =
                        (self.member_ids.get(id).copied(), broker.groups().session_of(&group.name, member));
                    self.add_session("member-session", node, peer, (ends, span));
                }
                if let Some(ends) = ends(Timeout::Rebalance) {
                    let span = Micros::from_millis(member.subscription.rebalance_timeout.into());
                    self.add("rebalance", node, &group.name, (ends, span));
                }
            }
            match group.join {
                Some(DelayedJoin::Rebalance { at }) => {
                    self.add("rebalance", node, &group.name, (at, group.rebalance_timeout()));
                }
                Some(DelayedJoin::Initial { at, delay, .. }) => {
                    self.add("initial-rebalance", node, &group.name, (at, delay));
                }
                None => {}
            }
            // The session of a member does not expire while the coordinator holds its JoinGroup or SyncGroup request.
            for member in
                group.members.iter().filter(|member| member.joins.is_none() && member.syncs.is_none())
            {
                if let Some(ends) = member.expires_at {
                    let peer = self.member_ids.get(&member.id).copied();
                    self.add_session("member-session", node, peer, (ends, member.session_timeout));
                }
            }
        }
        for (id, transaction) in transactions_of(broker, nodes) {
            let timer = self.by_wall_clock(node, transaction.start, transaction.timeout);
            if transaction.state == TransactionState::Ongoing && self.has_run_for(USUAL_DELAY, timer) {
                self.add("transaction", node, id, timer);
            }
        }
    }
}
