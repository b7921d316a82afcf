//! A pool that reuses the heap allocations (`Box`es) of delivered messages for new messages. A box that was just read
//! is still in the CPU cache.

/// The maximum number of unused `Box` allocations that the pool keeps. This is about the number of messages that a
/// process sends when it handles one input.
const KEPT: usize = 8;

/// A pool of spare heap allocations (`Box`es) to reuse for messages. Each holds a placeholder value.
pub struct Boxes<T>(Vec<Box<T>>);

impl<T> Default for Boxes<T> {
    fn default() -> Self {
        Boxes(Vec::new())
    }
}

// A clone of the simulation starts with an empty pool, because the pooled `Box` allocations do not affect its
// behaviour.
impl<T> Clone for Boxes<T> {
    fn clone(&self) -> Self {
        Boxes::default()
    }
}

impl<T> Boxes<T> {
    /// Moves a message into a `Box`. Reuses an allocation from the pool if the pool has one.
    #[inline]
    pub fn pack(&mut self, message: T) -> Box<T> {
        match self.0.pop() {
            Some(mut spare) => {
                *spare = message;
                spare
            }
            None => Box::new(message),
        }
    }

    /// Takes the message out of its `Box`, and keeps the allocation in the pool for reuse. A `Box` cannot be empty, so
    /// the placeholder value `nothing` replaces the message.
    #[inline]
    pub fn unpack(&mut self, mut full: Box<T>, nothing: T) -> T {
        let message = std::mem::replace(&mut *full, nothing);
        if self.0.len() < KEPT {
            self.0.push(full);
        }
        message
    }
}
