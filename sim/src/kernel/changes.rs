//! How often each part of a world has changed. Whoever looks at some parts only need not look again until one of them has.

use crate::world::facts::Observed;
use kafka::command::Delivery;

/// Counts of events that have changed something.
#[derive(Copy, Clone, Default, Debug)]
pub(crate) struct Changes {
    /// Who is what: a process's life or office, a replica's role, epoch or ISR, any znode.
    pub roles: u64,
    /// Anything of a replica.
    logs: u64,
    /// What applications were told of their sends.
    answers: u64,
}

/// What somebody looks at beside roles.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) struct LooksAt {
    pub logs: bool,
    pub answers: bool,
}

impl LooksAt {
    pub const ROLES: LooksAt = LooksAt { logs: false, answers: false };
    pub const ALL: LooksAt = LooksAt { logs: true, answers: true };

    pub fn and(self, other: LooksAt) -> LooksAt {
        LooksAt { logs: self.logs || other.logs, answers: self.answers || other.answers }
    }
}

impl Changes {
    /// After an event. `has_turned`: whether a replica may have another role, epoch or ISR.
    #[inline]
    pub fn count(&mut self, observed: &Observed<'_>, has_turned: bool) {
        self.roles += u64::from(has_turned || !observed.lives.is_empty());
        self.logs += u64::from(!observed.marks.is_empty());
        for (_, delivery) in observed.deliveries {
            self.answers += u64::from(matches!(delivery, Delivery::Acked { .. } | Delivery::Failed { .. }));
        }
    }

    /// A number that grows whenever one of these parts changes.
    #[inline]
    pub fn of(&self, looks_at: LooksAt) -> u64 {
        self.roles + self.logs * u64::from(looks_at.logs) + self.answers * u64::from(looks_at.answers)
    }
}
