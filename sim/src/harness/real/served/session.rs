//! Real Kafka as the [`Cluster`] of a run.
//!
//! The brokers and the user's programs have a virtual clock each, and take turns. The time of a broker's next response
//! is unknown, so a turn is short, and a response reaches its client at the end of that turn.

use super::audit::losses;
use super::recording::{InMemory, Recorded};
use super::relay::Relay;
use super::state::RealState;
use crate::gateway::control::{Answer, Caller, Query};
use crate::gateway::{reach_of_broker, silence};
use crate::harness::backend::{
    Activity, Advanced, Cluster, ClusterState, Decision, Input, ListError, Output, ServiceEvent, Stepped,
    Steps, SystemEvent,
};
use crate::harness::plan::{ServicePlan, Setup};
use crate::harness::real::layout::NodeKind;
use crate::harness::real::playing::player::Player;
use crate::harness::real::playing::service_state::Notice;
use crate::harness::run_history::audit::Audit;
use crate::harness::run_history::conduct::Trouble;
use crate::harness::run_history::coverage::Coverage;
use crate::harness::run_history::{ClusterHistory, Ending, Observations, ServiceHistory};
use crate::host::{Clock, Reach};
use hyper::StatusCode;
use kafka::collections::SortedMap;
use kafka::ids::{BrokerId, TopicPartition};
use kafka::time::{Micros, Time};
use simulator::base::real_programs::instance::InstanceId;
use simulator::base::real_programs::system::Hit;
use simulator::language::syntax::problem::Problem;
use simulator::programs::ServesPrograms;
use simulator::runner::step_effects::StepPlace;
use std::cell::OnceCell;

/// The length of a turn soon after a request, and at other times.
const SHORT_TURN: Micros = Micros(1000);
const LONG_TURN: Micros = Micros(10_000);

/// How often the whole state of the cluster is read.
const READING_INTERVAL: Micros = Micros(250_000);

const NO_CONTROL_API: &str = "the program uses the control API, which real Kafka does not have";

pub(crate) struct RealSession<'p, 'a> {
    state: RealState<'p, 'a>,
    relay: Relay,
    service: ServicePlan,
    /// The time that the harness has reached. The brokers' clock is ahead by the time that probes have taken.
    now: Time,
    last_request: Time,
    next_reading: Time,
    /// The time up to which the steps and the feed have been continued or postponed.
    continued_at: Time,
    /// Whether each broker accepts connections, as last reported.
    listening: SortedMap<BrokerId, Reach>,
    ending: Option<Ending>,
    /// Why the run says nothing about Kafka.
    failure: OnceCell<Problem>,
    is_failure_reported: bool,
}

impl<'p, 'a> RealSession<'p, 'a> {
    pub fn new(player: &'p mut Player<'a>, setup: &Setup) -> RealSession<'p, 'a> {
        let service = ServicePlan::of(player.ready).expect("the scenario has a service");
        let now = player.cluster.now();
        RealSession {
            relay: Relay::new(setup, &service, !player.cluster.layout.has_quorum),
            state: RealState::new(player),
            service,
            now,
            last_request: Time::ZERO,
            next_reading: now,
            continued_at: now,
            listening: SortedMap::new(),
            ending: None,
            failure: OnceCell::new(),
            is_failure_reported: false,
        }
    }

    pub fn finish(mut self) -> ClusterHistory {
        self.read_state();
        self.state.read_states_of_groups();
        let without_effect = self.state.player.step_without_effect();
        let mut history = self.history();
        history.audit.failed_steps.extend(without_effect.map(|step| step.to_string()));
        history.recording = Some(Box::new(InMemory {
            events: self.relay.recorded,
            ended: history.ended,
            record_id: self.relay.record_id,
            topic_ids: self.relay.topic_ids,
            incidents: history.incidents.clone(),
            faults: std::mem::take(&mut self.state.player.faults).into_spans(),
        }));
        history
    }

    fn fail(&self, problem: Problem) {
        self.failure.get_or_init(|| problem);
    }

    /// Does all that is due at the current time. Returns when to call this again.
    fn work(&mut self) -> Result<Time, Problem> {
        while let Some(event) = self.state.player.cluster.outside.pop_front() {
            self.relay.on_event(event, self.state.player).map_err(|refusal| {
                Problem::new(format!("Trial cannot read a message of this Kafka: {refusal}"))
            })?;
        }
        let outdated = std::mem::take(&mut self.relay.outdated);
        self.read_logs(outdated.logs);
        for group in &outdated.offsets_of {
            self.state.add_group(group);
            self.read_offsets();
        }
        if self.state.player.cluster.now() >= self.next_reading {
            self.read_state();
        }
        let player = &mut *self.state.player;
        let now = player.cluster.now();
        let elapsed = now.since(std::mem::replace(&mut self.continued_at, now));
        if player.service.is_suspended() {
            player.postpone(elapsed);
            self.take_notices();
            return Ok(self.next_reading);
        }
        if player.service.ending_sessions > 0 {
            player.postpone_feed(elapsed);
        }
        player.proceed()?;
        let due = player.continue_feed();
        self.take_notices();
        Ok(due.min(self.next_reading))
    }

