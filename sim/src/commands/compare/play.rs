//! Replays in the simulator the operations that a script performed and recorded on a real Kafka cluster. The operations
//! are grouped into steps.
//!
//! 1. With ZooKeeper, the broker that was the real cluster's first controller starts first, so that it becomes the
//!    controller. For KRaft, see the module `play_quorum`.
//! 2. By default, each operation uses a new client, as the script does. Records are sent one at a time, each after the
//!    previous send has completed.
//! 3. After the last operation of a step, the replay waits until the cluster's state has not changed for a second.
//!    After a fault, it also waits until the sessions of dead brokers have expired, and for at least
//!    [`DELAYED_EFFECTS_WAIT`].

use super::checkpoints::LateCheckpoints;
use super::cluster::{QUIET, latency, spec};
use super::facts::{About, Facts, NOTHING};
use super::file::{Recording, Step};
use super::operation::Operation;
use super::race::{BUSIER, Pace, Race, ReadTime, SLOWER, Slow, has_delayed_effects};
use super::transaction_state::TransactionReplayState;
use super::{answers, observe, observe_quorum};
use kafka::command::{ClientError, Delivery, NodeCommand, OperatorError, Placement};
use kafka::common::znode::ReplicaAssignment;
use kafka::ids::{BrokerId, NodeId, Offset};
use kafka::messages::ApiKey;
use kafka::time::{Micros, Time};
use simulator::base::facts::{DiskFault, MessageFate, MessageMatch, MessageRuleId, Side};
use simulator::base::nodes::Status;
use simulator::language::grammar::exceptions;
use simulator::runner::observe::ClusterView;
use simulator::simulation::{RunOptions, World};

/// The interval at which the cluster state is polled.
pub(super) const CHECK_INTERVAL: Micros = Micros::from_millis(100);
/// The minimum wait after a fault, a leader election or a configuration change. It lets delayed effects happen before
/// the simulated cluster is compared with the recording of the real cluster.
const DELAYED_EFFECTS_WAIT: Micros = Micros::from_millis(10_000);
/// The timeout, in virtual time, for any wait while the simulator replays a recording of a real cluster.
pub(super) const PATIENCE: Micros = Micros::from_millis(300_000);
/// A simulated cluster on which a recording of a real cluster is replayed.
#[derive(Clone)]
pub(super) struct Player<'a> {
    pub(super) recording: &'a Recording,
    pub world: World,
    pub(super) operator: NodeId,
    pub(super) reader: NodeId,
    pub(super) sends: u64,
    /// The offset in the KRaft metadata log at which the current step's records begin. Only records from this offset on
    /// are compared with those of the real cluster.
    pub(super) since: Offset,
    /// The state that is kept between steps while replaying transactions recorded on a real cluster.
    pub(super) watched: TransactionReplayState,
    /// The values in the simulated brokers' high watermark checkpoint files, before and after their latest update. The
    /// earlier values are kept because a real follower's file may have been read just before the follower updated it.
    pub(super) checkpoints: LateCheckpoints,
}

impl<'a> Player<'a> {
    /// Starts the cluster and waits until it is up. With ZooKeeper, broker `first` becomes the controller.
    pub fn new(recording: &'a Recording, first: i32) -> Player<'a> {
        if !recording.controllers.is_empty() {
            return Player::of_quorum(recording);
        }
        let (spec, operator, reader) = spec(recording, first);
        let world = World::new(&spec, &RunOptions { seed: 0, record: false, check: true });
        let mut player = Player::of(recording, world, operator, reader);
        let up = |player: &Player<'_>| {
            let look = ClusterView(&player.world);
            let active = player.world.nodes.brokers().any(|(_, broker)| broker.controller_epoch().is_some());
            active && player.recording.brokers.iter().all(|id| look.is_registered(BrokerId(*id)))
        };
        let is_up = player.until(PATIENCE, &up);
        assert!(is_up, "the brokers and ZooKeeper must start");
        player.run_for(DELAYED_EFFECTS_WAIT);
        for client in usize::from(reader.0)..player.world.nodes.slots.len() {
            player.world.kill(NodeId(client as u16));
        }
        player.make_coordinators();
        player
    }

