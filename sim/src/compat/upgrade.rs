//! The released module `trial::upgrade`.

pub use crate::tools::upgrade::{Decision, Seen, Setting, Upgrade, json, stories, text};