    fn take_notices(&mut self) {
        while let Some(notice) = self.state.player.service.notices.pop_front() {
            match notice {
                Notice::CloseIdle(span) => self.relay.close_idle(span, self.state.player),
                Notice::ListDone { id, failure } => {
                    let outcome = failure.map_or(Ok(Vec::new()), |unmet| Err(ListError::Failed(unmet)));
                    self.relay.outputs.push_back(Output::StepsDone { id, outcome });
                }
            }
        }
        while let Some(order) = self.state.player.service.programs.system.next_order() {
            self.relay.outputs.push_back(Output::System(order));
        }
    }

    fn read_state(&mut self) {
        self.next_reading = self.state.player.cluster.now() + READING_INTERVAL;
        self.state.player.follow_client_faults();
        self.state.read_metadata();
        self.state.has_half_open_request = self.relay.has_half_open_request(self.state.player);
        self.state.awaits_retransmission = self.state.player.cluster.network.awaits_retransmission();
        self.read_offsets();
        self.read_logs(self.state.user_partitions());
        let cluster = &self.state.player.cluster;
        for node in cluster.layout.select(NodeKind::is_broker) {
            let broker = cluster.layout.kind(node).id().expect("a broker has an id");
            let machine = if !cluster.network.has_power(node) {
                silence()
            } else if cluster.is_listening(node) {
                Reach::Open
            } else {
                Reach::Refused
            };
            let clients = cluster.layout.select(|kind| kind == NodeKind::Outside).into_iter();
            let reach = reach_of_broker(clients.map(|client| cluster.network.reach(client, node)), machine);
            if self.listening.insert(broker, reach) != Some(reach) {
                self.relay.outputs.push_back(Output::Listening { broker, reach });
            }
        }
    }

    fn read_offsets(&mut self) {
        let now = self.state.player.cluster.now();
        for group in self.state.read_offsets() {
            self.relay.recorded.push((now, Recorded::Committed(group)));
        }
    }

    fn read_logs(&mut self, partitions: impl IntoIterator<Item = TopicPartition>) {
        let now = self.state.player.cluster.now();
        for partition in partitions {
            let changes =
                self.state.read_log(partition).filter(|_| self.relay.observer.watches(partition.topic));
            for change in changes.unwrap_or_default() {
                self.relay.observer.on_log_change(now, partition, change, &self.state, &|_| Vec::new());
            }
        }
    }

    fn try_to_advance(&mut self, until: Time, interrupt: Time) -> Result<Advanced, Problem> {
        loop {
            let due = self.work()?;
            let player = &mut *self.state.player;
            self.now = self.now.max(player.cluster.now().min(until).min(interrupt));
            if let Some((instance, change)) = player.next_instance_change() {
                return Ok(Advanced::Changed(instance, change));
            }
            if self.now >= interrupt {
                return Ok(Advanced::Interrupted);
            }
            self.relay.send_withheld(player);
            if self.now >= until {
                return Ok(Advanced::Completely);
            }
            player.pass_time(due.min(until).min(interrupt))?;
        }
    }

    fn on_service_event(&mut self, event: ServiceEvent) {
        self.relay.observer.on_event(&event, self.now);
        match event {
            ServiceEvent::Connects { instance, connection, .. } => {
                _ = self.relay.connecting.insert(connection, instance)
            }
            ServiceEvent::Exits { instance, .. } if !self.state().is_available() => {
                self.relay.observer.on_trouble(instance, Trouble::Outage, self.now)
            }
            ServiceEvent::Stalls { instance, millis } => {
                self.relay.recorded.push((self.now, Recorded::Stall { instance, millis }))
            }
            ServiceEvent::Remark { instance, text } => {
                self.state.player.cluster.log(format_args!("{instance} {text}"))
            }
            ServiceEvent::System(event) => self.on_system_event(event),
            ServiceEvent::Feeds(round) => self.state.player.begin_round(round),
            ServiceEvent::FeedEnds => {
                let span = self.state.player.service.feed.as_mut().map(|feed| feed.end(self.now));
                self.relay.observer.on_shortened_feed(span);
            }
            ServiceEvent::Ends(ending) => self.ending = Some(ending),
            _ => {}
        }
    }

    fn on_system_event(&mut self, event: SystemEvent) {
        let player = &mut *self.state.player;
        let mut hit = None;
        match &event {
            SystemEvent::Reached(stage) => player.service.programs.reach_stage(*stage, self.now),
            SystemEvent::Transfer(transfer) => {
                self.relay.recorded.push((player.cluster.now(), Recorded::Transfer(transfer.clone())));
                hit = player.on_transfer(transfer);
                let fault = if let Some(Hit::Exchange(fault)) = hit { Some(fault) } else { None };
                self.relay.outputs.push_back(Output::Decided { connection: transfer.connection, fault });
            }
            _ => {}
        }
        self.relay.observer.on_system_event(event, hit, player.cluster.now());
    }
}

