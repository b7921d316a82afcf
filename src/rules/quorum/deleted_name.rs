//! Topic names collide if they differ only in periods and underscores. The controller indexes names with periods
//! replaced by underscores, but 3.3.1 looks up the original name when it removes an entry.

use crate::era::Release;

rule! {
    /// Whether the KRaft controller allows the name of a deleted topic to be reused if it contains a period.
    DeletedName("deleted-name", Controlling) {
        /// A topic name with a period collides with the deleted topic of that name, until the controller has loaded a
        /// newer snapshot.
        Collides("collides", "before KAFKA-14337", [(Release::FIRST, Release::new(3, 3, 2))]),
        /// The name of a deleted topic can be reused, even if it contains a period.
        Free("free", "KAFKA-14337", [(Release::new(3, 3, 2), Release::NEXT)]),
    }
}

impl DeletedName {
    /// Returns whether the deleted topic `name` stays in the controller's index of colliding names.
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
