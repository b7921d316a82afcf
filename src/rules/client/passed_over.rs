//! Transaction markers and aborted records advance a consumer's position without giving the application any records. An
//! application that waits for a position sees the change only when `poll` returns.

use crate::era::Release;

rule! {
    /// What a consumer's `poll` does when it has only skipped aborted records and transaction markers.
    PassedOver("passed-over", Clients) {
        /// After skipping only aborted records and markers, the consumer keeps waiting for records until the poll
        /// timeout.
        WaitsOn("waits-on", "KIP-98", [(Release::FIRST, Release::new(3, 2, 0))]),
        /// After skipping only aborted records and markers, `poll` returns an empty result at once, so the application
        /// can check its position.
        Returns("returns", "KAFKA-12980", [(Release::new(3, 2, 0), Release::NEXT)]),
    }
}

impl PassedOver {
    /// Returns whether `poll` returns early when the position has advanced without any records.
    pub fn returns(self) -> bool {
        self == PassedOver::Returns
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn poll_returns_after_skipped_records_from_3_2() {
        assert!(!PassedOver::of(Release::new(3, 1, 2)).returns());
        assert!(PassedOver::of(Release::new(3, 2, 0)).returns());
    }
}
