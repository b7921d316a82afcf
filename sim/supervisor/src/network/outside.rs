//! The connections to servers outside the run. Those answer in real time, so the clock must wait for them.

use crate::Time;
use crate::state::descriptors::{Descriptor, poll};
use std::rc::{Rc, Weak};
use std::time::{Duration, Instant};

/// The longest real time for which the clock waits for a server outside.
const PATIENCE: Duration = Duration::from_secs(30);

/// A request to a server outside whose answer has not arrived.
struct Request {
    socket: Weak<Descriptor>,
    events: i16,
    until: Instant,
}

#[derive(Default)]
pub struct Outside {
    /// The sockets that are connecting to a server outside.
    pub connecting: Vec<Weak<Descriptor>>,
    requests: Vec<Request>,
}

impl Outside {
    /// Notes that a program expects `events` on a socket to a server outside.
    pub fn expect(&mut self, socket: &Rc<Descriptor>, events: i16) {
        self.requests.retain(|request| request.socket.as_ptr() != Rc::as_ptr(socket));
        self.requests.push(Request {
            socket: Rc::downgrade(socket),
            events,
            until: Instant::now() + PATIENCE,
        });
    }

    /// Forgets the requests that are answered or overdue.
    pub fn forget_answered(&mut self) {
        self.requests.retain(|request| {
            let is_open = request.socket.upgrade().is_some_and(|socket| !socket.is_ready(request.events));
            is_open && Instant::now() < request.until
        });
    }

    /// If a server outside owes an answer, waits for it in real time, at most `most`. Returns the time that has passed.
    pub fn await_answer(&mut self, most: Time) -> Option<Time> {
        let until = self.requests.iter().map(|request| request.until).min()?;
        let began = Instant::now();
        let sockets =
            self.requests.iter().map(|request| Some(request.socket.upgrade()?.polled(request.events)));
        if let Some(mut polled) = sockets.collect::<Option<Vec<_>>>() {
            poll(&mut polled, most.min(until.saturating_duration_since(began).as_micros() as u64));
        }
        self.forget_answered();
        Some(most.min(began.elapsed().as_micros() as u64))
    }
}
