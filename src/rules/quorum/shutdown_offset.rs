//! How far all other brokers must have read the metadata log before a broker may stop.
//!
//! The log grows twice a second even if nothing happens.

use crate::era::Release;
use crate::ids::Offset;

rule! {
    /// How far all other brokers must have read the metadata log before a broker may stop.
    ShutdownOffset("shutdown-offset", Controlling) {
        /// To where it ended at that broker's last heartbeat. One broker that is always a little behind holds up the
        /// shutdown.
        MovesOn("moves-on", "before KAFKA-14292", [(Release::FIRST, Release::new(3, 3, 2))]),
        /// To the records that moved its leaders away.
        Fixed("fixed", "KAFKA-14292", [(Release::new(3, 3, 2), Release::NEXT)]),
    }
}

impl ShutdownOffset {
    /// The offset after a heartbeat, at which the log ends at `end`.
    pub fn after(self, before: Option<Offset>, end: Offset) -> Offset {
        before.filter(|_| self == ShutdownOffset::Fixed).unwrap_or(end)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in [(Release::new(3, 3, 1), [9, 9]), (Release::new(3, 3, 2), [9, 5])] {
            let rule = ShutdownOffset::of(release);
            assert_eq!(
                [None, Some(Offset(5))].map(|before| rule.after(before, Offset(9)).0),
                expected,
                "{release}"
            );
        }
    }
}
