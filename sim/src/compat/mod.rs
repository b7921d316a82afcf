//! The released modules of this library, which `lib.rs` exports (`docs/promises.md`).
//!
//! Each module lists its released items by name, so nothing is published by accident. Those of the simulator are
//! defined in its package, because they add methods to its types.

#![allow(deprecated, reason = "deprecated items are part of the released API")]
#![allow(missing_docs, reason = "these modules are hidden, and the working code has the documentation")]

#[doc(hidden)]
pub mod playground;
#[doc(hidden)]
pub mod recording;
#[cfg(feature = "cli")]
#[doc(hidden)]
pub mod upgrade;
#[doc(hidden)]
pub mod view;

#[doc(inline)]
pub use simulator::compat::{checkers, explore, scenario, world};
#[doc(hidden)]
pub use simulator::compat::{
    disk, figures, kernel, limits, metrics, moments, museum, net, outages, record_name, shrink, trace,
    tracing_log, why,
};
