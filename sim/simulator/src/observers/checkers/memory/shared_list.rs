//! A list whose memory is shared between clones of the simulation. The first write after cloning copies only the last
//! few elements, however long the list is.
//!
//! Elements are stored in immutable, shared chunks of `CHUNK` elements, followed by one mutable ("open") chunk. Nearly
//! all lists of the checkers grow at the end and are searched by binary search.

use std::sync::Arc;

/// The number of elements in a full chunk of a `SharedList`. The last chunk may have fewer.
///
/// With the `Arc`'s reference counts, 64 elements would just exceed an allocator size class. That would waste up to a
/// quarter of the allocation.
const CHUNK: usize = 63;

/// A copy-on-write list that is cheap to clone, and to grow and shrink at its end.
#[derive(Clone, Debug)]
pub struct SharedList<T> {
    /// The full, immutable chunks of the list, each of exactly [`CHUNK`] elements.
    closed: Arc<Vec<Arc<[T]>>>,
    /// The number of elements in the full chunks (`closed`). The number is cached so that `closed` is rarely read:
    /// nearly every access needs only the last chunk (`open`).
    before: usize,
    /// The last chunk of the list, to which new elements are added. Empty only if the list is empty.
    open: Arc<Vec<T>>,
}

impl<T> Default for SharedList<T> {
    fn default() -> Self {
        SharedList { closed: Arc::default(), before: 0, open: Arc::default() }
    }
}

impl<T: Clone> SharedList<T> {
    /// Returns the number of elements.
    pub fn len(&self) -> usize {
        self.before + self.open.len()
    }

    /// Returns whether the list is empty.
    pub fn is_empty(&self) -> bool {
        self.open.is_empty()
    }

    /// Returns the element at `index`.
    pub fn get(&self, index: usize) -> Option<&T> {
        match index.checked_sub(self.before) {
            Some(place) => self.open.get(place),
            None => Some(&self.closed[index / CHUNK][index % CHUNK]),
        }
    }

    /// Returns the element at `index` for modification. Copies its chunk first if another list shares it.
    pub fn get_mut(&mut self, index: usize) -> Option<&mut T> {
        if index >= self.before {
            return Arc::make_mut(&mut self.open).get_mut(index - self.before);
        }
        let chunk = &mut Arc::make_mut(&mut self.closed)[index / CHUNK];
        Some(&mut Arc::make_mut(chunk)[index % CHUNK])
    }

    /// Returns the last element.
    pub fn last(&self) -> Option<&T> {
        self.open.last()
    }

    /// Returns an iterator over all elements.
    #[inline]
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &T> + Clone {
        self.closed.iter().flat_map(|chunk| chunk.iter()).chain(self.open.iter())
    }

    /// Returns an iterator over the elements from `index` on.
    pub fn iter_from(&self, index: usize) -> impl Iterator<Item = &T> + Clone {
        let (closed, skipped) = match index.checked_sub(self.before) {
            Some(place) => (&[][..], place.min(self.open.len())),
            None => (&self.closed[index / CHUNK..], 0),
        };
        let of_first = if closed.is_empty() { 0 } else { index % CHUNK };
        closed.iter().flat_map(|chunk| chunk.iter()).skip(of_first).chain(&self.open[skipped..])
    }

    /// Returns the index of the first element for which the predicate `before` is false, by binary search. The
    /// predicate must be false for all later elements too.
    #[inline]
    pub fn partition_point(&self, mut before: impl FnMut(&T) -> bool) -> usize {
        // Try the last few elements of the list before doing a binary search, because the wanted element is nearly
        // always among them.
        let mut open = &self.open[..];
        for _ in 0..4 {
            match open.split_last() {
                Some((last, others)) if !before(last) => open = others,
                Some(_) => return self.before + open.len(),
                None => break,
            }
        }
        if self.closed.last().is_none_or(|chunk| before(&chunk[CHUNK - 1])) {
            return self.before + open.partition_point(before);
        }
        let chunk = self.closed.partition_point(|chunk| before(&chunk[CHUNK - 1]));
        chunk * CHUNK + self.closed[chunk].partition_point(before)
    }

    /// Adds an element at the end.
    #[inline]
    pub fn push(&mut self, element: T) {
        let open = Arc::make_mut(&mut self.open);
        if open.len() == CHUNK {
            Arc::make_mut(&mut self.closed).push(open.drain(..).collect());
            self.before += CHUNK;
        }
        open.push(element);
    }

    /// Keeps the first `length` elements.
    pub fn truncate(&mut self, length: usize) {
        if length >= self.len() {
            return;
        }
        if length > self.before || self.before == 0 {
            Arc::make_mut(&mut self.open).truncate(length - self.before);
            return;
        }
        // Truncate so that the new last chunk (`open`) has at least one element. The last chunk of a `SharedList` may
        // be empty only if the whole list is empty.
        let chunks = length.saturating_sub(1) / CHUNK;
        let closed = Arc::make_mut(&mut self.closed);
        let open = closed[chunks][..length - chunks * CHUNK].to_vec();
        closed.truncate(chunks);
        self.before = chunks * CHUNK;
        self.open = Arc::new(open);
    }

