//! The inputs of a session, and their replay without clients.

use super::{Input, Inspection, Next, Output, Outside, Setup, Snapshot};
use crate::scenario::problem::Problem;
use crate::scenario::validate::ValidScenario;
use crate::world::World;
use kafka::time::Time;
use std::collections::BTreeSet;

/// Everything that determines a session.
#[derive(Clone, Debug)]
pub(crate) struct Journal {
    pub setup: Setup,
    /// Each input with the virtual time at which it was applied, in that order.
    pub inputs: Vec<(Time, Input)>,
    /// The virtual time at which the session ends.
    pub end: Time,
}

/// An [`Outside`] that provides the inputs of a journal, and lets virtual time pass as fast as possible.
pub(super) struct Player<'a> {
    journal: &'a Journal,
    /// The number of inputs that were provided.
    pub played: usize,
    /// The connections that the cluster has closed. A journal has later frames for them only if it was shrunk, or if
    /// another version of Trial has recorded it.
    closed: BTreeSet<u64>,
}

impl Journal {
    /// Repeats the session. `prepare` is called on the cluster before it starts, and must not change its hash.
    ///
    /// # Errors
    /// If the scenario is invalid, or its cluster does not start.
    pub fn replay(&self, prepare: &dyn Fn(&mut World)) -> Result<Snapshot, Problem> {
        super::run(&self.setup, prepare, &mut Player::new(self))
    }
}

impl Player<'_> {
    pub fn new(journal: &Journal) -> Player<'_> {
        Player { journal, played: 0, closed: BTreeSet::new() }
    }
}

impl Outside for Player<'_> {
    fn next(&mut self, now: Time, _: Time) -> Next {
        while let Some((at, input)) = self.journal.inputs.get(self.played) {
            if now < *at {
                return Next::RunTo(*at);
            }
            self.played += 1;
            if !matches!(input, Input::Frame { connection, .. } if self.closed.contains(connection)) {
                return Next::Input(input.clone());
            }
        }
        if now < self.journal.end { Next::RunTo(self.journal.end) } else { Next::End }
    }

    fn output(&mut self, output: Output) {
        if let Output::Close { connection, .. } = output {
            self.closed.insert(connection);
        }
    }

    fn inspect(&mut self, _: &ValidScenario, _: &Inspection<'_, '_>) {}
}
