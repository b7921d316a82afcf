//! librdkafka before 2.6.1 sends a nonce that is too long in the final message of SCRAM. It cannot log in to a broker
//! that compares the whole nonce.

use crate::era::Release;

rule! {
    /// How a broker checks the nonce in the final message of a SCRAM login.
    ScramNonce("scram-nonce", RealClients) {
        /// The broker accepts a nonce that has extra characters before the expected ones.
        Lenient("lenient", "before 4.0", [(Release::FIRST, Release::new(4, 0, 0))]),
        /// The broker compares the whole nonce.
        Exact("exact", "Kafka 4.0", [(Release::new(4, 0, 0), Release::NEXT)]),
    }
}

impl ScramNonce {
    /// Returns whether the broker rejects a nonce that is longer than the expected one.
    pub fn is_exact(self) -> bool {
        self == ScramNonce::Exact
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_4_0() {
        for (release, expected) in [(Release::new(3, 9, 2), false), (Release::new(4, 0, 0), true)] {
            assert_eq!(ScramNonce::of(release).is_exact(), expected, "{release}");
        }
    }
}
