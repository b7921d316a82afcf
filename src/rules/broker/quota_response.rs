//! A broker delays a client that is above its quota. The length of the delay is the throttle time.
//!
//! Before 2.0 the broker held the response. A client cannot tell that from a slow broker: if the throttle time is
//! longer than `request.timeout.ms`, it sends the request again, which raises its rate and its throttle time further.

use crate::era::Release;
use crate::time::Micros;

rule! {
    /// How a broker throttles a client that is above its quota.
    QuotaResponse("quota-response", Answering) {
        /// The broker holds the response for the throttle time.
        Held("held", "before KIP-219", [(Release::FIRST, Release::new(2, 0, 0))]),
        /// The broker responds at once with the throttle time, and mutes the connection for that time. The response to
        /// a throttled fetch is empty.
        Immediate("immediate", "KIP-219", [(Release::new(2, 0, 0), Release::NEXT)]),
    }
}

impl QuotaResponse {
    /// Returns whether the broker sends the response only after the throttle time.
    pub fn holds_response(self) -> bool {
        self == QuotaResponse::Held
    }

    /// Returns whether a throttled fetch gets an empty response, so that its bytes do not count towards the quota.
    pub fn empties_fetches(self) -> bool {
        self == QuotaResponse::Immediate
    }

    /// Combines the throttle times of a byte rate quota and of the request quota.
    pub fn throttle_time(self, for_bytes: Micros, for_requests: Micros) -> Micros {
        match self {
            QuotaResponse::Held => for_bytes + for_requests,
            QuotaResponse::Immediate => for_bytes.max(for_requests),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_broker_responds_at_once_from_2_0() {
        let (old, new) = (QuotaResponse::of(Release::new(1, 1, 1)), QuotaResponse::of(Release::new(2, 0, 0)));
        assert!(old.holds_response() && !old.empties_fetches());
        assert!(!new.holds_response() && new.empties_fetches());
    }
}
