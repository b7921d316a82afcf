//! An offset that is stored with an expiration timestamp expires at that time, even if `offsets.retention.minutes` or
//! the release has changed since the commit.

use crate::era::Release;

rule! {
    /// Whether a coordinator stores an expiration timestamp with an offset whose commit names no retention time.
    ExpireTimestamp("expire-timestamp", Coordinators) {
        /// The record has the commit time plus `offsets.retention.minutes`.
        Stored("stored", "before KIP-211", [(Release::FIRST, Release::new(2, 1, 0))]),
        /// The record has only the commit time.
        Omitted("omitted", "KIP-211", [(Release::new(2, 1, 0), Release::NEXT)]),
    }
}

impl ExpireTimestamp {
    /// Returns whether every offset commit record has its own expiration timestamp.
    pub fn is_stored(self) -> bool {
        self == ExpireTimestamp::Stored
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_2_1() {
        for (release, expected) in [(Release::new(2, 0, 1), true), (Release::new(2, 1, 0), false)] {
            assert_eq!(ExpireTimestamp::of(release).is_stored(), expected, "{release}");
        }
    }
}
