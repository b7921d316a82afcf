//! The released module `trial::museum`.

pub mod book {
    pub use crate::search::catalogue::results_file::{
        Catch, Found, GRAMMAR, Mutation, ReleaseResults, ReleaseResults as Rung, ResultsFile,
        ResultsFile as Book, Shrunk, Unattributed,
    };
}

pub mod fingerprint {
    pub use crate::search::catalogue::fingerprint::fingerprint;
}

pub mod flaws {
    pub use crate::search::catalogue::flaws::{FLAWS, FixedBy, FixedBy as Mender, Flaw, key_of};
}

pub mod planted {
    pub use crate::search::catalogue::planted::{Planted, found_by, mutations, wing_of};
}

pub mod table {
    pub use crate::search::catalogue::table::{Museum, Search, search};
}

pub mod wing {
    pub use crate::search::catalogue::category::Wing;
}

pub mod work {
    pub use crate::search::catalogue::work::{BASES, Place, question, round, take, trial, try_again};
}
