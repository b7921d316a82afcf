//! The integration tests. They are modules of one test binary, because each separate binary would link the whole
//! simulator again. Its folders are those of the code that they test. To run one module:
//! `cargo test --workspace --all-features --test suite MODULE`.
//!
//! Some tests are separate binaries:
//!
//! - `scenarios` and `recordings` generate one test per file.
//! - `tracing_seen` needs its own process.
//! - `outside` is ignored by default and run by `.ci/long`.

mod checkers;
mod cli;
mod commands;
mod documents;
mod engine;
mod harness;
mod input;
#[path = "../json_files/mod.rs"]
mod json_files;
mod kafka;
mod language;
mod library;
mod migration;
mod output;
#[path = "../pages/mod.rs"]
mod pages;
#[path = "../probe/mod.rs"]
mod probe;
mod repository;
mod runner;
#[path = "../size/mod.rs"]
mod size;
mod support;
mod trials;

// The allocator of the `trial` command, which is faster than the system's for a simulation.
#[cfg(feature = "cli")]
use allocator as _;

/// The command `trial`. The benchmarks share `serve/support.rs`, and give it their own build under this name.
const TRIAL: &str = env!("CARGO_BIN_EXE_trial");
