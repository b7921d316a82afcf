//! The storage of a sorted map: a sequence of entries, divided into short vectors.

use super::entries::Entries;
use std::cmp::Ordering;
use std::{mem, slice, vec};

/// The size up to which a run grows. An insertion or a removal moves the later entries of one run.
const RUN_BYTES: usize = 4096;

/// A sequence of entries, divided into runs. No run is empty, unless the whole sequence is.
///
/// Most maps of a cluster have a few entries. These have one allocation, and their other runs take only one word.
pub(super) struct Runs<T> {
    first: Vec<T>,
    later: Option<Box<LaterRuns<T>>>,
}

struct LaterRuns<T> {
    runs: Vec<Vec<T>>,
    /// The number of entries in all of `runs`.
    length: usize,
}

/// The place of an entry, or the place before which one can be inserted.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Position {
    run: usize,
    index: usize,
}

impl Position {
    pub const START: Position = Position { run: 0, index: 0 };

    /// Returns the position after the entry at this one.
    #[inline]
    pub fn after(self) -> Position {
        Position { run: self.run, index: self.index + 1 }
    }
}

pub(super) type Iter<'a, T> = Entries<slice::Iter<'a, T>, slice::Iter<'a, Vec<T>>>;
pub(super) type IterMut<'a, T> = Entries<slice::IterMut<'a, T>, slice::IterMut<'a, Vec<T>>>;
pub(super) type IntoIter<T> = Entries<vec::IntoIter<T>, vec::IntoIter<Vec<T>>>;

impl<T> Runs<T> {
    /// The most entries of a run. The lower limit keeps the list of runs short even if the entries are large.
    const RUN_LENGTH: usize = match RUN_BYTES.checked_div(size_of::<T>()) {
        Some(0..16) => 16,
        Some(fitting @ 16..128) => fitting,
        _ => 128,
    };

    #[inline]
    pub const fn new() -> Runs<T> {
        Runs { first: Vec::new(), later: None }
    }

    #[inline]
    pub fn len(&self) -> usize {
        match &self.later {
            Some(later) => self.first.len() + later.length,
            None => self.first.len(),
        }
    }

    #[inline]
    pub fn is_empty(&self) -> bool {
        self.first.is_empty()
    }

    #[inline]
    fn later(&self) -> &[Vec<T>] {
        match &self.later {
            Some(later) => &later.runs,
            None => &[],
        }
    }

    #[inline]
    fn run(&self, run: usize) -> &[T] {
        if run == 0 { &self.first } else { &self.later()[run - 1] }
    }

    #[inline]
    fn run_mut(&mut self, run: usize) -> &mut Vec<T> {
        match &mut self.later {
            Some(later) if run > 0 => &mut later.runs[run - 1],
            _ => &mut self.first,
        }
    }

    #[inline]
    pub fn at(&self, position: Position) -> &T {
        &self.run(position.run)[position.index]
    }

    #[inline]
    pub fn at_mut(&mut self, position: Position) -> &mut T {
        &mut self.run_mut(position.run)[position.index]
    }

    #[inline]
    pub fn first(&self) -> Option<&T> {
        self.first.first()
    }

    #[inline]
    pub fn last(&self) -> Option<&T> {
        self.later().last().unwrap_or(&self.first).last()
    }

    /// Returns the position after the last entry.
    pub fn end(&self) -> Position {
        let run = self.later().len();
        Position { run, index: self.run(run).len() }
    }

    /// Returns the position of the entry for which `compare` gives `Equal`, or else the position that it would have.
    #[inline]
    pub fn search(&self, compare: impl Fn(&T) -> Ordering) -> Result<Position, Position> {
        let later = self.later();
        let mut run = 0;
        let mut last_possible_run = later.len();
        while run < last_possible_run {
            let middle = (run + last_possible_run) / 2;
            if compare(&later[middle][0]).is_le() {
                run = middle + 1;
            } else {
                last_possible_run = middle;
            }
        }
        // The standard library's search goes on after a match, which costs more when the keys are strings.
        let entries = self.run(run);
        let mut low = 0;
        let mut high = entries.len();
        while low < high {
            let index = (low + high) / 2;
            match compare(&entries[index]) {
                Ordering::Less => low = index + 1,
                Ordering::Equal => return Ok(Position { run, index }),
                Ordering::Greater => high = index,
            }
        }
        Err(Position { run, index: low })
    }

    /// Inserts an entry before `position`, and returns it.
    pub fn insert(&mut self, mut position: Position, entry: T) -> &mut T {
        if self.run(position.run).len() == Self::RUN_LENGTH {
            position = self.split_run(position);
        }
        if let Some(later) = &mut self.later
            && position.run > 0
        {
            later.length += 1;
        }
        let run = self.run_mut(position.run);
        run.insert(position.index, entry);
        &mut run[position.index]
    }

    /// Splits the full run of `position`, and returns where that position is afterwards.
    #[cold]
    fn split_run(&mut self, position: Position) -> Position {
        // Keys such as offsets and times mostly ascend. A new run for each last key leaves the earlier runs full.
        let kept = if position == self.end() { Self::RUN_LENGTH } else { Self::RUN_LENGTH / 2 };
        let rest = self.run_mut(position.run).split_off(kept);
        let later = self.later.get_or_insert_with(|| Box::new(LaterRuns { runs: Vec::new(), length: 0 }));
        if position.run == 0 {
            later.length += rest.len();
        }
        later.runs.insert(position.run, rest);
        match position.index.checked_sub(kept) {
            Some(index) => Position { run: position.run + 1, index },
            None => position,
        }
    }

