//! A simulated cluster for real clients, which its owner steps.
//!
//! An input is applied only when no event is due at or before the current time. The session therefore does not depend
//! on the sizes of the steps in which time has passed.

use super::front::Front;
use super::snapshot::Snapshot;
use crate::harness::cluster::{Input, Output, ServiceEvent};
use crate::harness::explain::stall;
use crate::harness::history::Ending;
use crate::harness::plan::{Role, ServicePlan, Setup};
use crate::harness::processes::{Decision, Supervision};
use kafka::time::Time;
use simulator::observers::trace::entry::Voice;
use simulator::scenarios::problem::Problem;
use simulator::scenarios::run::live::{LiveRun, Notice, Observed, Observer, Start};
use simulator::scenarios::validate::ValidScenario;
use simulator::scenarios::words::Span;
use simulator::simulation::World;
use std::sync::Arc;

pub(super) struct Session<'a> {
    ready: &'a ValidScenario,
    pub run: LiveRun<'a>,
    pub supervision: Supervision,
    front: Front<'a>,
    observer: Observer<'a>,
    /// The time up to which the owner has let the cluster run.
    horizon: Time,
    /// The result of the last [`LiveRun::proceed`].
    limit: Time,
    is_memory_full: bool,
    ending: Option<Ending>,
}

