//! Simulated clusters for testing the property checkers: random clusters, and clusters with a specific fault.

pub mod planted;
pub mod random;
