//! The entries of `with`: starts them in their order, watches the servers, and restarts those that a fault has killed.

use super::readiness::{Progress, Readiness};
use super::turn::{Halt, Turn};
use crate::gateway::{Gateway, Message};
use crate::harness::backend::SystemEvent;
use crate::harness::plan::system::{Companion, Daemon, TIME_FOR_DATABASE};
use crate::harness::processes::{Job, Jobs, Particulars, Role};
use crate::harness::run_history::printed_errors::is_error;
use crate::host::Signal;
use kafka::time::{Micros, Time};
use simulator::base::part_name::PartName;
use simulator::language::grammar::words::Span;
use std::time::Duration;
use tracing::debug;

/// The time that a server has to exit after SIGTERM.
const GRACE: Duration = Duration::from_secs(10);

pub(super) struct Servers<'a> {
    /// The entries that this run needs, and the position of the next one to start.
    entries: &'a [(PartName, Companion)],
    next: usize,
    set_up: Option<Job>,
    started: Vec<SystemServer<'a>>,
}

struct SystemServer<'a> {
    name: PartName,
    position: u32,
    daemon: &'a Daemon,
    time_to_start: Micros,
    state: State,
}

enum State {
    Down { until: Time },
    Starting(Job, Box<Readiness>),
    Up(Job),
}

impl SystemServer<'_> {
    fn proceed(&mut self, turn: &mut Turn<'_, '_>) -> Result<(), Halt> {
        if let State::Down { until } = self.state
            && turn.has_reached(until)
        {
            let role = Role::Server { name: self.name, position: self.position };
            let job = turn.start(role, &self.daemon.script, Particulars::default(), None)?;
            self.state =
                State::Starting(job, Box::new(Readiness::new(self.name, turn.now, self.time_to_start)));
        }
        if let State::Starting(job, _) | State::Up(job) = &self.state
            && let Some(result) = turn.result(job)
        {
            return Err(result.expect_err("a server must keep running").into());
        }
        let State::Starting(job, readiness) = &mut self.state else { return Ok(()) };
        let port = self.daemon.port;
        let is_listening = port.is_none_or(|port| turn.gateway.host.is_listening(job.process, port));
        match readiness.proceed(is_listening, self.daemon.ready.as_ref(), Some(job.process), turn)? {
            Progress::Waiting => {}
            Progress::NeverListened => {
                let what = port.map_or("become ready".to_owned(), |port| format!("listen on port {port}"));
                let predicate = format!("did not {what} in {}", Span(readiness.limit));
                return Err(turn.jobs.failure(job, &predicate, turn.gateway).into());
            }
            Progress::Ready => {
                debug!("the server {} is ready", self.name);
                if let State::Starting(job, _) =
                    std::mem::replace(&mut self.state, State::Down { until: turn.now })
                {
                    self.state = State::Up(job);
                }
            }
        }
        Ok(())
    }
}

impl<'a> Servers<'a> {
    pub fn new(entries: &'a [(PartName, Companion)]) -> Servers<'a> {
        Servers { entries, next: 0, set_up: None, started: Vec::new() }
    }

    /// Returns whether all entries have been started, all set-up commands have ended, and all servers are ready.
    pub fn are_ready(&self) -> bool {
        self.next == self.entries.len() && !self.is_busy()
    }

    fn is_busy(&self) -> bool {
        self.set_up.is_some() || self.started.iter().any(|server| !matches!(server.state, State::Up(_)))
    }

    pub fn proceed(&mut self, turn: &mut Turn<'_, '_>) -> Result<(), Halt> {
        loop {
            for server in &mut self.started {
                server.proceed(turn)?;
            }
            if let Some(result) = self.set_up.as_ref().and_then(|job| turn.result(job)) {
                self.set_up = None;
                result?;
            }
            let Some((name, entry)) = self.entries.get(self.next).filter(|_| !self.is_busy()) else {
                return Ok(());
            };
            match entry {
                Companion::Server { daemon, is_once } => {
                    let creates_files = *is_once && !turn.jobs.program.is_prepared;
                    let least_time = if creates_files { TIME_FOR_DATABASE } else { Micros::ZERO };
                    let state = State::Down { until: turn.now };
                    self.started.push(SystemServer {
                        name: *name,
                        position: self.next as u32,
                        daemon,
                        time_to_start: turn.plan.catch_up.max(least_time),
                        state,
                    });
                }
                Companion::SetUp { is_once: true, .. } if turn.jobs.program.is_prepared => {}
                Companion::SetUp { script, least_time, .. } => {
                    let limit = turn.plan.catch_up.max(*least_time);
                    self.set_up =
                        Some(turn.start(Role::SetUp(*name), script, Particulars::default(), Some(limit))?);
                }
                Companion::Served { .. } => {}
            }
            self.next += 1;
        }
    }

    pub fn kill(&mut self, name: PartName, until: Time, turn: &mut Turn<'_, '_>) {
        let server = self
            .started
            .iter_mut()
            .find(|server| server.name == name)
            .expect("a killable server has started");
        match std::mem::replace(&mut server.state, State::Down { until }) {
            State::Down { until: earlier } => server.state = State::Down { until: until.max(earlier) },
            State::Starting(job, mut readiness) => {
                readiness.cancel(turn);
                turn.jobs.kill(&job, turn.gateway.host);
            }
            State::Up(job) => turn.jobs.kill(&job, turn.gateway.host),
        }
    }

    pub fn postpone_restarts(&mut self, span: Micros) {
        for server in &mut self.started {
            if let State::Down { until } = &mut server.state {
                *until += span;
            }
        }
    }

    /// Leaves what the servers have printed so far out of [`Servers::errors`]. Their starts have errors of their own.
    pub fn skip_output(&mut self, jobs: &Jobs<'_>) {
        for server in &mut self.started {
            if let State::Up(job) = &mut server.state {
                jobs.skip_output(job);
            }
        }
    }

    /// Returns an event for the last error that each server has printed.
    pub fn errors(&self, jobs: &Jobs<'_>, gateway: &Gateway<'_>) -> Vec<SystemEvent> {
        let mut events = Vec::new();
        for server in &self.started {
            let State::Up(job) = &server.state else { continue };
            let line = jobs.output(job, gateway).into_iter().rfind(|line| is_error(line));
            events.extend(line.map(|line| SystemEvent::Logged { server: server.name, line }));
        }
        events
    }

    /// Stops the servers gracefully, the last one first. The cluster has ended, and answers nobody meanwhile.
    pub fn stop(&mut self, gateway: &mut Gateway<'_>) {
        for server in self.started.drain(..).rev() {
            let (State::Starting(job, _) | State::Up(job)) = server.state else { continue };
            gateway.host.signal(job.process, Signal::Terminate);
            let deadline = gateway.host.now() + GRACE;
            while gateway.host.is_running(job.process) && gateway.host.now() < deadline {
                if let Some(Message::Stop(_)) = gateway.wait(deadline) {
                    return;
                }
            }
            gateway.host.signal(job.process, Signal::Kill);
        }
    }
}
