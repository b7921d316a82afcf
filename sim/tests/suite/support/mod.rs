//! What the tests of several subjects share.

pub mod folder;
pub mod hints;
pub mod random;
