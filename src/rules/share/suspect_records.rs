//! A record that makes its consumer fail takes the other records of the same fetch with it, and raises their delivery
//! counts too.

use crate::era::Release;

rule! {
    /// How a leader delivers records that have had at least half of their delivery attempts.
    SuspectRecords("suspect-records", ShareGroups) {
        /// They are delivered like any others, so they can all reach the limit because of one.
        Together("together", "KIP-932", [(Release::FIRST, Release::new(4, 2, 0))]),
        /// Each attempt delivers half as many as the one before, and the last attempt delivers one record.
        InHalves("in-halves", "KAFKA-17541", [(Release::new(4, 2, 0), Release::NEXT)]),
    }
}

impl SuspectRecords {
    /// Returns whether such records are delivered in smaller portions.
    pub(crate) fn are_throttled(self) -> bool {
        self == SuspectRecords::InHalves
    }
}
