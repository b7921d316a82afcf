//! If an application changes its subscription during a join, the assignment can contain topics of the old subscription.

use crate::era::Release;

rule! {
    /// What a consumer does when it is assigned partitions of topics that it has unsubscribed from.
    UnwantedAssignment("unwanted-assignment", Members) {
        /// `poll` throws an exception if the assignment does not match the subscription.
        Throws("throws", "before KAFKA-7961", [(Release::FIRST, Release::new(2, 3, 0))]),
        /// The consumer ignores an assignment that does not match its subscription, and rejoins.
        PassesOver("passes-over", "KAFKA-7961", [(Release::new(2, 3, 0), Release::NEXT)]),
    }
}

impl UnwantedAssignment {
    /// Returns whether `poll` throws an exception if the assignment does not match the subscription.
    pub fn throws(self) -> bool {
        self == UnwantedAssignment::Throws
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn poll_throws_only_before_2_3() {
        assert!(UnwantedAssignment::of(Release::new(2, 2, 2)).throws());
        assert!(!UnwantedAssignment::of(Release::new(2, 3, 0)).throws());
    }
}
