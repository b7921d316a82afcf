//! Refuses `io_uring_setup`, and notices when that does not matter. libuv and other libraries only ask for a ring, and
//! silently wait with `epoll` or `poll` instead.

use super::outcome::{Outcome, error};
use crate::Supervisor;
use crate::state::caveat::Caveat;
use crate::state::{ProcessId, Thread};
use nix::errno::Errno;
use std::collections::BTreeSet;

/// The processes that were refused a ring.
#[derive(Default)]
pub struct Rings {
    /// Those that have not yet shown that they can do without.
    needing: BTreeSet<ProcessId>,
    /// The others.
    coping: BTreeSet<ProcessId>,
}

fn refusal() -> Caveat {
    Caveat::Refused { call: "`io_uring_setup`".to_owned(), error: "ENOSYS".to_owned() }
}

impl Supervisor {
    pub(super) fn refuse_ring(&mut self, thread: &Thread) -> Outcome {
        // A library may ask again for each of its event loops.
        if !self.rings.coping.contains(&thread.process) {
            self.rings.needing.insert(thread.process);
            self.caveats.insert(refusal());
        }
        Outcome::Free(error(Errno::ENOSYS))
    }

    /// Notes that a process waits for descriptors in another way, or has ended with success.
    pub(crate) fn on_coping_without_ring(&mut self, process: ProcessId) {
        if !self.rings.needing.remove(&process) {
            return;
        }
        self.rings.coping.insert(process);
        if self.rings.needing.is_empty() {
            self.caveats.remove(&refusal());
        }
    }
}
