//! From 2.0 a broker mutes the connection of a throttled client after it has responded. A client that keeps sending
//! sees its requests time out on the muted connection. Java clients before 2.0 behave like that, and so does
//! librdkafka.

use crate::era::Release;

rule! {
    /// What a client does when a broker responds with a throttle time and mutes the connection.
    ThrottledClient("throttled-client", Clients) {
        /// The client keeps sending requests.
        KeepsSending("keeps-sending", "before KIP-219", [(Release::FIRST, Release::new(2, 0, 0))]),
        /// The client sends nothing on the connection during the throttle time.
        Waits("waits", "KIP-219", [(Release::new(2, 0, 0), Release::NEXT)]),
    }
}

impl ThrottledClient {
    /// Returns whether the client waits for the end of the throttle time before it sends its next request.
    pub fn waits(self) -> bool {
        self == ThrottledClient::Waits
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn a_client_waits_from_2_0() {
        assert!(!ThrottledClient::of(Release::new(1, 1, 1)).waits());
        assert!(ThrottledClient::of(Release::new(2, 0, 0)).waits());
    }
}
