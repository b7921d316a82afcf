//! What a consumer does with fetched records of a partition that its application has paused.
//!
//! An application with worker threads may pause a partition after every `poll`.

use crate::era::Release;

rule! {
    /// What a consumer does with fetched records of a partition that its application has paused.
    PausedRecords("paused-records", Clients) {
        /// It throws them away, and fetches them again later.
        Dropped("dropped", "before KAFKA-7548", [(Release::FIRST, Release::new(2, 4, 0))]),
        /// It keeps them.
        Kept("kept", "KAFKA-7548", [(Release::new(2, 4, 0), Release::NEXT)]),
    }
}

impl PausedRecords {
    /// Whether `poll` throws them away.
    pub fn are_dropped(self) -> bool {
        self == PausedRecords::Dropped
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        let rules = [PausedRecords::Dropped, PausedRecords::Kept];
        assert_eq!(rules.map(|rule| rule.are_dropped()), [true, false]);
    }
}
