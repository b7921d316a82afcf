//! When the operating system writes back by itself what a process has written and not flushed.
//!
//! As Linux does: every 5 s (`vm.dirty_writeback_centisecs`) somebody looks, and what has been dirty for 30 s
//! (`vm.dirty_expire_centisecs`) is written back, a file as a whole, with what came to it later. So no power failure takes more
//! than the last 35 s, and of a log that is written to all the time it takes between nothing and 35 s.
//!
//! Nothing happens at these moments. A file remembers since when it is dirty; whoever is about to change it, or pulls the
//! plug, asks whether it has been written back meanwhile ([`WriteBack::is_over`]). What was changed after that moment does not
//! exist then: it would have asked before.
//!
//! Left out: memory pressure (`vm.dirty_ratio`), disks that fail meanwhile, and the journal's own interval, which is shorter on ext4: names and lengths are
//! taken to be as late as bytes.

pub use crate::world::spec::EXPIRES_AFTER;

use kafka::time::{Micros, Time};

/// How often somebody looks.
pub const LOOKS_EVERY: Micros = Micros::from_millis(5_000);

/// A machine's clock, and what its operating system does by it.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct WriteBack {
    /// Now.
    pub now: Time,
    /// How long something is dirty before it is written back; `None` is for ever.
    pub after: Option<Micros>,
    /// One of the moments at which somebody looks.
    pub a_look: Time,
}

impl WriteBack {
    /// Whether what is dirty since then has been written back.
    #[inline]
    pub fn is_over(&self, since: Time) -> bool {
        // The first look at which it is old enough.
        let written = |old: Time| (old - Micros(1)).next_in_step(self.a_look, LOOKS_EVERY);
        let old = self.after.map(|after| since + after);
        old.is_some_and(|old| old <= self.now && written(old) <= self.now)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_is_written_back_at_the_first_look_at_which_it_is_old_enough() {
        let second = |seconds: u64| Time(seconds * 1_000_000);
        let first = |since: Time, a_look: Time| {
            let is_over = |now: &u64| {
                WriteBack { now: second(*now), after: Some(EXPIRES_AFTER), a_look }.is_over(since)
            };
            (0..100).find(is_over)
        };
        assert_eq!(first(second(0), Time::ZERO), Some(30));
        assert_eq!(first(Time(1), Time::ZERO), Some(35));
        assert_eq!(first(second(5), Time::ZERO), Some(35));
        assert_eq!(first(second(7), Time::ZERO), Some(40));
        assert_eq!(first(second(7), second(3)), Some(38));
        assert!(!WriteBack { now: second(1_000_000), ..WriteBack::default() }.is_over(Time::ZERO));
    }
}
