//! The tests of the simulator's modules, one file for each. They link the optimized simulator that the other tests
//! use. As unit tests, they would compile all of it a second time.

mod base;
mod causes;
mod checkers;
mod engine;
mod history;
mod language;
mod metrics;
mod runner;
mod simulation;
mod story;
mod trials;

#[cfg(feature = "cli")]
use allocator as _;
