//! A consumer that gets ILLEGAL_GENERATION has a stale generation, but the coordinator still knows its member id.

use crate::era::Release;

rule! {
    /// Whether a consumer keeps its member id when it gets ILLEGAL_GENERATION.
    IllegalGeneration("illegal-generation", Members) {
        /// On ILLEGAL_GENERATION the consumer resets its generation and its member id. It rejoins as a new member, and
        /// the group waits for the old id until its session expires.
        ForgetsId("forgets-id", "before KAFKA-13419", [(Release::FIRST, Release::new(3, 2, 0))]),
        /// On ILLEGAL_GENERATION the consumer resets its generation, but keeps its member id.
        KeepsId("keeps-id", "KAFKA-13419", [(Release::new(3, 2, 0), Release::NEXT)]),
    }
}

impl IllegalGeneration {
    /// Returns whether the consumer keeps its member id after ILLEGAL_GENERATION.
    pub fn keeps_id(self) -> bool {
        self == IllegalGeneration::KeepsId
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_member_id_is_kept_from_3_2_on() {
        assert!(!IllegalGeneration::of(Release::new(3, 1, 2)).keeps_id());
        assert!(IllegalGeneration::of(Release::new(3, 2, 0)).keeps_id());
    }
}
