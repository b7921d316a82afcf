//! Renders a finished run as a self-contained HTML page, or as data for other programs.
//!
//! 1. A [`ViewModel`] has the data to show: the history of the cluster's state, the story, and the run's result.
//! 2. [`trace`] writes the view model as JSON, in the format of `docs/internals/trace.md`. [`page`] combines that JSON
//!    with the files of `sim/page/` into one page.
//! 3. [`perfetto`] and [`mermaid`] write the view model for those tools.
//! 4. [`beside`] selects a second run for comparison. [`bars`] renders the runs of a sweep, and [`tour`] the lessons.

#[cfg(feature = "cli")]
pub mod bars;
pub mod beside;
mod details;
#[cfg(feature = "cli")]
pub mod diagnosis;
#[cfg(feature = "cli")]
pub mod mermaid;
pub mod model;
#[cfg(feature = "cli")]
mod of_recording;
pub mod page;
#[cfg(feature = "cli")]
pub mod perfetto;
mod story;
pub mod tour;
pub mod trace;
