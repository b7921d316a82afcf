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
pub const CHUNK: usize = 63;

/// A copy-on-write list that is cheap to clone, and to grow and shrink at its end.
#[derive(Clone, Debug)]
pub struct SharedList<T> {
    /// The full, immutable chunks of the list, each of exactly [`CHUNK`] elements.
    pub closed: Arc<Vec<Arc<[T]>>>,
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
