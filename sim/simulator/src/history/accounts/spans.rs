//! A set of offsets or record numbers that is stored as ranges.

use kafka::ids::Offset;
use std::ops::Sub;

/// A set of offsets or record numbers, stored as sorted ranges with gaps between them.
#[derive(Clone, Default, Debug)]
pub struct Spans<T = Offset> {
    spans: Vec<(T, T)>,
}

impl<T: Copy + Ord + Sub<Output = i64>> Spans<T> {
    /// Returns the number of elements.
    pub fn len(&self) -> u64 {
        self.spans.iter().map(|(from, to)| (*to - *from) as u64).sum()
    }

    pub fn is_empty(&self) -> bool {
        self.spans.is_empty()
    }

    pub fn ranges(&self) -> &[(T, T)] {
        &self.spans
    }

    pub fn contains(&self, element: T) -> bool {
        self.next_missing(element) != element
    }

    /// Returns the intersection of the range `start..end` with this set, as a list of ranges.
    pub fn common(&self, start: T, end: T) -> Vec<(T, T)> {
        let first = self.spans.partition_point(|(_, to)| *to <= start);
        let inside = self.spans[first..].iter().take_while(|(from, _)| *from < end);
        inside.map(|(from, to)| ((*from).max(start), (*to).min(end))).collect()
    }

    /// Adds the range `start..end`.
    pub fn add(&mut self, start: T, end: T) {
        if start >= end {
            return;
        }
        // Records are nearly always added in order.
        if let Some((_, to)) = self.spans.last_mut().filter(|(_, to)| *to == start) {
            *to = end;
            return;
        }
        let first = self.spans.partition_point(|(_, to)| *to < start);
        let touched = self.spans[first..].iter().take_while(|(from, _)| *from <= end).count();
        let touching = &self.spans[first..first + touched];
        let from = touching.first().map_or(start, |(from, _)| (*from).min(start));
        let to = touching.last().map_or(end, |(_, to)| (*to).max(end));
        self.spans.splice(first..first + touched, [(from, to)]);
    }

    /// Returns the parts of the range `start..end` that are not in this set.
    pub fn missing(&self, start: T, end: T) -> Vec<(T, T)> {
        let (mut missing, mut next) = (Vec::new(), start);
        for (from, to) in self.common(start, end).into_iter().chain([(end, end)]) {
            if next < from {
                missing.push((next, from));
            }
            next = to;
        }
        missing
    }

    /// Returns the lowest element from `start` on that is not in this set.
    pub fn next_missing(&self, start: T) -> T {
        let span = self.spans.get(self.spans.partition_point(|(_, to)| *to <= start));
        span.filter(|(from, _)| *from <= start).map_or(start, |(_, to)| *to)
    }

    /// Removes the range `start..end`.
    pub fn remove(&mut self, start: T, end: T) {
        if start >= end {
            return;
        }
        let first = self.spans.partition_point(|(_, to)| *to <= start);
        let touched = self.spans[first..].iter().take_while(|(from, _)| *from < end).count();
        let touching = self.spans[first..first + touched].iter();
        let rest =
            touching.flat_map(|(from, to)| [(*from, start), (end, *to)]).filter(|(from, to)| from < to);
        self.spans.splice(first..first + touched, rest.collect::<Vec<_>>());
    }
}
