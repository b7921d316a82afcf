//! The records of a batch should have consecutive offsets. A client that numbers them differently works with some
//! releases only.

use crate::era::Release;
use crate::error::ErrorCode;

rule! {
    /// What a leader does with a compressed batch whose records lack consecutive offsets.
    OffsetGaps("offset-gaps", RealClients) {
        /// The leader renumbers the records.
        Renumbered("renumbered", "before 2.4", [(Release::FIRST, Release::new(2, 4, 0))]),
        /// The leader rejects the batch with INVALID_RECORD.
        Rejected("rejected", "Kafka 2.4", [(Release::new(2, 4, 0), Release::new(2, 5, 1))]),
        /// The leader renumbers the records if it changes their codec. Otherwise it has skipped their keys and values,
        /// and fails with UNKNOWN_SERVER_ERROR.
        Fails("fails", "Kafka 2.5.1", [(Release::new(2, 5, 1), Release::NEXT)]),
    }
}

impl OffsetGaps {
    /// Returns the error for such a batch, if it is not appended. `keeps_codec` is whether the topic stores the batch
    /// with the client's compression.
    pub fn error(self, keeps_codec: bool) -> Option<ErrorCode> {
        match self {
            OffsetGaps::Renumbered => None,
            OffsetGaps::Rejected => Some(ErrorCode::INVALID_RECORD),
            OffsetGaps::Fails => keeps_codec.then_some(ErrorCode::UNKNOWN_SERVER_ERROR),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_error_depends_on_the_release_and_the_codec() {
        for (release, expected) in [
            (Release::new(2, 3, 1), [None, None]),
            (Release::new(2, 4, 0), [Some(ErrorCode::INVALID_RECORD); 2]),
            (Release::new(2, 5, 0), [Some(ErrorCode::INVALID_RECORD); 2]),
            (Release::new(2, 5, 1), [Some(ErrorCode::UNKNOWN_SERVER_ERROR), None]),
        ] {
            let rule = OffsetGaps::of(release);
            assert_eq!([true, false].map(|keeps_codec| rule.error(keeps_codec)), expected, "{release}");
        }
    }
}
