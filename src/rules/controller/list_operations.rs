//! IncrementalAlterConfigs can append to a list and subtract from it. A retried APPEND is harmless only if it skips the
//! elements that the list already has.

use crate::era::Release;

rule! {
    /// How APPEND and SUBTRACT treat a repeated element, and a setting that is not a list.
    ListOperations("list-operations", Administering) {
        /// APPEND adds an element that the list already has. A setting that is not a list gets INVALID_REQUEST.
        KeepRepeats("keep-repeats", "before 3.3", [(Release::FIRST, Release::new(3, 3, 0))]),
        /// APPEND skips such an element. A setting that is not a list gets INVALID_CONFIG.
        SkipRepeats("skip-repeats", "Kafka 3.3", [(Release::new(3, 3, 0), Release::NEXT)]),
    }
}

impl ListOperations {
    /// Returns whether APPEND adds an element that the list already has.
    pub fn keeps_repeats(self) -> bool {
        self == ListOperations::KeepRepeats
    }

    /// Returns whether a setting that is not a list gets INVALID_REQUEST, instead of INVALID_CONFIG.
    pub fn is_invalid_request(self) -> bool {
        self == ListOperations::KeepRepeats
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_3_3() {
        for (release, expected) in
            [(Release::new(3, 2, 3), (true, true)), (Release::new(3, 3, 0), (false, false))]
        {
            let rule = ListOperations::of(release);
            assert_eq!((rule.keeps_repeats(), rule.is_invalid_request()), expected, "{release}");
        }
    }
}
