//! The simulated world of Trial: time, network and disks, the checkers, scenario files, and the search.
//!
//! This package is a part of `trial`. Users import only what `trial` exports.

// `cargo test NAME` compiles the tests of a library in spite of `test = false`. With optimization that takes minutes,
// so the crate is empty then. Its tests are in `sim/tests/simulator/`.
#![cfg(any(not(test), rust_analyzer))]
#![allow(missing_docs, reason = "most public items are public only for the package `trial`")]
#![allow(rustdoc::private_intra_doc_links, reason = "the comments are for readers of the source")]
#![cfg_attr(
    not(feature = "cli"),
    allow(dead_code, reason = "some private items serve only the command line")
)]

// The parts, from the lowest to the highest. A part imports only from those before it.
pub mod base;

pub mod engine;

pub mod history;

pub mod checkers;

pub mod metrics;

pub mod story;

pub mod programs;

pub mod simulation;

pub mod language;

pub mod runner;

pub mod causes;

pub mod trials;