    pub(super) fn of(recording: &'a Recording, world: World, operator: NodeId, reader: NodeId) -> Player<'a> {
        let (since, watched) = (Offset::ZERO, TransactionReplayState::default());
        let checkpoints = LateCheckpoints::default();
        Player { recording, world, operator, reader, sends: 0, since, watched, checkpoints }
    }

    pub(super) fn broker(&self, id: i32) -> NodeId {
        self.world
            .nodes
            .broker_node(BrokerId(id))
            .expect("broker ids are validated when the recording is read")
    }

    /// Returns the ids of the running brokers, including paused ones.
    pub fn running(&self) -> Vec<i32> {
        self.recording
            .brokers
            .iter()
            .copied()
            .filter(|id| ClusterView(&self.world).runs(self.broker(*id)))
            .collect()
    }

    /// Replays a recorded step and waits until the cluster is stable. Returns the results of the step's operations.
    pub fn step(&mut self, step: &Step, race: &Race) -> Facts {
        if self.recording.coordinators.is_some() {
            return self.step_of_transactions(step, race);
        }
        if !self.recording.controllers.is_empty() {
            return self.step_of_quorum(step, race);
        }
        self.run_for(race.later);
        self.shape(race.slow, latency(self.recording) + SLOWER, BUSIER);
        let late = self.delay_controlled_shutdown(race.slow);
        let mut results = Facts::new();
        let mut is_fault = false;
        for (index, operation) in step.operations.iter().map(|done| &done.operation).enumerate() {
            if let Some(answer) = self.operation(operation, race) {
                results.insert(About::Told(index), answer);
            }
            is_fault |= has_delayed_effects(operation);
            if index + 1 < step.operations.len() && waits(operation) != (race.pace == Pace::Other) {
                self.wait_until_quiet(self.world.now(), false);
            }
        }
        let more_comes = step.operations.last().is_none_or(|last| has_delayed_effects(&last.operation));
        if race.read_time != ReadTime::AtOnce && (step.then.is_some() || more_comes) {
            let is_patient =
                race.read_time == ReadTime::Later || is_fault && race.read_time == ReadTime::Stable;
            self.wait_until_quiet(self.world.now(), is_patient);
        }
        self.shape(race.slow, latency(self.recording), 1);
        if let Some(rule) = late {
            self.world.remove_message_rule(rule);
        }
        results
    }

    /// Resumes paused brokers, and then shuts down all brokers cleanly.
    pub fn stop(&mut self, race: &Race) {
        self.shape(race.slow, latency(self.recording) + SLOWER, BUSIER);
        let running = self.running();
        for broker in &running {
            self.world.resume(self.broker(*broker));
        }
        if race.stop_order.is_empty() {
            self.shut_down(&running);
        }
        for broker in &race.stop_order {
            self.shut_down(&[*broker]);
        }
    }

    pub(super) fn shut_down(&mut self, brokers: &[i32]) {
        for broker in brokers {
            self.world.submit(self.broker(*broker), NodeCommand::ShutDown);
        }
        let down = |player: &Player<'_>| {
            brokers.iter().all(|id| !ClusterView(&player.world).runs(player.broker(*id)))
        };
        self.until(PATIENCE, &down);
    }

    /// Returns the current state of the simulated cluster, formatted for comparison with the real one.
    pub fn facts(&self) -> Facts {
        if self.recording.coordinators.is_some() {
            return self.watched.shown.clone();
        }
        observe::facts(&self.world, self.since)
    }

    pub(super) fn shape(&mut self, slow: Option<Slow>, latency: Micros, factor: u32) {
        let (node, peers) = match slow {
            None | Some(Slow::Leave(_)) => return,
            Some(Slow::Cpu(broker)) => return self.world.slow_cpu(self.broker(broker), factor),
            Some(Slow::ZooKeeperBut(broker)) => {
                let others = self.recording.brokers.iter().filter(|other| **other != broker);
                (NodeId::ZOOKEEPER, others.map(|other| self.broker(*other)).collect())
            }
            Some(Slow::ZooKeeper(broker)) => (self.broker(broker), vec![NodeId::ZOOKEEPER]),
            Some(Slow::Peers(broker)) => {
                let others = self.recording.brokers.iter().filter(|other| **other != broker);
                (self.broker(broker), others.map(|other| self.broker(*other)).collect())
            }
        };
        for peer in peers {
            self.world.shape_link(node, peer, Some(latency), None, None);
            self.world.shape_link(peer, node, Some(latency), None, None);
        }
    }

