//! What `close()` does about a transaction that is open.
//!
//! In every release it first waits until each batch is acknowledged or has failed. An application that is shut down in the middle of a
//! transaction calls nothing else.

use crate::era::Release;

rule! {
    /// What a producer that is closed does about a transaction that is open.
    ClosingProducer("closing-producer", Transactions) {
        /// Nothing: it holds readers back until it times out, or a successor takes the id.
        LeavesOpen("leaves-open", "KIP-98", [(Release::FIRST, Release::new(2, 3, 0))]),
        /// It aborts it, and waits for a commit or abort that is under way.
        Aborts("aborts", "KAFKA-6635", [(Release::new(2, 3, 0), Release::NEXT)]),
    }
}

impl ClosingProducer {
    /// Whether the transaction must have ended before `close()` returns.
    pub fn ends_transaction(self) -> bool {
        self == ClosingProducer::Aborts
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        assert!(
            ClosingProducer::Aborts.ends_transaction() && !ClosingProducer::LeavesOpen.ends_transaction()
        );
    }
}
