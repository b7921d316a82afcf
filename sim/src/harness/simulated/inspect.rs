//! Reads the state of the cluster from the brokers' memory.

use crate::harness::backend::{ClusterState, GroupOffsets, Leading, ServerHealth};
use kafka::collections::Collect;
use kafka::group::metadata::GroupState;
use kafka::ids::{BrokerId, NodeId, Offset, TopicPartition};
use simulator::base::nodes::{Process, Status};
use simulator::engine::net::connection::{Flow, OpenerEnd};
use simulator::engine::packet::Direction;
use simulator::programs::Programs;
use simulator::runner::live::LiveRun;
use simulator::runner::observe::ClusterView;

impl ClusterState for LiveRun<'_> {
    fn programs(&self) -> &Programs {
        &self.world().programs
    }

    fn servers(&self) -> Vec<ServerHealth> {
        let nodes = &self.world().nodes;
        let controller = nodes.active_controller().map(|(node, _)| node);
        let mut servers = Vec::new();
        for node in (0..nodes.slots.len() as u16).map(NodeId) {
            let slot = nodes.slot(node);
            let is_server = match &*slot.process {
                Process::ZooKeeper(_) => nodes.has_zookeeper(),
                // A broker that a later step adds has not started yet.
                Process::Broker(_) | Process::Controller(_) => slot.life > 0,
                _ => false,
            };
            if !is_server {
                continue;
            }
            let broker = nodes.broker_nodes().find(|(_, own)| *own == node).map(|(id, _)| id);
            servers.push(ServerHealth {
                name: nodes.name(node).to_owned(),
                broker,
                status: slot.status,
                is_voter: nodes.controller_nodes().any(|(_, voter)| voter == node),
                is_active_controller: controller == Some(node),
                is_unready: nodes.broker(node).is_some_and(|it| !it.is_serving()),
                stays_away: self.lost_brokers().contains(&node) && slot.status == Status::Down,
                has_zookeeper_session: nodes.has_zookeeper() && broker.is_some(),
                has_authorizer: nodes.broker(node).is_some_and(|it| it.security_config().has_authorizer),
            });
        }
        servers
    }

    fn partitions(&self) -> Vec<TopicPartition> {
        self.world().nodes.control_plane().partitions()
    }

    fn replicas(&self, partition: TopicPartition) -> &[BrokerId] {
        ClusterView(self.world()).assigned(partition)
    }

    fn elected(&self, partition: TopicPartition) -> Option<(BrokerId, &[BrokerId])> {
        let (state, _) = ClusterView(self.world()).state(partition)?;
        (state.leader != BrokerId::NONE).then_some((state.leader, &state.isr))
    }

    fn leading(&self, partition: TopicPartition) -> Option<Leading<'_>> {
        let (_, leader) = ClusterView(self.world()).leader_replica(partition)?;
        Some(Leading {
            isr: leader.isr,
            min_insync_replicas: leader.min_insync_replicas,
            high_watermark: leader.high_watermark,
        })
    }

    fn has_replica(&self, broker: BrokerId, partition: TopicPartition) -> bool {
        let node = self.world().nodes.broker_node(broker);
        node.is_some_and(|node| ClusterView(self.world()).replica(node, partition).is_some())
    }

    fn min_insync_replicas(&self, partition: TopicPartition) -> Option<usize> {
        Some(self.world().checks.history.get(partition)?.min_insync_replicas)
    }

    fn groups(&self) -> Vec<GroupOffsets> {
        let view = ClusterView(self.world());
        let known = self.world().nodes.brokers().flat_map(|(_, broker)| broker.groups().groups());
        let mut groups = Vec::new();
        for name in known.map(|group| &*group.name).collect_set() {
            let Some((_, group)) = view.group(name).filter(|(_, group)| !group.offsets.is_empty()) else {
                continue;
            };
            let state = view.group_view(name).map(|(_, group)| group.state());
            groups.push(GroupOffsets {
                name: group.name.clone(),
                offsets: group
                    .offsets
                    .iter()
                    .map(|(partition, it)| (*partition, it.committed.offset))
                    .collect(),
                is_rebalancing: matches!(
                    state,
                    Some(GroupState::PreparingRebalance | GroupState::CompletingRebalance)
                ),
            });
        }
        groups
    }

    fn shares(&self) -> Vec<(TopicPartition, Offset)> {
        let accounts = self.world().checks.share_accounts(&self.world().nodes);
        accounts.iter().map(|account| (account.partition, account.finished_below())).collect()
    }

    fn share_starts(&self) -> Vec<(TopicPartition, Offset)> {
        self.world().checks.shared_partitions().collect()
    }

    fn has_blocked_link(&self) -> bool {
        let network = &self.world().kernel.network;
        !network.is_whole(self.world().now()) || network.rules.is_holding()
    }

    fn has_half_open_request(&self) -> bool {
        self.world().has_half_open_request()
    }

    fn awaits_retransmission(&self) -> bool {
        let world = self.world();
        world.kernel.network.connections.all().any(|connection| {
            let has_timer = |direction| connection.retransmission(direction).is_some();
            // The opener is not told if its peer has given up a response, and waits for its own timeout.
            let has_lost_response = connection.lanes[Direction::Backward as usize].flow == Flow::Aborted
                && !connection.outstanding.is_empty();
            // The cluster can do without a server that is gone, but a client may still wait for it.
            let is_there = |node: NodeId| world.kernel.machines[usize::from(node.0)].powered;
            (has_timer(Direction::Forward) || has_timer(Direction::Backward) || has_lost_response)
                && connection.opener_end != OpenerEnd::Closed
                && (world.nodes.is_external(connection.opener) || connection.reaches().is_some_and(is_there))
        })
    }

    fn awaits_ended_process(&self) -> bool {
        self.world().awaits_ended_process()
    }
}

