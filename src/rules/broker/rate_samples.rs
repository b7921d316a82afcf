//! A quota measures a rate over `quota.window.num` samples, and discards the values of a sample when it expires.
//!
//! Before 3.8 a sample expired when its start left the window, so the values at its end were discarded up to one
//! sample too early.

use crate::era::Release;

rule! {
    /// Selects when a sample expires in the rate measurement of a client quota or a replication throttle.
    RateSamples("rate-samples", Answering) {
        /// A sample expires when its start is older than the whole window, even if it has newer values.
        ExpireByStart("expire-by-start", "before PR 15889", [(Release::FIRST, Release::new(3, 8, 0))]),
        /// A sample expires when its last value is older than the whole window. The broker keeps one more sample.
        ExpireByLastValue("expire-by-last-value", "PR 15889", [(Release::new(3, 8, 0), Release::NEXT)]),
    }
}

impl RateSamples {
    /// Returns the number of samples that a rate keeps if `configured` samples make up its window.
    pub fn ring_size(self, configured: u32) -> usize {
        match self {
            RateSamples::ExpireByStart => configured as usize,
            RateSamples::ExpireByLastValue => configured as usize + 1,
        }
    }

    /// Returns the time from which the age of a sample is counted: its start, or the time of its last value.
    pub fn ages_from(self, start_ms: u64, last_value_ms: u64) -> u64 {
        match self {
            RateSamples::ExpireByStart => start_ms,
            RateSamples::ExpireByLastValue => last_value_ms,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn a_sample_expires_by_its_last_value_from_3_8() {
        let (old, new) = (RateSamples::of(Release::new(3, 7, 1)), RateSamples::of(Release::new(3, 8, 0)));
        assert_eq!((old.ring_size(11), old.ages_from(5, 900)), (11, 5));
        assert_eq!((new.ring_size(11), new.ages_from(5, 900)), (12, 900));
    }
}
