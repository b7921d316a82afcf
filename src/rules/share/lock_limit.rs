//! `group.share.partition.max.record.locks` limits the distance from the start offset to the end of the in-flight
//! records.

use crate::era::Release;

rule! {
    /// How a fetch observes the limit of in-flight records.
    LockLimit("lock-limit", ShareGroups) {
        /// A fetch starts if the limit is not reached or an in-flight record is available. It then acquires as many
        /// records as it asks for.
        BeforeFetch("before-fetch", "before KAFKA-19555", [(Release::FIRST, Release::new(4, 2, 0))]),
        /// A fetch acquires new records only up to the limit, rounded up to a whole record batch.
        WithinFetch("within-fetch", "KAFKA-19555", [(Release::new(4, 2, 0), Release::NEXT)]),
    }
}

impl LockLimit {
    /// Returns whether the limit also applies to the number of records that a fetch acquires.
    pub(crate) fn limits_each_fetch(self) -> bool {
        self == LockLimit::WithinFetch
    }
}
