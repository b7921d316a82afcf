//! Test worlds for the checkers: random worlds, and worlds with a planted fault.

pub mod planted;
pub mod random;
