//! Replays a recorded cluster, and compares it with the recorded hashes.

use super::file::{Ending, Hashes, Recorded};
use super::journal::{Observer, Tap};
use super::record::ResponseHash;
use super::snapshot::Snapshot;
use crate::harness::backend::Output;
use kafka::time::Time;
use serde::Serialize;
use simulator::language::syntax::problem::Problem;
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
        let mut comparer =
            Comparer { recorded: self, responses: ResponseHash::default(), equal: 0, difference: None };
        let snapshot = self.journal.play(prepare, observer, &mut comparer)?;
        if let (Ending::Complete(hashes), None) = (self.ending, &comparer.difference) {
            comparer.compare(self.journal.end, self.journal.inputs.len(), hashes, snapshot.result.hash);
        }
        Ok(Replayed { snapshot, difference: comparer.difference })
    }
}

/// Compares the hashes of a replay at each recorded checkpoint until they differ.
struct Comparer<'a> {
    recorded: &'a Recorded,
    responses: ResponseHash,
    /// The number of checkpoints at which the replay had the recorded hashes.
    equal: usize,
    difference: Option<Difference>,
}

impl Comparer<'_> {
    /// Compares the hashes that were recorded at `at` and after `inputs` inputs with those of the replay.
    fn compare(&mut self, at: Time, inputs: usize, recorded: Hashes, events: u64) {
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

impl Tap for Comparer<'_> {
    fn on_output(&mut self, output: &Output) {
        self.responses.add(output);
    }

    fn on_pause(&mut self, world: &World, played: usize) -> Option<Time> {
        while self.difference.is_none() {
            let checkpoint =
                self.recorded.checkpoints.get(self.equal).filter(|next| next.inputs <= played)?;
            if world.now() < checkpoint.at {
                return Some(checkpoint.at);
            }
            self.compare(checkpoint.at, checkpoint.inputs, checkpoint.hashes, world.hash());
        }
        None
    }
}
