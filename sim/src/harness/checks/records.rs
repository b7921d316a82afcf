//! The input and the output records of one expectation, by their ids.

use crate::harness::run_history::{Entry, Logs, Positions, Removal, State, entries_of};
use kafka::collections::SortedMap;
use kafka::ids::TopicPartition;
use simulator::language::grammar::step::expectation::{Dataset, Expectation, Guarantee};

pub(super) struct Records<'a> {
    pub input: Vec<&'a Entry>,
    /// The entries of each output in turn.
    pub output: Vec<&'a Entry>,
    /// The entries with each id, in any state.
    pub inputs: SortedMap<&'a str, Vec<&'a Entry>>,
    pub outputs: SortedMap<&'a str, Vec<&'a Entry>>,
}

fn by_id<'a>(entries: impl Iterator<Item = &'a Entry>) -> SortedMap<&'a str, Vec<&'a Entry>> {
    let mut all: SortedMap<&str, Vec<&Entry>> = SortedMap::new();
    for entry in entries {
        if let Some(id) = &entry.id {
            all.entry(id).or_default().push(entry);
        }
    }
    all
}

pub(super) fn committed<'a>(entries: &[&'a Entry]) -> Vec<&'a Entry> {
    entries.iter().copied().filter(|entry| entry.is_committed()).collect()
}

/// Returns whether consumers have yet to move past an input record.
pub(super) fn is_waiting(entry: &Entry, positions: &Positions) -> bool {
    matches!(entry.state, State::Committed | State::Open)
        && entry.removed_early.is_none()
        && !positions.have_passed(entry.position)
}

/// Returns a partition of an input whose consumers are not known to have moved past its last record.
pub(super) fn unfinished<'a>(
    input: impl IntoIterator<Item = &'a Entry>,
    positions: &Positions,
) -> Option<TopicPartition> {
    let (partition, _) = input.into_iter().find(|entry| is_waiting(entry, positions))?.position.place()?;
    Some(partition)
}

impl<'a> Records<'a> {
    pub fn of(expectation: &Expectation, logs: &'a Logs) -> Records<'a> {
        let mut input: Vec<&Entry> = entries_of(expectation.input, logs).collect();
        // A topic that is input and output has Trial's records, and the service's answers with the same ids.
        let is_selection = matches!(expectation.input, Dataset::Selected { .. });
        if !is_selection
            && expectation.outputs.iter().any(|output| output.whole() == expectation.input.whole())
        {
            input.retain(|entry| entry.is_fed);
        }
        // A record that is in both selections is no answer to itself, but it does violate `never`.
        let excludes_input = is_selection && expectation.guarantee != Guarantee::Never;
        let is_input = |entry: &Entry| entry.is_fed || excludes_input && entry.is_in(expectation.input);
        let mut output = Vec::new();
        for (index, dataset) in expectation.outputs.iter().enumerate() {
            // Two selections may include the same record, which is still one output.
            let is_listed =
                |entry: &Entry| expectation.outputs[..index].iter().any(|earlier| entry.is_in(*earlier));
            output.extend(entries_of(*dataset, logs).filter(|entry| !is_input(entry) && !is_listed(entry)));
        }
        Records {
            inputs: by_id(input.iter().copied()),
            outputs: by_id(output.iter().copied()),
            input,
            output,
        }
    }

    /// Returns the entries of the outputs that have an id, in any state.
    pub fn outputs_of(&self, id: &str) -> &[&'a Entry] {
        self.outputs.get(id).map_or(&[], Vec::as_slice)
    }

    /// Returns one entry for each id of the input, in the order of the log: the first committed one, if there is any.
    pub fn first_inputs(&self) -> impl Iterator<Item = (&'a str, &'a Entry)> {
        self.input.iter().copied().filter_map(|entry| {
            let id = entry.id.as_deref()?;
            let own = &self.inputs[id];
            let first = own.iter().find(|one| one.is_committed()).unwrap_or(&own[0]);
            std::ptr::eq(*first, entry).then_some((id, entry))
        })
    }

    /// Returns the number of different ids that are committed in the input.
    pub fn count_inputs(&self) -> u64 {
        self.first_inputs().filter(|(_, entry)| entry.is_committed()).count() as u64
    }

    /// Returns whether compaction has replaced every input with this id before the service was finished with it. The
    /// service then owes no output.
    pub fn is_superseded(&self, id: &str) -> bool {
        committed(&self.inputs[id]).iter().all(|entry| entry.removed_early == Some(Removal::Compaction))
    }

    /// Returns whether no further output for an id of the input is to be expected.
    pub fn is_passed(&self, id: &str, positions: &Positions) -> bool {
        !self.inputs[id].iter().any(|entry| is_waiting(entry, positions)) && !self.has_open_output(id)
    }

    pub fn has_open_output(&self, id: &str) -> bool {
        self.outputs_of(id).iter().any(|entry| entry.state == State::Open)
    }
}
