//! A [`Host`] in virtual time: the programs run under a supervisor, in the thread of the cluster.
//!
//! The cluster and the programs take turns. The programs run until they have done something, or until the cluster's
//! next event. A turn of a thread may end slightly after that event, and the cluster then catches up first.

mod connections;
mod control;
mod output;

use super::access::Access;
use super::host::{Host, Lag, Message};
use super::memory::Memory;
use super::program::{Addresses, Program, cannot_start};
use super::session::Setup;
use super::session::service::ServiceEvent;
use super::{Caveat, Options};
use bytes::Bytes;
use connections::Connections;
use control::Control;
use kafka::ids::BrokerId;
use kafka::time::Time;
use output::Output;
use simulator::scenarios::problem::Problem;
use simulator::simulation::instances::{Ending, Exit, InstanceId, Order};
use std::collections::{BTreeMap, VecDeque};
use std::net::Ipv4Addr;
use supervisor::{Config, ConnectionId, Event, GroupId, Supervisor};

/// The date at which every run begins, in seconds since 1970: 2026-01-01. It is in the past, because a build tool would
/// not rebuild a file to which it has given a date in the future.
const DATE: u64 = 1_767_225_600;

/// The port of the first broker, which the others follow, and the port of the control API.
const FIRST_PORT: u16 = 9092;
const CONTROL_PORT: u16 = 9089;

/// The variables in which a shell keeps its own history. They would make a run depend on what the user did before.
const OF_THE_SHELL: [&str; 3] = ["_", "OLDPWD", "SHLVL"];

/// How long a test may wait without any timeout, and how long it may run. It would keep a processor busy forever.
const LONGEST_STUCK: supervisor::Time = 3600 * 1_000_000;
const LONGEST_TEST: supervisor::Time = 25 * 3600 * 1_000_000;

/// How long after an exit the cluster learns of it. The last requests of the program arrive in this time.
const EXIT_DELAY: supervisor::Time = 5_000;

pub(super) struct VirtualHost<'a> {
    options: &'a Options<'a>,
    program: &'a Program,
    supervisor: Supervisor,
    /// The cluster's time minus the supervisor's. `None` until the cluster is up.
    offset: Option<i64>,
    ports: BTreeMap<BrokerId, u16>,
    /// The instances that are running.
    groups: BTreeMap<InstanceId, GroupId>,
    connections: Connections,
    /// The exits that the cluster has not learned of yet, each with the time at which it does.
    exits: VecDeque<(supervisor::Time, InstanceId, Exit)>,
    control: Control,
    outputs: BTreeMap<InstanceId, Output>,
    /// What the programs have done by the supervisor's current time.
    messages: VecDeque<Message>,
    memory: Memory,
    bootstrap: String,
    control_url: String,
}

/// Returns why programs cannot run in virtual time here, if they cannot.
pub(crate) fn obstacle() -> Option<String> {
    supervisor::check().err().map(|error| error.to_string())
}

impl<'a> VirtualHost<'a> {
    /// Opens the ports in the run's own network, and puts the addresses of `brokers` into `setup`.
    ///
    /// # Errors
    /// If the supervisor cannot be created.
    pub fn new(
        setup: &mut Setup,
        brokers: &[BrokerId],
        (options, program): (&'a Options<'a>, &'a Program),
    ) -> Result<VirtualHost<'a>, Problem> {
        // A test may assert how long something takes, so only a service is ever late.
        let has_stalls = setup.validate()?.scenario().service().is_some_and(|service| service.is_fed());
        let (host, ports) =
            (Ipv4Addr::LOCALHOST, BTreeMap::from_iter(brokers.iter().copied().zip(FIRST_PORT..)));
        let start = || {
            let mut supervisor = Supervisor::new(Config { seed: setup.seed, date: DATE, has_stalls })?;
            ports.values().chain([&CONTROL_PORT]).try_for_each(|port| supervisor.listen(*port, true))?;
            Ok::<_, std::io::Error>(supervisor)
        };
        let supervisor =
            start().map_err(|error| Problem::new(format!("virtual time cannot start: {error}")))?;
        setup.addresses =
            ports.iter().map(|(broker, port)| (*broker, (host.to_string().into(), *port))).collect();
        Ok(VirtualHost {
            options,
            program,
            supervisor,
            offset: None,
            groups: BTreeMap::new(),
            connections: Connections::default(),
            exits: VecDeque::new(),
            control: Control::new(Access { advertised: host.to_string(), token: None }),
            outputs: BTreeMap::new(),
            messages: VecDeque::new(),
            memory: Memory::new(None),
            bootstrap: ports.values().map(|port| format!("{host}:{port}")).collect::<Vec<_>>().join(","),
            control_url: format!("http://{host}:{CONTROL_PORT}"),
            ports,
        })
    }

