//! Tests Trial as a library in the tests of a user.

pub mod calls;
pub mod checks;
pub mod rust_tests;
#[cfg(feature = "proptest")]
pub mod strategies;
