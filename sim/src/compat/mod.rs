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
pub mod disk;
pub mod explore;
pub mod figures;
pub mod kernel;
pub mod limits;
pub mod metrics;
pub mod moments;
pub mod museum;
pub mod net;
pub mod outages;
pub mod playground;
pub mod record_name;
pub mod recording;
pub mod scenario;
pub mod shrink;
pub mod trace;
pub mod tracing_log;
#[cfg(feature = "cli")]
pub mod upgrade;
pub mod view;
pub mod why;
pub mod world;
