//! The connections of the control API, with their limits and timeouts.

use super::call::{Call, Caller};
use super::routes::{Api, REQUEST_TIMEOUT};
use crate::access::Access;
use crate::gateway::http::{Alarm, HttpConnection};
use crate::host::{Clock, ConnectionId, Host};
use bytes::Bytes;
use http_body_util::Full;
use hyper::body::Incoming;
use hyper::{Request, Response};
use kafka::collections::SortedMap;
use std::cell::Cell;
use std::rc::Rc;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

/// The most open connections in real time. A further one is closed at once.
const MOST_CONNECTIONS: usize = 256;

/// How long a connection may be idle after a request. A test suite keeps one open between its tests.
const IDLE_TIMEOUT: Duration = Duration::from_secs(3600);

pub(in crate::gateway) struct Control {
    api: Rc<Api>,
    connections: SortedMap<ConnectionId, Connection>,
    alarm: Arc<Alarm>,
}

struct Connection {
    http: HttpConnection,
    /// When the connection is closed unless a permitted request arrives. `None` while one is being handled.
    deadline: Rc<Cell<Option<Duration>>>,
}

impl Control {
    pub fn new(access: Access, host: &dyn Host) -> Control {
        let alarm = Alarm::new(host.waker());
        Control { api: Rc::new(Api::new(access)), connections: SortedMap::new(), alarm }
    }

    pub fn open(&mut self, id: ConnectionId, host: &mut dyn Host) {
        let clock = host.clock();
        if clock == Clock::Real && self.connections.len() >= MOST_CONNECTIONS {
            return host.close(id);
        }
        let deadline = Rc::new(Cell::new(Some(host.now() + REQUEST_TIMEOUT)));
        let shared = (Rc::clone(&self.api), Rc::clone(&deadline));
        let http = HttpConnection::new(clock, move |request| {
            answer(request, Rc::clone(&shared.0), Rc::clone(&shared.1))
        });
        self.connections.insert(id, Connection { http, deadline });
        self.alarm.set();
    }

    pub fn receive(&mut self, id: ConnectionId, bytes: &[u8]) {
        if let Some(connection) = self.connections.get_mut(&id) {
            connection.http.receive(bytes);
            self.alarm.set();
        }
    }

    pub fn end_input(&mut self, id: ConnectionId) {
        if let Some(connection) = self.connections.get_mut(&id) {
            connection.http.end_input();
            self.alarm.set();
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
        self.alarm.set();
    }

    /// Sends the responses that are ready, and returns the calls that have arrived.
    pub fn proceed(&mut self, host: &mut dyn Host) -> Vec<(Call, Caller)> {
        while self.alarm.take() {
            let waker = Waker::from(Arc::clone(&self.alarm));
            self.connections
                .retain(|id, connection| connection.proceed(*id, host, &mut Context::from_waker(&waker)));
        }
        self.api.calls.take()
    }
}

async fn answer(
    request: Request<Incoming>,
    api: Rc<Api>,
    deadline: Rc<Cell<Option<Duration>>>,
) -> Response<Full<Bytes>> {
    // A caller without permission must not be able to keep its connection open.
    if let Some(refusal) = api.refusal(&request) {
        return refusal.0;
    }
    deadline.set(None);
    let (Ok(answer) | Err(answer)) = api.answer(request).await;
    deadline.set(Some(api.now.get() + IDLE_TIMEOUT));
    answer.0
}

impl Connection {
    /// Returns whether the connection is still open.
    fn proceed(&mut self, id: ConnectionId, host: &mut dyn Host, context: &mut Context<'_>) -> bool {
        self.http.serve(context);
        host.set_reading(id, self.http.unread() == 0);
        while !host.is_congested(id) {
            match self.http.poll_output(context) {
                Poll::Ready(Some(bytes)) => host.send(id, vec![bytes]),
                Poll::Ready(None) => {
                    host.close_when_sent(id);
                    return false;
                }
                Poll::Pending => break,
            }
        }
        true
    }
}
