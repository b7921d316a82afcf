//! Reads scenario files ([`text`]), and prints their runs ([`output`]). The simulator validates and runs them.

pub mod output;
pub mod text;
