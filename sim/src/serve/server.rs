//! Gives one session the messages of its [`Host`] as inputs, at the pace of the host's clock, and forwards outputs.

use super::Options;
use super::chaos::{Chaos, Fault, Recovered, Recovery, Wait};
use super::conductor::Conductor;
use super::control::{Answer, Call, Query};
use super::election::ElectionWait;
use super::host::{Host, Lag, Message};
use super::security::{Gate, Users, without_secret_settings};
use super::view::Beginning;
use crate::serve::session::service::ServiceEvent;
use crate::serve::session::verdict::Verdict;
use crate::serve::session::{
    Input, Inspection, ListError, Next, Observed, Output, Outside, Setup, Snapshot, state, story,
};
use bytes::Bytes;
use hyper::StatusCode;
use kafka::ids::BrokerId;
use kafka::messages::sasl_authenticate::Progress;
use kafka::time::{Micros, Time};
use simulator::scenarios::problem::Problem;
use simulator::scenarios::step::Service;
use simulator::scenarios::validate::ValidScenario;
use simulator::simulation::World;
use simulator::simulation::instances::{Ending, InstanceId, Order};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::process::ExitStatus;
use std::sync::Arc;
use tokio::sync::oneshot;

/// The virtual time that a `skip` step runs before the server looks for calls of the control API and for signals.
const SKIP_SLICE: Micros = Micros(10_000_000);

/// The most refused frames of one cluster that are reported.
const MOST_WARNINGS: usize = 20;

type Caller = oneshot::Sender<Answer>;

/// What a [`Server`] reports to its owner while the session runs.
pub(super) enum Notice<'a> {
    /// The cluster is up.
    Up {
        bootstrap: &'a str,
        control: &'a str,
    },
    Warning(String),
}

/// Why a session has ended.
pub(super) enum End {
    /// `POST /reset`, which is answered when the next cluster is up.
    Reset(Caller),
    Command(ExitStatus),
    Service,
    Signal,
    /// The user's command cannot be started.
    Failed(Problem),
}

/// What happens between the decision to end a session and its end.
enum Closing {
    Recovery(Recovery),
    Election(ElectionWait),
    Nothing,
}

struct Connection {
    broker: BrokerId,
    instance: Option<InstanceId>,
    /// The user that the client's certificate names.
    certified: Option<Arc<str>>,
    /// Whether the client has sent a frame, so that the session knows the connection.
    is_used: bool,
}

pub(super) struct Server<'a> {
    host: &'a mut dyn Host,
    notify: &'a mut dyn FnMut(Notice<'_>),
    is_up: bool,
    /// The host's messages that wait until virtual time has caught up with their arrival, or until a `skip` has ended.
    arrived: VecDeque<Message>,
    /// The inputs that precede all further messages.
    inputs: VecDeque<Input>,
    /// The virtual time up to which `skip` steps run the cluster ahead.
    skips_to: Time,
    connections: BTreeMap<u64, Connection>,
    users: &'a Users,
    gate: Gate<'a>,
    /// The instances that the session has started.
    instances: BTreeSet<InstanceId>,
    /// The callers that wait for their lists of steps.
    lists: BTreeMap<u64, Caller>,
    last_list: u64,
    reporter: Option<Caller>,
    query: Option<(Query, Caller)>,
    memory_limit: u64,
    is_memory_full: bool,
    /// Whether the last measurement was far above the limit.
    is_memory_exceeded: bool,
    /// The reasons for closing a connection that have been reported.
    warnings: Vec<String>,
    end: Option<(End, Closing)>,
    beginning: Beginning,
    chaos: Option<Chaos<'a>>,
    conductor: Option<Conductor>,
}

