//! The simulator's part of the released API, which `trial` exports under its released paths (`docs/promises.md`).
//!
//! Each submodule lists the released items of one module by name, so nothing is published by accident. Most are
//! re-exports of working code. Working code never imports this module.

#![allow(deprecated, reason = "deprecated items are part of the released API")]
#![allow(missing_docs, reason = "these modules are hidden, and the working code has the documentation")]

mod bench;
pub(crate) mod case;
pub mod convert;
pub mod grammar;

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
pub mod record_name;
pub mod scenario;
#[doc(hidden)]
pub mod shrink;
#[doc(hidden)]
pub mod trace;
#[doc(hidden)]
pub mod tracing_log;
#[doc(hidden)]
pub mod why;
pub mod world;
