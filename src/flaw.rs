//! Collects the places at which nodes perform a known flaw of Kafka, until the driver takes them.
//!
//! The simulator names a flaw as the cause of a violation only if such a mark concerns the same things as the
//! violation. As with the safety checks, the marks belong to the thread. No node reads them, so they have no effect on
//! a run.

use crate::subject::Subject;
use std::cell::RefCell;

thread_local! {
    static MARKED: RefCell<Vec<(&'static str, Subject)>> = const { RefCell::new(Vec::new()) };
}

/// Marks that the node performs the known flaw with this name in its current step. `subject` is what the flaw affects.
#[cold]
pub(crate) fn mark(flaw: &'static str, subject: Subject) {
    MARKED.with_borrow_mut(|marked| marked.push((flaw, subject)));
}

/// Returns the name and the subject of each flaw that was marked on this thread since the previous call, if there are
/// any.
#[inline]
pub fn take_marked() -> Option<Vec<(&'static str, Subject)>> {
    MARKED.with_borrow_mut(|marked| (!marked.is_empty()).then(|| std::mem::take(marked)))
}