    /// Delays the responses to a broker's ControlledShutdown requests.
    fn delay_controlled_shutdown(&mut self, slow: Option<Slow>) -> Option<MessageRuleId> {
        let Some(Slow::Leave(broker)) = slow else { return None };
        let matches = MessageMatch {
            api: Some(ApiKey::ControlledShutdown),
            side: Side::Response,
            from: Some(self.broker(broker)),
            to: None,
            count: None,
        };
        Some(self.world.add_message_rule(matches, MessageFate::Delay(SLOWER)))
    }

    pub(super) fn run_for(&mut self, span: Micros) {
        let until = self.world.now() + span;
        while self.world.step(until).is_some() {
            self.collect_results();
        }
    }

    pub(super) fn until(&mut self, patience: Micros, goal: &dyn Fn(&Player<'_>) -> bool) -> bool {
        let until = self.world.now() + patience;
        loop {
            if goal(self) {
                return true;
            }
            if self.world.now() >= until {
                return false;
            }
            self.run_for(CHECK_INTERVAL);
        }
    }

    /// Runs the simulation until the cluster's state has been unchanged for one second.
    ///
    /// If `wait` is true, also allows time for the delayed effects of a fault: runs until at least
    /// [`DELAYED_EFFECTS_WAIT`] after `began`, until the ZooKeeper sessions of stopped brokers have ended, and until no
    /// broker waits for a fetcher.
    fn wait_until_quiet(&mut self, began: Time, wait: bool) {
        let until = self.world.now() + PATIENCE;
        let (mut last, mut since) = (self.facts(), self.world.now());
        loop {
            let now = self.world.now();
            let waited = !wait
                || (now >= began + DELAYED_EFFECTS_WAIT
                    && self.no_dead_sessions()
                    && !self.waits_for_fetcher());
            if now >= until || (waited && now >= since + QUIET) {
                return;
            }
            self.run_for(CHECK_INTERVAL);
            let is = self.facts();
            if is != last {
                (last, since) = (is, self.world.now());
            }
        }
    }

    /// Before 1.1, such a broker shows no change until its fetch times out, and then applies the controller's requests.
    fn waits_for_fetcher(&self) -> bool {
        let nodes = &self.world.nodes;
        nodes
            .brokers()
            .any(|(node, broker)| nodes.slot(node).status == Status::Up && broker.waits_for_fetcher())
    }

    /// Returns whether all stopped brokers are no longer registered in ZooKeeper.
    fn no_dead_sessions(&self) -> bool {
        let look = ClusterView(&self.world);
        self.recording
            .brokers
            .iter()
            .all(|id| look.runs(self.broker(*id)) || !look.is_registered(BrokerId(*id)))
    }

    pub(super) fn operation(&mut self, operation: &Operation, race: &Race) -> Option<String> {
        match operation {
            Operation::Kill(brokers) => brokers.iter().for_each(|id| self.world.kill(self.broker(*id))),
            Operation::Pause(brokers) => brokers.iter().for_each(|id| self.world.pause(self.broker(*id))),
            Operation::Resume(brokers) => brokers.iter().for_each(|id| self.world.resume(self.broker(*id))),
            Operation::Shutdown(brokers) => self.shut_down(brokers),
            Operation::Restart { brokers, at_once } => self.restart(brokers, *at_once, race),
            Operation::Wait(span) => self.run_for(*span),
            Operation::Produce { to, settings, values, fresh } => {
                let same_client = fresh.map_or(race.same_client, |fresh| !fresh);
                let producer = self.producer(settings, same_client, race.refresh_is_due);
                let results = Vec::from_iter(values.iter().map(|value| self.send(producer, *to, value)));
                return Some(results.join(", "));
            }
            Operation::EpochEnds(of, epochs) => {
                let answer = |epoch: &i32| {
                    let end = observe::epoch_end(&self.world, *of, *epoch);
                    format!("{epoch}: {}", end.unwrap_or_else(|| "no leader".to_owned()))
                };
                return Some(epochs.iter().map(answer).collect::<Vec<_>>().join("; "));
            }
            Operation::ReadAll(of, reports_end) => {
                let values = self.read_all(*of);
                let end = observe::high_watermark(&self.world, *of).filter(|_| *reports_end);
                return Some(answers::read(&values, end));
            }
            Operation::Join { member, topic, .. } => self.join(member, *topic),
            Operation::Leave(member) => self.leave(member),
            Operation::DescribeGroup(group) => return Some(self.describe(group)),
            Operation::WipeAndFormat(ids) => {
                for id in ids {
                    self.world.disk_fault(self.broker(*id), DiskFault::Wipe);
                }
            }
            Operation::Transaction(operation) => return self.transaction(operation),
            Operation::Directories => return Some(observe_quorum::directories(&self.world)),
            Operation::MetadataLogEnds => return Some(observe_quorum::log_ends(&self.world)),
            Operation::SettingsOf(topic) => return Some(observe_quorum::settings_of(&self.world, *topic)),
            Operation::ListReassignments => return Some(observe_quorum::reassignments(&self.world)),
            tool => {
                let command = self.voter_change(tool).unwrap_or_else(|| command(tool));
                return Some(self.operate(command).map_or(NOTHING.to_owned(), |refusal| {
                    exceptions::class(ClientError::Kafka(refusal.error), &self.recording.era)
                }));
            }
        }
        None
    }

    fn restart(&mut self, brokers: &[i32], at_once: bool, race: &Race) {
        // If any of the brokers to restart is still running, shut it down first.
        let running: Vec<i32> =
            brokers.iter().copied().filter(|id| ClusterView(&self.world).runs(self.broker(*id))).collect();
        running.iter().for_each(|id| self.world.resume(self.broker(*id)));
        self.shut_down(&running);
        if !at_once && self.world.nodes.has_zookeeper() {
            let gone = |player: &Player<'_>| {
                brokers.iter().all(|id| !ClusterView(&player.world).is_registered(BrokerId(*id)))
            };
            self.until(PATIENCE, &gone);
        }
        if race.startup > Micros::ZERO {
            self.run_for(race.startup);
        }
        let in_turn = race.start_order.iter().filter(|id| brokers.contains(id));
        for broker in in_turn {
            self.world.restart(self.broker(*broker));
            self.run_for(SLOWER);
        }
        for broker in brokers.iter().filter(|id| !race.start_order.contains(id)) {
            self.world.restart(self.broker(*broker));
        }
    }

