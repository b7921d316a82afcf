//! What a run comes to: its verdict with all that belongs to it, or why it has none.

use super::ONLY_A_WARNING;
use crate::checkers::Violation;
use crate::checkers::audit::Audit;
use crate::figures::Figures;
use crate::scenario::file::Verdict;
use crate::scenario::problem::Problem;
use crate::world::World;
use kafka::era::Era;
use kafka::ids::TopicPartition;
use kafka::time::{Micros, Time};
use std::fmt;

/// What a run came to.
pub struct RunResult {
    /// The era.
    pub era: Era,
    /// The seed.
    pub seed: u64,
    /// The hash over every event.
    pub hash: u64,
    /// How many events there were.
    pub events: u64,
    /// When it ended.
    pub ended: Time,
    /// What was violated and lost.
    pub verdict: Verdict,
    /// How many batches without a name are lost; in the verdict they are counted last.
    pub nameless_losses: u64,
    /// Every violation.
    pub violations: Vec<Violation>,
    /// What became of every record.
    pub audit: Audit,
    /// What clients went through, in numbers.
    pub figures: Figures,
    /// The longest that anybody waited for an acknowledgement, and of which partition.
    pub longest_wait: Option<(TopicPartition, Micros)>,
    /// Why the run has not reached what its file is about, if so: it ended early, or a step came to nothing.
    pub unmet: Option<Unmet>,
    /// Every such reason: steps that came to nothing are all looked at in the end.
    pub not_reached: Vec<Unmet>,
    /// Whether all of them are steps that came to nothing: the run itself came to its end.
    pub in_vain: bool,
    /// Steps that had no effect in this era and do not fail the run: they have an effect in another era of the verdicts, or the
    /// file gets the violation that it expects ([`RunResult::warnings`]).
    pub only_elsewhere: Vec<Unmet>,
    /// Conditions that were not met, and after which a run with other settings went on.
    pub missed: Vec<Unmet>,
    /// Facts that `sees` asks for and that did not occur; known only of a recorded run in the era that is told.
    pub unseen: Vec<String>,
    /// The world at the end, with its recorder.
    pub world: World,
}

impl RunResult {
    /// How much virtual time it took: what the clock of the story shows at the end, its making included, as in `events`.
    pub fn virtual_millis(&self) -> u64 {
        self.ended.millis()
    }

    /// A line for each step that has no effect in any era, in a file that gets the violation that it expects.
    pub fn warnings(&self) -> Vec<String> {
        let idle = self
            .only_elsewhere
            .iter()
            .filter(|idle| idle.instead.last().is_some_and(|why| why == ONLY_A_WARNING));
        idle.map(|idle| format!("warning: {}: {}; {ONLY_A_WARNING}", idle.place, idle.what)).collect()
    }
}

/// A condition that was not met.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Unmet {
    /// What was awaited or expected.
    pub what: String,
    /// What is so instead.
    pub instead: Vec<String>,
    /// The step: `file:line:column`.
    pub place: String,
}

impl fmt::Display for Unmet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.place, self.what)?;
        self.instead.iter().try_for_each(|line| write!(f, "\n  it is so: {line}"))
    }
}

/// A run that was broken off: its file asked for what cannot be at that moment.
pub struct Aborted {
    /// What, and where in the file.
    pub problem: Problem,
    /// The era.
    pub era: Era,
    /// The seed.
    pub seed: u64,
    /// The world as it was then, with its recorder.
    pub world: World,
}

impl Aborted {
    /// As text for a terminal.
    pub fn render(&self, color: bool) -> String {
        self.in_full().render(color)
    }

    /// The problem, with the era and the moment.
    fn in_full(&self) -> Problem {
        let Aborted { problem, era, seed, world } = self;
        problem.clone().help(format!("at {} ms in era {era}, seed {seed}", world.now().millis()))
    }
}

impl fmt::Debug for Aborted {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl fmt::Display for Aborted {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.in_full(), f)
    }
}

impl std::error::Error for Aborted {}

impl From<Box<Aborted>> for Problem {
    fn from(aborted: Box<Aborted>) -> Problem {
        aborted.in_full()
    }
}
