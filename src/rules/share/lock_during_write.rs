//! A record cannot be fetched or acknowledged while its new state is being written. Its lock can expire in that time.

use crate::era::Release;

rule! {
    /// What happens to a record whose lock has expired during a write that then fails.
    LockDuringWrite("lock-during-write", ShareGroups) {
        /// The record is acquired again, and has no lock that could expire.
        StaysAcquired("stays-acquired", "before KAFKA-19476", [(Release::FIRST, Release::new(4, 2, 0))]),
        /// The record is released.
        Released("released", "KAFKA-19476", [(Release::new(4, 2, 0), Release::NEXT)]),
    }
}

impl LockDuringWrite {
    /// Returns whether the record is released.
    pub(crate) fn releases(self) -> bool {
        self == LockDuringWrite::Released
    }
}
