//! The order of partitions in a fetch session keeps size-limited responses fair.
//!
//! A size-limited response has records only from the first partitions that have new records. A partition that got
//! records therefore moves to the end of the order. Up to 2.8 a partition that got only a new high watermark also moves
//! to the end. If responses are full, that partition waits another round for its records (KAFKA-12330).

use crate::era::Release;

rule! {
    /// Which partitions a leader moves to the end of a fetch session after a response.
    SessionOrder("session-order", Answering) {
        /// The leader moves a partition to the end of the fetch session's partition order whenever the partition
        /// appears in a response.
        Told("told", "KIP-227", [(Release::FIRST, Release::new(3, 0, 0))]),
        /// The leader moves a partition to the end of the fetch session's partition order only if the response has
        /// records for that partition.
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
