//! What happened, for people: the recorded events of a run, stories at three zooms, tables.
//!
//! [`recorder`] takes facts while the run goes on and turns each into a line at once, when the state it speaks of is
//! still there to be looked at; [`lines`] and `client_lines` word the notes, [`message_lines`] and `group_lines` the messages; [`replicas`] draws the
//! table of all replicas; [`names`] knows records by their authors' names; [`story`] lays it all out, with the lines
//! and columns of [`layout`].

pub(crate) mod audit_lines;
mod client_lines;
mod columns;
pub mod entry;
pub mod fact;
pub(crate) mod group_lines;
pub mod json;
pub mod kept;
mod lanes;
pub mod layout;
pub mod lines;
pub mod message_lines;
pub mod names;
mod news;
mod paint;
mod quorum_lines;
pub mod recorder;
mod repeats;
pub mod replicas;
pub mod story;
mod tables;
#[cfg(test)]
mod tests;
mod transaction_lines;
mod unowned;
mod waits;

use kafka::time::Micros;
use std::sync::OnceLock;

/// Facts further apart than this are not told as one.
const SAME_MOMENT: Micros = Micros(20_000);

/// How closely anybody will look in this process, if that is known.
static CLOSEST: OnceLock<Zoom> = OnceLock::new();

/// How closely one looks.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
#[cfg_attr(not(target_family = "wasm"), derive(clap::ValueEnum))]
pub enum Zoom {
    /// Protocol facts and faults: what is committed as a snapshot.
    #[default]
    Story,
    /// And a line for every message.
    Messages,
    /// And channels, and what nodes were asked to do.
    Effects,
}

impl Zoom {
    /// From now on nobody in this process looks closer: a command line knows that from the start. What can only be seen from
    /// nearer is then not recorded, which saves most of the memory of a long run.
    pub fn is_closest(self) {
        // Who says it first knows best.
        let _ = CLOSEST.set(self);
    }

    /// How closely anybody will look: a library cannot know.
    fn closest() -> Zoom {
        CLOSEST.get().copied().unwrap_or(Zoom::Effects)
    }

    /// All of them, widest view first.
    pub const ALL: &'static [Zoom] = &[Zoom::Story, Zoom::Messages, Zoom::Effects];

    /// The name on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Zoom::Story => "story",
            Zoom::Messages => "messages",
            Zoom::Effects => "effects",
        }
    }
}
