//! A ListGroups request can ask for only the groups in certain states. A state that matches none gives an empty list,
//! and no error.

use crate::era::Release;

rule! {
    /// How a coordinator compares the states in the filter of a ListGroups request.
    StateFilter("state-filter", Administering) {
        /// The comparison is case-sensitive.
        Exact("exact", "before 3.8", [(Release::FIRST, Release::new(3, 8, 0))]),
        /// The comparison ignores case.
        AnyCase("any-case", "Kafka 3.8", [(Release::new(3, 8, 0), Release::NEXT)]),
    }
}

impl StateFilter {
    /// Returns whether the filter is case-insensitive.
    pub fn ignores_case(self) -> bool {
        self == StateFilter::AnyCase
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_3_8() {
        for (release, expected) in [(Release::new(3, 7, 2), false), (Release::new(3, 8, 0), true)] {
            assert_eq!(StateFilter::of(release).ignores_case(), expected, "{release}");
        }
    }
}
