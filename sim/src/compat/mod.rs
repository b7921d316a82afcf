//! The released API of this library, which `lib.rs` exports under its released paths (`docs/promises.md`).
//!
//! Each submodule lists the released items of one module by name, so nothing is published by accident. Most are
//! re-exports of working code. Apart from `library`, working code never imports this module.

#![allow(deprecated, reason = "deprecated items are part of the released API")]
#![allow(missing_docs, reason = "these modules are hidden, and the working code has the documentation")]

mod bench;
pub(crate) mod case;
pub(crate) mod convert;
pub(crate) mod grammar;

pub mod checkers;
#[doc(hidden)]
pub mod disk;
pub mod explore;
#[doc(hidden)]
pub mod figures;
#[doc(hidden)]
pub mod kernel;
#[doc(hidden)]
pub mod limits;
#[doc(hidden)]
pub mod metrics;
#[doc(hidden)]
pub mod moments;
#[doc(hidden)]
pub mod museum;
#[doc(hidden)]
pub mod net;
#[doc(hidden)]
pub mod outages;
#[doc(hidden)]
pub mod playground;
#[doc(hidden)]
pub mod record_name;
#[doc(hidden)]
pub mod recording;
pub mod scenario;
#[doc(hidden)]
pub mod shrink;
#[doc(hidden)]
pub mod trace;
#[doc(hidden)]
pub mod tracing_log;
#[cfg(feature = "cli")]
#[doc(hidden)]
pub mod upgrade;
#[doc(hidden)]
pub mod view;
#[doc(hidden)]
pub mod why;
pub mod world;
