//! A [`Host`] in real time: real sockets and processes, and virtual time that follows the wall clock.
//!
//! One thread does all I/O with tokio: the brokers' ports (`ports`, `connection`), the control API (`control`),
//! `signals` and the foreground `command`. It sends [`Arrival`]s to the thread that owns the cluster.

use super::access::Access;
use super::host::{Host, Lag, Message};
use super::memory::Memory;
use super::pace::{Date, Pace, real_date};
#[cfg(unix)]
use super::processes::Process;
use super::program::{Addresses, Program, cannot_start};
use super::session::Setup;
use super::signals::Signals;
use super::{Command, Options, command, connection, control, ports};
use bytes::Bytes;
use kafka::ids::BrokerId;
use kafka::time::{Micros, Time};
use simulator::scenarios::problem::Problem;
use simulator::simulation::instances::{Exit, InstanceId, Order};
use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::sync::mpsc::{self, Receiver, Sender};
use std::thread::JoinHandle;
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::runtime::Handle;
use tokio::sync::{oneshot, watch};

/// What other threads send to the thread of the cluster.
pub(super) enum Arrival {
    /// A client has connected. The connection is closed when `remote` is dropped.
    Opened {
        connection: u64,
        broker: BrokerId,
        instance: Option<InstanceId>,
        remote: connection::Remote,
    },
    /// The process with this number among those of its instance has ended.
    Exited(InstanceId, u64, Exit),
    Message(Message),
}

impl From<Message> for Arrival {
    fn from(message: Message) -> Arrival {
        Arrival::Message(message)
    }
}

struct Instance {
    ports: Vec<u16>,
    #[cfg(unix)]
    process: Option<Process>,
    /// The number of processes that were started or killed. An exit that carries another number is out of date.
    life: u64,
    is_killed: bool,
}

pub(super) struct RealHost<'a> {
    options: &'a Options<'a>,
    runtime: Handle,
    /// Ends the I/O thread when it is dropped. That closes all sockets, and kills the foreground command.
    io: Option<(oneshot::Sender<()>, JoinHandle<()>)>,
    sender: Sender<Arrival>,
    arrivals: Receiver<Arrival>,
    /// Sets whether each broker's ports accept connections.
    switches: BTreeMap<BrokerId, watch::Sender<bool>>,
    limits: Arc<connection::Limits>,
    connections: BTreeMap<u64, connection::Remote>,
    instances: BTreeMap<InstanceId, Instance>,
    /// Starts the foreground command.
    start: Option<oneshot::Sender<tokio::process::Command>>,
    /// `None` until the cluster is up.
    pace: Option<Pace>,
    date: Option<Date>,
    /// A delay that [`Host::wait`] has found, and [`Host::align`] has not reported yet.
    slipped: Option<Micros>,
    memory: Memory,
    bootstrap: String,
    control: String,
}

fn with_port(host: &str, port: u16) -> String {
    if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
}

fn bind(address: SocketAddr) -> Result<(SocketAddr, TcpListener), Problem> {
    let bound = ports::listen(address).and_then(|listener| Ok((listener.local_addr()?, listener)));
    bound.map_err(|error| Problem::new(format!("cannot listen on {address}: {error}")))
}

