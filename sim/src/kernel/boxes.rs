//! Boxes of messages that have arrived, for those that are sent next: a box that was just read is still in the processor's cache.

/// So many are kept: about as many as a step sends.
const KEPT: usize = 8;

/// Boxes that hold nothing of interest.
pub(crate) struct Boxes<T>(Vec<Box<T>>);

impl<T> Default for Boxes<T> {
    fn default() -> Self {
        Boxes(Vec::new())
    }
}

// They are no state: a fork begins without any.
impl<T> Clone for Boxes<T> {
    fn clone(&self) -> Self {
        Boxes::default()
    }
}

impl<T> Boxes<T> {
    /// Puts a message into one.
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

    /// Takes a message out, and keeps its box with `nothing` in it.
    #[inline]
    pub fn unpack(&mut self, mut full: Box<T>, nothing: T) -> T {
        let message = std::mem::replace(&mut *full, nothing);
        if self.0.len() < KEPT {
            self.0.push(full);
        }
        message
    }
}