    pub fn remove(&mut self, position: Position) -> T {
        let entry = self.run_mut(position.run).remove(position.index);
        if self.later.is_some() {
            self.account_for_removal(position.run);
        }
        entry
    }

    /// Counts the removal of one entry from `run`, and removes that run if it has become empty.
    #[cold]
    fn account_for_removal(&mut self, run: usize) {
        let Some(later) = &mut self.later else { return };
        if run > 0 {
            later.length -= 1;
            if later.runs[run - 1].is_empty() {
                later.runs.remove(run - 1);
            }
        } else if self.first.is_empty() {
            self.first = later.runs.remove(0);
            later.length -= self.first.len();
        }
        if later.runs.is_empty() {
            self.later = None;
        }
    }

    pub fn pop_last(&mut self) -> Option<T> {
        let end = self.end();
        Some(self.remove(Position { run: end.run, index: end.index.checked_sub(1)? }))
    }

    pub fn clear(&mut self) {
        self.first.clear();
        self.later = None;
    }

    /// Removes the entries for which `keeps` is false. It is a trait object, so that this code is compiled once for
    /// each type of entry, and not for each caller.
    pub fn retain(&mut self, keeps: &mut dyn FnMut(&mut T) -> bool) {
        let has_later_runs = self.later.is_some();
        for run in 0..=self.later().len() {
            self.run_mut(run).retain_mut(&mut *keeps);
        }
        if has_later_runs {
            *self = Runs::of(mem::replace(self, Runs::new()).into_runs());
        }
    }

    /// Removes the entries from `position` on, and returns them.
    pub fn split_off(&mut self, position: Position) -> Runs<T> {
        let mut kept = mem::replace(self, Runs::new()).into_runs();
        let mut rest = kept.split_off(position.run + 1);
        rest.insert(0, kept[position.run].split_off(position.index));
        *self = Runs::of(kept);
        Runs::of(rest)
    }

    fn into_runs(self) -> Vec<Vec<T>> {
        let mut runs = self.later.map_or(Vec::new(), |later| later.runs);
        runs.insert(0, self.first);
        runs
    }

    /// Returns the sequence of these runs, some of which may be empty.
    #[cold]
    fn of(mut runs: Vec<Vec<T>>) -> Runs<T> {
        runs.retain(|run| !run.is_empty());
        if runs.is_empty() {
            return Runs::new();
        }
        let first = runs.remove(0);
        let mut length = 0;
        for run in &runs {
            length += run.len();
        }
        let later = if runs.is_empty() { None } else { Some(Box::new(LaterRuns { runs, length })) };
        Runs { first, later }
    }

    #[inline]
    pub fn iter(&self) -> Iter<'_, T> {
        Entries::new(self.first.iter(), self.later().iter(), [].iter())
    }

    #[inline]
    pub fn iter_mut(&mut self) -> IterMut<'_, T> {
        let later = match &mut self.later {
            Some(later) => later.runs.iter_mut(),
            None => [].iter_mut(),
        };
        Entries::new(self.first.iter_mut(), later, [].iter_mut())
    }

    pub fn into_iter(self) -> IntoIter<T> {
        let later = self.later.map_or(Vec::new(), |later| later.runs);
        Entries::new(self.first.into_iter(), later.into_iter(), Vec::new().into_iter())
    }

    /// Returns the entries from `start` up to, but not including, `end`.
    pub fn between(&self, start: Position, end: Position) -> Iter<'_, T> {
        assert!(start <= end, "the start of a range must not be after its end");
        if start.run == end.run {
            return Entries::new(self.run(start.run)[start.index..end.index].iter(), [].iter(), [].iter());
        }
        Entries::new(
            self.run(start.run)[start.index..].iter(),
            self.later()[start.run..end.run - 1].iter(),
            self.run(end.run)[..end.index].iter(),
        )
    }

    /// Returns the entries from `start` up to, but not including, `end`.
    pub fn between_mut(&mut self, start: Position, end: Position) -> IterMut<'_, T> {
        assert!(start <= end, "the start of a range must not be after its end");
        if start.run == end.run {
            let entries = self.run_mut(start.run)[start.index..end.index].iter_mut();
            return Entries::new(entries, [].iter_mut(), [].iter_mut());
        }
        let later = self.later.as_mut().expect("two positions in different runs need two runs");
        let (before_last, from_last) = later.runs.split_at_mut(end.run - 1);
        let (up_to_first, whole_runs) = before_last.split_at_mut(start.run);
        let first = up_to_first.last_mut().unwrap_or(&mut self.first);
        Entries::new(
            first[start.index..].iter_mut(),
            whole_runs.iter_mut(),
            from_last[0][..end.index].iter_mut(),
        )
    }
}

impl<T: Clone> Clone for Runs<T> {
    // Not derived, because a derived `clone` is compiled into each of its callers.
    fn clone(&self) -> Runs<T> {
        let mut copy = Runs { first: self.first.clone(), later: None };
        if let Some(later) = &self.later {
            copy.later = Some(Box::new(LaterRuns { runs: later.runs.clone(), length: later.length }));
        }
        copy
    }
}
