//! The `send()` of a transactional producer throws IllegalStateException if no transaction is in progress, for example
//! after `commitTransaction()` has timed out. Releases differ in whether it has buffered the record by then.

use crate::era::Release;

rule! {
    /// What happens to a record whose `send()` throws because no transaction is in progress.
    ThrownSend("thrown-send", Producing) {
        /// The producer checks its state first, so the record is never written.
        Dropped("dropped", "KIP-98", [(Release::FIRST, Release::new(3, 1, 1))]),
        /// The record stays in the buffer. It is written once its partition belongs to a transaction, which can be the
        /// one that is being committed, or a later one.
        Buffered("buffered", "KAFKA-13412", [(Release::new(3, 1, 1), Release::NEXT)]),
    }
}

impl ThrownSend {
    /// Returns whether the record is in the producer's buffer when `send()` throws.
    pub(crate) fn is_buffered(self) -> bool {
        self == ThrownSend::Buffered
    }
}
