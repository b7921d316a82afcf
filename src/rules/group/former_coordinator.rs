//! What a member does with the connection to a coordinator that it takes for dead.
//!
//! A frozen coordinator answers nothing and closes nothing. Up to 1.1 a request waits for 305 s by default.

use crate::era::Release;

rule! {
    /// What a member does with the connection to a coordinator that it takes for dead.
    FormerCoordinator("former-coordinator", Members) {
        /// It leaves the connection open. A commit in flight waits until `request.timeout.ms` is over.
        LeftOpen("left-open", "before KAFKA-5730", [(Release::FIRST, Release::new(1, 0, 0))]),
        /// It closes the connection, and all requests in flight fail at once.
        Closed("closed", "KAFKA-5730", [(Release::new(1, 0, 0), Release::NEXT)]),
    }
}

impl FormerCoordinator {
    /// Whether it closes the connection.
    pub fn is_closed(self) -> bool {
        self == FormerCoordinator::Closed
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        let rules = [FormerCoordinator::LeftOpen, FormerCoordinator::Closed];
        assert_eq!(rules.map(|rule| rule.is_closed()), [false, true]);
    }
}
