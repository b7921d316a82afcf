//! Finds the causes of a failure that lie in the scenario and not in a flaw of Kafka: a setting, a default, the
//! behaviour of an application, or a step of an operator.
//!
//! 1. [`losses`], [`producers`], [`consumers`], [`damage`] and [`listeners`] know what Kafka permits by design. They
//!    examine the failing run, and return suspects (`suspect`): an explanation, and changes that should prevent it.
//! 2. The scenario is rerun with each of these changes ([`adjustment`]). A suspect is a cause only if one of them
//!    prevents the failure.
//! 3. [`fallback`] tries changes without knowing why they might help, if no other cause has been found.

pub mod adjustment;
mod consumers;
mod damage;
pub mod defaults;
pub(super) mod fallback;
mod listeners;
mod losses;
mod producers;
mod suspect;

pub use suspect::{Remedy, ScenarioCause};

use super::failing_run::FailingRun;
use super::failure::Failure;
use super::harm::Harm;
use super::rerun::Reruns;
use crate::base::damage::Damage;

/// Returns the settings, applications and steps with which Kafka permits `failure` by design.
pub fn by_design(run: &FailingRun<'_>, failure: &Failure, reruns: Reruns<'_>) -> Vec<ScenarioCause> {
    let mut suspects = match failure {
        Failure::Loses(loss) => losses::suspects(run, *loss),
        Failure::Violates(property) => {
            let mut suspects = producers::suspects(run, property);
            suspects.extend(consumers::suspects(run, property));
            suspects
        }
        Failure::Damage(_) | Failure::Expects(_) | Failure::NotReached(_) => {
            Harm::damage_of(run.result(), failure)
                .map_or_else(Vec::new, |damage| damage::suspects(run, damage))
        }
    };
    // A node that cannot connect makes no progress, which is no reason for a loss or for a wrong record.
    let lacks_progress = match failure {
        Failure::Violates(_) => failure.is_of_liveness(),
        Failure::Damage(damage) => {
            matches!(damage, Damage::FailedSends | Damage::Unanswered | Damage::NoProgress)
        }
        Failure::Expects(_) | Failure::NotReached(_) => true,
        Failure::Loses(_) => false,
    };
    if lacks_progress {
        suspects.splice(..0, listeners::suspects(run));
    }
    suspects.into_iter().filter_map(|suspect| suspect.test(run, failure, reruns)).collect()
}
