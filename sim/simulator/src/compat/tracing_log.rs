//! The released module `trial::tracing_log`.

#[cfg(feature = "cli")]
pub use crate::base::tracing_log::{VirtualTime, set_up, set_up_from_environment, subscriber};
