//! The error that a group coordinator returns for TxnOffsetCommit while it is loading. The error code matters because
//! producers up to 2.0.0 treat COORDINATOR_LOAD_IN_PROGRESS in this response as fatal (see `refused_offsets.rs`).

use crate::era::Release;
use crate::error::ErrorCode;

rule! {
    /// Which error a group coordinator that is still loading its offsets returns for TxnOffsetCommit from a producer
    /// older than 2.1.
    OffsetsWhileLoading("offsets-while-loading", Transactions) {
        /// A loading group coordinator returns COORDINATOR_LOAD_IN_PROGRESS to producers of every version.
        Loading("loading", "KIP-98", [(Release::FIRST, Release::new(2, 6, 0))]),
        /// A loading group coordinator returns COORDINATOR_NOT_AVAILABLE to producers older than 2.1, which then retry.
        NotAvailable("not-available", "KAFKA-9656", [(Release::new(2, 6, 0), Release::NEXT)]),
    }
}

impl OffsetsWhileLoading {
    /// Returns the error that the group coordinator sends for `error` in a TxnOffsetCommit response of the given
    /// version. In versions 0 and 1, it may replace COORDINATOR_LOAD_IN_PROGRESS with COORDINATOR_NOT_AVAILABLE.
    pub fn told(self, error: ErrorCode, version: i16) -> ErrorCode {
        match (self, error, version) {
            (OffsetsWhileLoading::NotAvailable, ErrorCode::COORDINATOR_LOAD_IN_PROGRESS, 0 | 1) => {
                ErrorCode::COORDINATOR_NOT_AVAILABLE
            }
            _ => error,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        let (loading, other) = (ErrorCode::COORDINATOR_LOAD_IN_PROGRESS, ErrorCode::NOT_COORDINATOR);
        for (error, version, since) in
            [(loading, 1, ErrorCode::COORDINATOR_NOT_AVAILABLE), (loading, 2, loading), (other, 1, other)]
        {
            assert_eq!(OffsetsWhileLoading::Loading.told(error, version), error);
            assert_eq!(OffsetsWhileLoading::NotAvailable.told(error, version), since);
        }
    }
}