impl<'a> Server<'a> {
    pub fn new(
        host: &'a mut dyn Host,
        (setup, service): (&Setup, Option<&Service>),
        options: &'a Options<'_>,
        notify: &'a mut dyn FnMut(Notice<'_>),
    ) -> Server<'a> {
        Server {
            host,
            notify,
            is_up: false,
            arrived: VecDeque::new(),
            inputs: VecDeque::new(),
            skips_to: Time::ZERO,
            connections: BTreeMap::new(),
            users: &options.security.users,
            gate: Gate::new(&options.security.users),
            instances: BTreeSet::new(),
            lists: BTreeMap::new(),
            last_list: 0,
            reporter: None,
            query: None,
            memory_limit: options.memory,
            is_memory_full: false,
            is_memory_exceeded: false,
            warnings: Vec::new(),
            end: None,
            beginning: Beginning::new(setup, options.memory),
            // `trial serve` repeats its faults after a reset, and `trial test` continues with others.
            chaos: options.chaos.as_ref().map(|it| Chaos::new(it, service.map_or(0, |_| setup.resets))),
            conductor: service.map(Conductor::new),
        }
    }

    /// Kills the instances of a service. Returns why the session has ended, and its random faults.
    pub fn finish(self) -> (Option<End>, Vec<Fault>) {
        if !self.is_of_test() {
            self.instances.iter().for_each(|instance| _ = self.host.execute(*instance, Order::Kill));
        }
        (self.end.map(|(end, _)| end), self.chaos.map_or(Vec::new(), |chaos| chaos.injected))
    }

    /// Returns whether the session's only instance is a test that ends by itself.
    fn is_of_test(&self) -> bool {
        self.conductor.as_ref().is_some_and(|conductor| conductor.service().is_test())
    }

    /// Handles a message of the host, and returns the action that the session must take for it, if any.
    fn on_message(&mut self, message: Message) -> Option<Next> {
        let input = match message {
            Message::Opened { connection, broker, instance } => {
                self.connections
                    .insert(connection, Connection { broker, instance, certified: None, is_used: false });
                return None;
            }
            Message::Certified { connection, user } => {
                self.connections.get_mut(&connection)?.certified = Some(user);
                return None;
            }
            Message::Frame { connection, frame } => self.on_frame(connection, frame)?,
            Message::Closed { connection, refusal } => {
                self.warn_of(refusal);
                self.close(connection)?
            }
            Message::Control(Call::Steps(json), caller) => {
                self.last_list += 1;
                self.lists.insert(self.last_list, caller);
                Input::Steps { id: self.last_list, json: without_secret_settings(&json).into_owned() }
            }
            Message::Control(Call::Report(json), caller) => {
                self.reporter = Some(caller);
                Input::Report { json }
            }
            Message::Control(Call::Get(query), caller) => {
                self.query = Some((query, caller));
                return Some(Next::Inspect);
            }
            Message::Control(Call::Reset, caller)
                if self.conductor.as_ref().is_some_and(|it| it.service().is_fed()) =>
            {
                Answer::error(StatusCode::CONFLICT, "a cluster whose service is being fed cannot be reset")
                    .send(caller);
                return None;
            }
            Message::Control(Call::Reset, caller) => return self.end(End::Reset(caller)),
            Message::Exited(instance, exit) => {
                if self.is_of_test() {
                    self.inputs.push_back(Input::Service(ServiceEvent::Ends(Ending::Done)));
                    self.end(End::Service);
                }
                Input::Service(ServiceEvent::Exits { instance, exit })
            }
            Message::Noticed(ServiceEvent::Remark { instance, text }) => {
                Input::Service(ServiceEvent::Remark {
                    instance,
                    text: self.users.hidden_in(&text).into_owned(),
                })
            }
            Message::Noticed(event) => Input::Service(event),
            Message::CommandEnded(status) => return self.end(status.map_or_else(End::Failed, End::Command)),
            Message::Stop => return self.end(End::Signal),
        };
        Some(Next::Input(input))
    }

    /// Returns the first input that follows from a frame, and queues the others.
    fn on_frame(&mut self, connection: u64, frame: Bytes) -> Option<Input> {
        let open = self.connections.get_mut(&connection)?;
        match self.gate.on_frame(connection, open.broker, frame) {
            Ok(input) if open.is_used => Some(input),
            Ok(input) => {
                let connects = open
                    .instance
                    .map(|instance| Input::Service(ServiceEvent::Connects { instance, connection }));
                let certified = open.certified.take().map(|user| Input::Certified { connection, user });
                open.is_used = true;
                [Some(input), certified, connects]
                    .into_iter()
                    .flatten()
                    .for_each(|input| self.inputs.push_front(input));
                self.inputs.pop_front()
            }
            Err(refusal) => {
                self.warn_of(Some(refusal));
                self.close(connection)
            }
        }
    }

    /// Closes a connection. Returns the input that tells the session, if it knows the connection.
    fn close(&mut self, connection: u64) -> Option<Input> {
        self.host.close(connection);
        self.gate.close(connection);
        self.connections
            .remove(&connection)
            .filter(|closed| closed.is_used)
            .map(|_| Input::Closed { connection })
    }

    /// Closes the connections that `is_closed` selects.
    fn close_all(&mut self, is_closed: impl Fn(&Connection) -> bool) {
        let all: Vec<u64> =
            self.connections.iter().filter(|(_, open)| is_closed(open)).map(|(id, _)| *id).collect();
        for connection in all {
            let input = self.close(connection);
            self.inputs.extend(input);
        }
    }

    /// Decides to end the session. If `--chaos` has injected faults, the cluster recovers first. Otherwise it only
    /// waits for outstanding elections.
    fn end(&mut self, end: End) -> Option<Next> {
        let closing = match &end {
            End::Failed(_) => Closing::Nothing,
            End::Service if !self.is_of_test() => Closing::Nothing,
            _ if self.chaos.as_ref().is_some_and(|chaos| !chaos.injected.is_empty()) => {
                Closing::Recovery(Recovery::new(Wait::Skipped))
            }
            _ => Closing::Election(ElectionWait::default()),
        };
        self.end.get_or_insert((end, closing));
        None
    }

    /// Returns the next action of a session that is ending.
    fn next_until_end(&mut self, due: Time) -> Next {
        let is_in_fault = self.chaos.as_ref().is_some_and(Chaos::is_in_fault);
        match &mut self.end.as_mut().expect("the session is ending").1 {
            Closing::Election(wait) => wait.next(due, &mut self.last_list),
            Closing::Recovery(_) if is_in_fault => Next::RunTo(due),
            Closing::Recovery(recovery) => match recovery.next(&mut self.last_list) {
                Recovered::Needs(next) => next,
                Recovered::Waiting => Next::RunTo(due),
                Recovered::Yes(warning) => {
                    warning.into_iter().for_each(|warning| (self.notify)(Notice::Warning(warning)));
                    Next::End
                }
            },
            Closing::Nothing => Next::End,
        }
    }

    /// Measures the process's memory from time to time. Returns an input if the limit was reached, or no longer is.
    fn check_memory(&mut self) -> Option<Input> {
        let limit = self.memory_limit;
        let threshold = if self.is_memory_full { limit - limit / 10 } else { limit };
        let used = self.host.memory(threshold, self.is_memory_exceeded)?;
        // Refusing writes may not be enough, because other requests use memory too. At 25% above the limit, close the
        // clients' connections.
        self.is_memory_exceeded = used > limit + limit / 4 && !self.connections.is_empty();
        if self.is_memory_exceeded {
            self.warn_of(Some(format!("the server uses {} MiB, far above `--memory`", used >> 20)));
            return self.close(*self.connections.keys().next_back()?);
        }
        let is_full = used > threshold;
        if is_full && !self.is_memory_full {
            let limit = limit >> 20;
            (self.notify)(Notice::Warning(format!(
                "the server has reached its limit of {limit} MiB, and refuses new records and partitions. Raise \
                 `--memory`, shorten the topics' retention, delete topics, or reset the cluster"
            )));
        }
        (std::mem::replace(&mut self.is_memory_full, is_full) != is_full)
            .then_some(Input::MemoryFull(is_full))
    }

    fn warn_of(&mut self, refusal: Option<String>) {
        let is_reported =
            |reason: &String| self.warnings.len() < MOST_WARNINGS && !self.warnings.contains(reason);
        let Some(reason) = refusal.filter(is_reported) else { return };
        self.warnings.push(reason.clone());
        let last = if self.warnings.len() == MOST_WARNINGS { " (further ones are not reported)" } else { "" };
        (self.notify)(Notice::Warning(format!("a connection was closed: {reason}{last}")));
    }

    /// Returns the next action during a `skip` step. Other lists of steps, queries and signals are handled. The
    /// requests of clients wait, because their timeouts and heartbeats follow the host's clock.
    fn next_in_skip(&mut self, now: Time) -> Option<Next> {
        loop {
            // A message of another kind is always handled before the next one is received, so it is the last.
            if self.arrived.back().is_some_and(|last| !last.is_of_client()) {
                return self.arrived.pop_back().and_then(|message| self.on_message(message));
            }
            match self.host.poll() {
                Some(message) => self.arrived.push_back(message),
                None => return Some(Next::RunTo(self.skips_to.min(now + SKIP_SLICE))),
            }
        }
    }

    /// Returns what the conductor or the random faults need now, if anything.
    fn next_planned(&mut self, now: Time) -> Option<Next> {
        let endless = self.host.endless(!self.lists.is_empty()).filter(|_| self.is_of_test());
        if let Some(conductor) = &mut self.conductor {
            if let Some(ending) = conductor.ending.or(endless) {
                self.end(End::Service);
                return Some(Next::Input(Input::Service(ServiceEvent::Ends(ending))));
            }
            let next = conductor.next(now, &mut self.last_list);
            conductor.warning.take().into_iter().for_each(|warning| (self.notify)(Notice::Warning(warning)));
            if next.is_some() || !conductor.allows_fault(now) {
                return next;
            }
        }
        self.chaos.as_mut()?.next_fault(now, &mut self.last_list).map(Next::Input)
    }

    /// Waits for a message, a random fault, or the time of the next event.
    fn next_with_host(&mut self, now: Time, due: Time) -> Option<Next> {
        match self.host.align(now, due) {
            Some(Lag::Slipped(time)) => return Some(Next::Input(Input::Slipped(time))),
            Some(Lag::Date(lag)) => {
                self.last_list += 1;
                let json = format!(r#"[{{"age": "{lag}ms", "allow_no_effect": true}}]"#);
                return Some(Next::Input(Input::Steps { id: self.last_list, json }));
            }
            None => {}
        }
        if let Some(message) = self.arrived.pop_front() {
            return self.on_message(message);
        }
        if let Some(next) = self.next_planned(now) {
            return Some(next);
        }
        let planned = self.chaos.iter().map(Chaos::due).chain(self.conductor.iter().map(Conductor::due));
        let (reached, message) = self.host.wait(now, planned.filter(|at| *at > now).fold(due, Time::min));
        self.arrived.extend(message);
        Some(self.check_memory().map_or(Next::RunTo(reached), Next::Input))
    }

    /// Tells the owner and the host that the cluster is up, unless they know.
    fn announce(&mut self) {
        if !std::mem::replace(&mut self.is_up, true) {
            let (bootstrap, control) = self.host.addresses();
            (self.notify)(Notice::Up { bootstrap, control });
            self.host.start_foreground();
        }
    }

    fn on_order(&mut self, instance: InstanceId, order: Order) {
        self.announce();
        if order == Order::Start && self.end.is_some() {
            return;
        }
        if let Err(problem) = self.host.execute(instance, order) {
            self.end(End::Failed(problem));
        } else if self.instances.insert(instance) {
            self.inputs.push_back(Input::Service(ServiceEvent::Listens {
                instance,
                ports: self.host.ports_of(instance),
            }));
        } else if order == Order::Kill {
            self.close_all(|open| open.instance == Some(instance));
        }
    }

    fn on_list_done(&mut self, id: u64, outcome: Result<Vec<String>, ListError>) {
        match &mut self.end {
            Some((_, Closing::Recovery(recovery))) => recovery.on_list_done(id),
            Some((_, Closing::Election(wait))) => wait.on_list_done(id),
            _ => {}
        }
        self.conductor.iter_mut().for_each(|conductor| conductor.on_list_done(id));
        if let Some(warning) = self.chaos.as_mut().and_then(|chaos| chaos.on_list_done(id, &outcome)) {
            (self.notify)(Notice::Warning(warning));
        }
        let Some(caller) = self.lists.remove(&id) else { return };
        let answer = match outcome {
            Ok(warnings) => Answer::done(&warnings),
            Err(ListError::Invalid(problem)) => Answer::error(StatusCode::BAD_REQUEST, &problem.to_string()),
            Err(ListError::Failed(unmet)) => Answer::error(StatusCode::CONFLICT, &unmet.to_string()),
        };
        answer.send(caller);
    }
}

