//! The tests of the simulator's modules, one file for each. They link the optimized simulator that the other tests
//! use. As unit tests, they would compile all of it a second time.

mod base;
mod checkers;
mod engine;
mod observers;
mod scenarios;
mod search;
mod simulation;

#[cfg(feature = "cli")]
use allocator as _;