impl Stepped for RealSession<'_, '_> {
    fn now(&self) -> Time {
        self.now
    }

    fn due(&self) -> Time {
        self.now + if self.now < self.last_request + LONG_TURN { SHORT_TURN } else { LONG_TURN }
    }

    fn advance(&mut self, until: Time, interrupt: Time) -> Advanced {
        self.try_to_advance(until, interrupt).unwrap_or_else(|problem| {
            self.fail(problem);
            Advanced::Completely
        })
    }

    fn apply(&mut self, input: Input) {
        match input {
            Input::Frame { connection, broker, frame } => {
                self.last_request = self.now;
                self.relay.on_frame(connection, broker, frame, self.state.player);
            }
            Input::Closed { connection } => self.relay.on_closed(connection, self.state.player),
            Input::Steps { id, steps: Steps::Built(steps) } => self.state.player.post(id, &steps),
            Input::Steps { .. } => self.fail(Problem::new(NO_CONTROL_API)),
            Input::Report { .. } => {
                self.relay.outputs.push_back(Output::Reported(Err(NO_CONTROL_API.to_owned())));
                self.fail(Problem::new(NO_CONTROL_API));
            }
            Input::Service(event) => self.on_service_event(event),
            Input::MemoryFull(_) => self.fail(Problem::new("Trial has reached its memory limit")),
            Input::Login { .. } | Input::Certified { .. } => {
                self.fail(Problem::new("the program logs in, and real Kafka runs without security"))
            }
            Input::Slipped(_) => unreachable!("real Kafka runs only in virtual time"),
        }
    }

    fn on_decision(&mut self, instance: InstanceId, decision: Decision) {
        match decision {
            Decision::Order(order) => {
                self.relay.observer.on_order(instance, order);
                self.relay.outputs.push_back(Output::Order(instance, order));
            }
            Decision::Record(what) => self.state.player.on_instance(instance, what, None),
            Decision::Retire => self.state.player.service.programs.instances.retire(instance),
        }
    }

    fn timeouts_end(&self, instance: InstanceId) -> Option<Time> {
        let service = &self.state.player.service;
        if service.awaits_coordinator(instance) {
            Some(self.now + READING_INTERVAL)
        } else {
            service.last_timeouts.get(&instance).copied()
        }
    }
}

impl Cluster for RealSession<'_, '_> {
    fn next_output(&mut self) -> Option<Output> {
        self.relay.outputs.pop_front().or_else(|| {
            let problem = self.failure.get().filter(|_| !self.is_failure_reported)?;
            self.is_failure_reported = true;
            Some(Output::Failed(problem.clone()))
        })
    }

    fn answer(&self, _: Query, caller: Caller, _: Clock) {
        Answer::error(StatusCode::NOT_IMPLEMENTED, NO_CONTROL_API).send(caller);
        self.fail(Problem::new(NO_CONTROL_API));
    }

    fn activity(&self) -> Activity<'_> {
        let player = &*self.state.player;
        Activity {
            file_steps_ended: player.file_steps_ended.map(|ended| ended.min(self.now)),
            throttled_until: self.relay.observer.throttled_until,
            ..Activity::of(&player.service.programs, player.service.feed.as_ref(), player.effects())
        }
    }

    fn state(&self) -> &dyn ClusterState {
        &self.state
    }

    fn observations(&self) -> &Observations {
        &self.relay.observer.observed
    }

    fn service_history(&self) -> ServiceHistory {
        self.state().service_history(&self.service, &self.relay.observer.observed, self.ending.clone())
    }

    fn history(&self) -> ClusterHistory {
        let player = &*self.state.player;
        let effects = player.effects();
        ClusterHistory {
            era: player.era.clone(),
            hash: player.cluster.hash.digest(),
            ended: player.cluster.now(),
            audit: Audit {
                has_requests: self.last_request > Time::ZERO,
                failed_steps: player.not_reached.iter().map(ToString::to_string).collect(),
                records: losses(&self.relay.acknowledged, &self.state, self.relay.record_id.as_ref()),
                ..Audit::default()
            },
            unmodelled: None,
            kafka_failures: Vec::new(),
            service: Some(self.service_history()),
            incidents: player.service.programs.incidents.clone(),
            faults: Vec::new(),
            coverage: Coverage::default(),
            missed_faults: (effects.added - effects.applied) as u64,
            is_simulated: false,
            missed_steps: player.service.programs.missed_steps.clone(),
            applied_faults: effects.applied as u64,
            recording: None,
        }
    }

    fn has_unreported_records(&self) -> bool {
        false
    }

    fn has_taken_effect(&self, step: StepPlace) -> bool {
        self.state.player.has_taken_effect(step)
    }

    /// Real brokers close those themselves.
    fn idle_connections(&self) -> Vec<u64> {
        Vec::new()
    }

    fn has_unavailable_records(&self) -> bool {
        self.relay.acknowledged.iter().any(|one| self.state.leading(one.partition).is_none())
    }
}