    /// Returns what has happened so far that may prevent an exact repeat.
    pub fn caveats(&self) -> impl Iterator<Item = Caveat> {
        self.supervisor.caveats().map(|one| Caveat { text: one.to_string(), is_minor: one.is_minor() })
    }

    fn instance_of(&self, group: GroupId) -> Option<InstanceId> {
        self.groups.iter().find(|(_, own)| **own == group).map(|(instance, _)| *instance)
    }

    fn start(&mut self, instance: InstanceId) -> std::io::Result<GroupId> {
        let addresses = Addresses {
            bootstrap: &self.bootstrap,
            control: &self.control_url,
            token: None,
            security: self.options.security,
        };
        let command = self.program.command(instance, &addresses);
        let inherited = std::env::vars_os().filter(|(name, _)| OF_THE_SHELL.iter().all(|own| name != own));
        let own = command.get_envs().filter_map(|(name, value)| Some((name.to_owned(), value?.to_owned())));
        self.supervisor.spawn(supervisor::Command {
            words: [command.get_program()].into_iter().chain(command.get_args()).map(Into::into).collect(),
            environment: inherited.chain(own).collect(),
            output: self.program.open_output(instance)?.expect("in virtual time, the output is captured"),
        })
    }

    /// Adds the messages that follow from an event.
    fn on_event(&mut self, event: Event) {
        match event {
            Event::Connected { connection, port, group } => {
                let broker = self.ports.iter().find(|(_, own)| **own == port).map(|(broker, _)| *broker);
                match (broker, self.instance_of(group)) {
                    (None, _) => self.control.open(connection),
                    // The instance was killed in the meantime.
                    (Some(_), None) => self.supervisor.close(connection),
                    (Some(broker), instance) => {
                        self.connections.open(connection, self.options.security.listener(broker));
                        self.messages.push_back(Message::Opened {
                            connection: connection.0,
                            broker,
                            instance,
                        });
                    }
                }
            }
            Event::Received(connection, bytes) if self.connections.has(connection) => {
                self.connections.receive(connection, &bytes, &mut self.supervisor, &mut self.messages);
            }
            Event::Received(connection, bytes) => self.control.receive(connection, &bytes),
            Event::Closed(connection) if self.connections.has(connection) => {
                self.connections.end_input(connection, self.supervisor.now());
            }
            Event::Closed(connection) => self.control.end_input(connection),
            Event::Printed(group, bytes) => {
                let Some(instance) = self.instance_of(group) else { return };
                let lines = self.outputs.entry(instance).or_default().add(&bytes, self.supervisor.now());
                self.messages.extend(lines.into_iter().map(|text| remark(instance, text)));
            }
            Event::Stalled { group, thread, span } => {
                let (Some(instance), millis) = (self.instance_of(group), span / 1000) else { return };
                self.messages.push_back(match thread {
                    Some(name) => remark(instance, format!("{name} wakes {millis} ms late")),
                    None => Message::Noticed(ServiceEvent::Stalls { instance, millis }),
                });
            }
            Event::Exited(group, exit) => {
                let instance = self.instance_of(group).expect("a group that was killed reports no exit");
                self.groups.remove(&instance);
                let rest = self.outputs.entry(instance).or_default().finish();
                self.messages.extend(rest.into_iter().map(|text| remark(instance, text)));
                let exit = match exit {
                    supervisor::Exit::Code(code) => Exit::Code(code),
                    supervisor::Exit::Signal(signal) => Exit::Signal(signal),
                };
                self.exits.push_back((self.supervisor.now() + EXIT_DELAY, instance, exit));
            }
        }
    }

    fn is_cancelled(&self) -> bool {
        self.options.is_cancelled.is_some_and(|is_cancelled| is_cancelled())
    }
}

fn remark(instance: InstanceId, text: String) -> Message {
    Message::Noticed(ServiceEvent::Remark { instance, text })
}

