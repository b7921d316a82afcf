//! Starts the real cluster at the times of the simulated one, so that the timers of both have about the same phases.

use super::player::{Owner, Player, Stop, not_reached};
use crate::harness::real::layout::NodeKind;
use crate::harness::real::running::cluster::RealCluster;
use crate::harness::real::running::network::{Fate, Rule};
use kafka::ids::{NodeId, TopicPartition};
use kafka::messages::ApiKey;
use kafka::time::{Micros, Time};
use simulator::language::check::internal_topics::initial_topics;
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::Path;

const PATIENCE: Micros = Micros(120_000_000);
const BROKERS_START: Time = Time(1_000_000);
const TIME_FOR_MESSAGES: Micros = Micros(1_000_000);
/// The first step runs at a multiple of this time.
const ROUND: u64 = 5_000_000;

impl Player<'_> {
    /// Starts the cluster, and makes the steps of the file the first list.
    pub fn boot(&mut self) -> Result<(), Problem> {
        self.start_all().map_err(|stop| match stop {
            Stop::Failed(problem) => problem,
            Stop::NotReached(unmet) => Problem::new(format!("real Kafka has not started: {}", unmet.what)),
        })?;
        self.add_list(Owner::File, &self.ready.scenario().steps, &Path::default().key("steps"));
        Ok(())
    }

    fn start_all(&mut self) -> Result<(), Stop> {
        let layout = self.cluster.layout;
        let first =
            layout.find(self.ready.scenario().cluster.first_to_start()).expect("the broker was validated");
        if layout.has_quorum {
            self.start_quorum()?;
        } else {
            let zookeeper = layout.select(|kind| kind == NodeKind::ZooKeeper);
            self.start_and_wait(&zookeeper, "ZooKeeper listens", &|cluster| {
                cluster.is_listening(zookeeper[0])
            })?;
            self.start_and_wait(&[first], "there is a controller", &|cluster| {
                cluster.metadata.controller().is_some()
            })?;
        }
        self.run_until(BROKERS_START)?;
        let brokers = layout.select(NodeKind::is_broker);
        self.start_and_wait(&brokers, "all brokers are registered", &|cluster| {
            brokers.iter().all(|node| cluster.is_serving(*node))
        })?;
        // A controller with ZooKeeper would leave a broker out of the first ISR that it has not noticed yet.
        self.run_until(self.cluster.now() + Micros(100_000))?;
        self.start_and_wait(&layout.select(|kind| kind == NodeKind::Operator), "the operator runs", &|_| {
            true
        })?;
        let mut partitions = Vec::new();
        for (name, spec) in initial_topics(self.ready, self.era) {
            self.create_topic(&name, &spec, None)?;
            self.complete_stages()?;
            partitions.extend((0..spec.partition_count()).map(|number| TopicPartition::new(&name, number)));
        }
        self.start_and_wait(
            &brokers,
            "every partition has its preferred leader and a full ISR",
            &|cluster| partitions.iter().rev().all(|partition| is_complete(cluster, *partition)),
        )?;
        let cluster = &self.ready.scenario().cluster;
        if !cluster.acls.0.is_empty() {
            self.change_acls(&cluster.acls.0, true)?;
            self.complete_stages()?;
        }
        for machines in &cluster.machines.0 {
            self.set_segment_cost(machines)?;
        }
        // A consumer with KIP-848 looks for its coordinator at once, which would create `__consumer_offsets`.
        self.start_and_wait(&layout.select(NodeKind::is_client), "the clients run", &|_| true)?;
        self.run_until(Time((self.cluster.now() + TIME_FOR_MESSAGES).0.div_ceil(ROUND) * ROUND))?;
        self.begin_applications()
    }

    /// Starts the voters, and lets the one win the election that has won it in the simulation.
    fn start_quorum(&mut self) -> Result<(), Stop> {
        let layout = self.cluster.layout;
        let voters = layout.select(NodeKind::is_voter);
        let winner =
            self.simulation.first_controller.as_ref().and_then(|name| layout.find(name)).unwrap_or(voters[0]);
        let mut rules = Vec::new();
        for voter in voters.iter().filter(|voter| **voter != winner) {
            rules.push(self.cluster.network.add_rule(Rule {
                api: Some(ApiKey::Vote),
                clients: Some(vec![*voter]),
                server: None,
                is_for_responses: false,
                left: u32::MAX,
                fate: Fate::Drop,
            }));
        }
        // The others start when the winner already asks for votes. Without a leader, they would fetch without a pause.
        self.start_and_wait(&[winner], "a controller listens", &|cluster| cluster.is_listening(winner))?;
        if voters.len() > 1 {
            self.run_until(self.cluster.now() + Micros(2_000_000))?;
        }
        self.start_and_wait(&voters, "the quorum has a leader", &|cluster| {
            cluster.metadata.controller().is_some()
        })?;
        for rule in rules {
            self.cluster.network.release(rule, self.cluster.now());
        }
        Ok(())
    }

    /// Starts those of the `nodes` that do not run yet, and waits until `goal` holds.
    fn start_and_wait(
        &mut self,
        nodes: &[NodeId],
        what: &str,
        goal: &dyn Fn(&RealCluster<'_>) -> bool,
    ) -> Result<(), Stop> {
        for node in nodes {
            if !self.cluster.is_running(*node) {
                self.cluster.start(*node)?;
            }
        }
        let started = Vec::from_iter(self.cluster.layout.all().filter(|node| self.cluster.is_running(*node)));
        let ended =
            |cluster: &RealCluster<'_>| started.iter().copied().find(|node| !cluster.is_running(*node));
        let deadline = self.cluster.now() + PATIENCE;
        if !self.wait(deadline, &mut |player| ended(&player.cluster).is_some() || goal(&player.cluster))? {
            return Err(not_reached(format!("timed out waiting until {what}")));
        }
        ended(&self.cluster)
            .map_or(Ok(()), |node| Err(self.cluster.launcher.failure(node, "cannot start").into()))
    }
}

fn is_complete(cluster: &RealCluster<'_>, partition: TopicPartition) -> bool {
    let Some(state) = cluster.metadata.state(partition) else { return false };
    let mut hosts = state.replicas.iter().filter_map(|broker| cluster.layout.with_id(*broker));
    state.replicas.first() == Some(&state.leader)
        && state.isr.len() == state.replicas.len()
        && hosts.all(|node| cluster.log_files(node, partition).is_some())
}
