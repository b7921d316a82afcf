//! The CPU of a client's machine, which runs the application thread and the network thread.

use kafka::time::{Micros, Time};

/// A thread of a client.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Thread {
    /// The thread that generates records and calls `send()`.
    Application,
    /// The thread that writes requests and reads responses: a producer's sender thread, or a consumer's only thread.
    Network,
}

/// The CPU of a client's machine. With one core, two running threads each get half of it.
#[derive(Clone, Debug)]
pub(super) struct Cpu {
    has_one_core: bool,
    /// The time until which the threads have worked.
    pub now: Time,
    /// The work that each thread has left, in half microseconds.
    left: [u64; 2],
    /// The CPU time of all work that each thread has started, in nanoseconds.
    used: [u64; 2],
}

impl Cpu {
    pub fn new(cores: u32, now: Time) -> Cpu {
        Cpu { has_one_core: cores == 1, now, left: [0; 2], used: [0; 2] }
    }

    /// Returns how many half microseconds of work a running thread does in a microsecond.
    fn rate(&self) -> u64 {
        if self.has_one_core && self.left.iter().all(|left| *left > 0) { 1 } else { 2 }
    }

    /// Lets the threads work until `now`.
    pub fn advance(&mut self, now: Time) {
        while self.now < now {
            let until = self.deadline().min(now);
            let done = until.since(self.now).0 * self.rate();
            self.left = self.left.map(|left| left.saturating_sub(done));
            self.now = until;
        }
    }

    /// Gives a thread work. The part below a microsecond is carried over to the thread's next work.
    pub fn start(&mut self, thread: Thread, nanoseconds: u64) {
        let used = &mut self.used[thread as usize];
        self.left[thread as usize] += (*used % 1000 + nanoseconds) / 1000 * 2;
        *used += nanoseconds;
    }

    pub fn is_running(&self, thread: Thread) -> bool {
        self.left[thread as usize] > 0
    }

    /// Returns the next time at which a thread finishes its work.
    pub fn deadline(&self) -> Time {
        let shortest = self.left.iter().filter(|left| **left > 0).min();
        shortest.map_or(Time::NEVER, |left| self.now + Micros(left.div_ceil(self.rate())))
    }

    /// Returns the CPU time that a thread has used.
    pub fn used(&self, thread: Thread) -> Micros {
        Micros(self.used[thread as usize] / 1000)
    }
}
