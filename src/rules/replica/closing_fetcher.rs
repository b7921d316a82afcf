//! Whether a broker waits for the open request of a fetcher that has lost its last partition.
//!
//! It has carried out the controller's order by then, but has not answered it, so the controller sends nothing else. A
//! live leader answers within `replica.fetch.wait.max.ms`. One that is frozen, or has lost its power, never does.
//!
//! Left out: the broker's coordinators hear of their new roles only after the wait, and a shutdown waits, too.

use crate::era::Release;

rule! {
    /// Whether a broker waits for the open request of a fetcher that has lost its last partition.
    ClosingFetcher("closing-fetcher", Copying) {
        /// Yes, for up to 30 s. So long it takes no other order, and tells clients of the old leaders.
        Awaited("awaited", "before KAFKA-6051", [(Release::FIRST, Release::new(1, 1, 0))]),
        /// No. It closes the connection.
        Closed("closed", "KAFKA-6051", [(Release::new(1, 1, 0), Release::NEXT)]),
    }
}

impl ClosingFetcher {
    /// Whether the broker waits.
    pub fn is_awaited(self) -> bool {
        self == ClosingFetcher::Awaited
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in [(Release::new(1, 0, 2), true), (Release::new(1, 1, 0), false)] {
            let rule = ClosingFetcher::of(release);
            assert_eq!(rule.is_awaited(), expected, "{release}");
        }
    }
}
