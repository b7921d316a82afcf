//! A client that logs in with an OAuth token can stay connected after the token has expired, unless the broker ends its
//! session.

use crate::era::Release;

rule! {
    /// Whether a session ends with its OAuth token if `connections.max.reauth.ms` is not set.
    TokenSession("token-session", RealClients) {
        /// The session never ends.
        Unlimited("unlimited", "before KAFKA-13848", [(Release::FIRST, Release::new(3, 3, 0))]),
        /// The session ends when the token expires.
        EndsWithToken("ends-with-token", "KAFKA-13848", [(Release::new(3, 3, 0), Release::NEXT)]),
    }
}

impl TokenSession {
    /// Returns whether the session ends when its token expires.
    pub fn ends_with_token(self) -> bool {
        self == TokenSession::EndsWithToken
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_3_3() {
        for (release, expected) in [(Release::new(3, 2, 3), false), (Release::new(3, 3, 0), true)] {
            assert_eq!(TokenSession::of(release).ends_with_token(), expected, "{release}");
        }
    }
}
