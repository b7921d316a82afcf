//! A power failure may leave an unflushed producer snapshot unreadable. The broker then rebuilds the producer state
//! from the log.

use crate::era::Release;

rule! {
    /// Whether a broker flushes a producer state snapshot after writing it.
    ProducerSnapshot("producer-snapshot", Storing) {
        /// The broker writes the producer snapshot without flushing it.
        Written("written", "KIP-98", [(Release::FIRST, Release::new(2, 8, 0))]),
        /// The broker flushes the producer snapshot.
        Flushed("flushed", "KAFKA-9892", [(Release::new(2, 8, 0), Release::NEXT)]),
    }
}

impl ProducerSnapshot {
    /// Returns whether the broker flushes a producer snapshot.
    pub fn is_flushed(self) -> bool {
        self == ProducerSnapshot::Flushed
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn snapshots_are_flushed_from_2_8() {
        assert!(!ProducerSnapshot::of(Release::new(2, 7, 2)).is_flushed());
        assert!(ProducerSnapshot::of(Release::new(2, 8, 0)).is_flushed());
    }
}