impl<'a> Session<'a> {
    /// Starts the cluster of `setup`, whose validated scenario is `ready`. `prepare` is called on the cluster before it
    /// starts, and must not change its hash.
    ///
    /// # Errors
    /// If the cluster does not start.
    pub fn start(
        setup: &Setup,
        ready: &'a ValidScenario,
        prepare: &dyn Fn(&mut World),
        observer: Observer<'a>,
    ) -> Result<Session<'a>, Problem> {
        let prepare = |world: &mut World| {
            if let Some(record_id) = &setup.record_id {
                world.set_record_id(record_id.clone());
            }
            world.set_resets(setup.resets);
            world.change_accounts(|accounts| accounts.users = Arc::new(setup.users.clone()));
            world.checks.set_fail_on(setup.fail_on.clone());
            prepare(world);
        };
        let start = Start { seed: setup.seed, date_millis: setup.start_millis, prepare: &prepare };
        let mut session = Session {
            ready,
            run: LiveRun::start(ready, &start, observer)?,
            // Without a `service` step there is no instance, so the role does not matter.
            supervision: Supervision::new(ServicePlan::of(ready).map_or(Role::Test, |service| service.role)),
            front: Front::new(setup, observer),
            observer,
            horizon: Time::ZERO,
            limit: Time::ZERO,
            is_memory_full: false,
            ending: None,
        };
        session.proceed();
        session.handle_events();
        Ok(session)
    }

    pub fn world(&self) -> &World {
        self.run.world()
    }

    pub fn now(&self) -> Time {
        self.world().now()
    }

    /// Returns the time of the next event.
    pub fn due(&self) -> Time {
        self.world().next_at().unwrap_or(Time::NEVER).min(self.limit).min(self.supervision.due())
    }

    /// Handles the events up to this time.
    pub fn advance(&mut self, until: Time) {
        self.horizon = until;
        self.handle_events();
    }

    pub fn next_output(&mut self) -> Option<Output> {
        self.front.outputs.pop_front()
    }

    pub fn apply(&mut self, input: Input) {
        assert!(self.front.outputs.is_empty(), "the owner knows which connections are closed");
        let world = self.run.world_mut();
        match input {
            Input::Frame { connection, broker, frame } => {
                world.hash_of_service(&frame);
                if let Err(refusal) = self.front.on_frame(world, connection, broker, frame) {
                    self.front.refuse(world, connection, refusal);
                }
            }
            Input::Login { connection, broker, login } => {
                world.hash_of_service(format!("{login:?}").as_bytes());
                if let Err(refusal) = self.front.on_login(world, connection, broker, login) {
                    self.front.refuse(world, connection, refusal);
                }
            }
            Input::Certified { connection, user } => self.front.on_certified(connection, user),
            Input::Closed { connection } => self.front.close(world, connection),
            Input::Steps { id, steps } => {
                self.run.post(id, steps);
                self.proceed();
            }
            Input::Report { json } => {
                self.front.outputs.push_back(Output::Reported(world.report_application(&json)))
            }
            Input::MemoryFull(is_full) => {
                self.is_memory_full = is_full;
                self.front.set_memory_full(is_full);
                world.checks.set_memory_full(is_full);
                let state =
                    if is_full { "has reached its memory limit, and refuses" } else { "again accepts" };
                world.recorder.say(Voice::Says, &format!("The server {state} new records and partitions."));
            }
            Input::Service(event) => self.on_service_event(event),
            Input::Slipped(time) => {
                let text = format!(
                    "The server fell behind real time by {}. Virtual time does not catch up.",
                    Span(time)
                );
                world.recorder.say(Voice::Says, &text);
            }
        }
        self.handle_events();
    }

    /// Returns what [`Session::finish`] would, and leaves the session unchanged.
    pub fn snapshot(&self) -> Snapshot {
        Snapshot { ready: self.ready.clone(), result: self.run.result(), ending: self.ending }
    }

    pub fn finish(self) -> Snapshot {
        Snapshot { ready: self.ready.clone(), result: self.run.finish(), ending: self.ending }
    }

    fn on_service_event(&mut self, event: ServiceEvent) {
        let world = self.run.world_mut();
        match event {
            ServiceEvent::Listens { instance, ports } => self.front.set_ports(instance, ports),
            ServiceEvent::Connects { instance, connection } => self.front.on_connecting(connection, instance),
            ServiceEvent::Exits { instance, exit } => {
                world.hash_of_service(exit.to_string().as_bytes());
                self.supervision.on_exit(instance, exit, world.now());
            }
            ServiceEvent::Remark { instance, text } => world.remark_on_instance(instance, &text),
            ServiceEvent::Stalls { instance, millis } => world.remark_on_instance(instance, &stall(millis)),
            ServiceEvent::Ends(ending) => self.ending = Some(ending),
        }
    }

    /// Executes the steps that are due.
    fn proceed(&mut self) {
        self.limit = self.run.proceed();
        while let Some(notice) = self.run.next_notice() {
            let output = match notice {
                Notice::ListDone { id, outcome } => Output::StepsDone { id, outcome },
                Notice::Skip { until, expire } => {
                    self.front.heartbeats.begin_skip(self.run.world().now(), until, expire);
                    Output::Skipping { until }
                }
            };
            self.front.outputs.push_back(output);
        }
    }

    /// Handles all that is due up to the horizon.
    fn handle_events(&mut self) {
        loop {
            self.supervise();
            let world = self.run.world_mut();
            // Look for arrivals first: an injected fault can close connections without causing a simulation event.
            while let Some(event) = world.next_external() {
                self.front.on_arrival(world, event);
            }
            if self.is_memory_full {
                world.discard_deleted_records();
            }
            let heartbeat = self.front.heartbeats.next_round();
            let supervision = self.supervision.due();
            if world.step_unfollowed(self.limit.min(self.horizon).min(heartbeat).min(supervision)).is_some() {
                (self.observer)(world, Observed::Event);
                self.run.after_event();
                self.proceed();
                continue;
            }
            let now = world.now();
            if now >= heartbeat {
                self.front.heartbeats.send_round(world);
            } else if now < supervision {
                self.front.report_ports(world);
                if now < self.limit {
                    return;
                }
                self.run.at_limit();
                self.proceed();
            }
        }
    }

    /// Shows the supervision what steps have done to instances, and carries out its decisions.
    fn supervise(&mut self) {
        let world = self.run.world_mut();
        let now = world.now();
        while let Some((instance, change)) = world.next_instance_change() {
            self.supervision.on_change(instance, change, now);
        }
        while let Some((instance, decision)) = self.supervision.next_decision(now) {
            match decision {
                Decision::Order(order) => self.front.outputs.push_back(Output::Order(instance, order)),
                Decision::Record(what) => world.on_instance(instance, what, None),
                Decision::Retire => world.retire_instance(instance),
            }
        }
    }
}
