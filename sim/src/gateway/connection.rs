//! One connection to a broker, without I/O: turns a client's bytes into frames, and responses into bytes.

use super::authentication::Listener;
use crate::host::Date;
use bytes::{Buf, Bytes, BytesMut};
use rustls::ServerConnection;
use std::collections::VecDeque;
use std::io::{Read, Write};
use std::sync::Arc;

/// The unanswered frames at which a connection is no longer read. A broker handles one request of a connection at a
/// time, so more would not be faster.
const MOST_UNANSWERED: usize = 8;

/// The part of a frame that [`Connection::large_bytes`] leaves out, so that large frames cannot block small ones.
const SMALL_FRAME: usize = 16 << 10;

pub(super) struct Connection {
    listener: Arc<Listener>,
    /// The date that the client saw when it connected, by which both sides judge certificates.
    opened: Date,
    tls: Option<Box<ServerConnection>>,
    /// Whether the client has sent a `close_notify` alert.
    has_client_ended_tls: bool,
    is_before_login: bool,
    /// The decrypted bytes that were not taken as a frame yet.
    buffer: BytesMut,
    /// The size of each frame that was taken and not answered, the oldest first.
    unanswered: VecDeque<usize>,
}

impl Connection {
    pub fn new(listener: Arc<Listener>, date: Date) -> Connection {
        let tls = listener.accept_tls(date).map(|mut tls| {
            tls.set_buffer_limit(None);
            Box::new(tls)
        });
        Connection {
            is_before_login: listener.protocol.has_sasl,
            listener,
            opened: date,
            tls,
            has_client_ended_tls: false,
            buffer: BytesMut::new(),
            unanswered: VecDeque::new(),
        }
    }

    /// Lifts the limits of a client that has not logged in: one small frame at a time.
    pub fn set_logged_in(&mut self) {
        self.is_before_login = false;
    }

    /// Returns whether the broker has use for more frames.
    pub fn has_room(&self) -> bool {
        !self.awaits_login_response() && self.unanswered.len() < MOST_UNANSWERED
    }

    /// Before the login, the response to one frame decides how large the next one may be.
    fn awaits_login_response(&self) -> bool {
        self.is_before_login && self.has_unanswered()
    }

    pub fn has_client_ended_tls(&self) -> bool {
        self.has_client_ended_tls
    }

    pub fn has_unanswered(&self) -> bool {
        !self.unanswered.is_empty()
    }

    pub fn has_buffered(&self) -> bool {
        !self.buffer.is_empty()
    }

    pub fn is_handshaking(&self) -> bool {
        self.tls.as_ref().is_some_and(|tls| tls.is_handshaking())
    }

    /// Returns the memory that large frames take until they are answered.
    pub fn large_bytes(&self) -> usize {
        let sizes = self.unanswered.iter().copied().chain([self.buffer.len()]);
        sizes.map(|size| size.saturating_sub(SMALL_FRAME)).sum()
    }

    /// Adds bytes of the client. Returns the user in its certificate, if they complete the TLS handshake.
    ///
    /// # Errors
    /// The reason why TLS has failed.
    pub fn receive(&mut self, mut bytes: &[u8]) -> Result<Option<Arc<str>>, String> {
        let Some(tls) = &mut self.tls else {
            self.buffer.extend_from_slice(bytes);
            return Ok(None);
        };
        let was_handshaking = tls.is_handshaking();
        while !bytes.is_empty() {
            let taken = tls.read_tls(&mut bytes).map_err(|error| format!("TLS has failed: {error}"))?;
            if taken == 0 {
                // The client has ended the TLS session.
                break;
            }
            let state =
                tls.process_new_packets().map_err(|error| self.listener.explain(&error, self.opened))?;
            self.has_client_ended_tls = state.peer_has_closed();
            let start = self.buffer.len();
            self.buffer.resize(start + state.plaintext_bytes_to_read(), 0);
            tls.reader().read_exact(&mut self.buffer[start..]).expect("the bytes are ready");
        }
        if was_handshaking && !tls.is_handshaking() { self.listener.certified_user(tls) } else { Ok(None) }
    }

