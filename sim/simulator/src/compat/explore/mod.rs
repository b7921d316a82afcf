//! The results of random trials.

mod generators;
mod profiles;
mod questions;
mod reports;
mod results;
mod shape;

#[doc(hidden)]
pub mod budget {
    pub use super::generators::damaged;
    pub use crate::search::explore::budget::Budget;
}

#[doc(hidden)]
pub mod bursts {
    pub use super::generators::{Bursts, ends};
}

#[doc(hidden)]
pub mod coverage {
    pub use super::results::Coverage;
    pub use crate::search::explore::coverage::{Move, Moves, Standing};
}

#[doc(hidden)]
pub mod draw {
    pub use crate::search::explore::draw::{Draw, Draws, Purpose};
}

#[doc(hidden)]
pub mod faults {
    pub use super::generators::{Drawing, Faults, kinds};
    pub use crate::search::explore::faults::{About, PATIENCE, moments};
}

#[doc(hidden)]
pub mod found {
    pub use super::reports::{name, titled};
    pub use crate::search::explore::found::{Found, write_whole};
}

#[doc(hidden)]
pub mod ground {
    pub use super::questions::{BaseCluster, BaseCluster as Ground, Own};
}

#[doc(hidden)]
pub mod line {
    pub use super::profiles::read_profile;
    pub use super::questions::{Asked, Line, read};
    pub use crate::search::explore::line::{is_line, read_seed};
}

#[doc(hidden)]
pub mod parts {
    pub use super::results::{Finished, Sum};
    pub use crate::search::explore::parts::{Part, Search, finished_before};
}

#[doc(hidden)]
pub mod plan {
    pub use super::generators::{Drawn, draw, draw_on, hash};
}

#[doc(hidden)]
pub mod profile {
    pub use super::profiles::{AnyProfile, FaultKind, Profile};
    pub use crate::search::explore::profile::Family;
}

#[doc(hidden)]
pub mod report {
    pub use super::reports::{coverage, failing, failing_json, head, summary, summary_json};
    pub use crate::search::explore::report::trials;
}

/// The outcome of a whole search.
pub mod search {
    pub use super::results::Summary;
    #[doc(hidden)]
    pub use super::results::twice;
    #[doc(hidden)]
    pub use crate::search::explore::search::{FIRST_SEED, Kind, Mismatch, Shortest, Way};
}

#[doc(hidden)]
pub mod settings {
    pub use super::generators::cluster;
    pub use super::shape::Shape;
    pub use crate::search::explore::settings::{CONSUMER, METADATA_AGE, broker};
}

#[doc(hidden)]
pub mod settle {
    pub use super::generators::settle;
    pub use super::shape::liveness;
    pub use crate::search::explore::heal::LIVENESS;
}

#[doc(hidden)]
pub mod trial {
    pub use super::questions::Question;
    pub use super::results::{Failure, Outcome, realise_to_its_end};
    pub use crate::search::explore::trial::{BUDGET, NEVER_ENDS, UNDECLARED_LOSS, check_properties};
}

#[doc(hidden)]
pub mod workload {
    pub use super::generators::{Planned, workload};
    pub use super::shape::produce;
    pub use crate::search::explore::workload::batch;
}
