//! What a producer does when a broker refuses a batch of several records as too large.
//!
//! This happens when records compress worse than expected, or when `batch.size` is above `max.message.bytes`. A split uses
//! up no retry and waits for no back-off.

use crate::era::Release;

rule! {
    /// What a producer does when a broker refuses a batch of several records as too large.
    LargeBatch("large-batch", Producing) {
        /// All its records fail.
        Fails("fails", "before KIP-126", [(Release::FIRST, Release::new_0(11, 0, 0))]),
        /// It splits the batch into parts of `batch.size`. If these are too large as well, it sends them again and again.
        Split("split", "KAFKA-3995", [(Release::new_0(11, 0, 0), Release::new(4, 2, 0))]),
        /// The same, but it halves a part that is still too large.
        Halved("halved", "KAFKA-8350", [(Release::new(4, 2, 0), Release::NEXT)]),
    }
}

impl LargeBatch {
    /// How large the parts may be, if it is split. `part`: its size, if it is a part itself.
    pub fn split_into(self, batch_size: u64, part: Option<u64>) -> Option<u64> {
        match self {
            LargeBatch::Fails => None,
            LargeBatch::Split => Some(batch_size),
            LargeBatch::Halved => Some(part.map_or(batch_size, |size| size / 2)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        let rules = [LargeBatch::Fails, LargeBatch::Split, LargeBatch::Halved];
        assert_eq!(rules.map(|rule| rule.split_into(100, None)), [None, Some(100), Some(100)]);
        assert_eq!(rules.map(|rule| rule.split_into(100, Some(80))), [None, Some(100), Some(40)]);
    }
}
