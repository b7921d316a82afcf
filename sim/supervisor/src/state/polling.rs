//! Slows down a thread that polls without waiting. Its calls take so little virtual time that the clock would almost
//! stop, so the thread is kept from running between them, for longer the longer it has polled.

use crate::Time;

/// The calls in a row that may find nothing to do without a pause.
const FREE_CALLS: u64 = 50;

/// A pause is this part of the time for which the thread has polled, so that a short poll ends nearly on time.
const PAUSE_DIVISOR: Time = 16;

const LONGEST_PAUSE: Time = 25_000;

/// The time that hundreds of reads of the clock count as, or of calls on files.
const LONG_LOOP: Time = 1000;

#[derive(Default)]
pub struct Polling {
    /// The calls since the thread has last done something or waited that have found nothing to do.
    calls: u64,
    /// For how long it has polled lately. A thread that does something only now and then is still polling.
    polled: Time,
}

impl Polling {
    /// Returns whether the thread would soon be slowed down.
    pub fn is_suspected(&self) -> bool {
        self.calls >= FREE_CALLS / 2
    }

    /// Notes a call that has found nothing to do. Returns for how long the thread must pause.
    pub fn on_idle_call(&mut self) -> Time {
        self.calls += 1;
        if self.calls < FREE_CALLS {
            return 0;
        }
        self.pause()
    }

    /// Notes that the thread has read the clock or used files hundreds of times without any other call. Returns for how
    /// long it must pause.
    pub fn on_long_loop(&mut self) -> Time {
        self.calls = self.calls.max(FREE_CALLS);
        self.polled += LONG_LOOP;
        self.pause()
    }

    fn pause(&mut self) -> Time {
        let pause = (1 + self.polled / PAUSE_DIVISOR).min(LONGEST_PAUSE);
        self.polled = (self.polled + pause).min(4 * PAUSE_DIVISOR * LONGEST_PAUSE);
        pause
    }

    /// Notes that the thread has done something. If that happens often, its pauses become short.
    pub fn on_progress(&mut self) {
        self.calls = 0;
        self.polled -= self.polled.div_ceil(4);
    }

    /// Notes that the thread has waited for this time. One that polls for more than a third of its time
    /// is still slowed down.
    pub fn on_wait(&mut self, span: Time) {
        self.calls = 0;
        self.polled = self.polled.saturating_sub(span / 2);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the number of calls with which a thread polls for this time.
    fn calls_for(polling: &mut Polling, span: Time) -> u64 {
        let mut calls = 0;
        let mut passed = 0;
        while passed < span {
            passed += 1 + polling.on_idle_call();
            calls += 1;
        }
        calls
    }

    #[test]
    fn a_thread_that_rarely_does_something_needs_few_calls() {
        let mut polling = Polling::default();
        assert!(calls_for(&mut polling, 1_000_000) < 300);
        polling.on_progress();
        assert!(calls_for(&mut polling, 1_000_000) < 100);
    }

    #[test]
    fn a_thread_that_becomes_busy_is_soon_fast_again() {
        let mut polling = Polling::default();
        calls_for(&mut polling, 60_000_000);
        for _ in 0..50 {
            calls_for(&mut polling, 100);
            polling.on_progress();
        }
        assert!((0..FREE_CALLS).all(|_| polling.on_idle_call() < 100));
    }
}
