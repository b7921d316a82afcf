//! A record that kills its consumer is released by the end of the session, and never acknowledged.

use crate::era::Release;

rule! {
    /// Whether a delivery counts if the share session ends before the record is acknowledged.
    SessionEndCount("session-end-count", ShareGroups) {
        /// The delivery count falls by one. A record that kills its consumer is delivered for ever.
        NotCounted("not-counted", "before KAFKA-19972", [(Release::FIRST, Release::new(4, 2, 0))]),
        /// The delivery counts, and the record is archived at the limit.
        Counted("counted", "KAFKA-19972", [(Release::new(4, 2, 0), Release::NEXT)]),
    }
}

impl SessionEndCount {
    /// Returns whether the end of a session lowers the delivery count.
    pub(crate) fn lowers_count(self) -> bool {
        self == SessionEndCount::NotCounted
    }
}
