//! In a fetch session a leader sends each high watermark only once (`broker/fetch_sessions.rs`), so a follower that
//! ignores a response can miss it.
//!
//! A follower ignores the response to an outdated request and, since KAFKA-14704, the high watermark in a response that
//! reports divergence. It relies on the next fetch (`AbstractFetcherThread.processFetchRequest`), but that response has
//! nothing new. The follower's high watermark stays behind until there is a new record or a new session, and consumers
//! that read from it wait. Real 3.9.1 brokers behave this way, with the same steps and responses. The bug has no KAFKA
//! number.

use crate::era::Release;

rule! {
    /// What a follower does with its fetch session after it has ignored a response from its leader.
    UnheardAnswer("unheard-answer", Answering) {
        /// After the follower has ignored a response, it continues its fetch session, so the leader does not resend the
        /// high watermark.
        GoesOn("goes-on", "KIP-227", [(Release::FIRST, Release::NEXT)]),
        /// The follower starts a new fetch session, in which the leader sends the state of all partitions again. No
        /// release does this.
        BeginsAnew("begins-anew", "no release", []),
    }
}

impl UnheardAnswer {
    /// Returns whether the follower closes its fetch session after it has ignored a response.
    pub fn ends_session(self) -> bool {
        match self {
            UnheardAnswer::GoesOn => false,
            UnheardAnswer::BeginsAnew => true,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn no_release_starts_a_new_session() {
        for release in [Release::new(1, 1, 0), Release::new(2, 8, 0), Release::new(3, 9, 0)] {
            assert!(!UnheardAnswer::of(release).ends_session(), "{release}");
        }
        assert!(UnheardAnswer::BeginsAnew.ends_session());
    }
}
