//! A partition leader can know a producer's epoch, but not its last sequence number. Up to Kafka 2.3, the leader drops
//! a producer's state when the producer's records are deleted. A later transaction marker recreates that state, but has
//! no sequence number.

use crate::era::Release;
use crate::error::ErrorCode;

rule! {
    /// Which error a partition leader returns for a non-zero sequence number if it knows the producer only from a
    /// transaction marker.
    MarkerOnly("marker-only", Transactions) {
        /// If the leader has seen only a transaction marker from a producer, a non-zero sequence number gets
        /// OUT_OF_ORDER_SEQUENCE_NUMBER.
        Gap("gap", "KIP-98", [
            (Release::FIRST, Release::new(2, 0, 1)),
            (Release::new(2, 5, 0), Release::NEXT),
        ]),
        /// If the leader has seen only a transaction marker from a producer, it returns UNKNOWN_PRODUCER_ID. The
        /// producer then restarts at sequence number 0.
        Unknown("unknown", "KAFKA-7298", [(Release::new(2, 0, 1), Release::new(2, 5, 0))]),
    }
}

impl MarkerOnly {
    /// Returns the error for a non-zero sequence number from a producer that the partition leader knows only from a
    /// transaction marker.
    pub fn error(self) -> ErrorCode {
        match self {
            MarkerOnly::Gap => ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER,
            MarkerOnly::Unknown => ErrorCode::UNKNOWN_PRODUCER_ID,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_error_is_unknown_producer_id_from_2_0_1_to_2_4() {
        assert_eq!(MarkerOnly::of(Release::new(2, 0, 0)).error(), ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER);
        assert_eq!(MarkerOnly::of(Release::new(2, 0, 1)).error(), ErrorCode::UNKNOWN_PRODUCER_ID);
        assert_eq!(MarkerOnly::of(Release::new(2, 4, 1)).error(), ErrorCode::UNKNOWN_PRODUCER_ID);
        assert_eq!(MarkerOnly::of(Release::new(2, 5, 0)).error(), ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER);
    }
}
