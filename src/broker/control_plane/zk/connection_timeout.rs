//! How long a starting broker waits for its first ZooKeeper session (`zookeeper.connection.timeout.ms`).
//!
//! Kafka connects before it loads its logs. A simulated broker connects afterwards, and its client stands still with
//! the process. So the timeout runs in parts, and a part does not count if a slow load or a pause has outlasted it.

use crate::time::{Micros, Time};
use crate::zookeeper::session::LONGEST_BACK_OFF;

/// The number of parts of the timeout. A broker that reaches ZooKeeper connects within the first.
const PARTS: u64 = 10;

/// A process that handles a timer later than this has stood still.
const LONGEST_DELAY: Micros = Micros::from_millis(100);

/// The timer of a broker that has not had a ZooKeeper session yet.
#[derive(Copy, Clone, Debug)]
pub(super) struct ConnectionTimeout {
    part: Micros,
    parts_left: u64,
    /// The end of the present part, or [`Time::NEVER`] if the timer does not run.
    pub(super) part_ends: Time,
}

impl ConnectionTimeout {
    /// A timer that does not run.
    pub(super) const STOPPED: ConnectionTimeout =
        ConnectionTimeout { part: Micros::ZERO, parts_left: 0, part_ends: Time::NEVER };

    /// Starts the timer.
    pub(super) fn start(timeout: Micros, now: Time) -> ConnectionTimeout {
        let part = Micros((timeout.0 / PARTS).max(1));
        ConnectionTimeout { part, parts_left: PARTS, part_ends: now + part }
    }

    /// Handles the end of a part. Returns whether the whole timeout has passed, and stops the timer then.
    pub(super) fn end_part(&mut self, now: Time) -> bool {
        assert!(self.part_ends <= now, "the part of the connection timeout has not ended");
        if now.since(self.part_ends) > LONGEST_DELAY {
            // The client's attempt may have timed out meanwhile, so it backs off before the next one.
            self.part_ends = now + LONGEST_BACK_OFF + self.part;
        } else {
            self.parts_left -= 1;
            self.part_ends = if self.parts_left == 0 { Time::NEVER } else { now + self.part };
        }
        self.parts_left == 0
    }
}
