//! The released module `trial::explore`.

pub mod budget {
    pub use crate::search::explore::budget::{Budget, damaged};
}

pub mod bursts {
    pub use crate::search::explore::bursts::{Bursts, ends};
}

pub mod coverage {
    pub use crate::search::explore::coverage::{Coverage, Move, Moves, Standing};
}

pub mod draw {
    pub use crate::search::explore::draw::{Draw, Draws, Purpose};
}

pub mod faults {
    pub use crate::search::explore::faults::{About, Drawing, Faults, PATIENCE, kinds, moments};
}

pub mod found {
    pub use crate::search::explore::found::{Found, name, titled, write_whole};
}

pub mod ground {
    pub use crate::search::explore::base_cluster::{BaseCluster, BaseCluster as Ground, Own};
}

pub mod line {
    pub use crate::search::explore::line::{Asked, Line, is_line, read, read_profile, read_seed};
}

pub mod parts {
    pub use crate::search::explore::parts::{Finished, Part, Search, Sum, finished_before};
}

pub mod plan {
    pub use crate::search::explore::plan::{Drawn, draw, draw_on, hash};
}

pub mod profile {
    pub use crate::search::explore::profile::{AnyProfile, Family, FaultKind, Profile};
}

pub mod report {
    pub use crate::search::explore::report::{
        coverage, failing, failing_json, head, summary, summary_json, trials,
    };
}

pub mod search {
    pub use crate::search::explore::search::{FIRST_SEED, Kind, Mismatch, Shortest, Summary, Way, twice};
}

pub mod settings {
    pub use crate::search::explore::settings::{CONSUMER, METADATA_AGE, Shape, broker, cluster};
}

pub mod settle {
    pub use crate::search::explore::heal::{LIVENESS, liveness, settle};
}

pub mod trial {
    pub use crate::search::explore::trial::{
        BUDGET, Failure, NEVER_ENDS, Outcome, Question, UNDECLARED_LOSS, check_properties, realise_to_its_end,
    };
}

pub mod workload {
    pub use crate::search::explore::workload::{Planned, batch, produce, workload};
}
