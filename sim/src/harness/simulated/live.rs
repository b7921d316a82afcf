//! A session as the [`Cluster`] of a run.

use super::journal::Tap;
use super::page::Beginning;
use super::record::{Recorder, Writer};
use super::session::Session;
use super::snapshot::Snapshot;
use super::{audit, state, story, ways_in};
use crate::gateway::control::{Answer, Caller, Query};
use crate::harness::backend::{Activity, Advanced, Cluster, ClusterState, Decision, Input, Output, Stepped};
use crate::harness::checks::SessionVerdict;
use crate::harness::plan::Setup;
use crate::harness::run_history::{ClusterHistory, Observations, ServiceHistory};
use crate::host::Clock;
use kafka::time::Time;
use simulator::base::real_programs::instance::InstanceId;
use simulator::history::accounts::external::FailOn;
use simulator::language::check::validate::ValidScenario;
use simulator::language::syntax::problem::Problem;
use simulator::runner::step_effects::StepPlace;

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
        let Session { run, front, .. } = &self.session;
        let effects = run.world().effects_on_messages();
        Activity {
            file_steps_ended: run.file_steps_ended(),
            disturbed_messages: effects.messages + front.denials,
            network_faults_end: ways_in::faults_end(run.world()),
            throttled_until: front.throttled_until(run.world()),
            ..Activity::of(&run.world().programs, run.feed(), effects)
        }
    }

    fn state(&self) -> &dyn ClusterState {
        &self.session.run
    }

    fn observations(&self) -> &Observations {
        self.session.observations().expect("the cluster has a service")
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

    fn has_taken_effect(&self, step: StepPlace) -> bool {
        self.session.run.has_taken_effect(step)
    }

    fn idle_connections(&self) -> Vec<u64> {
        self.session.front.idle_connections(self.session.world())
    }

    fn has_unavailable_records(&self) -> bool {
        // An audit reads all logs, so the cheaper condition comes first.
        state::has_offline_partition(self.session.world())
            && audit::of(&self.session.run.result()).records.unavailable > 0
    }
}
