//! The lag of a share group needs the number of finished records above the start offset, which is stored with the
//! state.

use crate::era::Release;

rule! {
    /// Whether a share group has a lag after its start offset was altered.
    LagAfterReset("lag-after-reset", ShareGroups) {
        /// The lag is unknown until a leader writes the state.
        Unknown("unknown", "before KAFKA-20034", [(Release::FIRST, Release::new(4, 2, 1))]),
        /// The number of finished records is stored as 0.
        Known("known", "KAFKA-20034", [(Release::new(4, 2, 1), Release::NEXT)]),
    }
}

impl LagAfterReset {
    /// Returns whether an initialized start offset comes with a number of finished records.
    pub(crate) fn is_known(self) -> bool {
        self == LagAfterReset::Known
    }
}
