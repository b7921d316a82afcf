//! A leader that has dropped a producer's state cannot check that producer's next sequence number.

use crate::era::Release;

rule! {
    /// How long a leader keeps the state of an idempotent producer whose records were deleted.
    ProducerMemory("producer-memory", Producing) {
        /// The leader drops the producer's state when the producer's last record is deleted.
        WithItsRecords("with-its-records", "KIP-98", [(Release::FIRST, Release::new(2, 4, 0))]),
        /// The leader keeps the producer's state until the producer has been idle for `transactional.id.expiration.ms`.
        ByTime("by-time", "KAFKA-7190", [(Release::new(2, 4, 0), Release::NEXT)]),
    }
}

impl ProducerMemory {
    /// Returns whether a producer's state is dropped when its last record is deleted.
    pub fn ends_with_the_records(self) -> bool {
        self == ProducerMemory::WithItsRecords
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn producer_state_outlives_its_records_from_2_4() {
        assert!(ProducerMemory::of(Release::new(2, 3, 1)).ends_with_the_records());
        assert!(!ProducerMemory::of(Release::new(2, 4, 0)).ends_with_the_records());
    }
}
