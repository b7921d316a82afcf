//! A coordinator groups the partitions of a transaction in a hash map, so the bytes of its record depend on the kind of
//! map.

use crate::era::Release;
use crate::hash_order::HashOrder;

rule! {
    /// In which order a record of the transaction log lists topics and partitions.
    TransactionLogOrder("transaction-log-order", Transactions) {
        /// The order is that of a hash map of Scala 2.11 or 2.12.
        Scala212("scala-2-12", "before 2.6", [(Release::FIRST, Release::new(2, 6, 0))]),
        /// The order is that of a hash map of Scala 2.13.
        Scala213("scala-2-13", "Kafka 2.6", [(Release::new(2, 6, 0), Release::new(4, 3, 0))]),
        /// The order is that of `java.util.HashMap`.
        Java("java", "Kafka 4.3", [(Release::new(4, 3, 0), Release::NEXT)]),
    }
}

impl TransactionLogOrder {
    /// Returns the kind of hash map that `TransactionLog` uses.
    pub fn hash_order(self) -> HashOrder {
        match self {
            TransactionLogOrder::Scala212 => HashOrder::Scala212,
            TransactionLogOrder::Scala213 => HashOrder::Scala213,
            TransactionLogOrder::Java => HashOrder::Java,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_order_changes_in_2_6_and_in_4_3() {
        for (release, expected) in [
            (Release::new(2, 5, 1), HashOrder::Scala212),
            (Release::new(2, 6, 0), HashOrder::Scala213),
            (Release::new(4, 2, 2), HashOrder::Scala213),
            (Release::new(4, 3, 0), HashOrder::Java),
        ] {
            assert_eq!(TransactionLogOrder::of(release).hash_order(), expected, "{release}");
        }
    }
}
