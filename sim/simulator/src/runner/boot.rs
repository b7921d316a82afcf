//! Cluster startup before a scenario's first step: starts the brokers, creates the topics and waits for leaders.
//!
//! 1. Wait until every broker is registered and there is an active controller.
//! 2. Create the topics one at a time, as the admin tools of the release do, and then the ACLs.
//! 3. Wait until every partition has its preferred leader and a full ISR, and every other replica is a follower.
//! 4. Wait one more second for messages in flight, then until the next multiple of 5 s, when the first step runs.
//! 5. Start the clients that have a user. They would have been denied before.

use super::observe::ClusterView;
use super::topic_creation::create_topic;
use super::{Runner, Stop, Unmet};
use crate::engine::kernel::changes::LooksAt;
use crate::language::check::internal_topics;
use crate::language::check::validate::ValidScenario;
use crate::language::grammar::network::HostWord;
use crate::language::syntax::problem::Problem;
use crate::language::syntax::source::Path;
use crate::simulation::World;
use kafka::broker::replica::view::Role;
use kafka::ids::{BrokerId, TopicPartition};
use kafka::time::{Micros, Time};
use std::cell::Cell;

/// The timeout of each wait during cluster startup.
const PATIENCE: Micros = Micros(120_000_000);
/// The extra time to wait after the cluster has started, so that messages in flight can arrive before the first step.
const TIME_FOR_MESSAGES: Micros = Micros(1_000_000);
/// After cluster startup, the first scenario step is delayed until the simulated time is a multiple of this many
/// microseconds.
const ROUND: u64 = 5_000_000;

impl Runner<'_> {
    /// Starts the simulated cluster before the scenario's first step. Waits for the brokers to register, creates the
    /// topics, and waits for their leaders.
    pub fn boot(&mut self) -> Result<(), Stop> {
        let ready = self.ready;
        let cluster = Path::default().key("cluster");
        let brokers: Vec<BrokerId> = ready.names.brokers.iter().map(|broker| BrokerId(broker.id)).collect();
        // Checking whether the brokers are registered means looking up their znodes, which is too slow to do after
        // every simulated event. Repeat the check only after the role of a node has changed.
        let checked_version = Cell::new(None);
        self.boot_until(
            "every broker is registered and the cluster has an active controller",
            &cluster,
            &|runner| {
                let version = Some(runner.world.version(LooksAt::ROLES));
                if runner.world.nodes.has_zookeeper() && checked_version.replace(version) == version {
                    return false;
                }
                let observed = ClusterView(&runner.world);
                brokers.iter().all(|broker| observed.is_registered(*broker))
                    && runner.world.nodes.active_controller().is_some()
            },
        )?;
        let operator = self.operator;
        self.boot_until("the admin client is up", &cluster, &|runner| {
            ClusterView(&runner.world).runs(operator)
        })?;
        for (topic, spec) in &ready.scenario().cluster.topics.0 {
            let path = cluster.key("topics").key(topic);
            let (spec, _) = internal_topics::declared(ready, self.era, topic, spec);
            self.operate(create_topic(topic, &spec), &path)?;
        }
        self.store_initial_acls()?;
        let mut partitions = self.make_internal_topics(&cluster)?;
        for (topic, spec) in &ready.scenario().cluster.topics.0 {
            let count = ready.names.declared_topic(topic, spec).partition_count();
            partitions.extend((0..count).map(|number| TopicPartition::new(topic, number)));
        }
        // Startup checks many times whether all partitions are ready, so the check must be cheap. Each check begins
        // with the partition that was not ready last time. It stops at the first partition that is not ready.
        let missing = Cell::new(0);
        self.boot_until("every partition has its preferred leader and a full ISR", &cluster, &|runner| {
            let lacks = |index: &usize| !is_complete(ClusterView(&runner.world), partitions[*index]);
            let (before, after) = (0..missing.get(), missing.get()..partitions.len());
            let first = after.into_iter().chain(before).find(lacks);
            missing.set(first.unwrap_or(0));
            first.is_none()
        })?;
        let settled = (self.world.now() + TIME_FOR_MESSAGES).0.div_ceil(ROUND) * ROUND;
        self.advance(Time(settled), &cluster, &|_| false)?;
        let controller = ClusterView(&self.world).controller().0;
        self.world.recorder.begin(controller);
        self.world.begin_story();
        for client in ready.names.simulated_clients() {
            let node = self.world.nodes.find(&client.name).expect("clients are nodes");
            if let Some(user) = client.user() {
                self.world.start_with_user(node, user);
            }
            self.begin_application(node, &client.spec);
        }
        self.apply_initial()
    }

    fn boot_until(
        &mut self,
        what: &str,
        path: &Path,
        goal: &dyn Fn(&Runner<'_>) -> bool,
    ) -> Result<(), Stop> {
        let until = self.world.now() + PATIENCE;
        if self.advance(until, path, goal)? {
            return Ok(());
        }
        let observed = ClusterView(&self.world);
        let partitions = observed.0.nodes.control_plane().partitions();
        let states = partitions.into_iter().map(|of| observed.state_in_words(of));
        let instead = self.wrong_listener().map_or_else(|| states.collect(), |cause| vec![cause]);
        let what = format!(
            "the cluster did not come up: timed out after {seconds} s waiting until {what}",
            seconds = PATIENCE.0 / 1_000_000
        );
        Err(Stop::Unmet(Unmet { what, instead, place: self.place(path) }))
    }

    /// Describes the entry of `cluster.advertise` that keeps the servers from reaching each other, if there is one.
    fn wrong_listener(&self) -> Option<String> {
        let advertise = &self.ready.scenario().cluster.advertise;
        let (key, remedy) = match (advertise.controllers, advertise.brokers) {
            (Some(HostWord::Localhost), _) => ("controllers", "use `name`, `address` or `stable`"),
            (_, Some(HostWord::Localhost)) => ("brokers", "the step `advertise` sets it after the start"),
            _ => return None,
        };
        Some(format!(
            "`advertise.{key}` is `localhost`, so each server connects to its own machine; {remedy}"
        ))
    }
}

/// Starts a scenario's cluster on its first Kafka release, executes the scenario's steps, and returns the cluster. The
/// run is not checked, recorded or hashed.
///
/// # Errors
/// If the cluster does not start, or if a step fails.
pub fn started_cluster(ready: &ValidScenario) -> Result<World, Problem> {
    let mut runner = Runner::new(ready, &ready.eras[0], 0, false);
    runner.tracker = None;
    runner.world.kernel.check = false;
    runner.world.stop_checking();
    runner.world.stop_hashing();
    match runner.boot().and_then(|()| runner.steps(0)) {
        Ok(()) | Err(Stop::Enough) => Ok(runner.world),
        Err(Stop::Bad((_, problem))) => Err(problem),
        Err(Stop::Unmet(unmet)) => Err(Problem::new(unmet.what)),
    }
}

/// Returns whether a partition has its preferred leader and a full ISR, and every replica has the matching role and
/// leader epoch.
fn is_complete(observed: ClusterView<'_>, partition: TopicPartition) -> bool {
    let assigned = observed.assigned(partition);
    let Some((state, _)) = observed.state(partition) else { return false };
    Some(&state.leader) == assigned.first()
        && state.isr.len() == assigned.len()
        && assigned.iter().all(|broker| {
            let node = observed.0.nodes.broker_node(*broker);
            let view = node.and_then(|node| observed.replica(node, partition));
            let role = if *broker == state.leader { Role::Leader } else { Role::Follower(state.leader) };
            view.is_some_and(|view| view.role == role && view.leader_epoch == state.leader_epoch)
        })
}
