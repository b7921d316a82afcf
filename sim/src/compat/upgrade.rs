//! The released module `trial::upgrade`.

pub use crate::analysis::upgrade::changes::{Decision, Setting, Upgrade};
pub use crate::analysis::upgrade::{Seen, json, stories, text};
