//! Collects the safety checks that decide on the current thread, until the driver takes them.
//!
//! Most checks are in functions that have no `Env`, so the set belongs to the thread. No node reads it, and it
//! therefore has no effect on a run.

use super::{Area, SafetyCheck};
use std::cell::Cell;

/// A set of safety checks.
#[derive(Copy, Clone, Default, PartialEq, Eq, Debug)]
pub struct CheckSet([u64; Area::ALL.len()]);

thread_local! {
    static DECIDED: Cell<Option<CheckSet>> = const { Cell::new(None) };
}

/// Notices that a check has decided. Returns whether it takes effect, which it always does outside `tools/mutants`.
pub(super) fn on_decision(check: SafetyCheck) -> bool {
    let mut decided = DECIDED.get().unwrap_or_default();
    decided.0[check.area as usize] |= 1 << check.index;
    DECIDED.set(Some(decided));
    true
}

/// Returns the checks that have decided on this thread since the previous call, if there are any.
#[inline]
pub fn take_decided() -> Option<CheckSet> {
    DECIDED.take()
}

impl CheckSet {
    /// Adds the checks of `other`. Returns whether the set lacked any of them.
    #[inline]
    pub fn add(&mut self, other: &CheckSet) -> bool {
        let before = *self;
        for (own, other) in self.0.iter_mut().zip(other.0) {
            *own |= other;
        }
        *self != before
    }

    /// Returns whether the set has a check.
    pub fn contains(&self, check: SafetyCheck) -> bool {
        self.0[check.area as usize] & (1 << check.index) != 0
    }

    /// Returns the checks of the set, by area.
    pub fn iter(&self) -> impl Iterator<Item = SafetyCheck> {
        Area::ALL.into_iter().zip(self.0).flat_map(|(area, mut bits)| {
            std::iter::from_fn(move || {
                let index = (bits != 0).then(|| bits.trailing_zeros() as u8)?;
                bits &= bits - 1;
                Some(SafetyCheck { area, index })
            })
        })
    }
}
