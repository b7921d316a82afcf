//! The released modules of this library, which `lib.rs` exports (`docs/promises.md`).
//!
//! Each module lists its released items by name, so nothing is published by accident. Some are defined in the
//! simulator's package, because they add methods to its types.

#![allow(deprecated, reason = "deprecated items are part of the released API")]
#![allow(missing_docs, reason = "these modules are hidden, and the working code has the documentation")]

mod bench;
mod explanation;

pub mod explore;
#[doc(hidden)]
pub mod museum;
#[doc(hidden)]
pub mod playground;
#[doc(hidden)]
pub mod recording;
pub mod scenario;
#[doc(hidden)]
pub mod shrink;
#[doc(hidden)]
pub mod tracing_log;
#[cfg(feature = "cli")]
#[doc(hidden)]
pub mod upgrade;
#[doc(hidden)]
pub mod view;
#[doc(hidden)]
pub mod why;

#[doc(inline)]
pub use simulator::compat::{checkers, world};
#[doc(hidden)]
pub use simulator::compat::{
    disk, figures, kernel, limits, metrics, moments, net, outages, record_name, trace,
};
