//! A new leader's high watermark can be below the previous leader's, so clients can see the end offset go backwards.

use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::Offset;

rule! {
    /// How a new leader responds to a client's ListOffsets request for the latest offset.
    EndOffset("end-offset", Answering) {
        /// A new leader returns its high watermark as the latest offset, although it may be lower than the previous
        /// leader's.
        HighWatermark("high-watermark", "before KIP-207", [(Release::FIRST, Release::new(2, 2, 0))]),
        /// The leader returns OFFSET_NOT_AVAILABLE until its high watermark has reached the start of its epoch.
        WaitsForEpochStart("waits-for-epoch-start", "KIP-207", [(Release::new(2, 2, 0), Release::NEXT)]),
    }
}

/// The first version of ListOffsets with OFFSET_NOT_AVAILABLE. Older versions get LEADER_NOT_AVAILABLE instead.
const KNOWS_OFFSET_NOT_AVAILABLE: i16 = 5;

impl EndOffset {
    /// Checks whether the leader may return its high watermark as the latest offset to this `version` of ListOffsets.
    ///
    /// # Errors
    /// OFFSET_NOT_AVAILABLE, or LEADER_NOT_AVAILABLE for old clients, while the high watermark is below `epoch_start`.
    pub fn known(self, high_watermark: Offset, epoch_start: Offset, version: i16) -> Result<(), ErrorCode> {
        match self {
            EndOffset::HighWatermark => Ok(()),
            EndOffset::WaitsForEpochStart if high_watermark >= epoch_start => Ok(()),
            EndOffset::WaitsForEpochStart if version >= KNOWS_OFFSET_NOT_AVAILABLE => {
                Err(ErrorCode::OFFSET_NOT_AVAILABLE)
            }
            EndOffset::WaitsForEpochStart => Err(ErrorCode::LEADER_NOT_AVAILABLE),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_high_watermark_below_the_epoch_start_is_not_the_end() {
        for (situation, high_watermark, version, expected) in [
            ("caught up", 5, 5, Ok(())),
            ("behind", 3, 5, Err(ErrorCode::OFFSET_NOT_AVAILABLE)),
            ("behind, an old client asks", 3, 4, Err(ErrorCode::LEADER_NOT_AVAILABLE)),
        ] {
            let of = |rule: EndOffset| rule.known(Offset(high_watermark), Offset(5), version);
            assert_eq!(of(EndOffset::HighWatermark), Ok(()), "{situation}");
            assert_eq!(of(EndOffset::WaitsForEpochStart), expected, "{situation}");
        }
    }
}
