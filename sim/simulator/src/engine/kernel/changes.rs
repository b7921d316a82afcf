//! Counts how often each part of the cluster state has changed: the roles of processes and replicas, the logs, and the
//! results of producers' `send()` calls. Code that evaluates a condition after every event can skip the evaluation
//! until a part that it reads has changed.

use crate::base::facts::Observed;
use kafka::command::Delivery;

/// Counters of the changes to three parts of the cluster state: the roles of processes and replicas, the replica logs,
/// and the results of producers' `send()` calls.
#[derive(Copy, Clone, Default, Debug)]
pub struct Changes {
    /// The number of simulation events that changed at least one of these:
    /// - the status or role of a process;
    /// - the role, leader epoch or ISR of a replica;
    /// - a znode.
    pub roles: u64,
    /// The number of simulation events that changed a partition replica in any way, for example by appending to its
    /// log.
    logs: u64,
    /// The number of send results (acknowledged or failed) that producers reported to their applications.
    answers: u64,
}

/// The parts of the cluster state that a scenario's wait condition depends on. The condition is evaluated again when
/// one of them changes. The two flags select the replica logs and the results of producers' `send()` calls. The roles
/// of processes and replicas are always included.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct LooksAt {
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
    /// Updates the counters of how often the cluster state has changed. Called after each simulation event.
    /// `has_role_or_isr_changed` is true if the event may have changed the role, leader epoch or ISR of a replica.
    #[inline]
    pub fn count(&mut self, observed: &Observed<'_>, has_role_or_isr_changed: bool) {
        self.roles += u64::from(has_role_or_isr_changed || !observed.lives.is_empty());
        self.logs += u64::from(!observed.marks.is_empty());
        for (_, delivery) in observed.deliveries {
            self.answers += u64::from(matches!(delivery, Delivery::Acked { .. } | Delivery::Failed { .. }));
        }
    }

    /// Returns the total number of changes to the parts of the cluster state that `looks_at` selects. A scenario that
    /// waits for a condition on those parts needs to evaluate it again only when this number has increased.
    #[inline]
    pub fn of(&self, looks_at: LooksAt) -> u64 {
        self.roles + self.logs * u64::from(looks_at.logs) + self.answers * u64::from(looks_at.answers)
    }
}
