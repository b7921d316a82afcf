//! Replays a recording of a real KRaft cluster.
//!
//! 1. Cluster startup is repeated with different seeds until the simulator elects the controller that was active in
//!    the real cluster.
//! 2. The operations of a recorded step run without pauses. The exception is starting a broker: like the recording
//!    script, the replay waits until the broker is ready.
//! 3. A step is complete when it has lasted as long as in the recording, every stopped broker is fenced, and nothing
//!    has changed for a second.

use super::checkpoints::LateCheckpoints;
use super::cluster::{QUIET, latency, operator_name, spec};
use super::facts::{About, Facts};
use super::file::{Recording, Step};
use super::observe_quorum;
use super::operation::Operation;
use super::play::{CHECK_INTERVAL, PATIENCE, Player};
use super::race::{BUSIER, Pace, Race, ReadTime, SLOWER};
use super::race_quorum::may_be_awaited;
use kafka::admin::Operator;
use kafka::command::NodeCommand;
use kafka::ids::{BrokerId, NodeId};
use kafka::time::{Micros, Time};
use simulator::base::nodes::{Process, Status};
use simulator::runner::observe::ClusterView;
use simulator::simulation::{RunOptions, World};

/// How long the simulator waits for the KRaft controller's periodic check for unclean leader elections. The script that
/// recorded the real cluster waited at most this long.
const SCAN: Micros = Micros::from_millis(25_000);

/// The maximum number of attempts to start the simulated cluster. Startup is repeated until the quorum elects the
/// controller that was active in the real cluster.
const ELECTIONS: u64 = 100;
/// The maximum time that the script which recorded a real cluster waited for the cluster to reach an expected state.
const EXPECTATION: Micros = Micros::from_millis(30_000);
/// Extra waiting time for an event that happens later in the simulator than on the recorded real cluster. Periodic
/// timers, such as heartbeats, do not fire at the same moments in both clusters.
const LATER: Micros = Micros::from_millis(3000);

