//! Tests what all commands share: their help, and how they write their output.

pub mod alone;
pub mod output;
