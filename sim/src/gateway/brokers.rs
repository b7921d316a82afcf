//! All connections to brokers on one host, with their timeouts and the limits that they share.

use super::authentication::Listener;
use super::connection::Connection;
use super::message::Message;
use crate::host::{Clock, ConnectionId, Date, Host};
use bytes::Bytes;
use kafka::collections::SortedMap;
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;
use tracing::{debug, trace};

/// The most open connections to all brokers together. Like Kafka beyond `max.connections.per.ip`, the gateway closes a
/// further one at once.
const MOST_CONNECTIONS: usize = 4096;

/// The most bytes of large unanswered frames on all connections together.
const FRAME_MEMORY: usize = 512 << 20;

/// The time within which a frame or a TLS handshake must be complete.
const FRAME_TIMEOUT: Duration = Duration::from_secs(60);

/// How long a client that has closed its side of a connection still gets responses. As with Kafka, it may have closed
/// only for sending.
const HALF_CLOSED_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Default)]
pub(super) struct Brokers {
    connections: SortedMap<ConnectionId, Connection>,
    /// The connections that the client has closed, each with the time until which it still gets its responses.
    half_closed: SortedMap<ConnectionId, Duration>,
    /// The connections that wait for the rest of a frame or a handshake, each with the time when that was noticed.
    incomplete: SortedMap<ConnectionId, Duration>,
    /// The connections whose next frame has waited for a response that was just sent.
    resumed: Vec<ConnectionId>,
    /// The sum of [`Connection::large_bytes`].
    large_bytes: usize,
}

/// Returns whether more frames are taken. A client that reads no responses must not make them pile up.
fn takes_frames(id: ConnectionId, connection: &Connection, host: &dyn Host) -> bool {
    connection.has_room() && !host.is_congested(id)
}

impl Brokers {
    /// # Errors
    /// The reason why the connection is refused.
    pub fn open(&mut self, id: ConnectionId, listener: Arc<Listener>, date: Date) -> Result<(), String> {
        if self.connections.len() >= MOST_CONNECTIONS {
            return Err(format!("the server already has {MOST_CONNECTIONS} connections"));
        }
        let earlier = self.connections.insert(id, Connection::new(listener, date));
        assert!(earlier.is_none(), "a host uses the id {id} once");
        Ok(())
    }

    pub fn has(&self, id: ConnectionId) -> bool {
        self.connections.contains_key(&id)
    }

    pub fn set_logged_in(&mut self, id: ConnectionId) {
        if let Some(connection) = self.connections.get_mut(&id) {
            connection.set_logged_in();
        }
    }

    /// Adds the frames that are complete with `bytes` to `messages`.
    pub fn receive(
        &mut self,
        id: ConnectionId,
        bytes: &[u8],
        host: &mut dyn Host,
        messages: &mut VecDeque<Message>,
    ) {
        let Some(connection) = self.connections.get_mut(&id) else { return };
        let large_before = connection.large_bytes();
        let messages_before = messages.len();
        let was_handshaking = connection.is_handshaking();
        let mut outcome = read(id, connection, bytes, host, messages);
        if messages.len() > messages_before || was_handshaking != connection.is_handshaking() {
            self.incomplete.remove(&id);
        }
        let large = connection.large_bytes();
        self.large_bytes = self.large_bytes - large_before + large;
        if large > large_before && self.large_bytes > FRAME_MEMORY {
            outcome = Err(format!(
                "unanswered requests have reached their memory limit of {} MiB",
                FRAME_MEMORY >> 20
            ));
        }
        if let Some(bytes) = connection.take_tls_output() {
            host.send(id, vec![bytes]);
        }
        host.set_reading(id, takes_frames(id, connection, host));
        if connection.has_client_ended_tls() {
            self.end_input(id, host.now());
        }
        if let Err(refusal) = outcome {
            debug!(connection = %id, ?refusal, "the bytes of a client are refused");
            self.close(id, host);
            messages.push_back(Message::Closed { connection: id, refusal: Some(refusal) });
        }
    }

    pub fn end_input(&mut self, id: ConnectionId, now: Duration) {
        assert!(self.has(id), "the connection {id} is open");
        debug!(connection = %id, "the client sends no more");
        self.half_closed.entry(id).or_insert(now + HALF_CLOSED_TIMEOUT);
    }