impl<'a> RealHost<'a> {
    /// Binds all ports, and puts the advertised addresses of `brokers` into `setup`.
    ///
    /// # Errors
    /// If a port cannot be bound.
    pub fn new(
        setup: &mut Setup,
        brokers: &[BrokerId],
        options: &'a Options<'a>,
    ) -> Result<RealHost<'a>, Problem> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        let runtime = runtime.map_err(|error| Problem::new(format!("the server cannot start: {error}")))?;
        let (sender, arrivals) = mpsc::channel();
        let mut host = RealHost {
            options,
            runtime: runtime.handle().clone(),
            io: None,
            sender,
            arrivals,
            switches: brokers.iter().map(|broker| (*broker, watch::Sender::new(true))).collect(),
            limits: Arc::default(),
            connections: BTreeMap::new(),
            instances: BTreeMap::new(),
            start: None,
            pace: None,
            date: None,
            slipped: None,
            memory: Memory::new(Some(runtime.handle().clone())),
            bootstrap: String::new(),
            control: String::new(),
        };
        host.listen(setup, brokers)?;
        if options.is_cancelled.is_none() {
            let signals = runtime.block_on(async { Signals::install(command::TOGETHER) });
            let signals =
                signals.map_err(|error| Problem::new(format!("signals cannot be handled: {error}")))?;
            let (start, started) = oneshot::channel();
            runtime.spawn(command::supervise(signals, started, host.sender.clone()));
            host.start = Some(start);
        }
        let (stop, stopped) = oneshot::channel();
        host.io = Some((stop, std::thread::spawn(move || _ = runtime.block_on(stopped))));
        Ok(host)
    }

    fn listen(&mut self, setup: &mut Setup, brokers: &[BrokerId]) -> Result<(), Problem> {
        let (options, runtime) = (self.options, self.runtime.clone());
        let _entered = runtime.enter();
        let nth = |first: u16, index: usize| {
            let too_high = || Problem::new(format!("the ports from {first} on do not all fit below 65536"));
            u16::try_from(usize::from(first) + index).map_err(|_| too_high())
        };
        let bind = |index: usize| {
            let address =
                SocketAddr::new(options.listen, options.port.map_or(Ok(0), |first| nth(first, index))?);
            bind(address).map_err(|problem| problem.help("choose another `--port` or `--listen`"))
        };
        let (host, first_port) = options.advertise.clone().unwrap_or((options.listen.to_string(), None));
        let mut bootstrap = Vec::new();
        for (index, broker) in brokers.iter().enumerate() {
            let (address, listener) = bind(index)?;
            let port = first_port.map_or(Ok(address.port()), |first| nth(first, index))?;
            setup.addresses.insert(*broker, (host.as_str().into(), port));
            bootstrap.push(with_port(&host, port));
            self.accept(*broker, None, (address, listener));
        }
        let (address, listener) = bind(brokers.len())?;
        let access = Access { advertised: host.clone(), token: options.token.clone() };
        runtime.spawn(control::serve(listener, access, self.sender.clone()));
        let own_host = if options.listen.is_unspecified() { host } else { options.listen.to_string() };
        (self.bootstrap, self.control) =
            (bootstrap.join(","), format!("http://{}", with_port(&own_host, address.port())));
        Ok(())
    }

    fn accept(
        &self,
        broker: BrokerId,
        instance: Option<InstanceId>,
        (address, listener): (SocketAddr, TcpListener),
    ) {
        let (accepts, limits) = (self.switches[&broker].subscribe(), Arc::clone(&self.limits));
        let listener_of_broker = self.options.security.listener(broker);
        let port = connection::Port {
            broker,
            instance,
            listener: listener_of_broker,
            accepts,
            limits,
            cluster: self.sender.clone(),
        };
        self.runtime.spawn(ports::serve(listener, address, port));
    }

    /// Binds a port on loopback for each broker, which only the instance `id` is told about.
    fn add_instance(&mut self, id: InstanceId) -> Result<(), Problem> {
        let _entered = self.runtime.enter();
        let mut ports = Vec::new();
        for broker in self.switches.keys() {
            let (address, listener) = bind(SocketAddr::new(Ipv4Addr::LOCALHOST.into(), 0))?;
            ports.push(address.port());
            self.accept(*broker, Some(id), (address, listener));
        }
        let instance = Instance {
            ports,
            #[cfg(unix)]
            process: None,
            life: 0,
            is_killed: false,
        };
        self.instances.insert(id, instance);
        Ok(())
    }

    #[cfg(unix)]
    fn execute_on(&mut self, id: InstanceId, order: Order, program: &Program) -> Result<(), Problem> {
        let instance = self.instances.get_mut(&id).expect("the instance has its ports");
        match (order, &instance.process) {
            (Order::Start, None) => {
                (instance.life, instance.is_killed) = (instance.life + 1, false);
                let bootstrap: Vec<String> = instance
                    .ports
                    .iter()
                    .map(|port| with_port(&Ipv4Addr::LOCALHOST.to_string(), *port))
                    .collect();
                let addresses = Addresses {
                    bootstrap: &bootstrap.join(","),
                    control: &self.control,
                    token: self.options.token.as_deref(),
                    security: self.options.security,
                };
                let (sender, life) = (self.sender.clone(), instance.life);
                let on_exit = move |exit| _ = sender.send(Arrival::Exited(id, life, exit));
                let process = program.open_output(id).and_then(|output| {
                    let mut command = program.command(id, &addresses);
                    if let Some(output) = output {
                        command.stdout(output.try_clone()?).stderr(output);
                    }
                    Process::start(command, on_exit)
                });
                instance.process = Some(process.map_err(|error| cannot_start(program.name(), &error))?);
            }
            (Order::Kill, _) => {
                (instance.process, instance.life, instance.is_killed) = (None, instance.life + 1, true)
            }
            (Order::Terminate, Some(process)) => process.terminate(),
            (Order::Pause, Some(process)) => process.pause(),
            (Order::Resume, Some(process)) => process.resume(),
            // The process has exited, and the session has not learned it yet.
            (Order::Start, Some(_)) | (_, None) => {}
        }
        Ok(())
    }

    #[cfg(not(unix))]
    fn execute_on(&mut self, _: InstanceId, _: Order, _: &Program) -> Result<(), Problem> {
        Err(Problem::new("Trial can start and signal instances only on Linux and macOS"))
    }

    /// Turns what another thread has sent into a message, unless it is out of date.
    fn receive(&mut self, arrival: Arrival) -> Option<Message> {
        match arrival {
            Arrival::Opened { connection, broker, instance, remote } => {
                let is_killed = instance.is_some_and(|id| self.instances[&id].is_killed);
                (*self.switches[&broker].borrow() && !is_killed).then(|| {
                    self.connections.insert(connection, remote);
                    Message::Opened { connection, broker, instance }
                })
            }
            Arrival::Exited(id, life, exit) => {
                let instance = self.instances.get_mut(&id).filter(|instance| instance.life == life)?;
                #[cfg(unix)]
                drop(instance.process.take());
                Some(Message::Exited(id, exit))
            }
            Arrival::Message(message) => Some(message),
        }
    }

    fn is_cancelled(&self) -> bool {
        self.options.is_cancelled.is_some_and(|is_cancelled| is_cancelled())
    }
}

