//! A rebalance listener is the application's code, and can throw. If the consumer only logs that, the application goes
//! on to read partitions for which its listener has failed.

use crate::era::Release;

rule! {
    /// What a consumer does if its rebalance listener throws an exception.
    ListenerException("listener-exception", Members) {
        /// The consumer logs the exception, and continues.
        Logged("logged", "before KIP-429", [(Release::FIRST, Release::new(2, 4, 0))]),
        /// The call that has invoked the listener throws the exception.
        Rethrown("rethrown", "KIP-429", [(Release::new(2, 4, 0), Release::NEXT)]),
    }
}

impl ListenerException {
    /// Returns whether the exception reaches the application.
    pub fn is_rethrown(self) -> bool {
        self == ListenerException::Rethrown
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_exception_reaches_the_application_from_2_4_on() {
        assert!(!ListenerException::of(Release::new(2, 3, 1)).is_rethrown());
        assert!(ListenerException::of(Release::new(2, 4, 0)).is_rethrown());
    }
}