    pub fn respond(&mut self, id: ConnectionId, pieces: Vec<Bytes>, host: &mut dyn Host) {
        let Some(connection) = self.connections.get_mut(&id) else { return };
        trace!(connection = %id, bytes = pieces.iter().map(Bytes::len).sum::<usize>(), "a response is sent");
        self.large_bytes -= connection.large_bytes();
        host.send(id, connection.respond(pieces));
        self.large_bytes += connection.large_bytes();
        host.set_reading(id, takes_frames(id, connection, host));
        if connection.has_buffered() {
            self.resumed.push(id);
        }
    }

    /// Adds the frames that have waited to `messages`. Closes the half-closed connections that have all their
    /// responses, or whose time is over.
    pub fn proceed(&mut self, host: &mut dyn Host, messages: &mut VecDeque<Message>) {
        while let Some(id) = self.resumed.pop() {
            self.receive(id, &[], host, messages);
        }
        if self.half_closed.is_empty() {
            return;
        }
        for (id, until) in self.half_closed.clone() {
            let is_busy = self.connections[&id].has_unanswered() || host.is_congested(id);
            if !is_busy || host.now() >= until {
                self.end(id, host);
                host.close_when_sent(id);
                messages.push_back(Message::Closed { connection: id, refusal: None });
            }
        }
    }

    /// Closes the connections whose client takes too long for a frame or a TLS handshake.
    pub fn close_slow(&mut self, host: &mut dyn Host, messages: &mut VecDeque<Message>) {
        let now = host.now();
        let mut slow = Vec::new();
        for (id, connection) in &self.connections {
            let what = if connection.is_handshaking() {
                "a TLS handshake"
            } else if connection.has_buffered() && takes_frames(*id, connection, host) {
                "a frame"
            } else {
                self.incomplete.remove(id);
                continue;
            };
            if now >= *self.incomplete.entry(*id).or_insert(now) + FRAME_TIMEOUT {
                slow.push((*id, what));
            }
        }
        for (id, what) in slow {
            self.close(id, host);
            let refusal = format!("{what} was still incomplete after {} s", FRAME_TIMEOUT.as_secs());
            messages.push_back(Message::Closed { connection: id, refusal: Some(refusal) });
        }
    }

    pub fn close(&mut self, id: ConnectionId, host: &mut dyn Host) {
        if self.has(id) {
            self.end(id, host);
            host.close(id);
        }
    }

    pub fn close_all(&mut self, host: &mut dyn Host) {
        while let Some(&id) = self.connections.keys().next() {
            self.close(id, host);
        }
        assert_eq!(self.large_bytes, 0, "only connections hold frames");
        assert!(self.half_closed.is_empty() && self.incomplete.is_empty(), "only connections have timeouts");
    }

    /// Forgets a connection, and sends its last bytes.
    fn end(&mut self, id: ConnectionId, host: &mut dyn Host) {
        let connection = self.connections.remove(&id).expect("the connection is open");
        debug!(connection = %id, has_unanswered = connection.has_unanswered(), "a connection to a broker is closed");
        self.half_closed.remove(&id);
        self.incomplete.remove(&id);
        self.large_bytes -= connection.large_bytes();
        if let Some(bytes) = connection.close() {
            host.send(id, vec![bytes]);
        }
    }
}

/// Gives a connection `bytes`, and adds what follows from them to `messages`.
fn read(
    id: ConnectionId,
    connection: &mut Connection,
    bytes: &[u8],
    host: &dyn Host,
    messages: &mut VecDeque<Message>,
) -> Result<(), String> {
    if let Some(user) = connection.receive(bytes)? {
        messages.push_back(Message::Certified { connection: id, user });
    }
    // A run in virtual time ends as soon as its test has exited, so a frame that waited here would never arrive.
    let takes_all = host.clock() == Clock::Virtual;
    while (takes_all || takes_frames(id, connection, host))
        && let Some(frame) = connection.take_frame()?
    {
        trace!(connection = %id, bytes = frame.len(), "a request has arrived");
        messages.push_back(Message::Frame { connection: id, frame });
    }
    Ok(())
}