impl Host for RealHost<'_> {
    fn begin(&mut self) -> i64 {
        self.connections.clear();
        self.switches.values().for_each(|switch| _ = switch.send_replace(true));
        (self.pace, self.date, self.slipped) = (None, None, None);
        real_date()
    }

    fn start_foreground(&mut self) {
        if let (Command::Foreground(words), Some(start)) = (&self.options.command, self.start.take()) {
            let addresses = Addresses {
                bootstrap: &self.bootstrap,
                control: &self.control,
                token: self.options.token.as_deref(),
                security: self.options.security,
            };
            start.send(addresses.command(words).into()).ok();
        }
    }

    fn addresses(&self) -> (&str, &str) {
        (&self.bootstrap, &self.control)
    }

    fn align(&mut self, now: Time, due: Time) -> Option<Lag> {
        let pace = self.pace.get_or_insert_with(|| Pace::starting_at(now));
        let real = real_date();
        match self.slipped.take().or_else(|| pace.adjust(now, due)) {
            Some(slipped) => Some(Lag::Slipped(slipped)),
            None => self.date.get_or_insert_with(|| Date::at(now, real)).catch_up(now, real).map(Lag::Date),
        }
    }

    fn wait(&mut self, now: Time, due: Time) -> (Time, Option<Message>) {
        if self.is_cancelled() {
            return (now, Some(Message::Stop));
        }
        let pace = self.pace.as_mut().expect("the clocks were aligned");
        let arrival = self.arrivals.recv_timeout(pace.wait_for(due).min(Duration::from_secs(1))).ok();
        self.slipped = pace.adjust(now, due);
        let reached = match self.slipped {
            Some(_) => now,
            None if pace.wait_for(due).is_zero() => due.max(pace.target()),
            None => pace.target(),
        };
        (reached, arrival.and_then(|arrival| self.receive(arrival)))
    }

    fn poll(&mut self) -> Option<Message> {
        while let Ok(arrival) = self.arrivals.try_recv() {
            if let Some(message) = self.receive(arrival) {
                return Some(message);
            }
        }
        self.is_cancelled().then_some(Message::Stop)
    }

    fn respond(&mut self, connection: u64, pieces: Vec<Bytes>) {
        self.connections.get(&connection).and_then(|remote| remote.responses.send(pieces).ok());
    }

    fn close(&mut self, connection: u64) {
        self.connections.remove(&connection);
    }

    fn set_logged_in(&mut self, connection: u64) {
        self.connections.get(&connection).into_iter().for_each(connection::Remote::set_logged_in);
    }

    fn set_listening(&mut self, broker: BrokerId, accepts: bool) {
        self.switches[&broker].send_replace(accepts);
    }

    fn execute(&mut self, instance: InstanceId, order: Order) -> Result<(), Problem> {
        let Command::Instances(program) = self.options.command else {
            return Err(Problem::new("the `service` step needs a command").help("give it after `--`"));
        };
        if !self.instances.contains_key(&instance) {
            self.add_instance(instance)?;
        }
        self.execute_on(instance, order, program)
    }

    fn ports_of(&self, instance: InstanceId) -> Vec<u16> {
        self.instances[&instance].ports.clone()
    }

    fn memory(&mut self, threshold: u64, is_urgent: bool) -> Option<u64> {
        self.memory.measure(threshold, is_urgent)
    }
}

impl Drop for RealHost<'_> {
    fn drop(&mut self) {
        self.instances.clear();
        if let Some((stop, thread)) = self.io.take() {
            drop(stop);
            thread.join().ok();
        }
    }
}
