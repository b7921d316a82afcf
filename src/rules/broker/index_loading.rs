//! A broker can delete a segment whose index file is missing only if it has never loaded that index.

use crate::era::Release;

rule! {
    /// When a broker loads the indexes of a segment.
    IndexLoading("index-loading", Storing) {
        /// The broker loads the indexes of all segments when it starts.
        AtStartup("at-startup", "before KAFKA-7283", [(Release::FIRST, Release::new(2, 3, 0))]),
        /// The broker loads the indexes of a segment when it first uses them.
        OnFirstUse("on-first-use", "KAFKA-7283", [(Release::new(2, 3, 0), Release::NEXT)]),
    }
}

impl IndexLoading {
    /// Returns whether the broker loads indexes only on first use.
    pub fn is_lazy(self) -> bool {
        self == IndexLoading::OnFirstUse
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_2_3() {
        for (release, expected) in [(Release::new(2, 2, 2), false), (Release::new(2, 3, 0), true)] {
            assert_eq!(IndexLoading::of(release).is_lazy(), expected, "{release}");
        }
    }
}
