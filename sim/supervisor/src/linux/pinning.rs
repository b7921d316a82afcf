//! Keeps a supervisor and its programs on one processor. They take turns, and waking a thread on another processor
//! takes several times as long as a switch on the same one.

use nix::sched::{CpuSet, sched_getaffinity, sched_setaffinity};
use nix::unistd::Pid;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};

const THIS_THREAD: Pid = Pid::from_raw(0);

/// The most supervisors that are tied to one processor.
const MOST_PLACES: usize = 64;

/// The calling thread's place on a processor, and the processors that it was allowed before. `None` if it has none.
pub struct Pin(Option<(UnixDatagram, CpuSet)>);

impl Pin {
    /// Ties the calling thread to a processor with the fewest supervisors, of any process. A place is held by a socket
    /// with its name, so it is free again however its process ends.
    pub fn new() -> Pin {
        Pin(take_place())
    }
}

fn take_place() -> Option<(UnixDatagram, CpuSet)> {
    let allowed = sched_getaffinity(THIS_THREAD).ok()?;
    for place in 0..MOST_PLACES {
        for cpu in (0..CpuSet::count()).filter(|cpu| allowed.is_set(*cpu).unwrap_or(false)) {
            let name = SocketAddr::from_abstract_name(format!("supervisor-place-{cpu}-{place}")).ok()?;
            let Ok(socket) = UnixDatagram::bind_addr(&name) else { continue };
            let mut only = CpuSet::new();
            only.set(cpu).ok()?;
            sched_setaffinity(THIS_THREAD, &only).ok()?;
            return Some((socket, allowed));
        }
    }
    None
}

impl Drop for Pin {
    fn drop(&mut self) {
        if let Some((_, allowed)) = &self.0 {
            sched_setaffinity(THIS_THREAD, allowed).ok();
        }
    }
}
