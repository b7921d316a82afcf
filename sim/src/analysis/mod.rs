//! What shows, compares or measures runs: one folder for each command.
//!
//! | folder | command |
//! |---|---|
//! | `view` | `trial view`, which writes the page of a run |
//! | `playground` | the requests of the pages of `trial play` and of the site |
//! | `follow` | `trial follow` |
//! | `inspect` | `trial disk` |
//! | `recording` | `trial compare`, which replays recordings of real Kafka |
//! | `perf` | `trial perf` |
//! | `upgrade` | the report on what changes between two releases |

#[cfg(feature = "cli")]
pub mod follow;
#[cfg(feature = "cli")]
pub mod inspect;
#[cfg(feature = "cli")]
pub mod perf;
pub mod playground;
#[cfg(feature = "cli")]
pub mod recording;
#[cfg(feature = "cli")]
pub mod upgrade;
pub mod view;
