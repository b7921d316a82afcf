//! A session as the [`Cluster`] of a run.

use super::journal::Tap;
use super::page::Beginning;
use super::record::{Recorder, Writer};
use super::session::Session;
use super::snapshot::Snapshot;
use super::{audit, inspect, state, story};
use crate::gateway::control::{Answer, Caller, Query};
use crate::harness::checks::SessionVerdict;
use crate::harness::cluster::{
    Activity, Advanced, Cluster, Decision, Health, Input, Output, Replication, Stepped,
};
use crate::harness::history::{ClusterHistory, Observations, Positions, ServiceHistory};
use crate::harness::plan::{ServicePlan, Setup};
use crate::host::Clock;
use kafka::ids::Topic;
use kafka::time::Time;
use simulator::base::programs::client_timeouts::ClientTimeouts;
use simulator::base::programs::instance::InstanceId;
use simulator::observers::checkers::external::FailOn;
use simulator::scenarios::problem::Problem;
use simulator::scenarios::run::step_effects::StepPlace;
use simulator::scenarios::validate::ValidScenario;

pub(crate) struct Simulated<'a> {
    session: Session<'a>,
    recorder: Option<Recorder<'a>>,
    beginning: Beginning,
}

impl<'a> Simulated<'a> {
    /// Starts the cluster of `setup`, whose validated scenario is `ready`, and appends its session to `writer`.
    /// `memory` is the limit of the server in bytes.
    ///
    /// # Errors
    /// If the cluster does not start.
    pub fn start(
        setup: &Setup,
        ready: &'a ValidScenario,
        writer: Option<&'a mut Writer>,
        memory: u64,
    ) -> Result<Simulated<'a>, Problem> {
        Ok(Simulated {
            recorder: writer.map(|writer| Recorder::begin(writer, setup)),
            session: Session::start(setup, ready, &|_| (), &|_, _| ())?,
            beginning: Beginning::new(setup, memory),
        })
    }

    pub fn finish(self) -> Snapshot {
        let snapshot = self.session.finish();
        if let Some(recorder) = self.recorder {
            recorder.end(snapshot.result.hash);
        }
        snapshot
    }
}

impl Stepped for Simulated<'_> {
    fn now(&self) -> Time {
        self.session.now()
    }

    fn due(&self) -> Time {
        self.session.due()
    }

    fn advance(&mut self, until: Time, interrupt: Time) -> Advanced {
        let advanced = self.session.advance(until, interrupt);
        self.beginning.reach(self.session.now());
        advanced
    }

    fn apply(&mut self, input: Input) {
        let now = self.session.now();
        if let Some(recorder) = &mut self.recorder {
            recorder.on_input(now, &input);
        }
        self.beginning.add(now, &input);
        self.session.apply(input);
    }

    fn on_decision(&mut self, instance: InstanceId, decision: Decision) {
        self.session.on_decision(instance, decision);
    }
}

impl Cluster for Simulated<'_> {
    fn next_output(&mut self) -> Option<Output> {
        let output = self.session.next_output();
        let Some(recorder) = &mut self.recorder else { return output };
        let Some(output) = output else {
            recorder.checkpoint(self.session.world());
            return recorder.writer.take_warning().map(Output::Warning);
        };
        recorder.on_output(&output);
        Some(output)
    }

    fn answer(&self, query: Query, caller: Caller, clock: Clock) {
        let session = &self.session;
        let answer = match query {
            Query::State => Answer::json(&state::of(session.world())),
            Query::Verdict => Answer::json(&SessionVerdict::of(&session.snapshot().history())),
            Query::Story => Answer::of("text/plain; charset=utf-8", story::story(&session.snapshot(), false)),
            Query::View => return self.beginning.send_page(caller, clock),
        };
        answer.send(caller);
    }

    fn activity(&self) -> Activity<'_> {
        let run = &self.session.run;
        let instances = &run.world().instances;
        let effects = run.world().effects_on_messages();
        Activity {
            file_steps_ended: run.file_steps_ended(),
            round: run.feed().map(|feed| feed.round()),
            feed_ends: run.feed().map(|feed| feed.ends()),
            is_feed_written: run.feed().is_some_and(|feed| feed.is_done()),
            incidents: &run.world().incidents,
            has_started: !instances.is_empty(),
            has_connected: instances.first_request.is_some(),
            is_starting: instances.unconnected().next().is_some(),
            timeouts: run.world().client_timeouts,
            disturbed_messages: effects.messages + self.session.front.denials,
            delay_of_messages: effects.delay,
            lasting_errors_end: run.world().request_faults.lasting_errors_end(),
            throttled_until: self.session.front.throttled_until(run.world()),
            has_waiting_fault: effects.waiting > 0,
            server_faults_end: run.world().system.faults_end,
        }
    }

    fn timeouts(&self) -> ClientTimeouts {
        self.session.world().client_timeouts
    }

    fn health(&self) -> Health {
        inspect::health(self.session.world(), self.session.run.lost_brokers())
    }

    fn progress(&self, service: &ServicePlan) -> i128 {
        inspect::progress(service, self.session.world()) + i128::from(self.observations().system.changes)
    }

    fn observations(&self) -> &Observations {
        self.session.observations().expect("the cluster has a service")
    }

    fn positions(&self, service: &ServicePlan) -> Positions {
        inspect::positions(service, self.session.world())
    }

    fn service_history(&self) -> ServiceHistory {
        self.session.service_history().expect("the cluster has a service")
    }

    fn history(&self) -> ClusterHistory {
        self.session.snapshot().history()
    }

    fn has_unreported_records(&self) -> bool {
        // An account reads all logs, so the cheaper condition comes first.
        if self.observations().reported.is_empty() {
            return false;
        }
        let account = self.session.run.result().audit.application;
        account
            .is_some_and(|account| !account.lost.is_empty() || account.with(FailOn::Pending).next().is_some())
    }

    fn is_available(&self) -> bool {
        inspect::is_available(self.session.world())
    }

    fn can_serve(&self) -> bool {
        !self.session.world().awaits_ended_process() && self.is_available()
    }

    fn replication(&self, topic: Topic) -> Option<Replication> {
        inspect::replication(topic, self.session.world())
    }

    fn has_authorizer(&self) -> bool {
        self.session.world().nodes.brokers().any(|(_, broker)| broker.security_config().has_authorizer)
    }

    fn can_lose_broker(&self) -> bool {
        inspect::can_lose_broker(self.session.world())
    }

    fn has_taken_effect(&self, step: StepPlace) -> bool {
        self.session.run.has_taken_effect(step)
    }

    fn idle_connections(&self) -> Vec<u64> {
        self.session.front.idle_connections(self.session.world())
    }

    fn has_half_open_request(&self) -> bool {
        self.session.world().has_half_open_request()
    }

    fn has_unavailable_records(&self) -> bool {
        // An audit reads all logs, so the cheaper condition comes first.
        state::has_offline_partition(self.session.world())
            && audit::of(&self.session.run.result()).records.unavailable > 0
    }
}
