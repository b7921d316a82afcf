//! Change counters for the parts of a world. An observer can skip its check until a part that it reads has changed.

use crate::world::facts::Observed;
use kafka::command::Delivery;

/// The number of events that changed each part of the world.
#[derive(Copy, Clone, Default, Debug)]
pub(crate) struct Changes {
    /// Changes to a process's status or role, to a replica's role, epoch or ISR, or to any znode.
    pub roles: u64,
    /// Changes to any state of a replica.
    logs: u64,
    /// Send results (acknowledged or failed) that were reported to applications.
    answers: u64,
}

/// The parts of the world that an observer reads in addition to roles.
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
    /// Counts the changes of one event. `has_turned` is true if a replica's role, epoch or ISR may have changed.
    #[inline]
    pub fn count(&mut self, observed: &Observed<'_>, has_turned: bool) {
        self.roles += u64::from(has_turned || !observed.lives.is_empty());
        self.logs += u64::from(!observed.marks.is_empty());
        for (_, delivery) in observed.deliveries {
            self.answers += u64::from(matches!(delivery, Delivery::Acked { .. } | Delivery::Failed { .. }));
        }
    }

    /// Returns a number that increases whenever one of the parts in `looks_at` changes.
    #[inline]
    pub fn of(&self, looks_at: LooksAt) -> u64 {
        self.roles + self.logs * u64::from(looks_at.logs) + self.answers * u64::from(looks_at.answers)
    }
}
