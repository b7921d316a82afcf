//! The iteration order of a Java `HashMap` depends on the method that inserted its keys. A clean-up commit without a
//! JIRA number switched that method in the consumer, and thereby changed the order of topics in assignments.

use crate::era::Release;
use crate::java_map::Grouping;

rule! {
    /// How a consumer inserts a key into a hash map, for example when it groups partitions by topic.
    TopicGrouping("topic-grouping", Members) {
        /// The consumer calls `put`, which adds the key at the end of its bucket.
        Put("put", "before 2.1", [(Release::FIRST, Release::new(2, 1, 0))]),
        /// The consumer calls `computeIfAbsent`, which adds the key at the front of its bucket.
        ComputeIfAbsent("compute-if-absent", "Kafka 2.1", [(Release::new(2, 1, 0), Release::NEXT)]),
    }
}

impl TopicGrouping {
    /// Returns where a new key is placed in its bucket.
    pub fn grouping(self) -> Grouping {
        match self {
            TopicGrouping::Put => Grouping::Behind,
            TopicGrouping::ComputeIfAbsent => Grouping::InFront,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn a_new_key_is_placed_in_front_from_2_1_on() {
        for (release, expected) in
            [(Release::new(2, 0, 1), Grouping::Behind), (Release::new(2, 1, 0), Grouping::InFront)]
        {
            assert_eq!(TopicGrouping::of(release).grouping(), expected, "{release}");
        }
    }
}
