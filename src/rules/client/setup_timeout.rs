//! When a client gives up an attempt to connect that nobody answers.
//!
//! A machine without power refuses nothing. While a client connects to it, it opens no other connection to ask for metadata.

use crate::era::Release;

rule! {
    /// When a client gives up an attempt to connect that nobody answers.
    SetupTimeout("setup-timeout", Clients) {
        /// When the operating system does, after about two minutes.
        OfSystem("of-system", "before KIP-601", [(Release::FIRST, Release::new(2, 7, 0))]),
        /// After `socket.connection.setup.timeout.ms`. An idle producer notices that only after `request.timeout.ms`.
        Overslept("overslept", "KAFKA-9893", [(Release::new(2, 7, 0), Release::new(3, 0, 1))]),
        /// After `socket.connection.setup.timeout.ms`.
        InTime("in-time", "KAFKA-12762", [(Release::new(3, 0, 1), Release::NEXT)]),
    }
}

impl SetupTimeout {
    /// Whether the time-out wakes the sender of a producer. One that needs metadata wakes up often anyway.
    pub fn wakes(self, needs_metadata: bool) -> bool {
        self != SetupTimeout::Overslept || needs_metadata
    }

    /// Whether the client has a time-out of its own.
    pub fn is_own(self) -> bool {
        self != SetupTimeout::OfSystem
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        let rules = [SetupTimeout::OfSystem, SetupTimeout::Overslept, SetupTimeout::InTime];
        assert_eq!(rules.map(|rule| rule.wakes(false)), [true, false, true]);
        assert_eq!(rules.map(|rule| rule.wakes(true)), [true, true, true]);
        assert_eq!(rules.map(SetupTimeout::is_own), [false, true, true]);
    }
}
