//! Models when the operating system writes back data that a process has written but not flushed.
//!
//! As in Linux, a check runs every 5 s (`vm.dirty_writeback_centisecs`). The check writes back each file that has been
//! dirty for 30 s (`vm.dirty_expire_centisecs`). This includes the file's more recent writes. A power failure therefore
//! loses between 0 and 35 s of a log that is written continuously.
//!
//! The periodic checks are not simulated as events. Instead, a file records when it became dirty. Before each change or
//! power failure, [`WriteBack::is_over`] computes whether a check would have written the file back by now. A write-back
//! therefore never includes changes that were made after it.
//!
//! Not modelled:
//!
//! - Memory pressure (`vm.dirty_ratio`).
//! - Disks that fail before the write-back.
//! - The journal's own commit interval, which on ext4 is shorter than the write-back delay. In the simulator, file
//!   names and lengths are written back with the same delay as file data.

use kafka::time::{Micros, Time};

/// The interval at which the operating system checks for data to write back.
pub const LOOKS_EVERY: Micros = Micros::from_millis(5_000);

/// A machine's current time, and the schedule on which its operating system writes unflushed data to disk.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct WriteBack {
    /// The current virtual time.
    pub now: Time,
    /// How long data stays dirty before it is written back. `None` disables write-back.
    pub after: Option<Micros>,
    /// The time of any one of the operating system's periodic checks for dirty data. All other checks happen at fixed
    /// intervals before and after this time.
    pub a_look: Time,
}

impl WriteBack {
    /// Returns whether data that entered the page cache at the time `since` has been written back to disk by now.
    #[inline]
    pub fn is_over(&self, since: Time) -> bool {
        // The operating system checks the page cache periodically. It writes dirty data to disk at the first check at
        // which the data has been dirty for the configured delay (`after`).
        let written = |old: Time| (old - Micros(1)).next_in_step(self.a_look, LOOKS_EVERY);
        let old = self.after.map(|after| since + after);
        old.is_some_and(|old| old <= self.now && written(old) <= self.now)
    }

    /// Returns the time at which the operating system writes back data that entered the page cache at the time `since`.
    /// Returns `None` if write-back is disabled.
    pub(super) fn time_for(&self, since: Time) -> Option<Time> {
        self.after.map(|after| (since + after - Micros(1)).next_in_step(self.a_look, LOOKS_EVERY))
    }
}
