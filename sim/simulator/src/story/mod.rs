//! Human-readable output of a run: its story, at three levels of detail, its outline, and tables.
//!
//! - [`recorder`] receives each fact during the run. It turns the event into a line at once, while the state that the
//!   line describes is still available.
//! - [`lines`] and `client_lines` build the text for notes.
//! - [`message_lines`] and `group_lines` build the text for requests and responses.
//! - [`replicas`] builds the table of a partition's replicas.
//! - [`names`] maps batches to the record names used in the scenario.
//! - [`outline`] collects the few events that `trial run` prints by default.
//! - [`rendering`] lays out the whole story, using the line wrapping and columns of [`crate::base::layout`].

pub mod audit_lines;
mod client_lines;
mod columns;
mod consumer_group_lines;
pub mod duration;
pub mod entry;
pub mod fact;
pub(crate) mod group_lines;
pub mod json;
pub mod kept;
pub(crate) mod lanes;
pub mod lines;
mod load_lines;
mod log_lines;
pub mod message_lines;
pub mod names;
pub mod news;
pub mod outline;
pub mod paint;
pub(crate) mod presentation;
mod quorum_lines;
pub mod recorder;
pub mod rendering;
mod repeat_summary;
mod repeats;
pub mod replicas;
mod security_lines;
pub mod share_lines;
pub mod sparkline;
mod tables;
mod throttle_lines;
pub mod timeline;
mod timer_lines;
mod timer_moves;
mod transaction_lines;
mod unowned;
mod wait_lines;
pub mod wording;

pub(crate) use news::Damage;

use kafka::time::Micros;
use std::sync::OnceLock;

/// Facts that are further apart in time than this are not merged into one printed line.
const MERGE_WINDOW: Micros = Micros(20_000);

/// The highest level of detail that this process will print, if it has been set.
static CLOSEST: OnceLock<Zoom> = OnceLock::new();

/// The level of detail at which the story is printed.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
#[cfg_attr(feature = "cli", derive(clap::ValueEnum))]
pub enum Zoom {
    /// Prints protocol events and faults. This is the level of detail of `snapshots/` and of the library.
    #[default]
    Story,
    /// The second level of detail: also prints a line for every request and response.
    Messages,
    /// The highest level of detail: also prints connection events and the commands that nodes receive.
    Effects,
}

impl Zoom {
    /// Sets the highest level of detail that this process will print. More detailed lines are then not recorded, which
    /// saves most of the memory of a long run.
    pub fn set_as_closest(self) {
        // The level of detail is set once per process, so later calls of this function have no effect.
        let _ = CLOSEST.set(self);
    }

    /// Returns the highest level of detail at which the story is recorded. Unless the program has set a limit, all
    /// levels are recorded, because this library cannot know which level its caller will print.
    fn closest() -> Zoom {
        CLOSEST.get().copied().unwrap_or(Zoom::Effects)
    }
}
