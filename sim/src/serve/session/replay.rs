//! Replays a recorded cluster, and compares it with the recorded hashes.

use super::file::{Ending, Hashes, Recorded};
use super::journal::{Observer, Player};
use super::record::ResponseHash;
use super::{Inspection, Next, Observed, Output, Outside, Snapshot};
use kafka::time::Time;
use serde::Serialize;
use simulator::scenarios::problem::Problem;
use simulator::scenarios::validate::ValidScenario;
use simulator::simulation::World;
use std::fmt;

/// The outcome of a replay.
pub(crate) struct Replayed {
    pub snapshot: Snapshot,
    /// Where the replay first differs from the recording. `None` if all recorded hashes match.
    pub difference: Option<Difference>,
}

/// Where a replay first differs from its recording: between the last equal checkpoint and the next one.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Difference {
    /// Which hash differs: `events` if the events differ, or `responses` if only the response frames do.
    what: &'static str,
    from_ms: u64,
    to_ms: u64,
    /// The number of inputs before the last equal checkpoint.
    from_input: usize,
    to_input: usize,
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Difference { what, from_ms, to_ms, from_input, to_input } = self;
        write!(
            f,
            "the replay's {what} first differ from the recorded ones between {from_ms} and {to_ms} ms"
        )?;
        match to_input - from_input {
            0 => write!(f, ", when no request or step arrived"),
            1 => write!(f, ", at recorded request or step {to_input}"),
            _ => write!(
                f,
                ", among the recorded requests and steps {first} to {to_input}",
                first = from_input + 1
            ),
        }
    }
}

impl Recorded {
    /// Repeats the cluster. `prepare` is called on it before it starts, and must not change its hash.
    ///
    /// # Errors
    /// If the scenario is invalid, or its cluster does not start.
    pub fn replay(&self, prepare: &dyn Fn(&mut World), observer: Observer<'_>) -> Result<Replayed, Problem> {
        let mut comparer = Comparer {
            recorded: self,
            player: Player::new(&self.journal, observer),
            responses: ResponseHash::default(),
            equal: 0,
            difference: None,
        };
        let snapshot = super::run(&self.journal.setup, prepare, &mut comparer)?;
        if let (Ending::Complete(hashes), None) = (self.ending, &comparer.difference) {
            comparer.compare((self.journal.end, self.journal.inputs.len()), hashes, snapshot.result.hash);
        }
        Ok(Replayed { snapshot, difference: comparer.difference })
    }
}

/// An [`Outside`] that wraps a [`Player`], and compares the hashes at each recorded checkpoint until they differ.
struct Comparer<'a, 'observer> {
    recorded: &'a Recorded,
    player: Player<'a, 'observer>,
    responses: ResponseHash,
    /// The number of checkpoints at which the replay had the recorded hashes.
    equal: usize,
    difference: Option<Difference>,
}

impl Comparer<'_, '_> {
    /// Compares the hashes that were recorded at `at` and after `inputs` inputs with those of the replay.
    fn compare(&mut self, (at, inputs): (Time, usize), recorded: Hashes, events: u64) {
        if self.responses.with_events(events) == recorded {
            self.equal += 1;
            return;
        }
        let last_equal = self.recorded.checkpoints[..self.equal].last();
        self.difference = Some(Difference {
            what: if events == recorded.events { "responses" } else { "events" },
            from_ms: last_equal.map_or(0, |checkpoint| checkpoint.at.millis()),
            to_ms: at.millis(),
            from_input: last_equal.map_or(0, |checkpoint| checkpoint.inputs),
            to_input: inputs,
        });
    }
}

impl Outside for Comparer<'_, '_> {
    fn next(&mut self, now: Time, due: Time) -> Next {
        match self.recorded.checkpoints.get(self.equal) {
            Some(checkpoint) if self.difference.is_none() && checkpoint.inputs <= self.player.played => {
                if now < checkpoint.at { Next::RunTo(checkpoint.at) } else { Next::Inspect }
            }
            _ => self.player.next(now, due),
        }
    }

    fn output(&mut self, output: Output) {
        self.responses.add(&output);
        self.player.output(output);
    }

    fn inspect(&mut self, _: &ValidScenario, run: &Inspection<'_, '_>) {
        let checkpoint = self.recorded.checkpoints[self.equal];
        self.compare((checkpoint.at, checkpoint.inputs), checkpoint.hashes, run.world().hash());
    }

    fn observe(&mut self, world: &World, observed: Observed<'_>) {
        self.player.observe(world, observed);
    }
}
