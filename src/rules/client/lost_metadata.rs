//! When a client asks for metadata again after it has lost the connection on which it wanted to ask.
//!
//! A producer may connect to its old leader again during that time.

use crate::era::Release;

rule! {
    /// When a client asks for metadata again after it has lost the connection on which it wanted to ask.
    LostMetadata("lost-metadata", Clients) {
        /// At once.
        AtOnce("at-once", "before KAFKA-8933", [(Release::FIRST, Release::new(2, 4, 1))]),
        /// After `retry.backoff.ms`.
        AfterBackOff("after-back-off", "KAFKA-8933", [(Release::new(2, 4, 1), Release::NEXT)]),
    }
}

impl LostMetadata {
    /// Whether the loss counts as a failed update.
    pub fn backs_off(self) -> bool {
        self == LostMetadata::AfterBackOff
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        let rules = [LostMetadata::AtOnce, LostMetadata::AfterBackOff];
        assert_eq!(rules.map(|rule| rule.backs_off()), [false, true]);
    }
}
