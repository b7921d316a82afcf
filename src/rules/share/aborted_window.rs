//! With `share.isolation.level=read_committed`, a leader archives aborted records in memory, without a lock or a write.

use crate::era::Release;

rule! {
    /// When the start offset moves past aborted records.
    AbortedWindow("aborted-window", ShareGroups) {
        /// It moves only after a write. If aborted records fill the in-flight limit, nothing is delivered any more.
        AfterWrite("after-write", "KIP-932", [(Release::FIRST, Release::NEXT)]),
        /// Hypothetical behaviour that no Kafka release has. It moves as soon as the records are archived.
        AtOnce("at-once", "no release", []),
    }
}

impl AbortedWindow {
    /// Returns whether archiving aborted records moves the start offset.
    pub(crate) fn moves_at_once(self) -> bool {
        self == AbortedWindow::AtOnce
    }
}
