//! From 2.3, consumers validate their positions with OffsetsForLeaderEpoch (rule `position-validation`). A request to a
//! broker that does not lead the partition causes an extra metadata refresh.

use crate::era::Release;

rule! {
    /// Which partitions a consumer includes in the request to a leader when it validates its positions.
    ValidatedPartitions("validated-partitions", Clients) {
        /// The consumer's OffsetsForLeaderEpoch request includes every partition that needs validation. The leader
        /// rejects those that it does not lead, and the consumer refreshes its metadata.
        All("all", "KIP-320", [(Release::new(2, 3, 0), Release::new(2, 5, 1))]),
        /// The consumer's OffsetsForLeaderEpoch request to a broker includes only the partitions that this broker
        /// leads.
        ItsOwn("its-own", "KAFKA-9583", [
            (Release::FIRST, Release::new(2, 3, 0)),
            (Release::new(2, 5, 1), Release::NEXT),
        ]),
    }
}

impl ValidatedPartitions {
    /// Returns whether the OffsetsForLeaderEpoch request to a broker includes a partition.
    pub fn names(self, is_led_there: bool) -> bool {
        self == ValidatedPartitions::All || is_led_there
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_all_includes_partitions_of_other_leaders() {
        let rules = [ValidatedPartitions::All, ValidatedPartitions::ItsOwn];
        assert_eq!(rules.map(|rule| rule.names(true)), [true, true]);
        assert_eq!(rules.map(|rule| rule.names(false)), [true, false]);
    }
}