impl<'a> Player<'a> {
    /// Starts a simulated KRaft cluster whose active controller is the one that was active in the recorded real
    /// cluster.
    pub(super) fn of_quorum(recording: &'a Recording) -> Player<'a> {
        let first =
            recording.steps.iter().find_map(|step| step.then.as_ref()?.facts.get(&About::ActiveController));
        let active = match &recording.start {
            Some(start) => Some(start.active),
            None => first.and_then(|id| id.parse().ok()),
        };
        let of_seed = |seed| {
            let mut player = Player::elect(recording, active.unwrap_or(recording.controllers[0]), seed);
            let elected = player.active();
            (elected.is_some() && (active.is_none() || elected == active)).then(|| {
                player.wait_for_brokers();
                player
            })
        };
        let found = (0..ELECTIONS).find_map(of_seed);
        found.expect("the real cluster's active controller must win one of 100 simulated elections")
    }

    fn elect(recording: &'a Recording, first: i32, seed: u64) -> Player<'a> {
        let (spec, operator, reader) = spec(recording, first);
        let mut world = World::new(&spec, &RunOptions { seed, record: false, check: false });
        let brokers: Vec<NodeId> = world.nodes.broker_nodes().map(|(_, node)| node).collect();
        for (index, id) in recording.brokers.iter().enumerate() {
            let operator = world.nodes.find(&operator_name(*id)).expect("every broker has an operator node");
            let order = [&brokers[index..], &brokers[..index]].concat();
            let process = Operator::in_quorum(recording.era.clone(), order);
            world.replace_process(operator, |_| Process::Operator(Box::new(process)));
        }
        let mut player = Player::of(recording, world, operator, reader);
        player.until(PATIENCE, &|player| player.active().is_some());
        player
    }

    /// Waits until every simulated broker is registered, and then sets up the state that the real cluster had when the
    /// recording started. If the real cluster was not new, the metadata records written up to here are left out of the
    /// comparison.
    fn wait_for_brokers(&mut self) {
        let serves = |player: &Player<'_>| {
            let look = ClusterView(&player.world);
            player.recording.brokers.iter().all(|id| look.is_registered(BrokerId(*id)))
        };
        assert!(self.until(PATIENCE, &serves), "the brokers must start once a controller is active");
        self.run_for(LATER);
        for client in usize::from(self.reader.0)..self.world.nodes.slots.len() {
            self.world.kill(NodeId(client as u16));
        }
        if let Some(start) = &self.recording.start {
            for broker in &start.fenced {
                self.shut_down(&[*broker]);
            }
            self.wait_for_quiet_quorum(self.world.now(), true);
            self.since = observe_quorum::committed_to(&self.world) + 1;
        }
        self.make_coordinators();
    }

    /// Selects an admin client whose bootstrap broker is running, to send the next admin requests. The simulation has
    /// one admin client for each broker.
    pub(super) fn choose_operator(&mut self) {
        let answers = |id: &&i32| self.world.nodes.slot(self.broker(**id)).status == Status::Up;
        let asked = self.recording.brokers.iter().find(answers).copied();
        let operator = asked.and_then(|id| self.world.nodes.find(&operator_name(id)));
        self.operator = operator.unwrap_or(self.operator);
    }

    /// Returns the command for an operation that adds or removes a voter, or `None` for other operations.
    pub(super) fn voter_change(&self, operation: &Operation) -> Option<NodeCommand> {
        let look = ClusterView(&self.world);
        Some(match operation {
            Operation::AddVoter(id) => NodeCommand::AddVoter(look.as_voter(self.broker(*id))),
            Operation::RemoveVoter(id) => {
                NodeCommand::RemoveVoter(BrokerId(*id), look.listed_directory(BrokerId(*id)))
            }
            _ => return None,
        })
    }

    fn active(&self) -> Option<i32> {
        let (node, _) = self.world.nodes.active_controller()?;
        ClusterView(&self.world).broker_id(node).map(|id| id.0)
    }

    pub(super) fn step_of_quorum(&mut self, step: &Step, race: &Race) -> Facts {
        let is_new = self.recording.start.is_none() && step.path == self.recording.steps[0].path;
        if !is_new {
            self.since = observe_quorum::committed_to(&self.world) + 1;
        }
        self.run_for(race.phase);
        if let Some((seed, _)) = race.draw {
            self.world.reseed(seed);
        }
        self.shape(race.slow, latency(self.recording) + SLOWER, BUSIER);
        let began = self.world.now();
        let mut results = Facts::new();
        for (index, done) in step.operations.iter().enumerate() {
            let (operation, asked) = (&done.operation, self.world.now());
            if let Some(answer) = self.operation(operation, race) {
                results.insert(About::Told(index), answer);
            }
            self.run_for(Micros(done.took.0.saturating_sub(self.world.now().since(asked).0)));
            let next = step.operations.get(index + 1).map(|done| &done.operation);
            match next.map_or(Pause::None, |next| pause(operation, next, race)) {
                Pause::None => {}
                Pause::UntilKnown => drop(self.until(EXPECTATION, &|player| player.is_as_expected())),
                Pause::UntilQuiet => self.wait_for_quiet_quorum(self.world.now(), true),
            }
        }
        if let Some(then) = &step.then {
            let seen = Micros::from_millis(then.after);
            let until = match race.read_time {
                ReadTime::Later => seen + LATER,
                ReadTime::AfterScan => seen + SCAN,
                _ => seen,
            };
            self.wait_for_quiet_quorum(began + until, race.read_time != ReadTime::Soon);
        }
        self.shape(race.slow, latency(self.recording), 1);
        results
    }

    /// Runs the simulated cluster until its state has stopped changing, and at least until the time `not_before`. If
    /// `expects` is true, also waits until the unfenced brokers are exactly the running brokers.
    fn wait_for_quiet_quorum(&mut self, not_before: Time, expects: bool) {
        let expectation = self.world.now() + EXPECTATION;
        let until = (self.world.now() + PATIENCE).max(not_before);
        let (mut last, mut since) = (observe_quorum::activity_snapshot(&self.world), self.world.now());
        self.checkpoints = LateCheckpoints::since_now(&self.world);
        loop {
            let now = self.world.now();
            let has_come = !expects || now >= expectation || self.is_as_expected();
            if now >= until || (now >= not_before && has_come && now >= since + QUIET) {
                return;
            }
            self.run_for(CHECK_INTERVAL);
            let is = observe_quorum::activity_snapshot(&self.world);
            match is.differs_visibly(&last) {
                true => self.checkpoints = LateCheckpoints::since_now(&self.world),
                false => self.checkpoints.update(&self.world),
            }
            if is != last {
                (last, since) = (is, self.world.now());
            }
        }
    }

    /// Returns whether the unfenced brokers are exactly the running brokers. Reaching that state takes up to a session
    /// timeout. Also returns true if the quorum has no majority, since the controllers then cannot update
    /// registrations.
    fn is_as_expected(&self) -> bool {
        let look = ClusterView(&self.world);
        let nodes = &self.world.nodes;
        let is_up = |id: i32| nodes.slot(self.broker(id)).status == Status::Up;
        let running = nodes.controllers().filter_map(|(node, _)| nodes.quorum_controller(node));
        // Controllers may disagree on who the quorum's voters are. Use the voters known to the running controller with
        // the highest epoch.
        let newest = running.map(|(_, raft)| raft).max_by_key(|raft| raft.election().epoch);
        let voters = newest.map(|raft| raft.voters()).unwrap_or_default();
        if voters.iter().filter(|voter| is_up(voter.id.0)).count() <= voters.len() / 2 {
            return true;
        }
        let is_known = |id: &i32| is_up(*id) == look.is_registered(BrokerId(*id));
        self.active().is_some() && self.recording.brokers.iter().all(is_known)
    }
}

/// What the script that recorded a real cluster waited for between two consecutive operations of one recorded step.
enum Pause {
    None,
    UntilKnown,
    UntilQuiet,
}

fn pause(operation: &Operation, next: &Operation, race: &Race) -> Pause {
    match (operation, next) {
        (_, Operation::Wait(_)) => Pause::None,
        (Operation::Join { .. }, _) | (Operation::Restart { at_once: false, .. }, _) => Pause::UntilQuiet,
        (operation, _) if may_be_awaited(operation) => match race.pace {
            Pace::Usual => Pause::None,
            Pace::Known => Pause::UntilKnown,
            Pace::Other => Pause::UntilQuiet,
        },
        _ => Pause::None,
    }
}
