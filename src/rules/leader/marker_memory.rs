//! What a partition remembers of a marker, besides whom it fences. If it does not remember when the marker came, a producer
//! of which it knows nothing else was last heard of long ago.

use crate::era::Release;

rule! {
    /// What a partition remembers of a transaction's marker, besides its epochs.
    MarkerMemory("marker-memory", Transactions) {
        /// Offset and time, as though it were the producer's last batch.
        LikeABatch("like-a-batch", "KIP-98", [(Release::FIRST, Release::new(1, 0, 0))]),
        /// Nothing. If it has no other batch of the producer, it forgets within ten minutes whom the marker has fenced.
        Nothing("nothing", "KAFKA-5494", [(Release::new(1, 0, 0), Release::new(2, 4, 1))]),
        /// Its time: a marker counts as use.
        Time("time", "KAFKA-9144", [(Release::new(2, 4, 1), Release::NEXT)]),
    }
}

impl MarkerMemory {
    /// Whether a marker counts as the producer's last batch.
    pub fn is_like_a_batch(self) -> bool {
        self == MarkerMemory::LikeABatch
    }

    /// Whether the producer was last heard of when the marker came.
    pub fn counts_as_use(self) -> bool {
        self != MarkerMemory::Nothing
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        let all = [MarkerMemory::LikeABatch, MarkerMemory::Nothing, MarkerMemory::Time];
        assert_eq!(all.map(MarkerMemory::is_like_a_batch), [true, false, false]);
        assert_eq!(all.map(MarkerMemory::counts_as_use), [true, false, true]);
    }
}
