//! The inputs of a session, and their replay without clients.

use super::record::Writer;
use super::{Input, Inspection, Next, Observed, Output, Outside, Setup, Snapshot};
use kafka::time::Time;
use simulator::scenarios::problem::Problem;
use simulator::scenarios::validate::ValidScenario;
use simulator::simulation::World;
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

/// A callback for each event, request and step of a replay.
pub(crate) type Observer<'a> = &'a mut dyn FnMut(&World, Observed<'_>);

/// An [`Outside`] that replays the recorded inputs of a [`Journal`], without waiting for the wall clock.
pub(super) struct Player<'a, 'observer> {
    journal: &'a Journal,
    observer: Observer<'observer>,
    /// The text of an [`Output::RecordingStopped`] during the replay.
    warning: Option<String>,
    /// The number of inputs that were provided.
    pub played: usize,
    /// The connections that the cluster has closed. A [`Journal`] can have later frames for such a connection only if
    /// `trial shrink` has changed it, or another version of Trial has recorded it.
    closed: BTreeSet<u64>,
}

impl Journal {
    /// Repeats the session. `prepare` is called on the cluster before it starts, and must not change its hash.
    ///
    /// # Errors
    /// If the scenario is invalid, or its cluster does not start.
    pub fn replay(&self, prepare: &dyn Fn(&mut World)) -> Result<Snapshot, Problem> {
        self.replay_observed(prepare, &mut |_, _| ())
    }

    /// Repeats the session like [`Journal::replay`], and shows `observer` what happens in it.
    pub fn replay_observed(
        &self,
        prepare: &dyn Fn(&mut World),
        observer: Observer<'_>,
    ) -> Result<Snapshot, Problem> {
        super::run(&self.setup, prepare, &mut Player::new(self, observer))
    }

    /// Repeats the session, and writes it with the hashes of this replay.
    ///
    /// # Errors
    /// If the session does not start, or the file cannot be written.
    pub fn write(&self, writer: &mut Writer) -> Result<Snapshot, Problem> {
        let observer: Observer<'_> = &mut |_, _| ();
        let mut player = Player::new(self, observer);
        let snapshot = writer.record(&self.setup, &|_| (), &mut player)?;
        player.warning.map_or(Ok(snapshot), |warning| Err(Problem::new(warning)))
    }
}

impl<'a, 'observer> Player<'a, 'observer> {
    pub fn new(journal: &'a Journal, observer: Observer<'observer>) -> Player<'a, 'observer> {
        Player { journal, observer, warning: None, played: 0, closed: BTreeSet::new() }
    }
}

impl Outside for Player<'_, '_> {
    fn next(&mut self, now: Time, _: Time) -> Next {
        while let Some((at, input)) = self.journal.inputs.get(self.played) {
            if now < *at {
                return Next::RunTo(*at);
            }
            self.played += 1;
            if !matches!(input, Input::Frame { connection, .. } | Input::Login { connection, .. } if self.closed.contains(connection))
            {
                return Next::Input(input.clone());
            }
        }
        if now < self.journal.end { Next::RunTo(self.journal.end) } else { Next::End }
    }

    fn output(&mut self, output: Output) {
        match output {
            Output::Close { connection, .. } => _ = self.closed.insert(connection),
            Output::RecordingStopped(warning) => self.warning = Some(warning),
            _ => {}
        }
    }

    fn inspect(&mut self, _: &ValidScenario, _: &Inspection<'_, '_>) {}

    fn observe(&mut self, world: &World, observed: Observed<'_>) {
        (self.observer)(world, observed);
    }
}
