//! A ListOffsets response can have a higher leader epoch than the consumer's metadata, whose leader is then stale.
//! `SubscriptionState.maybeSeekUnvalidated` stores either only the offset, or also the leader from before the response.

use crate::era::Release;

rule! {
    /// Where a consumer fetches after a ListOffsets response with a higher leader epoch than its metadata has.
    ListedLeader("listed-leader", Clients) {
        /// The consumer waits for metadata with that leader epoch.
        Awaited("awaited", "KIP-320", [(Release::FIRST, Release::new(2, 7, 0))]),
        /// The consumer fetches from the leader that it knew before the response.
        Kept("kept", "SubscriptionState in 2.7.0", [(Release::new(2, 7, 0), Release::NEXT)]),
    }
}

impl ListedLeader {
    /// Returns whether the new position has the leader from before the response.
    pub(crate) fn is_kept(self) -> bool {
        self == ListedLeader::Kept
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_position_keeps_its_leader_from_2_7() {
        assert!(!ListedLeader::of(Release::new(2, 6, 3)).is_kept());
        assert!(ListedLeader::of(Release::new(2, 7, 0)).is_kept());
    }
}
