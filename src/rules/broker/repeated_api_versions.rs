//! A client may ask for the API versions before it logs in, to learn which SaslHandshake version it can use.

use crate::era::Release;

rule! {
    /// How many ApiVersions requests a broker accepts before the SASL handshake.
    RepeatedApiVersions("repeated-api-versions", RealClients) {
        /// The broker responds to all of them.
        AnyNumber("any-number", "before 1.0", [(Release::FIRST, Release::new(1, 0, 0))]),
        /// After the first one, the broker expects the handshake.
        One("one", "Kafka 1.0", [(Release::new(1, 0, 0), Release::NEXT)]),
    }
}

impl RepeatedApiVersions {
    /// Returns whether the handshake must follow the first ApiVersions request.
    pub fn allows_only_one(self) -> bool {
        self == RepeatedApiVersions::One
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_1_0() {
        for (release, expected) in [(Release::new_0(11, 0, 3), false), (Release::new(1, 0, 0), true)] {
            assert_eq!(RepeatedApiVersions::of(release).allows_only_one(), expected, "{release}");
        }
    }
}
