//! Whether the name of a deleted topic can be used again if it has a period in it.
//!
//! Names collide if they differ only in periods and underscores. Controllers list them with underscores for periods.
//! 3.3.1 looks for the name as it was written when it removes an entry.

use crate::era::Release;

rule! {
    /// Whether the name of a deleted topic can be used again if it has a period in it.
    DeletedName("deleted-name", Controlling) {
        /// No. It collides with the deleted topic, until the controller has loaded a newer snapshot.
        Collides("collides", "before KAFKA-14337", [(Release::FIRST, Release::new(3, 3, 2))]),
        /// Yes.
        Free("free", "KAFKA-14337", [(Release::new(3, 3, 2), Release::NEXT)]),
    }
}

impl DeletedName {
    /// Whether the entry of this deleted topic stays.
    pub fn stays(self, name: &str) -> bool {
        self == DeletedName::Collides && name.contains('.')
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in
            [(Release::new(3, 3, 1), [true, false]), (Release::new(3, 3, 2), [false, false])]
        {
            let rule = DeletedName::of(release);
            assert_eq!(["a.b", "a_b"].map(|name| rule.stays(name)), expected, "{release}");
        }
    }
}
