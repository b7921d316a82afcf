//! Waits for the stops of traced threads, and keeps those that are reported out of turn.

use crate::Exit;
use crate::linux::tracee::{Stop, Tracee};
use crate::linux::watchdog::Watchdog;
use nix::errno::Errno;

/// Waits for the stops of the calling thread's tracees.
pub struct Waiter {
    /// The stops that were reported while another thread was awaited.
    early: Vec<(Tracee, Stop)>,
    pub watchdog: Watchdog,
}

impl Waiter {
    pub fn new() -> std::io::Result<Waiter> {
        Ok(Waiter { early: Vec::new(), watchdog: Watchdog::start()? })
    }

    /// Returns the next stop of the thread `id`, or of any if it is -1. Returns `None` if there is none to wait for.
    fn next(id: i32, flags: i32) -> Option<(Tracee, Stop)> {
        loop {
            let mut status = 0;
            // SAFETY: the call writes only to `status`.
            match unsafe { libc::waitpid(id, &raw mut status, flags | libc::__WALL | libc::__WNOTHREAD) } {
                -1 if Errno::last() == Errno::EINTR => {}
                ..=0 => return None,
                id => return Some((Tracee(id), Stop::of(status))),
            }
        }
    }

    fn take_early(&mut self, is_wanted: impl Fn(Tracee, Stop) -> bool) -> Option<Stop> {
        let position = self.early.iter().position(|(tracee, stop)| is_wanted(*tracee, *stop))?;
        Some(self.early.remove(position).1)
    }

    /// Waits until `tracee` stops or ends. `leader` is the first thread of its process, if the kernel may report the
    /// stop only after other threads of the process have ended: after `execve`, or at the end of the leader itself.
    pub fn wait(&mut self, tracee: Tracee, leader: Option<Tracee>) -> Stop {
        let is_wanted = |other, stop| other == tracee || Some(other) == leader && stop == Stop::Executed;
        if let Some(stop) = self.take_early(is_wanted) {
            return stop;
        }
        loop {
            match Waiter::next(if leader.is_some() { -1 } else { tracee.0 }, 0) {
                Some((other, stop)) if is_wanted(other, stop) => return stop,
                Some(other) => self.early.push(other),
                None => return Stop::Ended(Exit::Signal(libc::SIGKILL)),
            }
        }
    }

    /// Returns the stop of `tracee`, if it has stopped.
    pub fn poll(&mut self, tracee: Tracee) -> Option<Stop> {
        self.take_early(|other, _| other == tracee).or_else(|| Some(Waiter::next(tracee.0, libc::WNOHANG)?.1))
    }

    /// Waits until a thread that is dying has ended. Returns `None` if that was reported before.
    pub fn reap(&mut self, tracee: Tracee) -> Option<Exit> {
        loop {
            let stop = match self.take_early(|other, _| other == tracee) {
                Some(stop) => stop,
                None => Waiter::next(tracee.0, 0)?.1,
            };
            if let Stop::Ended(exit) = stop {
                return Some(exit);
            }
        }
    }

    /// Returns whether the end of a thread has been reported, so that its id may belong to another by now.
    pub fn has_ended(&self, tracee: Tracee) -> bool {
        self.early.iter().any(|(other, stop)| *other == tracee && matches!(stop, Stop::Ended(_)))
    }

    /// Forgets the stops of a thread whose id now belongs to another.
    pub fn forget(&mut self, tracee: Tracee) {
        self.early.retain(|(other, _)| *other != tracee);
    }

    /// Keeps a stop for a later wait.
    pub fn put_back(&mut self, tracee: Tracee, stop: Stop) {
        self.early.push((tracee, stop));
    }
}
