//! A broker writes a producer snapshot by iterating over a hash map, so the bytes of the file depend on the kind of
//! map.

use crate::era::Release;
use crate::hash_order::HashOrder;

rule! {
    /// In which order a snapshot file lists the producers.
    SnapshotOrder("snapshot-order", Storing) {
        /// The order is that of a hash map of Scala 2.11 or 2.12.
        Scala212("scala-2-12", "before 2.6", [(Release::FIRST, Release::new(2, 6, 0))]),
        /// The order is that of a hash map of Scala 2.13.
        Scala213("scala-2-13", "Kafka 2.6", [(Release::new(2, 6, 0), Release::new(3, 5, 0))]),
        /// The order is that of `java.util.HashMap`.
        Java("java", "Kafka 3.5", [(Release::new(3, 5, 0), Release::NEXT)]),
    }
}

impl SnapshotOrder {
    /// Returns the kind of hash map that `ProducerStateManager` uses.
    pub fn hash_order(self) -> HashOrder {
        match self {
            SnapshotOrder::Scala212 => HashOrder::Scala212,
            SnapshotOrder::Scala213 => HashOrder::Scala213,
            SnapshotOrder::Java => HashOrder::Java,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_order_changes_in_2_6_and_in_3_5() {
        for (release, expected) in [
            (Release::new(2, 5, 1), HashOrder::Scala212),
            (Release::new(2, 6, 0), HashOrder::Scala213),
            (Release::new(3, 4, 1), HashOrder::Scala213),
            (Release::new(3, 5, 0), HashOrder::Java),
        ] {
            assert_eq!(SnapshotOrder::of(release).hash_order(), expected, "{release}");
        }
    }
}
