//! The members of a classic group vote for an assignor. The coordinator counts the votes in a hash map, whose order
//! decides a tie.

use crate::era::Release;
use crate::hash_order::HashOrder;

rule! {
    /// In which order a coordinator considers assignors that have equally many votes.
    AssignorTie("assignor-tie", Coordinators) {
        /// The order is that of a hash map of Scala 2.11 or 2.12.
        Scala212("scala-2-12", "before 2.6", [(Release::FIRST, Release::new(2, 6, 0))]),
        /// The order is that of a hash map of Scala 2.13.
        Scala213("scala-2-13", "Kafka 2.6", [(Release::new(2, 6, 0), Release::new(4, 0, 0))]),
        /// The order is that of `java.util.HashMap`.
        Java("java", "Kafka 4.0", [(Release::new(4, 0, 0), Release::NEXT)]),
    }
}

impl AssignorTie {
    /// Returns the kind of hash map that the group coordinator uses.
    pub fn hash_order(self) -> HashOrder {
        match self {
            AssignorTie::Scala212 => HashOrder::Scala212,
            AssignorTie::Scala213 => HashOrder::Scala213,
            AssignorTie::Java => HashOrder::Java,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_order_changes_in_2_6_and_in_4_0() {
        for (release, expected) in [
            (Release::new(2, 5, 1), HashOrder::Scala212),
            (Release::new(2, 6, 0), HashOrder::Scala213),
            (Release::new(3, 9, 2), HashOrder::Scala213),
            (Release::new(4, 0, 0), HashOrder::Java),
        ] {
            assert_eq!(AssignorTie::of(release).hash_order(), expected, "{release}");
        }
    }
}
