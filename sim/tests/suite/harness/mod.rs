//! Tests `trial serve`, `trial test` and `trial confirm` from outside.

pub mod confirm;
pub mod serve;
pub mod session_files;