impl Host for VirtualHost<'_> {
    fn begin(&mut self) -> i64 {
        self.connections.close_all(&mut self.supervisor);
        self.messages.retain(|message| !matches!(message, Message::Opened { .. }));
        self.ports.clone().into_keys().for_each(|broker| self.set_listening(broker, true));
        self.offset = None;
        (DATE * 1000 + self.supervisor.now() / 1000) as i64
    }

    fn addresses(&self) -> (&str, &str) {
        (&self.bootstrap, &self.control_url)
    }

    fn align(&mut self, now: Time, _: Time) -> Option<Lag> {
        // The cluster gets ahead during its start-up, and during a `skip` step.
        self.offset = self.offset.max(Some(now.0 as i64 - self.supervisor.now() as i64));
        None
    }

    fn wait(&mut self, now: Time, due: Time) -> (Time, Option<Message>) {
        if self.is_cancelled() {
            return (now, Some(Message::Stop));
        }
        let offset = self.offset.expect("the clocks were aligned");
        loop {
            self.control.proceed(&mut self.supervisor, &mut self.messages);
            self.connections.proceed(&mut self.supervisor, &mut self.messages);
            let next_exit = self.exits.front().map_or(supervisor::Time::MAX, |(at, ..)| *at);
            if next_exit <= self.supervisor.now() {
                self.messages.extend(
                    self.exits.pop_front().map(|(_, instance, exit)| Message::Exited(instance, exit)),
                );
            }
            let reached = Time(self.supervisor.now().saturating_add_signed(offset));
            if reached > due {
                return (due, None);
            }
            if let Some(message) = self.messages.pop_front() {
                return (reached, Some(message));
            }
            let until = due.0.saturating_add_signed(-offset);
            match self.supervisor.run(until.min(next_exit)) {
                Some(event) => self.on_event(event),
                None if next_exit <= until => {}
                None => return (due, None),
            }
        }
    }

    fn poll(&mut self) -> Option<Message> {
        self.is_cancelled().then_some(Message::Stop)
    }

    fn respond(&mut self, connection: u64, pieces: Vec<Bytes>) {
        self.connections.respond(ConnectionId(connection), &pieces, &mut self.supervisor);
    }

    fn close(&mut self, connection: u64) {
        self.connections.close(ConnectionId(connection), &mut self.supervisor);
    }

    fn set_logged_in(&mut self, connection: u64) {
        self.connections.set_logged_in(ConnectionId(connection));
    }

    fn set_listening(&mut self, broker: BrokerId, accepts: bool) {
        self.supervisor.listen(self.ports[&broker], accepts).expect("the port has its socket");
    }

    fn execute(&mut self, instance: InstanceId, order: Order) -> Result<(), Problem> {
        match (order, self.groups.get(&instance).copied()) {
            (Order::Start, None) => {
                let group =
                    self.start(instance).map_err(|error| cannot_start(self.program.name(), &error))?;
                self.groups.insert(instance, group);
            }
            (Order::Kill, group) => {
                self.groups.remove(&instance);
                self.exits.retain(|(_, own, _)| *own != instance);
                group.into_iter().for_each(|group| self.supervisor.kill(group));
                self.messages
                    .retain(|message| !matches!(message, Message::Exited(own, _) if *own == instance));
            }
            (Order::Terminate, Some(group)) => self.supervisor.terminate(group),
            (Order::Pause | Order::Resume, Some(group)) => {
                self.supervisor.set_paused(group, order == Order::Pause)
            }
            // The process has exited, and the session has not learned it yet.
            (Order::Start, Some(_)) | (_, None) => {}
        }
        Ok(())
    }

    fn ports_of(&self, _: InstanceId) -> Vec<u16> {
        self.ports.values().copied().collect()
    }

    fn memory(&mut self, threshold: u64, is_urgent: bool) -> Option<u64> {
        self.memory.measure(threshold, is_urgent)
    }

    fn is_virtual(&self) -> bool {
        true
    }

    fn endless(&self, has_steps: bool) -> Option<Ending> {
        let now = self.supervisor.now();
        let is_stuck =
            !has_steps && self.supervisor.stuck_since().is_some_and(|since| now >= since + LONGEST_STUCK);
        (is_stuck || now >= LONGEST_TEST).then_some(Ending::Endless { is_stuck })
    }
}