    /// Removes and returns the elements from `index` on.
    pub fn split_off(&mut self, index: usize) -> Vec<T> {
        if index >= self.len() {
            return Vec::new();
        }
        let gone = self.iter_from(index).cloned().collect();
        self.truncate(index);
        gone
    }

    /// Removes the first `count` elements, by copying the rest.
    pub fn drop_front(&mut self, count: usize) {
        if count > 0 {
            *self = self.iter_from(count).cloned().collect();
        }
    }

    /// Inserts an element at `index`, and moves the following elements.
    #[inline]
    pub fn insert(&mut self, index: usize, element: T) {
        if index >= self.len() {
            return self.push(element);
        }
        let after = self.split_off(index);
        self.push(element);
        self.extend(after);
    }

    /// Replaces the element at `index`.
    pub fn replace(&mut self, index: usize, element: T) {
        let after = self.split_off(index);
        self.push(element);
        self.extend(after.into_iter().skip(1));
    }
}

impl<T: PartialEq> SharedList<T> {
    /// Makes this list and `other` share their equal chunks of elements, to save memory. The chunks before element
    /// index `from` are skipped, because an earlier call has compared them.
    #[inline]
    pub fn share_with(&mut self, other: &SharedList<T>, from: usize) {
        // Start comparing the two lists at the chunk that holds element `from - 1`, not `from`. The previous call may
        // have skipped that chunk, because it never shares a list's last chunk, even a full one.
        let first = from.saturating_sub(1) / CHUNK;
        if first >= self.closed.len().min(other.closed.len()) {
            return;
        }
        let chunks = Arc::make_mut(&mut self.closed)[first..].iter_mut();
        for (own, same) in chunks.zip(&other.closed[first..]) {
            if !Arc::ptr_eq(own, same) && own == same {
                *own = Arc::clone(same);
            }
        }
    }
}

impl<T: Clone> Extend<T> for SharedList<T> {
    fn extend<I: IntoIterator<Item = T>>(&mut self, elements: I) {
        elements.into_iter().for_each(|element| self.push(element));
    }
}

impl<T: Clone> FromIterator<T> for SharedList<T> {
    fn from_iter<I: IntoIterator<Item = T>>(elements: I) -> Self {
        let mut list = SharedList::default();
        list.extend(elements);
        list
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::kernel::entropy::mix;

    #[test]
    fn the_list_behaves_like_a_vec() {
        let (mut list, mut model) = (SharedList::default(), Vec::new());
        let mut forks = Vec::new();
        for step in 0..4000_u64 {
            let draw = mix(step);
            let place = (draw >> 8) as usize % (model.len() + 1);
            match draw % 24 {
                0 => {
                    assert_eq!(list.split_off(place), model.split_off(place));
                }
                1 => {
                    list.truncate(place);
                    model.truncate(place);
                }
                2 => {
                    list.insert(place, step * 2);
                    model.insert(place, step * 2);
                }
                3 if place < model.len() => {
                    list.replace(place, step);
                    model[place] = step;
                }
                4 if step % 5 == 0 => {
                    list.drop_front(place);
                    model.drain(..place);
                }
                6 if place < model.len() => {
                    *list.get_mut(place).unwrap() = step;
                    model[place] = step;
                }
                5 => forks.push((list.clone(), model.clone())),
                _ => {
                    for more in 0..(draw >> 40) % 40 {
                        list.push(step + more);
                        model.push(step + more);
                    }
                }
            }
            assert_eq!(
                (list.len(), list.last(), list.is_empty()),
                (model.len(), model.last(), model.is_empty())
            );
            assert_eq!(list.get(place), model.get(place));
            if step % 16 == 0 {
                assert!(list.iter().eq(model.iter()) && list.iter().rev().eq(model.iter().rev()));
                assert!(list.iter_from(place).eq(model.iter().skip(place)));
            }
        }
        for (fork, model) in forks {
            assert!(fork.iter().eq(model.iter()), "a fork is not changed by later writes");
        }
    }

    #[test]
    fn equal_chunks_are_kept_once() {
        let all = 0..2 * CHUNK + 1;
        let mut one: SharedList<usize> = all.clone().collect();
        let mut other = one.clone();
        (one.closed, other.closed) = (Arc::default(), Arc::default());
        let chunk = |from: usize| -> Arc<[usize]> { (from..from + CHUNK).collect() };
        one.closed = Arc::new(vec![chunk(0), chunk(CHUNK)]);
        other.closed = Arc::new(vec![chunk(1), chunk(CHUNK)]);
        one.share_with(&other, 2 * CHUNK);
        let is_shared = |at: usize| Arc::ptr_eq(&one.closed[at], &other.closed[at]);
        assert_eq!([is_shared(0), is_shared(1)], [false, true]);
        assert!(one.iter().copied().eq(all));
    }

    #[test]
    fn elements_are_found() {
        for length in [0, 1, CHUNK - 1, CHUNK, CHUNK + 1, 2 * CHUNK, 2 * CHUNK + 1, 500] {
            let list: SharedList<usize> = (0..length).map(|number| number * 2).collect();
            for sought in 0..length * 2 + 2 {
                let place = list.partition_point(|element| *element < sought);
                assert_eq!(place, sought.div_ceil(2).min(length), "{sought} of {length}");
            }
        }
    }
}
