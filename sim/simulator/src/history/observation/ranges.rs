//! A value for each offset, stored as ranges of equal values.

use kafka::collections::SortedMap;
use std::ops::Range;

#[derive(Clone, Debug)]
pub struct Ranges<T>(SortedMap<i64, (i64, T)>);

impl<T> Default for Ranges<T> {
    fn default() -> Self {
        Ranges(SortedMap::new())
    }
}

impl<T: Clone + PartialEq> Ranges<T> {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Divides offsets into ranges that each have one value, or none.
    pub fn within(&self, offsets: Range<i64>) -> Vec<(Range<i64>, Option<&T>)> {
        let from = self.0.range(..=offsets.start).next_back().map_or(offsets.start, |(first, _)| *first);
        let (mut parts, mut next) = (Vec::new(), offsets.start);
        for (first, (end, value)) in self.0.range(from..offsets.end.max(from)) {
            parts.extend([(next..*first, None), (next.max(*first)..offsets.end.min(*end), Some(value))]);
            next = next.max(*end);
        }
        parts.push((next..offsets.end, None));
        parts.retain(|(part, _)| !part.is_empty());
        parts
    }

    /// Replaces the value of each of these offsets.
    pub fn update(&mut self, offsets: Range<i64>, new: impl Fn(Option<&T>) -> Option<T>) {
        let parts =
            Vec::from_iter(self.within(offsets.clone()).into_iter().map(|(part, value)| (part, new(value))));
        if parts.is_empty() {
            return;
        }
        [offsets.start, offsets.end].into_iter().for_each(|at| self.split(at));
        for (part, value) in parts {
            self.0.remove(&part.start);
            self.0.extend(value.map(|value| (part.start, (part.end, value))));
            self.join(part.start);
        }
        self.join(offsets.end);
    }

    fn split(&mut self, at: i64) {
        if let Some((_, (end, value))) = self.0.range_mut(..at).next_back().filter(|(_, (end, _))| *end > at)
        {
            let rest = (std::mem::replace(end, at), value.clone());
            self.0.insert(at, rest);
        }
    }

    fn join(&mut self, at: i64) {
        let Some((end, value)) = self.0.remove(&at) else { return };
        match self.0.range_mut(..at).next_back() {
            Some((_, before)) if before.0 == at && before.1 == value => before.0 = end,
            _ => _ = self.0.insert(at, (end, value)),
        }
    }
}
