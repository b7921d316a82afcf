//! The queue of the simulation's future events. Events are sorted by virtual time, then by a tie-breaker, and then by a
//! sequence number.
//!
//! Two data structures use that order:
//!
//! - [`Queue`] holds pending items, such as packets in flight. It is a heap of small sort keys. The items themselves
//!   are stored separately.
//! - [`Turns`] holds the time at which each node next needs the CPU, to handle a queued input or a timer. It has
//!   exactly one entry per node, which is updated in place when that time changes.
//!
//! The tie-breaker is random if the run orders simultaneous events at random, and 0 otherwise. Packets on one
//! connection still arrive in order: if two arrive at the same time, the network never gives the second a lower
//! tie-breaker.

use kafka::time::Time;
use std::cmp::Ordering;
use std::collections::BinaryHeap;

/// The sort key of a scheduled simulator event. The keys determine the order in which events are handled.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Key {
    /// The virtual time of the event.
    pub at: Time,
    /// Orders the events that have the same virtual time. The upper 16 bits hold a tie-breaker, which is random or 0.
    /// The lower 48 bits hold a sequence number, which increases with every scheduled event.
    order: u64,
}

const SEQUENCE_BITS: u32 = 48;

impl Key {
    /// A sort key that means "never": it sorts after the key of every scheduled event.
    pub const NEVER: Key = Key { at: Time::NEVER, order: u64::MAX };

    /// Combines the sort key's time and `order` into one 128-bit number, for speed. Comparing the two fields one after
    /// the other would need a branch that the CPU often mispredicts.
    #[inline]
    fn whole(self) -> u128 {
        u128::from(self.at.0) << 64 | u128::from(self.order)
    }

    /// Creates the sort key of an event. `sequence` is a counter that increases with every key created in this run.
    #[inline]
    pub fn new(at: Time, tie: u16, sequence: u64) -> Key {
        assert!(sequence < 1 << SEQUENCE_BITS, "the event queue has run out of sequence numbers");
        Key { at, order: u64::from(tie) << SEQUENCE_BITS | sequence }
    }
}

impl Ord for Key {
    #[inline]
    fn cmp(&self, other: &Key) -> Ordering {
        self.whole().cmp(&other.whole())
    }
}

impl PartialOrd for Key {
    #[inline]
    fn partial_cmp(&self, other: &Key) -> Option<Ordering> {
        Some(self.cmp(other))
    }

    #[inline]
    fn lt(&self, other: &Key) -> bool {
        self.whole() < other.whole()
    }

    #[inline]
    fn le(&self, other: &Key) -> bool {
        self.whole() <= other.whole()
    }
}

/// A priority queue of future events. The heap holds only small sort keys, so the queued items can have any size.
#[derive(Clone)]
pub struct Queue<T> {
    heap: BinaryHeap<Entry>,
    slab: Vec<Option<T>>,
    free: Vec<u32>,
}

/// An entry of the priority queue's heap: an item's unique sort key, and the index at which the item is stored. Entries
/// compare in reverse order, because `BinaryHeap` is a max-heap and the earliest key must come out first.
#[derive(Copy, Clone, PartialEq, Eq)]
struct Entry {
    key: Key,
    slot: u32,
}

impl Ord for Entry {
    #[inline]
    fn cmp(&self, other: &Entry) -> Ordering {
        other.key.cmp(&self.key)
    }
}

impl PartialOrd for Entry {
    #[inline]
    fn partial_cmp(&self, other: &Entry) -> Option<Ordering> {
        Some(self.cmp(other))
    }

    #[inline]
    fn le(&self, other: &Entry) -> bool {
        other.key <= self.key
    }
}

impl<T> Default for Queue<T> {
    fn default() -> Self {
        Queue { heap: BinaryHeap::new(), slab: Vec::new(), free: Vec::new() }
    }
}

impl<T> Queue<T> {
    /// Adds an item to the priority queue. `key` determines the item's position in the queue.
    #[inline]
    pub fn push(&mut self, key: Key, payload: T) {
        let slot = match self.free.pop() {
            Some(slot) => {
                self.slab[slot as usize] = Some(payload);
                slot
            }
            None => {
                self.slab.push(Some(payload));
                (self.slab.len() - 1) as u32
            }
        };
        self.heap.push(Entry { key, slot });
    }

