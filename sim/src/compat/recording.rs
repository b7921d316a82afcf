//! The released module `trial::recording`.

pub mod compare {
    pub use crate::analysis::recording::compare::{
        BUDGET, BUDGET_OF_QUORUM, Comparison, Difference, Played, Shown, compare, compare_within, play_kept,
        show,
    };
}

pub mod facts {
    pub use crate::analysis::recording::facts::{About, Facts, NOTHING, batch, epochs, list, metadata};
}

pub mod file {
    pub use super::operation::{Done, Operation};
    pub use crate::analysis::recording::file::{Coordinators, LARGEST, Recording, Start, Step};

    /// Formats an OffsetsForLeaderEpoch result for comparison with a recording of a real cluster.
    #[deprecated(
        since = "0.1.1",
        note = "use the field `Done::told` instead: it holds the OffsetsForLeaderEpoch result of the real cluster"
    )]
    pub fn epoch_end(error: i64, epoch: Option<i64>, end_offset: i64) -> String {
        crate::analysis::recording::answers::epoch_end(error, epoch, end_offset)
    }
}

pub mod operation {
    pub use crate::analysis::recording::operation::{Done, Operation};
}

pub mod operation_transactions {
    pub use crate::analysis::recording::operation_transactions::TransactionOperation;
}

pub mod report {
    pub use crate::analysis::recording::report::{shown, told};
}
