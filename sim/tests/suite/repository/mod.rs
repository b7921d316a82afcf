//! Checks the repository's layers, conventions and packages.

pub mod layers;
pub mod packages;
pub mod tidy;
