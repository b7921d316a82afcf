//! From 2.0 a throttled fetch gets an empty response. A response that alone is larger than the quota of a whole window
//! is throttled every time, so before 2.5 such a consumer never received records.

use crate::era::Release;

rule! {
    /// Whether a consumer's quota limits the size of a fetch response.
    QuotaFetchSize("quota-fetch-size", Answering) {
        /// The size of a fetch response does not depend on the consumer's quota.
        Unlimited("unlimited", "before KAFKA-9677", [(Release::FIRST, Release::new(2, 5, 0))]),
        /// A fetch returns at most the bytes that the quota allows in `quota.window.num` - 1 samples.
        WithinWindow("within-window", "KAFKA-9677", [(Release::new(2, 5, 0), Release::NEXT)]),
    }
}

impl QuotaFetchSize {
    /// Returns the size limit of a fetch for `requested` bytes, if the quota allows `in_window` bytes at once.
    pub fn max_bytes(self, requested: u32, in_window: u64) -> u32 {
        match self {
            QuotaFetchSize::Unlimited => requested,
            QuotaFetchSize::WithinWindow => requested.min(u32::try_from(in_window).unwrap_or(u32::MAX)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_quota_limits_a_fetch_from_2_5() {
        assert_eq!(QuotaFetchSize::of(Release::new(2, 4, 1)).max_bytes(5000, 1000), 5000);
        assert_eq!(QuotaFetchSize::of(Release::new(2, 5, 0)).max_bytes(5000, 1000), 1000);
    }
}
