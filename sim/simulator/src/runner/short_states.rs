//! Lets `run_until` and `when` see states that have ended by the time their condition is evaluated.
//!
//! A condition is evaluated after each event. That misses three kinds of states:
//!
//! - KRaft metadata that a later record of the same commit has replaced, such as a broker that is fenced and unfenced.
//! - A group that begins a rebalance and completes its join phase in one event, as a group of one member does.
//! - A state that a step ends at once, such as a `restart` directly after a `kill`. `triggers.rs` handles those.
//!
//! `expect` sees only the present state.

use super::watch::Watch;
use crate::language::check::eras::own;
use crate::language::grammar::condition::Condition;
use crate::language::grammar::groups::{GroupIs, StateWord};
use crate::simulation::World;
use kafka::time::Time;
use std::sync::Arc;

impl World {
    /// Returns a copy of the cluster for each state of the metadata that was committed and replaced at this instant.
    #[inline]
    pub(crate) fn with_replaced_metadata(&self) -> impl Iterator<Item = World> {
        let states = self.nodes.agreed.as_ref().map_or(&[][..], |agreed| agreed.replaced_at(self.now()));
        states.iter().map(|state| {
            let mut world = self.clone();
            world.nodes.agreed = Some(Arc::clone(state));
            world
        })
    }
}

impl Watch<'_> {
    /// Returns whether a wait that began at the time `began` is over: its condition holds, or has held at this instant.
    #[inline]
    pub(crate) fn has_held(&self, condition: &Condition, began: Time) -> bool {
        if self.holds(condition) {
            return true;
        }
        // What has ended at the instant at which the wait began may have ended before it.
        if self.world.now() <= began {
            return false;
        }
        self.world.with_replaced_metadata().any(|world| Watch { world: &world, ..*self }.holds(condition))
            || self.held_during_join(condition)
    }

    /// Returns whether a condition has held because a group was in `PreparingRebalance` at this instant.
    fn held_during_join(&self, condition: &Condition) -> bool {
        let all_held = |all: &[Condition]| {
            all.iter().any(|one| self.held_during_join(one))
                && all.iter().all(|one| self.held_during_join(one) || self.holds(one))
        };
        match condition {
            Condition::Group(wanted) => self.was_preparing(wanted),
            Condition::Any(any) => any.iter().any(|one| self.held_during_join(one)),
            Condition::All(all) => all_held(all),
            Condition::InEra(table) => own(table, self.era).is_some_and(|all| all_held(&all.0)),
            _ => false,
        }
    }

    fn was_preparing(&self, wanted: &GroupIs) -> bool {
        if wanted.state != Some(StateWord::PreparingRebalance) {
            return false;
        }
        let Some((_, group)) = self.observed().group_view(&wanted.of) else { return false };
        let Some((began, generation)) = group.stored.changes.last_rebalance() else { return false };
        began == self.world.now()
            && wanted.members.is_none_or(|members| members == group.members().count())
            && wanted.generation.is_none_or(|exact| exact == generation)
            && wanted.generation_at_least.is_none_or(|least| generation >= least)
    }
}
