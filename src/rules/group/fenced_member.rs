//! A static member is fenced when another process joins with its `group.instance.id`. A fenced heartbeat ends the
//! heartbeat thread, and the next `poll` throws FencedInstanceIdException. The application should then exit. This rule
//! says what happens if it catches the exception and polls again.

use crate::era::Release;

rule! {
    /// What a static member does when the coordinator rejects its heartbeat with FENCED_INSTANCE_ID.
    FencedMember("fenced-member", Members) {
        /// The member keeps its generation and its partitions. If its application polls again, both processes read
        /// them.
        KeepsGeneration("keeps-generation", "before KAFKA-9823", [(Release::FIRST, Release::new(2, 6, 0))]),
        /// The member loses its generation and its partitions. If its application polls again, it rejoins and fences
        /// the other process. The member ignores the error if it belongs to an earlier generation.
        ResetsGeneration("resets-generation", "KAFKA-9823", [(Release::new(2, 6, 0), Release::NEXT)]),
    }
}

impl FencedMember {
    /// Returns whether a member resets its generation and its member id when its heartbeat is fenced.
    pub fn resets_generation(self) -> bool {
        self == FencedMember::ResetsGeneration
    }

    /// Returns whether FENCED_INSTANCE_ID is fatal. `is_stale` says that the member's generation has changed since it
    /// sent the heartbeat or the offset commit.
    pub fn is_fatal(self, is_stale: bool) -> bool {
        self == FencedMember::KeepsGeneration || !is_stale
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_generation_matters_from_2_6() {
        let (old, new) = (FencedMember::of(Release::new(2, 5, 1)), FencedMember::of(Release::new(2, 6, 0)));
        assert!(!old.resets_generation() && old.is_fatal(true));
        assert!(new.resets_generation() && new.is_fatal(false) && !new.is_fatal(true));
    }
}
