//! The work of the commands that need no real program. `cli` has their options, and prints their results.
//!
//! | folder | command |
//! |---|---|
//! | `search` | the input and the output of `trial explore` |
//! | `why`, `shrink` | `trial why` and `trial shrink` |
//! | `what_if.rs` | the variations that `trial run` prints after a story |
//! | `view` | `trial view`, which writes the page of a run |
//! | `playground` | the requests of the pages of `trial play` and of the site |
//! | `follow`, `inspect` | `trial follow` and `trial disk` |
//! | `perf` | `trial perf` |
//! | `upgrade` | `trial eras FROM..TO`, the report on what changes between two releases |
//! | `new` | `trial new` and `trial init` |
//! | `report` | `trial report` |
//! | `compare` | `trial compare`, which replays recordings of real Kafka |
//! | `museum` | `trial museum`, which lists Kafka's known bugs, and measures how soon trials find them |
//!
//! The files beside these folders are shared by several commands. `jobs`, `processors` and `variants` run in parallel.

#[cfg(feature = "cli")]
pub mod compare;
#[cfg(feature = "cli")]
pub mod follow;
#[cfg(feature = "cli")]
pub mod inspect;
#[cfg(feature = "stories")]
pub mod jobs;
#[cfg(feature = "cli")]
pub mod museum;
#[cfg(feature = "cli")]
pub mod new;
#[cfg(feature = "cli")]
pub mod perf;
pub mod playground;
#[cfg(not(target_family = "wasm"))]
pub mod processors;
#[cfg(feature = "cli")]
pub mod report;
pub mod search;
pub mod shrink;
#[cfg(feature = "cli")]
pub mod subject;
#[cfg(feature = "cli")]
pub mod upgrade;
#[cfg(feature = "stories")]
pub mod variants;
pub mod view;
#[cfg(feature = "stories")]
pub mod what_if;
#[cfg(feature = "cli")]
pub mod why;
