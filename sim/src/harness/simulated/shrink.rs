//! Makes a failing session smaller: ends it earlier, and removes whole clients and lists of steps.
//!
//! Single frames are never removed. A frame depends on earlier responses, such as the producer id or the generation, so
//! the later frames of its client would be meaningless.
//!
//! A failure of the user's application keeps all steps, and its end. The application's recorded requests and reports
//! cannot react to a missing fault, so they would still show the failure without the fault that caused it.

use super::failure::SessionFailure;
use super::journal::Journal;
use crate::harness::backend::Input;
use kafka::collections::{SortedMap, SortedSet};
use kafka::time::{Micros, Time};

/// The precision with which the earliest end is found.
const PRECISION: Micros = Micros(10_000);

/// A group of a session's inputs that `trial shrink` keeps or removes as a whole.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Part {
    /// All connections with this `client.id`.
    Client(Vec<u8>),
    /// The list of scenario steps that has this id.
    Steps(u64),
}

/// Returns the `client.id` in the header of a request frame, or an empty one if the header has none.
fn client_id(frame: &[u8]) -> &[u8] {
    let id = || {
        let (length, rest) = frame.get(8..)?.split_first_chunk()?;
        rest.get(..usize::try_from(i16::from_be_bytes(*length)).ok()?)
    };
    id().unwrap_or_default()
}

impl Journal {
    /// Returns the [`Part`] of each input, if it has one. A connection belongs to the `client.id` in its first frame.
    fn part_of_each_input(&self) -> impl Iterator<Item = Option<Part>> {
        let mut clients: SortedMap<u64, Part> = SortedMap::new();
        self.inputs.iter().map(move |(_, input)| match input {
            Input::Frame { connection, frame, .. } => Some(
                clients.entry(*connection).or_insert_with(|| Part::Client(client_id(frame).to_vec())).clone(),
            ),
            Input::Login { connection, login, .. } => {
                let client_id = login.header.as_ref().map_or("", |(client_id, _)| client_id);
                Some(clients.entry(*connection).or_insert_with(|| Part::Client(client_id.into())).clone())
            }
            Input::Closed { connection } => clients.remove(connection),
            Input::Steps { id, .. } => Some(Part::Steps(*id)),
            _ => None,
        })
    }

    /// Returns everything that `trial shrink` can remove from the session: its clients and its lists of steps.
    pub fn parts(&self) -> SortedSet<Part> {
        self.part_of_each_input().flatten().collect()
    }

    fn without(&self, parts: &[Part]) -> Journal {
        let inputs = self.inputs.iter().zip(self.part_of_each_input());
        let kept = inputs.filter(|(_, part)| part.as_ref().is_none_or(|part| !parts.contains(part)));
        Journal {
            setup: self.setup.clone(),
            inputs: kept.map(|(input, _)| input.clone()).collect(),
            end: self.end,
        }
    }

    fn until(&self, end: Time) -> Journal {
        let kept = self.inputs.partition_point(|(at, _)| *at <= end);
        Journal { setup: self.setup.clone(), inputs: self.inputs[..kept].to_vec(), end }
    }
}

/// Returns the smallest session found that has `failure`. `may_replay` is asked before each replay. Once it returns
/// false, it must keep doing so.
pub(crate) fn shrink(
    journal: &Journal,
    failure: &SessionFailure,
    may_replay: &mut dyn FnMut() -> bool,
) -> Journal {
    let mut shrinker = Shrinker { smallest: journal.clone(), failure, may_replay };
    if let SessionFailure::Application(..) = failure {
        shrinker.remove_parts(|part| matches!(part, Part::Client(_)));
        return shrinker.smallest;
    }
    loop {
        shrinker.end_earlier();
        if !shrinker.remove_parts(|_| true) {
            return shrinker.smallest;
        }
    }
}

struct Shrinker<'a> {
    smallest: Journal,
    failure: &'a SessionFailure,
    may_replay: &'a mut dyn FnMut() -> bool,
}

impl Shrinker<'_> {
    /// Replays the smaller session that `make` returns. If it still has the failure, keeps it and returns true.
    fn attempt(&mut self, make: impl FnOnce(&Journal) -> Journal) -> bool {
        if !(self.may_replay)() {
            return false;
        }
        let candidate = make(&self.smallest);
        let fails = candidate.replay(&|_| ()).is_ok_and(|snapshot| self.failure.is_in(&snapshot.result));
        if fails {
            self.smallest = candidate;
        }
        fails
    }

    /// Ends the session at the earliest time at which it still has the failure, found by bisection.
    fn end_earlier(&mut self) {
        let mut too_early = Time::ZERO;
        while self.smallest.end > too_early + PRECISION {
            let middle = Time(too_early.0.midpoint(self.smallest.end.0));
            if !self.attempt(|journal| journal.until(middle)) {
                too_early = middle;
            }
        }
    }

    /// Removes the parts that are `removable` and that the failure does not need, first in large groups and then one by
    /// one. Returns whether any was removed.
    fn remove_parts(&mut self, removable: fn(&Part) -> bool) -> bool {
        let parts_of = |journal: &Journal| journal.parts().into_iter().filter(removable).collect::<Vec<_>>();
        let mut at_once = parts_of(&self.smallest).len();
        let mut has_removed = false;
        while at_once > 0 {
            let parts = parts_of(&self.smallest);
            for some in parts.rchunks(at_once) {
                has_removed |= self.attempt(|journal| journal.without(some));
            }
            at_once /= 2;
        }
        has_removed
    }
}
