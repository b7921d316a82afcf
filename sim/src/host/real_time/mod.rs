//! A [`Host`] in real time: the machine's own clock, sockets and processes.
//!
//! The owner's thread does all I/O, during its calls. Other threads only wait for processes and signals, and report
//! them through a [`Mailbox`].

mod network;
#[cfg_attr(not(unix), path = "no_processes.rs")]
pub(crate) mod processes;
mod socket;

use super::interface::{Clock, ConnectionId, Container, Event, Host, ProcessEvent, ProcessId, Reach, Signal};
use bytes::Bytes;
use network::Network;
use processes::Process;
use std::collections::{BTreeMap, VecDeque};
use std::fs::File;
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, TcpStream};
use std::process::Command;
use std::sync::mpsc::{self, Receiver, Sender};
use std::task::Waker;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

const LOOPBACK: [IpAddr; 2] = [IpAddr::V4(Ipv4Addr::LOCALHOST), IpAddr::V6(Ipv6Addr::LOCALHOST)];

/// The time in which a process that was killed gives up its port.
const TIME_TO_END: Duration = Duration::from_secs(1);

/// The means by which another thread gives a host an event.
#[derive(Clone)]
pub(crate) struct Mailbox {
    sender: Sender<Event>,
    waker: Waker,
}

impl Mailbox {
    /// Does nothing if the host no longer exists.
    pub fn post(&self, event: Event) {
        self.sender.send(event).ok();
        self.waker.wake_by_ref();
    }
}

pub(crate) struct RealHost {
    created: Instant,
    /// This field precedes `network`, so that the processes are killed before their connections close.
    running: BTreeMap<ProcessId, Process>,
    /// The number of processes that were started.
    started: u64,
    network: Network,
    mailbox: Mailbox,
    posted: Receiver<Event>,
    /// The events that [`Host::wait`] has not returned yet.
    events: VecDeque<Event>,
}

impl RealHost {
    pub fn new() -> io::Result<RealHost> {
        let network = Network::new()?;
        let (sender, posted) = mpsc::channel();
        Ok(RealHost {
            created: Instant::now(),
            running: BTreeMap::new(),
            started: 0,
            mailbox: Mailbox { sender, waker: network.waker() },
            network,
            posted,
            events: VecDeque::new(),
        })
    }

    pub fn mailbox(&self) -> Mailbox {
        self.mailbox.clone()
    }

    fn collect_events(&mut self, timeout: Duration) {
        self.network.serve(timeout, &mut self.events);
        while let Ok(event) = self.posted.try_recv() {
            // What a process has sent before its exit must be reported before that exit.
            self.network.serve(Duration::ZERO, &mut self.events);
            self.events.push_back(event);
        }
    }
}

/// Returns whether some process has a port on loopback. It only binds, so that no server of the user's is contacted.
fn is_in_use(port: u16) -> bool {
    let everywhere = [IpAddr::V4(Ipv4Addr::UNSPECIFIED), IpAddr::V6(Ipv6Addr::UNSPECIFIED)];
    // On BSD and macOS, a socket for one address does not exclude one for all, nor the reverse.
    let addresses = LOOPBACK.into_iter().chain(everywhere.into_iter().filter(|_| !cfg!(target_os = "linux")));
    let mut failures = addresses.filter_map(|ip| network::bind(SocketAddr::new(ip, port)).err());
    failures.any(|error| error.kind() == io::ErrorKind::AddrInUse)
}

/// Returns the real time since 1970.
pub(crate) fn since_1970() -> Duration {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default()
}

impl Host for RealHost {
    fn clock(&self) -> Clock {
        Clock::Real
    }

    fn now(&self) -> Duration {
        self.created.elapsed()
    }

    fn date(&self) -> i64 {
        since_1970().as_millis() as i64
    }

    fn wait(&mut self, until: Duration) -> Option<Event> {
        if self.events.is_empty() {
            self.collect_events(until.saturating_sub(self.now()));
        }
        let event = self.events.pop_front()?;
        if let Event::Process(process, ProcessEvent::Exited(_)) = &event {
            // A process that was killed is no longer listed. Dropping any other kills its descendants.
            self.running.remove(process)?;
        }
        Some(event)
    }

    fn waker(&self) -> Waker {
        self.network.waker()
    }

    fn listen(&mut self, address: SocketAddr) -> io::Result<SocketAddr> {
        self.network.listen(address)
    }

    fn set_reach(&mut self, address: SocketAddr, reach: Reach) {
        self.network.set_reach(address, reach);
    }

    fn send(&mut self, connection: ConnectionId, pieces: Vec<Bytes>) {
        self.network.change(connection, |socket| socket.send(pieces));
    }

    fn is_congested(&self, connection: ConnectionId) -> bool {
        self.network.has_unsent(connection)
    }

    fn set_reading(&mut self, connection: ConnectionId, is_read: bool) {
        self.network.change(connection, |socket| socket.is_read = is_read);
    }

    fn close(&mut self, connection: ConnectionId) {
        self.network.change(connection, |socket| socket.close(Duration::from_millis(500)));
    }

    fn close_when_sent(&mut self, connection: ConnectionId) {
        // Even this has a limit, or programs that never read could use up all file descriptors.
        self.network.change(connection, |socket| socket.close(Duration::from_secs(30)));
    }

    fn declare(&mut self, address: SocketAddr) -> io::Result<()> {
        // The server of the previous run may still be ending.
        let deadline = Instant::now() + TIME_TO_END;
        while is_in_use(address.port()) {
            if Instant::now() >= deadline {
                return Err(io::ErrorKind::AddrInUse.into());
            }
            std::thread::sleep(TIME_TO_END / 20);
        }
        Ok(())
    }

    fn is_listening(&self, _: ProcessId, port: u16) -> bool {
        LOOPBACK
            .into_iter()
            .any(|ip| TcpStream::connect_timeout(&SocketAddr::new(ip, port), TIME_TO_END).is_ok())
    }

    fn spawn(&mut self, mut command: Command, output: Option<File>, _: Container) -> io::Result<ProcessId> {
        if let Some(output) = output {
            command.stdout(output.try_clone()?).stderr(output);
        }
        self.started += 1;
        let id = ProcessId(self.started);
        let mailbox = self.mailbox();
        let on_exit = move |exit| mailbox.post(Event::Process(id, ProcessEvent::Exited(exit)));
        self.running.insert(id, Process::start(command, on_exit)?);
        Ok(id)
    }

    fn is_running(&self, id: ProcessId) -> bool {
        self.running.contains_key(&id)
    }

    fn signal(&mut self, id: ProcessId, signal: Signal) {
        let Some(process) = self.running.get(&id) else { return };
        match signal {
            Signal::Kill => drop(self.running.remove(&id)),
            Signal::Terminate => process.terminate(),
            Signal::Pause => process.pause(),
            Signal::Resume => process.resume(),
        }
    }
}
