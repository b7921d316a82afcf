//! The released module `trial::recording`.

pub mod compare {
    pub use crate::tools::recording::compare::{
        BUDGET, BUDGET_OF_QUORUM, Comparison, Difference, Played, Shown, compare, compare_within, play_kept,
        show,
    };
}

pub mod facts {
    pub use crate::tools::recording::facts::{About, Facts, NOTHING, batch, epochs, list, metadata};
}

pub mod file {
    pub use crate::tools::recording::file::{
        Coordinators, Done, LARGEST, Operation, Recording, Start, Step, epoch_end,
    };
}

pub mod operation {
    pub use crate::tools::recording::operation::{Done, Operation};
}

pub mod operation_transactions {
    pub use crate::tools::recording::operation_transactions::TransactionOperation;
}

pub mod report {
    pub use crate::tools::recording::report::{shown, told};
}
