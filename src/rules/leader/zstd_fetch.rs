//! A consumer whose Fetch version is older than zstd (KIP-110) cannot read batches with that compression.

use crate::era::Release;

rule! {
    /// Whether a broker refuses Fetch versions without zstd support for a topic with `compression.type=zstd`.
    ZstdFetch("zstd-fetch", Answering) {
        /// The broker responds with UNSUPPORTED_COMPRESSION_TYPE.
        Refused("refused", "before 4.0", [(Release::FIRST, Release::new(4, 0, 0))]),
        /// The broker does not check the topic's compression.
        Served("served", "Kafka 4.0", [(Release::new(4, 0, 0), Release::NEXT)]),
    }
}

impl ZstdFetch {
    /// Returns whether the broker refuses such a fetch.
    pub fn is_refused(self) -> bool {
        self == ZstdFetch::Refused
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_4_0() {
        for (release, expected) in [(Release::new(3, 9, 2), true), (Release::new(4, 0, 0), false)] {
            assert_eq!(ZstdFetch::of(release).is_refused(), expected, "{release}");
        }
    }
}
