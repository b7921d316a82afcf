//! Stable sorts that all share one compiled sort.

use std::cmp::Ordering;

/// Replaces the stable sorts of a slice. Where a sort takes a measurable part of a run, use the slice's own.
pub trait SharedSort<T> {
    /// Sorts as `sort_by` does.
    fn shared_sort_by(&mut self, compare: impl FnMut(&T, &T) -> Ordering);

    /// Sorts as `sort_by_key` does.
    fn shared_sort_by_key<K: Ord>(&mut self, mut key: impl FnMut(&T) -> K) {
        self.shared_sort_by(|one, other| key(one).cmp(&key(other)));
    }

    /// Sorts as `sort` does.
    fn shared_sort(&mut self)
    where
        T: Ord,
    {
        self.shared_sort_by(T::cmp);
    }
}

impl<T> SharedSort<T> for [T] {
    fn shared_sort_by(&mut self, mut compare: impl FnMut(&T, &T) -> Ordering) {
        for (one, other) in sorting_swaps(self.len(), &mut |one, other| compare(&self[one], &self[other])) {
            self.swap(one, other);
        }
    }
}

/// Returns the swaps that sort a slice of this length. `compare` compares the values at two positions.
#[inline(never)]
fn sorting_swaps(length: usize, compare: &mut dyn FnMut(usize, usize) -> Ordering) -> Vec<(usize, usize)> {
    // Most slices are short and already sorted, and then need no allocation.
    if (1..length).all(|position| compare(position - 1, position).is_le()) {
        return Vec::new();
    }
    // For each position, the position at which its value is now.
    let mut sources: Vec<usize> = (0..length).collect();
    sources.sort_by(|one, other| compare(*one, *other));
    let mut swaps = Vec::with_capacity(length);
    for start in 0..length {
        // Each swap settles one position of a cycle, and moves the value from `start` on to the next.
        let mut position = start;
        loop {
            let source = std::mem::replace(&mut sources[position], position);
            if source == start {
                break;
            }
            swaps.push((position, source));
            position = source;
        }
    }
    swaps
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_results_are_those_of_the_standard_library() {
        for length in 0..7 {
            // Each number stands for a sequence of keys, as its digits in base 4.
            for number in 0..4_u32.pow(length) {
                let pairs: Vec<(u32, u32)> = (0..length).map(|at| (number >> (2 * at) & 3, at)).collect();
                let mut expected = pairs.clone();
                expected.sort_by_key(|(key, _)| *key);
                let mut sorted = pairs.clone();
                sorted.shared_sort_by_key(|(key, _)| *key);
                assert_eq!(sorted, expected);
            }
        }
    }
}
