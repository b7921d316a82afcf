//! The order of partitions in a fetch session keeps size-limited responses fair.
//!
//! Such a response has records from the first partitions that have any, so a partition that got records moves to the
//! end. Up to 2.8 a partition that got only a new high watermark moves too, so when responses are full it waits another
//! round for its records (KAFKA-12330).

use crate::era::Release;

rule! {
    /// Which partitions a leader moves to the end of a fetch session after a response.
    SessionOrder("session-order", Answering) {
        /// The leader moves every partition that appears in the response to the end of the fetch session.
        Told("told", "KIP-227", [(Release::FIRST, Release::new(3, 0, 0))]),
        /// The leader moves only the partitions for which the response has records to the end of the fetch session.
        Given("given", "KAFKA-12330", [(Release::new(3, 0, 0), Release::NEXT)]),
    }
}

impl SessionOrder {
    /// Returns whether a partition that appears in a fetch response moves to the end of the fetch session's partition
    /// order.
    pub fn goes_last(self, has_records: bool) -> bool {
        match self {
            SessionOrder::Told => true,
            SessionOrder::Given => has_records,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn a_partition_without_records_moves_to_the_end_up_to_2_8() {
        for (release, without, with) in [
            (Release::new(1, 1, 0), true, true),
            (Release::new(2, 8, 2), true, true),
            (Release::new(3, 0, 0), false, true),
        ] {
            let rule = SessionOrder::of(release);
            assert_eq!((rule.goes_last(false), rule.goes_last(true)), (without, with), "{release}");
        }
    }
}
