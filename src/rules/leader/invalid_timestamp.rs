//! A Produce response has the log start offset only for errors that the broker does not expect. A producer uses that
//! offset to tell whether its records were deleted.

use crate::era::Release;

rule! {
    /// Whether a Produce response with INVALID_TIMESTAMP has the log start offset.
    InvalidTimestamp("invalid-timestamp", Answering) {
        /// The broker expects the error, and omits the offset.
        WithoutLogStart("without-log-start", "before 2.4", [(Release::FIRST, Release::new(2, 4, 0))]),
        /// The response has the offset.
        WithLogStart("with-log-start", "Kafka 2.4", [(Release::new(2, 4, 0), Release::NEXT)]),
    }
}

impl InvalidTimestamp {
    /// Returns whether the response has the log start offset.
    pub fn reports_log_start(self) -> bool {
        self == InvalidTimestamp::WithLogStart
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_2_4() {
        for (release, expected) in [(Release::new(2, 3, 1), false), (Release::new(2, 4, 0), true)] {
            assert_eq!(InvalidTimestamp::of(release).reports_log_start(), expected, "{release}");
        }
    }
}