    /// Returns the earliest key, or [`Key::NEVER`] if the queue is empty.
    #[inline]
    pub fn next(&self) -> Key {
        self.heap.peek().map_or(Key::NEVER, |entry| entry.key)
    }

    /// Removes and returns the first item of the priority queue, which is the item with the earliest sort key.
    #[inline]
    pub fn pop(&mut self) -> Option<T> {
        let Entry { slot, .. } = self.heap.pop()?;
        self.free.push(slot);
        Some(self.slab[slot as usize].take().expect("every key in the event queue has a payload"))
    }

    /// Removes the items for which `is_wanted` holds, and returns them with their keys, the earliest first.
    pub(crate) fn take_all(&mut self, mut is_wanted: impl FnMut(&T) -> bool) -> Vec<(Key, T)> {
        let mut taken = Vec::new();
        for entry in std::mem::take(&mut self.heap).into_sorted_vec().into_iter().rev() {
            match self.slab[entry.slot as usize].take_if(|payload| is_wanted(payload)) {
                Some(payload) => {
                    self.free.push(entry.slot);
                    taken.push((entry.key, payload));
                }
                None => self.heap.push(entry),
            }
        }
        taken
    }

    /// Returns all items in the priority queue, in no particular order.
    pub fn payloads(&self) -> impl Iterator<Item = &T> {
        self.slab.iter().flatten()
    }

    /// Returns the items that are due after a time, in no particular order.
    pub(crate) fn due_after(&self, time: Time) -> impl Iterator<Item = &T> {
        let later = self.heap.iter().filter(move |entry| entry.key.at > time);
        later.filter_map(|entry| self.slab[entry.slot as usize].as_ref())
    }

    /// Returns the number of items in the priority queue.
    pub fn len(&self) -> usize {
        self.heap.len()
    }

    /// Returns whether the queue is empty.
    pub fn is_empty(&self) -> bool {
        self.heap.is_empty()
    }
}

/// The CPU schedule: for each node, the one time at which it next needs the CPU.
#[derive(Clone, Default)]
pub struct Turns {
    keys: Vec<Key>,
    /// A binary tree (tournament tree) that finds the simulated node which needs the CPU first. Each leaf holds the id
    /// of one simulated node. Each parent holds the id from whichever of its two children needs the CPU first. The tree
    /// is stored in an array: the root is at index 1, and the leaves start at index `width`.
    winners: Vec<u16>,
    width: usize,
}

impl Turns {
    /// Creates the CPU schedule for `nodes` nodes, none of which needs the CPU yet.
    pub fn new(nodes: usize) -> Turns {
        let width = nodes.next_power_of_two().max(1);
        let mut turns = Turns { keys: vec![Key::NEVER; width], winners: vec![0; 2 * width], width };
        for node in 0..width {
            turns.winners[width + node] = node as u16;
        }
        for place in (1..width).rev() {
            turns.winners[place] = turns.winners[2 * place];
        }
        turns
    }

    /// Makes room for `nodes` nodes.
    pub(crate) fn grow(&mut self, nodes: usize) {
        if nodes > self.width {
            let old = std::mem::replace(self, Turns::new(nodes));
            old.keys.into_iter().enumerate().for_each(|(node, key)| self.set(node, key));
        }
    }

    /// Returns when a simulated node next needs the CPU, as a sort key: the time, and the order among simultaneous
    /// events.
    pub fn get(&self, node: usize) -> Key {
        self.keys[node]
    }

    /// Sets the sort key (time and order) at which a node next needs the CPU.
    pub fn set(&mut self, node: usize, key: Key) {
        self.keys[node] = key;
        let mut place = (self.width + node) / 2;
        while place > 0 {
            let (left, right) = (self.winners[2 * place], self.winners[2 * place + 1]);
            let left_first = self.keys[usize::from(left)] <= self.keys[usize::from(right)];
            self.winners[place] = if left_first { left } else { right };
            place /= 2;
        }
    }

    /// Returns the node that needs the CPU first, and its sort key. The key is [`Key::NEVER`] if no node needs the CPU.
    pub fn next(&self) -> (usize, Key) {
        let node = usize::from(if self.width == 1 { 0 } else { self.winners[1] });
        (node, self.keys[node])
    }
}
