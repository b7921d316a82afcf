//! A limit on the processor time that the analysis of a failure may use.
//!
//! A run cannot read a clock, so another thread measures the time and publishes it, or the caller says when to stop.
//! Reruns check the limit after each event.

use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering};

/// The point at which reruns stop. A limit that has been reached stays reached.
#[derive(Copy, Clone)]
pub struct Limit<'a> {
    used_millis: &'a AtomicU64,
    most_millis: u64,
    stop: Option<&'a (dyn Fn() -> bool + Sync)>,
}

impl fmt::Debug for Limit<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Limit").field("most_millis", &self.most_millis).finish_non_exhaustive()
    }
}

static NO_TIME_USED: AtomicU64 = AtomicU64::new(0);

impl<'a> Limit<'a> {
    /// The limit that is never reached.
    pub const NONE: Limit<'static> = Limit { used_millis: &NO_TIME_USED, most_millis: u64::MAX, stop: None };

    /// Creates a limit that is reached once the caller has raised `used_millis` to `most_millis`.
    pub fn new(used_millis: &'a AtomicU64, most_millis: u64) -> Limit<'a> {
        Limit { used_millis, most_millis, stop: None }
    }

    /// Creates a limit that is reached once `stop` returns true.
    pub fn until(stop: &'a (dyn Fn() -> bool + Sync)) -> Limit<'a> {
        Limit { stop: Some(stop), ..Limit::NONE }
    }

    /// Returns the limit that is reached after this percentage of the time.
    pub(super) fn percent(self, percent: u64) -> Limit<'a> {
        Limit { most_millis: self.most_millis.saturating_mul(percent) / 100, ..self }
    }

    /// Returns whether the time is used up.
    pub fn is_reached(self) -> bool {
        self.used_millis.load(Ordering::Relaxed) >= self.most_millis || self.stop.is_some_and(|stop| stop())
    }
}