impl Outside for Server<'_> {
    fn next(&mut self, now: Time, due: Time) -> Next {
        let next = loop {
            let next = match self.inputs.pop_front() {
                Some(input) => Some(Next::Input(input)),
                None if self.end.is_some() => Some(self.next_until_end(due)),
                None if now < self.skips_to => self.next_in_skip(now),
                None => {
                    self.announce();
                    self.next_with_host(now, due)
                }
            };
            if let Some(next) = next {
                break next;
            }
        };
        self.beginning.add(now, &next);
        next
    }

    fn output(&mut self, output: Output) {
        match output {
            Output::Response { connection, pieces } => self.host.respond(connection, pieces),
            Output::Login { connection, outcome } => {
                if let Ok(Progress::LoggedIn(_)) = outcome {
                    self.host.set_logged_in(connection);
                }
                self.gate
                    .on_outcome(connection, outcome)
                    .into_iter()
                    .for_each(|pieces| self.host.respond(connection, pieces));
            }
            Output::Close { connection, refusal } => {
                self.close(connection);
                self.warn_of(refusal);
            }
            Output::Listening { broker, accepts } => {
                self.host.set_listening(broker, accepts);
                self.close_all(|open| !accepts && !open.is_used && open.broker == broker);
            }
            Output::Skipping { until } => self.skips_to = self.skips_to.max(until),
            Output::StepsDone { id, outcome } => self.on_list_done(id, outcome),
            Output::Order(instance, order) => self.on_order(instance, order),
            Output::Warning(warning) | Output::RecordingStopped(warning) => {
                (self.notify)(Notice::Warning(warning))
            }
            Output::Reported(outcome) => {
                let caller = self.reporter.take().expect("a report has a caller");
                let invalid = |message: String| Answer::error(StatusCode::BAD_REQUEST, &message);
                outcome.map_or_else(invalid, |()| Answer::done(&[])).send(caller);
            }
        }
    }

    fn inspect(&mut self, ready: &ValidScenario, run: &Inspection<'_, '_>) {
        let Some((query, caller)) = self.query.take() else {
            let is_in_fault = self.chaos.as_ref().is_some_and(Chaos::is_in_fault);
            return match (&mut self.end, &mut self.conductor) {
                (Some((_, Closing::Recovery(recovery))), _) => recovery.inspect(run.world()),
                (Some((_, Closing::Election(wait))), _) => wait.inspect(ready, run),
                (None, Some(conductor)) => {
                    conductor.inspect(run, is_in_fault);
                    self.chaos
                        .iter_mut()
                        .zip(run.file_steps_ended())
                        .for_each(|(chaos, ended)| chaos.follow(ended));
                }
                _ => unreachable!("nobody has asked to look at the session"),
            };
        };
        let answer = match query {
            Query::State => Answer::json(&state::of(run.world())),
            Query::Verdict => Answer::json(&Verdict::of(&Snapshot::of(ready, run))),
            Query::Story => {
                Answer::of("text/plain; charset=utf-8", story::story(&Snapshot::of(ready, run), false))
            }
            Query::View => return self.beginning.send_page(caller, self.host.is_virtual()),
        };
        answer.send(caller);
    }

    fn observe(&mut self, _: &World, observed: Observed<'_>) {
        if let (Some(chaos), Observed::Request { request, .. }) = (&mut self.chaos, observed) {
            chaos.on_request(request);
        }
    }
}
