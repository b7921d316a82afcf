//! The log cleaner must read each batch whole. A log can contain a batch above its present size limit, because
//! `max.message.bytes` was lowered or because the batch came from a leader with a higher limit.

use crate::era::Release;

rule! {
    /// How far the log cleaner enlarges its read buffer for a large batch.
    CleanerBuffer("cleaner-buffer", Compacting) {
        /// The buffer grows up to `max.message.bytes` or the broker's `message.max.bytes`, whichever is larger. The
        /// cleaner fails on a larger batch.
        UpToLimit("up-to-limit", "before KAFKA-6834", [(Release::FIRST, Release::new(2, 0, 0))]),
        /// The buffer grows to the size of the batch.
        AsNeeded("as-needed", "KAFKA-6834", [(Release::new(2, 0, 0), Release::NEXT)]),
    }
}

impl CleanerBuffer {
    /// Returns the size of the largest batch that the cleaner can read, or `None` if it can read any batch. The
    /// arguments are the initial size of its buffer, and the size limits of the topic and of the broker.
    pub fn limit(self, initial: u64, of_topic: u64, of_broker: u64) -> Option<u64> {
        match self {
            CleanerBuffer::UpToLimit => Some(initial.max(of_topic).max(of_broker)),
            CleanerBuffer::AsNeeded => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_buffer_has_no_limit_from_2_0() {
        let old = CleanerBuffer::of(Release::new(1, 1, 1));
        assert_eq!([old.limit(3, 1, 2), old.limit(1, 3, 2), old.limit(1, 2, 3)], [Some(3); 3]);
        assert_eq!(CleanerBuffer::of(Release::new(2, 0, 0)).limit(1, 2, 3), None);
    }
}