    /// Takes the next frame, if it is complete and need not wait for the login.
    ///
    /// # Errors
    /// The reason why the frame is refused.
    pub fn take_frame(&mut self) -> Result<Option<Bytes>, String> {
        if self.awaits_login_response() {
            return Ok(None);
        }
        let Some((size, rest)) = self.buffer.split_first_chunk() else { return Ok(None) };
        let size = self.listener.frame_size(i32::from_be_bytes(*size), self.is_before_login)?;
        let Some(frame) = rest.get(..size) else { return Ok(None) };
        // A log keeps its records, so a frame must not share its memory with others.
        let frame = Bytes::copy_from_slice(frame);
        self.buffer.advance(size_of::<i32>() + size);
        if self.buffer.len() < size {
            // The buffer would otherwise keep the capacity of the largest frame so far.
            self.buffer = BytesMut::from(&self.buffer[..]);
        }
        self.unanswered.push_back(size);
        Ok(Some(frame))
    }

    /// Answers the oldest frame, and returns the bytes for the client. The response to `acks=0` has no pieces.
    pub fn respond(&mut self, pieces: Vec<Bytes>) -> Vec<Bytes> {
        self.unanswered.pop_front().expect("a response belongs to a frame");
        let Some(tls) = &mut self.tls else { return pieces };
        tls.writer().write_all(&pieces.concat()).expect("the buffer has no limit");
        Vec::from_iter(self.take_tls_output())
    }

    /// Returns the bytes that TLS has for the client, such as those of its handshake.
    pub fn take_tls_output(&mut self) -> Option<Bytes> {
        let tls = self.tls.as_mut().filter(|tls| tls.wants_write())?;
        let mut encrypted = Vec::new();
        while tls.wants_write() {
            tls.write_tls(&mut encrypted).expect("writing to memory succeeds");
        }
        Some(encrypted.into())
    }

    /// Ends the connection, and returns the last bytes for the client.
    pub fn close(mut self) -> Option<Bytes> {
        self.tls.as_mut()?.send_close_notify();
        self.take_tls_output()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::gateway::authentication::Protocol;
    use kafka::config::BrokerConfig;
    use kafka::era::Era;
    use kafka::ids::BrokerId;

    fn connection(protocol: Protocol) -> Connection {
        let config = BrokerConfig::new(&Era::parse("4.4").unwrap(), BrokerId(0), &[]).unwrap();
        Connection::new(Arc::new(Listener::new(protocol, config.security, None).unwrap()), Date::DEFAULT)
    }

    fn frames(connection: &mut Connection) -> Vec<Bytes> {
        std::iter::from_fn(|| connection.take_frame().unwrap()).collect()
    }

    #[test]
    fn frames_do_not_depend_on_how_their_bytes_arrive() {
        let bytes = b"\0\0\0\x03abc\0\0\0\0\0\0\0\x02de";
        for size in 1..=bytes.len() {
            let mut connection = connection(Protocol::default());
            let mut taken = Vec::new();
            for part in bytes.chunks(size) {
                connection.receive(part).unwrap();
                taken.extend(frames(&mut connection));
            }
            assert_eq!(taken, ["abc", "", "de"], "{size} bytes at a time");
        }
    }

    #[test]
    fn frames_wait_for_the_login_and_responses_make_room() {
        let mut connection = connection(Protocol { has_sasl: true, has_tls: false });
        connection.receive(&b"\0\0\0\x01a".repeat(1 + MOST_UNANSWERED)).unwrap();
        assert_eq!(frames(&mut connection).len(), 1);
        connection.set_logged_in();
        connection.respond(Vec::new());
        assert_eq!(frames(&mut connection).len(), MOST_UNANSWERED);
        assert!(!connection.has_room());
        connection.respond(Vec::new());
        assert!(connection.has_room());
    }

    #[test]
    fn a_frame_takes_memory_as_it_arrives_and_until_it_is_answered() {
        let mut connection = connection(Protocol::default());
        connection.receive(&(3 * SMALL_FRAME as i32).to_be_bytes()).unwrap();
        assert_eq!(connection.large_bytes(), 0);
        connection.receive(&[0; 3 * SMALL_FRAME]).unwrap();
        assert_eq!(frames(&mut connection).len(), 1);
        assert_eq!(connection.large_bytes(), 2 * SMALL_FRAME);
        connection.respond(Vec::new());
        assert_eq!(connection.large_bytes(), 0);
        connection.receive(&(-1_i32).to_be_bytes()).unwrap();
        assert!(connection.take_frame().unwrap_err().contains("the size -1"));
    }
}
