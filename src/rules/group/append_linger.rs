//! The new group coordinator collects its writes in a batch. Each offset commit waits for that batch to be appended, so
//! a consumer that calls `commitSync` after each poll is limited by the linger time.

use crate::era::Release;
use crate::time::Micros;

rule! {
    /// How long the new group coordinator waits before it appends a batch, unless `group.coordinator.append.linger.ms`
    /// is set.
    AppendLinger("append-linger", Coordinators) {
        /// The coordinator waits 5 ms.
        Fixed("fixed", "before KAFKA-19826", [(Release::FIRST, Release::new(4, 2, 0))]),
        /// The coordinator appends the batch when it has handled the events that were waiting.
        Adaptive("adaptive", "KAFKA-19826", [(Release::new(4, 2, 0), Release::NEXT)]),
    }
}

impl AppendLinger {
    /// Returns the linger time if the broker's settings have none.
    pub(crate) fn default_linger(self) -> Micros {
        if self == AppendLinger::Fixed { Micros::from_millis(5) } else { Micros::ZERO }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in [(Release::new(4, 1, 2), 5), (Release::new(4, 2, 0), 0)] {
            let rule = AppendLinger::of(release);
            assert_eq!(rule.default_linger().millis(), expected, "{release}");
        }
    }
}