#[cfg(test)]
mod tests {
    use super::super::session::Session;
    use crate::harness::backend::{ClusterState, Stepped};
    use crate::harness::plan::Setup;
    use crate::input::parse::parse;
    use kafka::era::Era;
    use kafka::time::{Micros, Time};
    use simulator::language::syntax::source::Source;

    /// Returns whether a cluster is available 1 s and 36 s after the end of a cut of 4 s between its two brokers.
    fn availability_after(cut: &str) -> [bool; 2] {
        let link = r#""from": "broker-0", "to": "broker-1""#;
        let text = format!(
            r#"{{"format": 4, "title": "t", "cluster": {{"brokers": 2, "topics": {{"t": {{"assignment": [[0, 1]]}}}}}},
                "steps": [{{"cut": {{{link}, {cut}}}}}, {{"run_for": "4s"}}, {{"heal": {{{link}}}}}],
                "verdicts": {{"4.4": "holds"}}}}"#
        );
        let setup = Setup {
            scenario: parse(Source::of("test", &text)).unwrap(),
            era: Era::parse("4.4").unwrap(),
            set: Vec::new(),
            seed: 0,
            start_millis: 0,
            addresses: Default::default(),
            record_id: None,
            resets: 0,
            fail_on: Default::default(),
            users: Default::default(),
            has_tls: false,
        };
        let ready = setup.validate().unwrap();
        let mut session = Session::start(&setup, &ready, &|_| (), &|_, _| ()).unwrap();
        let began = session.now();
        [5_000, 40_000].map(|millis| {
            session.advance(began + Micros::from_millis(millis), Time::NEVER);
            (&session.run as &dyn ClusterState).is_available()
        })
    }

    #[test]
    fn a_cluster_is_unavailable_until_its_followers_have_got_over_a_cut() {
        assert_eq!(availability_after(r#""proxy": true"#), [true, true]);
        assert_eq!(availability_after(r#""answer": "silent""#), [false, true]);
        assert_eq!(availability_after(r#""answer": "reset""#), [false, true]);
    }
}
