//! The released module `trial::explore`.

mod generators;
mod profiles;
mod questions;
mod reports;
mod results;

pub mod budget {
    pub use super::generators::damaged;
    pub use crate::search::explore::budget::Budget;
}

pub mod bursts {
    pub use super::generators::{Bursts, ends};
}

pub mod coverage {
    pub use super::results::Coverage;
    pub use crate::search::explore::coverage::{Move, Moves, Standing};
}

pub mod draw {
    pub use crate::search::explore::draw::{Draw, Draws, Purpose};
}

pub mod faults {
    pub use super::generators::{Drawing, Faults, kinds};
    pub use crate::search::explore::faults::{About, PATIENCE, moments};
}

pub mod found {
    pub use super::reports::{name, titled};
    pub use crate::search::explore::found::{Found, write_whole};
}

pub mod ground {
    pub use super::questions::{BaseCluster, BaseCluster as Ground, Own};
}

pub mod line {
    pub use super::profiles::read_profile;
    pub use super::questions::{Asked, Line, read};
    pub use crate::search::explore::line::{is_line, read_seed};
}

pub mod parts {
    pub use super::results::{Finished, Sum};
    pub use crate::search::explore::parts::{Part, Search, finished_before};
}

pub mod plan {
    pub use super::generators::{Drawn, draw, draw_on, hash};
}

pub mod profile {
    pub use super::profiles::{AnyProfile, FaultKind, Profile};
    pub use crate::search::explore::profile::Family;
}

pub mod report {
    pub use super::reports::{coverage, failing, failing_json, head, summary, summary_json};
    pub use crate::search::explore::report::trials;
}

pub mod search {
    pub use super::results::{Summary, twice};
    pub use crate::search::explore::search::{FIRST_SEED, Kind, Mismatch, Shortest, Way};
}

pub mod settings {
    pub use super::generators::cluster;
    pub use crate::search::explore::settings::{CONSUMER, METADATA_AGE, Shape, broker};
}

pub mod settle {
    pub use super::generators::settle;
    pub use crate::search::explore::heal::{LIVENESS, liveness};
}

pub mod trial {
    pub use super::questions::Question;
    pub use super::results::{Failure, Outcome, realise_to_its_end};
    pub use crate::search::explore::trial::{BUDGET, NEVER_ENDS, UNDECLARED_LOSS, check_properties};
}

pub mod workload {
    pub use super::generators::{Planned, workload};
    pub use crate::search::explore::workload::{batch, produce};
}
