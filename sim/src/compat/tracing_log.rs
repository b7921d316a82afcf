//! The released module `trial::tracing_log`.

#[cfg(feature = "cli")]
pub use crate::cli::log::{VirtualTime, set_up, set_up_from_environment, subscriber};
