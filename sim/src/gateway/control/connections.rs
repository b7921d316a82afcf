//! The connections of the control API. hyper serves each through a pipe in memory, and the gateway's thread polls it,
//! so that in virtual time every response arrives at a definite time.

use super::access::Access;
use super::call::{Call, Caller};
use super::routes::{Api, REQUEST_TIMEOUT};
use crate::host::{Clock, ConnectionId, Host};
use bytes::{Buf, Bytes, BytesMut};
use hyper::server::conn::http1;
use hyper_util::rt::TokioIo;
use std::cell::Cell;
use std::collections::BTreeMap;
use std::convert::Infallible;
use std::pin::Pin;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Wake, Waker};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite, DuplexStream, ReadBuf};

/// The most open connections in real time. A further one is closed at once.
const MOST_CONNECTIONS: usize = 256;

/// How long a connection may be idle after a request. A test suite keeps one open between its tests.
const IDLE_TIMEOUT: Duration = Duration::from_secs(3600);

/// The most bytes that wait in the pipe of a connection, in either direction.
const PIPE_SIZE: usize = 256 << 10;

pub(in crate::gateway) struct Control {
    api: Rc<Api>,
    connections: BTreeMap<ConnectionId, Connection>,
    alarm: Arc<Alarm>,
}

struct Connection {
    /// The client's end of the pipe.
    pipe: DuplexStream,
    /// The HTTP server at the other end, until it has ended.
    server: Option<Pin<Box<dyn Future<Output = ()>>>>,
    /// The client's bytes for which the pipe has had no room yet.
    unread: BytesMut,
    /// Whether the client has closed its side, and the server has not been told yet.
    is_ending: bool,
    /// When the connection is closed unless a permitted request arrives. `None` while one is being handled.
    deadline: Rc<Cell<Option<Duration>>>,
}

/// Notes that the connections must be polled. An answer may come from another thread, so it also ends the host's wait.
struct Alarm {
    is_set: AtomicBool,
    host: Waker,
}

impl Wake for Alarm {
    fn wake(self: Arc<Alarm>) {
        self.is_set.store(true, Ordering::Release);
        self.host.wake_by_ref();
    }
}

impl Control {
    pub fn new(access: Access, host: &dyn Host) -> Control {
        let alarm = Arc::new(Alarm { is_set: AtomicBool::new(false), host: host.waker() });
        Control { api: Rc::new(Api::new(access)), connections: BTreeMap::new(), alarm }
    }

    fn poll_soon(&self) {
        self.alarm.is_set.store(true, Ordering::Release);
    }

    pub fn open(&mut self, id: ConnectionId, host: &mut dyn Host) {
        let clock = host.clock();
        if clock == Clock::Real && self.connections.len() >= MOST_CONNECTIONS {
            return host.close(id);
        }
        let (pipe, served) = tokio::io::duplex(PIPE_SIZE);
        let deadline = Rc::new(Cell::new(Some(host.now() + REQUEST_TIMEOUT)));
        let server = Box::pin(serve(served, Rc::clone(&self.api), Rc::clone(&deadline), clock));
        let connection =
            Connection { pipe, server: Some(server), unread: BytesMut::new(), is_ending: false, deadline };
        self.connections.insert(id, connection);
        self.poll_soon();
    }

    pub fn receive(&mut self, id: ConnectionId, bytes: &[u8]) {
        if let Some(connection) = self.connections.get_mut(&id) {
            connection.unread.extend_from_slice(bytes);
            self.poll_soon();
        }
    }

    pub fn end_input(&mut self, id: ConnectionId) {
        if let Some(connection) = self.connections.get_mut(&id) {
            connection.is_ending = true;
            self.poll_soon();
        }
    }

    /// Closes the connections that have been idle for too long, and lets the bodies that are late time out.
    pub fn close_slow(&mut self, host: &mut dyn Host) {
        let now = host.now();
        self.api.now.set(now);
        self.connections.retain(|id, connection| {
            let is_late = connection.deadline.get().is_some_and(|deadline| now >= deadline);
            if is_late {
                host.close(*id);
            }
            !is_late
        });
        self.poll_soon();
    }

    /// Sends the responses that are ready, and returns the calls that have arrived.
    pub fn proceed(&mut self, host: &mut dyn Host) -> Vec<(Call, Caller)> {
        while self.alarm.is_set.swap(false, Ordering::Acquire) {
            let waker = Waker::from(Arc::clone(&self.alarm));
            self.connections
                .retain(|id, connection| connection.proceed(*id, host, &mut Context::from_waker(&waker)));
        }
        self.api.calls.take()
    }
}

/// Serves one connection until its end.
async fn serve(pipe: DuplexStream, api: Rc<Api>, deadline: Rc<Cell<Option<Duration>>>, clock: Clock) {
    let service = hyper::service::service_fn(|request| async {
        // A caller without permission must not be able to keep its connection open.
        if let Some(refusal) = api.refusal(&request) {
            return Ok::<_, Infallible>(refusal.0);
        }
        deadline.set(None);
        let (Ok(answer) | Err(answer)) = api.answer(request).await;
        deadline.set(Some(api.now.get() + IDLE_TIMEOUT));
        Ok(answer.0)
    });
    let mut http = http1::Builder::new();
    // hyper would send the real date, with which no run in virtual time could repeat.
    http.auto_date_header(clock == Clock::Real).half_close(true);
    http.serve_connection(TokioIo::new(pipe), service).await.ok();
}

impl Connection {
    /// Returns whether the connection is still open.
    fn proceed(&mut self, id: ConnectionId, host: &mut dyn Host, context: &mut Context<'_>) -> bool {
        while !self.unread.is_empty()
            && let Poll::Ready(Ok(length)) = Pin::new(&mut self.pipe).poll_write(context, &self.unread)
        {
            self.unread.advance(length);
        }
        host.set_reading(id, self.unread.is_empty());
        if self.unread.is_empty() && self.is_ending {
            self.is_ending = Pin::new(&mut self.pipe).poll_shutdown(context).is_pending();
        }
        self.server.take_if(|server| server.as_mut().poll(context).is_ready());
        let mut bytes = [0; 16 << 10];
        while !host.is_congested(id) {
            let mut buffer = ReadBuf::new(&mut bytes);
            if Pin::new(&mut self.pipe).poll_read(context, &mut buffer).is_pending() {
                break;
            }
            if buffer.filled().is_empty() {
                host.close_when_sent(id);
                return false;
            }
            host.send(id, vec![Bytes::copy_from_slice(buffer.filled())]);
        }
        true
    }
}
