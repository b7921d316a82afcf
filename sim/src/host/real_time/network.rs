//! The real ports and connections of a host, which one thread serves in turns.

use super::socket::{Incoming, Socket};
use crate::host::interface::{ConnectionId, Event, Reach};
use mio::net::TcpListener;
use mio::{Events, Interest, Poll, Token};
use socket2::{Domain, SockRef, Type};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr, TcpStream};
use std::sync::Arc;
use std::task::{Wake, Waker};
use std::time::Duration;

/// The time before a failed `bind` or `accept` is tried again, and before a closing connection is looked at again.
const RETRY: Duration = Duration::from_millis(50);

/// The length of the queue of connections that are not accepted yet.
const BACKLOG: i32 = 1024;

/// How long a connection on loopback may take before its SYN counts as dropped.
const HANDSHAKE: Duration = Duration::from_millis(20);

/// The most connections that are made to fill the shortest queue. Linux needs one.
const MOST_FILLERS: usize = 8;

/// The most bytes that are read from one connection in one turn.
const LARGEST_READ: usize = 256 << 10;

/// The token of a connection is its id, which is counted from 1. All ports share one token, because there are few.
const PORTS: Token = Token(0);
const WAKER: Token = Token(usize::MAX);

pub(super) struct Network {
    poll: Poll,
    ready: Events,
    waker: Waker,
    ports: BTreeMap<SocketAddr, Port>,
    /// Whether a port may have a new connection, or must be opened again.
    are_ports_due: bool,
    sockets: BTreeMap<ConnectionId, Socket>,
    /// The connections that are read in the next turn.
    readable: BTreeSet<ConnectionId>,
    /// The connections that the owner has closed, and that have unsent bytes.
    closing: BTreeSet<ConnectionId>,
    last_id: ConnectionId,
    buffer: Vec<u8>,
}

enum Port {
    Accepting(TcpListener),
    /// The address stays bound if possible, so that no other program takes it.
    Refusing(Option<socket2::Socket>),
    /// The socket listens, and these connections fill its queue, so that the system drops each SYN.
    Silent(TcpListener, Vec<TcpStream>),
    /// The port must accept connections, but could not be opened again yet.
    Reopening,
}

struct PollWaker(mio::Waker);

impl Wake for PollWaker {
    fn wake(self: Arc<PollWaker>) {
        self.0.wake().ok();
    }
}

pub(super) fn bind(address: SocketAddr) -> io::Result<socket2::Socket> {
    let socket = socket2::Socket::new(Domain::for_address(address), Type::STREAM, None)?;
    // On Unix this allows binding while closed connections linger. On Windows it would allow taking a port in use.
    socket.set_reuse_address(cfg!(unix))?;
    socket.set_nonblocking(true)?;
    socket.bind(&address.into())?;
    Ok(socket)
}

fn open(socket: socket2::Socket, poll: &Poll) -> io::Result<TcpListener> {
    socket.listen(BACKLOG)?;
    let mut listener = TcpListener::from_std(socket.into());
    poll.registry().register(&mut listener, PORTS, Interest::READABLE)?;
    Ok(listener)
}

/// Shortens the queue of a listener, and fills it with connections of this process.
fn silence(listener: TcpListener, mut address: SocketAddr) -> Port {
    if address.ip().is_unspecified() {
        address.set_ip(if address.is_ipv6() {
            Ipv6Addr::LOCALHOST.into()
        } else {
            Ipv4Addr::LOCALHOST.into()
        });
    }
    // macOS takes the length 0 for its default.
    SockRef::from(&listener).listen(i32::from(!cfg!(target_os = "linux"))).ok();
    let fillers = std::iter::from_fn(|| TcpStream::connect_timeout(&address, HANDSHAKE).ok());
    Port::Silent(listener, fillers.take(MOST_FILLERS).collect())
}

impl Network {
    pub fn new() -> io::Result<Network> {
        let poll = Poll::new()?;
        Ok(Network {
            waker: Arc::new(PollWaker(mio::Waker::new(poll.registry(), WAKER)?)).into(),
            poll,
            ready: Events::with_capacity(1024),
            ports: BTreeMap::new(),
            are_ports_due: false,
            sockets: BTreeMap::new(),
            readable: BTreeSet::new(),
            closing: BTreeSet::new(),
            last_id: 0,
            buffer: vec![0; LARGEST_READ],
        })
    }

    /// Returns the means by which another thread ends [`Network::serve`] early.
    pub fn waker(&self) -> Waker {
        self.waker.clone()
    }

    pub fn listen(&mut self, address: SocketAddr) -> io::Result<SocketAddr> {
        let listener = open(bind(address)?, &self.poll)?;
        let address = listener.local_addr()?;
        self.ports.insert(address, Port::Accepting(listener));
        Ok(address)
    }

