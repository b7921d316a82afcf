//! Checkers for the properties of a run: the guarantees that Kafka gives to users, and the invariants of its protocols.
//!
//! There are three kinds of property:
//!
//! - A *promise* is a guarantee to users about acknowledged records, reads or order. It is checked in every release.
//!   Data loss that the operator's settings allow is not a violation.
//! - A *mechanism* is a protocol invariant. It is checked from the release that introduced it
//!   ([`findings::Property::since`]), or earlier if a scenario names it.
//! - A *liveness* property says that something eventually happens. It is checked at the end of a run. The scenario must
//!   name it and give the cluster time to recover.
//!
//! The [`properties`] judge the [`history`](crate::history) of a run. Each reads the observed facts and the accounts,
//! and reports a [`findings::Finding`]. [`Checks`] owns their state, and the [`pipeline`] passes each event to the
//! history and then to them. The [`judge`] keeps the first finding for each property, partition and offset, which
//! reports show as a [`Violation`]. The run continues.
//!
//! Checkers read the state of nodes, never the notes that nodes emit. Tests compare the checkers with a recomputation
//! ([`from_scratch`]).

pub mod findings;
pub mod from_scratch;
pub mod judge;
pub mod pipeline;
pub mod properties;
mod violation;

pub use pipeline::state::Checks;
pub use properties::list::PROPERTIES;
pub use violation::Violation;
