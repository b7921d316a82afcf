//! Selects the events and steps of a replayed session that led to its failure.

use super::Observed;
use super::failure::SessionFailure;
use crate::scenario::run::RunResult;
use crate::why::report::in_words;
use crate::why::slice::{Part, Told, is_fault, led_to};
use crate::world::{EventId, World};
use std::collections::BTreeMap;

/// The most faults and admin commands that are listed. They are the last ones before the failure.
const MOST_STEPS: usize = 10;

/// What a replay shows beyond its result.
#[derive(Default)]
pub(crate) struct History {
    /// The event that caused each event.
    causes: BTreeMap<EventId, EventId>,
    /// The executed faults and admin commands.
    steps: Vec<Told>,
}

impl History {
    pub fn observe(&mut self, world: &World, observed: Observed<'_>) {
        match observed {
            Observed::Event => {
                self.causes.insert(EventId(world.events() - 1), world.cause());
            }
            Observed::Step(step) if is_fault(step) => self.steps.push(Told {
                at: world.now(),
                event: None,
                who: String::new(),
                text: in_words(step),
                decided: None,
                part: Part::Step,
                entry: world.recorder.entries().len(),
            }),
            _ => {}
        }
    }

    /// Returns the events that led to a failure, and the last steps before it, in order. A replay cannot show which of
    /// these steps the failure needs.
    pub fn led_to(self, result: &RunResult, failure: &SessionFailure) -> Vec<Told> {
        let events = match failure {
            SessionFailure::Cluster(failure, _) => led_to(result, failure, &self.causes),
            SessionFailure::Application { .. } => Vec::new(),
        };
        let first = result.violations.iter().find(|violation| violation.property == failure.name());
        let seen_at = first.map_or(result.ended, |violation| violation.at);
        let before = self.steps.partition_point(|step| step.at <= seen_at);
        let mut told = [&self.steps[before.saturating_sub(MOST_STEPS)..before], &events[..]].concat();
        told.sort_by_key(|told| (told.at, told.entry));
        told
    }
}
