//! A limit on the time that the analysis of a failure may use.
//!
//! A run cannot read a clock, so the caller measures the time. Reruns ask it after each event.

use std::fmt;

/// The point at which reruns stop. A limit that has been reached stays reached.
#[derive(Copy, Clone)]
pub struct Limit<'a> {
    has_used: &'a (dyn Fn(u64) -> bool + Sync),
    percent: u64,
}

impl fmt::Debug for Limit<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Limit").field("percent", &self.percent).finish_non_exhaustive()
    }
}

impl<'a> Limit<'a> {
    /// The limit that is never reached.
    pub const NONE: Limit<'static> = Limit { has_used: &|_| false, percent: 100 };

    /// Creates a limit. `has_used` returns whether the given percentage of the allowed time has been used.
    pub fn new(has_used: &'a (dyn Fn(u64) -> bool + Sync)) -> Limit<'a> {
        Limit { has_used, percent: 100 }
    }

    /// Returns the limit that is reached after this percentage of the time.
    pub(super) fn percent(self, percent: u64) -> Limit<'a> {
        Limit { percent: self.percent * percent / 100, ..self }
    }

    /// Returns whether the time is used up.
    pub fn is_reached(self) -> bool {
        (self.has_used)(self.percent)
    }
}
