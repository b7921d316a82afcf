//! In which order the requests of a broken connection fail.
//!
//! A producer puts each failed batch at the front of its queue. Without idempotence the last one that fails is sent first.

use crate::era::Release;

rule! {
    /// In which order the requests of a broken connection fail.
    LostRequests("lost-requests", Producing) {
        /// The newest fails first, so batches are sent again in their old order.
        NewestFirst("newest-first", "before PR 4642", [(Release::FIRST, Release::new(2, 0, 0))]),
        /// The oldest fails first, so batches without sequence numbers are sent again in reverse order.
        OldestFirst("oldest-first", "PR 4642", [(Release::new(2, 0, 0), Release::NEXT)]),
    }
}

impl LostRequests {
    /// Whether they fail against the order in which they were sent.
    pub fn are_reversed(self) -> bool {
        self == LostRequests::NewestFirst
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        let rules = [LostRequests::NewestFirst, LostRequests::OldestFirst];
        assert_eq!(rules.map(|rule| rule.are_reversed()), [true, false]);
    }
}
