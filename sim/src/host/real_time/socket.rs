//! One real connection, which never blocks.

use bytes::{Buf, Bytes};
use mio::net::TcpStream;
use std::collections::VecDeque;
use std::io::{ErrorKind, IoSlice, Read, Write};
use std::time::{Duration, Instant};

/// The most pieces in one write, which is `IOV_MAX` of Linux and macOS.
const MOST_PIECES: usize = 1024;

pub(super) struct Socket {
    stream: TcpStream,
    unsent: VecDeque<Bytes>,
    /// Whether the owner takes bytes.
    pub is_read: bool,
    /// Whether bytes may be waiting. The system reports new bytes only after a read has found none.
    pub may_have_input: bool,
    has_input_ended: bool,
    closing: Option<Closing>,
}

/// The state of a connection that its owner has closed.
struct Closing {
    /// How long the program may read nothing before the unsent bytes are dropped.
    patience: Duration,
    last_progress: Instant,
}

/// The result of a read.
pub(super) enum Incoming {
    Bytes(Bytes),
    Nothing,
    End,
}

impl Socket {
    pub fn new(stream: TcpStream) -> Socket {
        stream.set_nodelay(true).ok();
        Socket {
            stream,
            unsent: VecDeque::new(),
            is_read: true,
            may_have_input: true,
            has_input_ended: false,
            closing: None,
        }
    }

    pub fn wants_read(&self) -> bool {
        self.is_read && self.may_have_input && !self.has_input_ended && !self.is_closing()
    }

    /// Reads at most the size of `buffer`, so that a busy connection does not hold up the others.
    pub fn read(&mut self, buffer: &mut [u8]) -> Incoming {
        assert!(self.wants_read());
        match self.stream.read(buffer) {
            Ok(length @ 1..) => Incoming::Bytes(Bytes::copy_from_slice(&buffer[..length])),
            Err(error) if error.kind() == ErrorKind::Interrupted => Incoming::Nothing,
            Err(error) if error.kind() == ErrorKind::WouldBlock => {
                self.may_have_input = false;
                Incoming::Nothing
            }
            Ok(0) | Err(_) => {
                self.has_input_ended = true;
                Incoming::End
            }
        }
    }

    pub fn has_unsent(&self) -> bool {
        !self.unsent.is_empty()
    }

    pub fn send(&mut self, pieces: Vec<Bytes>) {
        let was_full = self.has_unsent();
        self.unsent.extend(pieces.into_iter().filter(|piece| !piece.is_empty()));
        // A full socket is flushed when the system reports room in it.
        if !was_full {
            self.flush();
        }
    }

    /// Writes as much as the socket takes.
    pub fn flush(&mut self) {
        while self.has_unsent() {
            let slices: Vec<_> =
                self.unsent.iter().take(MOST_PIECES).map(|piece| IoSlice::new(piece)).collect();
            match self.stream.write_vectored(&slices) {
                Ok(length) => self.on_written(length),
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) if error.kind() == ErrorKind::WouldBlock => return,
                // The connection is broken, which the next read reports.
                Err(_) => self.unsent.clear(),
            }
        }
    }

    fn on_written(&mut self, mut length: usize) {
        if let Some(closing) = &mut self.closing {
            closing.last_progress = Instant::now();
        }
        while length > 0 {
            let piece = self.unsent.front_mut().expect("no more is written than was offered");
            let part = length.min(piece.len());
            piece.advance(part);
            length -= part;
            if piece.is_empty() {
                self.unsent.pop_front();
            }
        }
    }

    /// Begins to close the connection. Unsent bytes are dropped if the program reads nothing for `patience`.
    pub fn close(&mut self, patience: Duration) {
        self.closing.get_or_insert(Closing { patience, last_progress: Instant::now() });
    }

    pub fn is_closing(&self) -> bool {
        self.closing.is_some()
    }

    /// Returns whether the socket can be dropped.
    pub fn is_finished(&self) -> bool {
        let Some(closing) = &self.closing else { return false };
        !self.has_unsent() || closing.last_progress.elapsed() >= closing.patience
    }
}
