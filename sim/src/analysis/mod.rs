//! What shows, compares or measures runs: one folder for each command.

#[cfg(feature = "cli")]
pub mod follow;
#[cfg(feature = "cli")]
pub mod inspect;
#[cfg(feature = "cli")]
pub mod perf;
pub mod playground;
pub mod recording;
#[cfg(feature = "cli")]
pub mod upgrade;
pub mod view;
