//! A client may have more requests in flight when it learns that it is throttled. These requests wait on the muted
//! connection. Before 3.8 they timed out if the throttle time was longer than `request.timeout.ms`.

use crate::era::Release;

rule! {
    /// Whether a throttle time counts towards the timeout of the other in-flight requests on the connection.
    ThrottledTimeout("throttled-timeout", Clients) {
        /// In-flight requests time out after `request.timeout.ms`, even while the connection is muted.
        Unchanged("unchanged", "before KAFKA-16083", [(Release::FIRST, Release::new(3, 8, 0))]),
        /// The client adds the throttle time to the timeout of its in-flight requests.
        Extended("extended", "KAFKA-16083", [(Release::new(3, 8, 0), Release::NEXT)]),
    }
}

impl ThrottledTimeout {
    /// Returns whether the client adds a throttle time to the timeout of its in-flight requests.
    pub fn is_extended(self) -> bool {
        self == ThrottledTimeout::Extended
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_timeout_is_extended_from_3_8() {
        assert!(!ThrottledTimeout::of(Release::new(3, 7, 1)).is_extended());
        assert!(ThrottledTimeout::of(Release::new(3, 8, 0)).is_extended());
    }
}
