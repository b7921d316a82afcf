//! Evaluates the conditions of a scenario. Each kind implements [`Evaluate`] in the submodule for its subject.
//!
//! Conditions observe the cluster from outside, as Trial's checks of correctness properties do. They read the committed
//! metadata, the brokers' replicas, and the results that applications received.

mod cluster;
mod groups;
mod latest;
mod log_dirs;
mod made_of;
mod measured;
mod partitions;
mod records;
pub mod replicas;
mod segments;
mod share;
mod transactions;

use super::watch::Watch;
use crate::engine::kernel::changes::LooksAt;
use crate::language::grammar::condition::{Condition, claim, with_claim};

/// Evaluates one kind of scenario condition, such as `leader` or `isr`, during a run.
trait Evaluate<Argument> {
    /// Returns whether the condition currently holds. If no node has a role that the condition names (such as `leader
    /// of orders-0`), the condition is false. That is not an error, because `run_until` may be waiting for a node to
    /// take that role.
    fn holds(argument: &Argument, watch: &Watch<'_>) -> bool;

    /// Describes the actual state of the nodes, partitions or other objects that a scenario condition refers to. The
    /// text tells the user why the condition is not met.
    fn what_is(argument: &Argument, watch: &Watch<'_>) -> Vec<String>;
}

impl Watch<'_> {
    /// Returns whether a scenario condition is true in the current state of the simulated cluster.
    pub fn holds(&self, condition: &Condition) -> bool {
        with_claim!(condition, |C, is| C::holds(is, self))
    }

    /// Describes the actual state of the nodes, partitions or other objects that a scenario condition refers to. The
    /// text tells the user why the condition is not met.
    pub fn what_is(&self, condition: &Condition) -> Vec<String> {
        with_claim!(condition, |C, is| C::what_is(is, self))
    }
}

impl Condition {
    /// Returns the parts of the simulated cluster's state that this scenario condition depends on. The simulator needs
    /// to re-evaluate the condition only when one of those parts changes.
    ///
    /// Returns `None` if the condition depends on state whose changes the simulator does not track (see
    /// `World::version`). The simulator then re-evaluates the condition after every event.
    pub(crate) fn looks_at(&self) -> Option<LooksAt> {
        match self {
            Condition::Acked(_) | Condition::Failed(_) => Some(LooksAt { answers: true, ..LooksAt::ROLES }),
            Condition::Alive(_) | Condition::Leader(_) | Condition::Isr(_) | Condition::Controller(_) => {
                Some(LooksAt::ROLES)
            }
            Condition::Replica(is) => is.looks_at(),
            Condition::All(all) | Condition::Any(all) => {
                all.iter().try_fold(LooksAt::ROLES, |others, one| Some(others.and(one.looks_at()?)))
            }
            Condition::Not(one) => one.looks_at(),
            _ => None,
        }
    }
}
