//! With `group.consumer.migration.policy=disabled`, a group does not convert between the protocols. A consumer group
//! with classic members would stay mixed (`throwIfClassicMemberCannotJoinConsumerGroup`).

use crate::era::Release;

rule! {
    /// Whether a classic member can join a consumer group if migration is disabled.
    DisabledMigration("disabled-migration", Coordinators) {
        /// The member joins.
        Admitted("admitted", "before KAFKA-20640", [
            (Release::FIRST, Release::new(4, 2, 2)),
            (Release::new(4, 3, 0), Release::new(4, 3, 1)),
        ]),
        /// The member gets INCONSISTENT_GROUP_PROTOCOL.
        Refused("refused", "KAFKA-20640", [
            (Release::new(4, 2, 2), Release::new(4, 3, 0)),
            (Release::new(4, 3, 1), Release::NEXT),
        ]),
    }
}

impl DisabledMigration {
    /// Returns whether the member is refused.
    pub(crate) fn is_refused(self) -> bool {
        self == DisabledMigration::Refused
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in [(Release::new(4, 2, 1), false), (Release::new(4, 2, 2), true)] {
            let rule = DisabledMigration::of(release);
            assert_eq!(rule.is_refused(), expected, "{release}");
        }
    }
}
