//! An index from keys to list positions. Clones of the simulation share its memory. The first write after cloning
//! copies only the last few entries, however large the index is.
//!
//! Entries are stored in sorted, immutable, shared arrays, like the sorted runs of an LSM tree. Each array is longer
//! than all later ones. New entries stay unsorted until there are enough for an array. The cost of an insertion or a
//! lookup is logarithmic in the number of entries.

use std::sync::Arc;

/// The number of new index entries that are collected before they are sorted into an immutable array.
const RUN: usize = 64;

/// An entry of a `SharedIndex`: a key, and the list position of the element that has this key.
type Entry = (u32, u32);

/// An index from keys to positions in a list. The positions of removed elements stay in the index, so the caller must
/// check each result against the list.
#[derive(Clone, Default, Debug)]
pub struct SharedIndex {
    runs: Vec<Arc<[Entry]>>,
    new: Vec<Entry>,
    /// The number of list elements that have been indexed.
    upto: usize,
}

impl SharedIndex {
    /// Returns the list position of the first element that has not been added to this index yet.
    pub fn next(&self) -> usize {
        self.upto
    }

    /// Adds the next element of a list to this in-memory lookup table, under the search key `key`. The caller must add
    /// the elements in the order of the list.
    pub fn push(&mut self, key: u32) {
        self.new.push((key, self.upto as u32));
        self.upto += 1;
        if self.new.len() == RUN {
            self.close_run();
        }
    }

    /// Called when the indexed list is truncated to `place` elements. The next element to be indexed gets the list
    /// position `place`. It gets a lower position if fewer elements were indexed.
    pub fn truncate(&mut self, place: usize) {
        self.upto = self.upto.min(place);
    }

    /// Returns the list positions of the elements with this key. The positions of elements that have since been removed
    /// are included.
    pub fn places(&self, key: u32) -> impl Iterator<Item = usize> + '_ {
        let in_runs = self.runs.iter().flat_map(move |run| {
            let first = run.partition_point(|(known, _)| *known < key);
            run[first..].iter().take_while(move |(known, _)| *known == key)
        });
        let new = self.new.iter().filter(move |(known, _)| *known == key);
        in_runs.chain(new).map(|(_, place)| *place as usize)
    }

    fn close_run(&mut self) {
        let mut run = std::mem::take(&mut self.new);
        while let Some(last) = self.runs.pop_if(|last| last.len() <= run.len()) {
            run.extend_from_slice(&last);
        }
        run.sort_unstable();
        run.dedup();
        self.runs.push(run.into());
    }
}
