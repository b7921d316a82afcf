//! About which partitions a consumer asks a leader when it checks its positions.
//!
//! Consumers check their positions from 2.3 on (rule `position-validation`).

use crate::era::Release;

rule! {
    /// About which partitions a consumer asks a leader when it checks its positions.
    ValidatedPartitions("validated-partitions", Clients) {
        /// About all that it has to check. The leader refuses those of other brokers, and the consumer asks for metadata.
        All("all", "KIP-320", [(Release::new(2, 3, 0), Release::new(2, 5, 1))]),
        /// About those that this broker leads.
        ItsOwn("its-own", "KAFKA-9583", [
            (Release::FIRST, Release::new(2, 3, 0)),
            (Release::new(2, 5, 1), Release::NEXT),
        ]),
    }
}

impl ValidatedPartitions {
    /// Whether a request names a partition.
    pub fn names(self, is_led_there: bool) -> bool {
        self == ValidatedPartitions::All || is_led_there
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        let rules = [ValidatedPartitions::All, ValidatedPartitions::ItsOwn];
        assert_eq!(rules.map(|rule| rule.names(true)), [true, true]);
        assert_eq!(rules.map(|rule| rule.names(false)), [true, false]);
    }
}
