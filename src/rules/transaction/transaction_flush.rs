//! For how long a producer ignores `linger.ms` when a transaction ends.
//!
//! Old producers begin a flush for it that nobody ends.

use crate::era::Release;

rule! {
    /// For how long a producer ignores `linger.ms` when a transaction ends.
    TransactionFlush("transaction-flush", Transactions) {
        /// For ever, once a transaction was to end while batches were waiting.
        AfterBatches("after-batches", "KIP-98", [(Release::FIRST, Release::new(2, 5, 0))]),
        /// For ever, from the end of its first transaction on.
        ForEver("for-ever", "before KAFKA-12870", [(Release::new(2, 5, 0), Release::new(2, 8, 1))]),
        /// Until that transaction has ended.
        WhileEnding("while-ending", "KAFKA-12870", [(Release::new(2, 8, 1), Release::NEXT)]),
    }
}

impl TransactionFlush {
    /// Whether batches are sent at once now, where they `were` so far.
    pub fn flushes(self, were: bool, is_ending: bool, has_batches: bool) -> bool {
        match self {
            TransactionFlush::AfterBatches => were || is_ending && has_batches,
            TransactionFlush::ForEver => were || is_ending,
            TransactionFlush::WhileEnding => is_ending,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        let all = [TransactionFlush::AfterBatches, TransactionFlush::ForEver, TransactionFlush::WhileEnding];
        for (were, is_ending, has_batches, expected) in [
            (false, false, true, [false; 3]),
            (false, true, true, [true; 3]),
            (false, true, false, [false, true, true]),
            (true, false, true, [true, true, false]),
        ] {
            assert_eq!(all.map(|rule| rule.flushes(were, is_ending, has_batches)), expected);
        }
    }
}