    pub fn set_reach(&mut self, address: SocketAddr, reach: Reach) {
        let old = self.ports.remove(&address).expect("the address is one of `listen`");
        let port = match (old, reach) {
            (port @ Port::Refusing(_), Reach::Refused | Reach::Unreachable)
            | (port @ Port::Silent(..), Reach::Silent(_) | Reach::Held) => port,
            (port, Reach::Refused | Reach::Unreachable) => {
                // A socket cannot stop listening, so a new one takes its address.
                drop(port);
                Port::Refusing(bind(address).ok())
            }
            (port, Reach::Open | Reach::Vacant(_)) => {
                self.listener_of(port).map_or(Port::Reopening, Port::Accepting)
            }
            (port, Reach::Silent(_) | Reach::Held) => {
                self.listener_of(port).map_or(Port::Reopening, |listener| silence(listener, address))
            }
        };
        self.are_ports_due = true;
        self.ports.insert(address, port);
    }

    /// Returns the socket of a port as one that accepts connections, unless the port has none.
    fn listener_of(&self, port: Port) -> Option<TcpListener> {
        match port {
            Port::Accepting(listener) => Some(listener),
            Port::Refusing(socket) => open(socket?, &self.poll).ok(),
            Port::Silent(listener, fillers) => {
                // The owner gets these as connections that end without a byte.
                drop(fillers);
                SockRef::from(&listener).listen(BACKLOG).ok()?;
                Some(listener)
            }
            Port::Reopening => None,
        }
    }

    pub fn has_unsent(&self, id: ConnectionId) -> bool {
        self.sockets.get(&id).is_some_and(Socket::has_unsent)
    }

    /// Applies `change` to a connection if it is open, and notes what the next turn must do for it.
    pub fn change(&mut self, id: ConnectionId, change: impl FnOnce(&mut Socket)) {
        let Some(socket) = self.sockets.get_mut(&id) else { return };
        change(socket);
        if socket.wants_read() {
            self.readable.insert(id);
        } else {
            self.readable.remove(&id);
        }
        if socket.is_finished() {
            self.sockets.remove(&id);
        } else if socket.is_closing() {
            self.closing.insert(id);
        }
    }

    /// Waits at most `timeout` until a socket is ready, and then gives each ready socket one turn.
    pub fn serve(&mut self, timeout: Duration, events: &mut VecDeque<Event>) {
        self.wait(timeout);
        let tokens: Vec<Token> = self.ready.iter().map(|ready| ready.token()).collect();
        for token in tokens {
            match token {
                PORTS => self.are_ports_due = true,
                WAKER => {}
                Token(id) => self.on_ready(id as ConnectionId, events),
            }
        }
        if std::mem::take(&mut self.are_ports_due) {
            self.accept(events);
        }
        let mut buffer = std::mem::take(&mut self.buffer);
        for id in std::mem::take(&mut self.readable) {
            self.change(id, |socket| match socket.read(&mut buffer) {
                Incoming::Bytes(bytes) => events.push_back(Event::Received(id, bytes)),
                Incoming::End => events.push_back(Event::InputEnded(id)),
                Incoming::Nothing => {}
            });
        }
        self.buffer = buffer;
        for id in std::mem::take(&mut self.closing) {
            self.change(id, Socket::flush);
        }
    }

    fn wait(&mut self, mut timeout: Duration) {
        if !self.readable.is_empty() {
            timeout = Duration::ZERO;
        }
        if self.are_ports_due || !self.closing.is_empty() {
            timeout = timeout.min(RETRY);
        }
        // A request takes several waits of some microseconds. A poll would round each of them up to a millisecond.
        let whole_millis = Duration::from_millis(timeout.as_millis() as u64);
        match self.poll.poll(&mut self.ready, Some(whole_millis)) {
            Ok(()) if whole_millis.is_zero() && self.ready.is_empty() => std::thread::sleep(timeout),
            Ok(()) => {}
            Err(error) => assert_eq!(error.kind(), ErrorKind::Interrupted, "only a signal can fail a poll"),
        }
    }

    fn on_ready(&mut self, id: ConnectionId, events: &mut VecDeque<Event>) {
        self.change(id, |socket| {
            socket.may_have_input = true;
            let was_full = socket.has_unsent();
            socket.flush();
            if was_full && !socket.has_unsent() {
                events.push_back(Event::Drained(id));
            }
        });
    }

    fn accept(&mut self, events: &mut VecDeque<Event>) {
        for (address, port) in &mut self.ports {
            if matches!(port, Port::Reopening) {
                match bind(*address).and_then(|socket| open(socket, &self.poll)) {
                    Ok(listener) => *port = Port::Accepting(listener),
                    Err(_) => self.are_ports_due = true,
                }
            }
            let Port::Accepting(listener) = port else { continue };
            loop {
                let mut stream = match listener.accept() {
                    Ok((stream, _)) => stream,
                    Err(error) => {
                        // For example, the process has too many open files.
                        self.are_ports_due |= error.kind() != ErrorKind::WouldBlock;
                        break;
                    }
                };
                self.last_id += 1;
                let id = self.last_id;
                let interest = Interest::READABLE | Interest::WRITABLE;
                if self.poll.registry().register(&mut stream, Token(id as usize), interest).is_ok() {
                    self.sockets.insert(id, Socket::new(stream));
                    self.readable.insert(id);
                    events.push_back(Event::Connected { connection: id, address: *address, process: None });
                }
            }
        }
    }
}
