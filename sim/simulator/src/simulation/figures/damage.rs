//! Decides which kinds of damage a run has.

use super::{Experience, Figures};
use crate::base::damage::Damage;
use crate::history::accounts::audit::Audit;
use crate::history::consumption::SkipCause;
use crate::simulation::World;

impl Damage {
    /// Returns the damage of a run that has ended, the most severe first.
    pub fn of(world: &World, audit: &Audit, figures: &Figures, experience: &Experience) -> Vec<Damage> {
        let (duplicates, disorder) = world.checks.accounts().duplicates_and_disorder();
        let stuck = experience.stuck;
        let has_skips = experience
            .readers
            .iter()
            .any(|it| it.skips.counts.keys().any(|(cause, _)| *cause != SkipCause::Seek));
        let has = |damage: &Damage| match damage {
            Damage::Skipped => has_skips || !audit.deleted_unread.is_empty(),
            Damage::KeptKeys => !audit.missed_tombstones.is_empty(),
            Damage::Duplicated => duplicates > 0,
            Damage::OutOfOrder => disorder > 0,
            Damage::FailedSends => figures.failed() > 0,
            Damage::Halted => world.halted().next().is_some(),
            Damage::NoProgress => !experience.stuck_readers().is_empty(),
            Damage::Leaderless => !figures.left_leaderless.is_empty(),
            Damage::Unanswered => stuck.unanswered + stuck.under_way > 0,
            Damage::PollThrew => !figures.failed_polls.is_empty(),
            Damage::FailedCalls => !figures.failed_calls.is_empty(),
            Damage::OpenTransaction => stuck.open > 0,
            Damage::ProcessedAgain => experience.total(|reader| reader.processed_again_unasked) > 0,
            Damage::NeverSent => stuck.never_sent > 0,
            Damage::FailedCommits => !figures.failed_commits.is_empty(),
        };
        Damage::ALL.into_iter().filter(has).collect()
    }
}
