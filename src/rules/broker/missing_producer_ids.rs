//! A broker may wait `request.timeout.ms` for a block of producer ids from the controller and get none. The error in
//! its InitProducerId response then decides whether an idempotent producer retries.

use crate::era::Release;
use crate::error::ErrorCode;

rule! {
    /// How a broker responds to InitProducerId when it gets no producer ids from the controller.
    MissingProducerIds("missing-producer-ids", Storing) {
        /// A broker that gets no producer ids does not respond to InitProducerId, and the producer keeps waiting.
        Nothing("nothing", "KIP-98", [(Release::FIRST, Release::new(3, 0, 0))]),
        /// A broker that gets no producer ids responds with REQUEST_TIMED_OUT.
        TimedOut("timed-out", "KAFKA-12620", [(Release::new(3, 0, 0), Release::new(3, 3, 2))]),
        /// The broker responds with COORDINATOR_LOAD_IN_PROGRESS, which every producer retries. From 3.6 a real broker
        /// sends this response at once, but the simulated broker still waits for the timeout.
        Loading("loading", "KAFKA-14417", [(Release::new(3, 3, 2), Release::NEXT)]),
    }
}

impl MissingProducerIds {
    /// Returns the error of the InitProducerId response, or `None` if the broker does not respond.
    pub fn error(self) -> Option<ErrorCode> {
        match self {
            MissingProducerIds::Nothing => None,
            MissingProducerIds::TimedOut => Some(ErrorCode::REQUEST_TIMED_OUT),
            MissingProducerIds::Loading => Some(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_error_changes_in_3_0_0_and_3_3_2() {
        assert_eq!(MissingProducerIds::of(Release::new(2, 8, 2)).error(), None);
        assert_eq!(MissingProducerIds::of(Release::new(3, 0, 0)).error(), Some(ErrorCode::REQUEST_TIMED_OUT));
        assert_eq!(MissingProducerIds::of(Release::new(3, 3, 1)).error(), Some(ErrorCode::REQUEST_TIMED_OUT));
        assert_eq!(
            MissingProducerIds::of(Release::new(3, 3, 2)).error(),
            Some(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS)
        );
    }
}
