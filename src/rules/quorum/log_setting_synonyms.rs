//! Some defaults for topics can be given in several units: `log.retention.ms`, `log.retention.minutes` and
//! `log.retention.hours` are synonyms. When an operator changes any default for topics on a running broker, the broker
//! rebuilds all of them. If it ignores the synonyms, records are deleted earlier or later than configured.
//!
//! The bug also affects ZooKeeper mode from 2.6 on. There, only real clients can change the defaults for topics.

use crate::era::Release;

rule! {
    /// Whether a dynamic change of a broker's log settings keeps values that were given through synonyms.
    LogSettingSynonyms("log-setting-synonyms", Storing) {
        /// After a dynamic change of any log setting, the broker ignores `log.retention.hours`,
        /// `log.retention.minutes` and `log.roll.hours`. Retention and rolling revert to seven days.
        Lost("lost", "before KAFKA-17584", [
            (Release::new(2, 6, 0), Release::new(3, 7, 2)),
            (Release::new(3, 8, 0), Release::new(3, 8, 1)),
        ]),
        /// A dynamic change of one log setting leaves the others unchanged.
        Kept("kept", "KAFKA-17584", [
            (Release::FIRST, Release::new(2, 6, 0)),
            (Release::new(3, 7, 2), Release::new(3, 8, 0)),
            (Release::new(3, 8, 1), Release::NEXT),
        ]),
    }
}

impl LogSettingSynonyms {
    /// Returns whether a dynamic change of a log setting discards the values that were given through synonyms.
    pub fn are_lost(self) -> bool {
        self == LogSettingSynonyms::Lost
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn synonyms_are_kept_from_3_7_2_and_3_8_1() {
        let releases = [(3, 7, 1), (3, 7, 2), (3, 8, 0), (3, 8, 1)].map(|(a, b, c)| Release::new(a, b, c));
        assert_eq!(releases.map(|of| LogSettingSynonyms::of(of).are_lost()), [true, false, true, false]);
    }
}