    /// Runs an admin command, and returns its error, if it gets one.
    pub(super) fn operate(&mut self, command: NodeCommand) -> Option<OperatorError> {
        if !self.recording.controllers.is_empty() {
            self.choose_operator();
        }
        self.world.submit(self.operator, command);
        let until = self.world.now() + PATIENCE;
        while self.world.step(until).is_some() {
            self.collect_results();
            for (_, delivery) in self.world.deliveries() {
                if let Delivery::Done(done) = delivery {
                    return done.clone().err();
                }
            }
        }
        None
    }
}

/// Returns whether, by default, the simulator waits for a stable cluster between `operation` and the next operation of
/// the same step. The default imitates the script that recorded the real cluster.
fn waits(operation: &Operation) -> bool {
    !matches!(operation, Operation::Kill(_) | Operation::Pause(_) | Operation::Produce { .. })
}

/// Converts a recorded admin operation into a command for the simulated admin client.
fn command(operation: &Operation) -> NodeCommand {
    let ids = |list: &Vec<i32>| Vec::from_iter(list.iter().copied().map(BrokerId));
    match operation {
        Operation::CreateTopic { topic, assignment, settings } => {
            let assigned =
                |list: &Vec<i32>| ReplicaAssignment { replicas: ids(list), ..ReplicaAssignment::default() };
            let placement = match assignment {
                Ok(lists) => Placement::Assigned((0..).zip(lists.iter().map(assigned)).collect()),
                Err((partitions, factor)) => {
                    Placement::Counted { partitions: *partitions, replication_factor: *factor }
                }
            };
            NodeCommand::CreateTopic {
                topic: *topic,
                placement,
                settings: settings.iter().cloned().collect(),
            }
        }
        Operation::Set(topic, settings) => {
            NodeCommand::AlterTopicConfig { topic: *topic, settings: settings.iter().cloned().collect() }
        }
        Operation::ElectPreferred(partitions) => NodeCommand::ElectPreferredLeaders(partitions.clone()),
        Operation::DeleteZnode(path) => NodeCommand::DeleteZnode(path.clone()),
        Operation::DeleteTopic(topic) => NodeCommand::DeleteTopic(*topic),
        Operation::ElectUnclean(partitions) => NodeCommand::ElectUncleanLeaders(partitions.clone()),
        Operation::Reassign(targets) if targets.values().all(Option::is_none) => {
            NodeCommand::CancelReassignments(targets.keys().copied().collect())
        }
        Operation::Reassign(targets) => {
            let targets = targets.iter().filter_map(|(of, list)| Some((*of, ids(list.as_ref()?))));
            NodeCommand::ReassignPartitions(targets.collect())
        }
        other => unreachable!("{other:?} is not an admin operation"),
    }
}
