//! Selects the events and steps of a replayed session that led to its failure.
//!
//! [`led_to`] alone finds too little, because the timeline of a session has no line for each record. This module adds
//! the events of the affected partition, and takes the acknowledgement of a lost record from the final check of all
//! records (the audit).

use super::Observed;
use super::failure::SessionFailure;
use crate::checkers::audit::Fate;
use crate::checkers::ledger::Outcome;
use crate::scenario::run::RunResult;
use crate::trace::Zoom;
use crate::trace::recorder::Entry;
use crate::why::failure::Failure;
use crate::why::report::in_words;
use crate::why::slice::{Part, Told, is_fault, is_routine, led_to, of_entry};
use crate::world::{EventId, World};
use kafka::ids::TopicPartition;
use kafka::time::Time;
use std::collections::BTreeMap;

/// The most steps that are listed, and the most events of the affected partition.
const MOST_LISTED: usize = 10;

/// The causes of events and the executed steps, which are collected during a replay to explain its failure.
#[derive(Default)]
pub(crate) struct History {
    /// The event that caused each event.
    causes: BTreeMap<EventId, EventId>,
    /// The executed faults and admin commands.
    steps: Vec<Told>,
}

/// Where and when a failure occurs.
struct Focus {
    partition: Option<TopicPartition>,
    /// When a violation was detected, or a lost record was acknowledged.
    at: Time,
    /// The number of steps or events after `at` that the explanation may list.
    later: usize,
}

impl History {
    pub fn observe(&mut self, world: &World, observed: Observed<'_>) {
        match observed {
            Observed::Event => {
                self.causes.insert(EventId(world.events() - 1), world.cause());
            }
            Observed::Step(step) if is_fault(step) => {
                let entry = world.recorder.entries().len();
                self.steps.push(Told { part: Part::Step, entry, ..remark(world.now(), "", in_words(step)) });
            }
            _ => {}
        }
    }

    /// Returns the events that led to a failure, and the steps around it, in order. A replay cannot show which of these
    /// steps the failure needs.
    pub fn led_to(self, result: &RunResult, failure: &SessionFailure) -> Vec<Told> {
        let (mut told, mut focus) = (Vec::new(), Focus { partition: None, at: result.ended, later: 0 });
        if let SessionFailure::Cluster(failure, partition) = failure {
            told = led_to(result, failure, &self.causes);
            let first = result.violations.iter().find(|violation| violation.property == failure.name());
            focus =
                Focus { partition: *partition, at: first.map_or(result.ended, |first| first.at), later: 0 };
            if let Some((of_loss, remarks)) = first_loss(result, failure) {
                focus = of_loss;
                told.extend(remarks);
            }
        }
        let is_related = |entry: &Entry| match (entry, focus.partition) {
            (Entry::Line(line), Some(partition)) if line.zoom == Zoom::Story && !is_routine(line) => {
                line.facts.iter().any(|fact| fact.partition == Some(partition))
            }
            _ => false,
        };
        let related =
            result.world.recorder.entries().iter().enumerate().filter(|(_, entry)| is_related(entry));
        let related: Vec<Told> = related.map(|(index, entry)| of_entry(index, entry, Part::Cause)).collect();
        told.extend_from_slice(focus.nearest(&self.steps));
        told.extend_from_slice(focus.nearest(&related));
        told.sort_by_key(|told| (told.at, told.entry));
        told.dedup_by(|one, other| (one.entry, &one.text) == (other.entry, &other.text));
        told
    }
}

impl Focus {
    /// Returns the lines around the failure. `all` is sorted by time.
    fn nearest<'a>(&self, all: &'a [Told]) -> &'a [Told] {
        let end = all.len().min(all.partition_point(|told| told.at <= self.at) + self.later);
        &all[end.saturating_sub(MOST_LISTED)..end]
    }
}

/// Creates a line of the explanation that has no matching entry in the session's timeline.
fn remark(at: Time, who: &str, text: String) -> Told {
    Told { at, event: None, who: who.to_owned(), text, decided: None, part: Part::Claim, entry: usize::MAX }
}

/// Finds the first acknowledged batch whose loss is the `failure` to explain. Returns where and when it was
/// acknowledged, and two lines of the explanation: one for the acknowledgement and one for the loss.
fn first_loss(result: &RunResult, failure: &Failure) -> Option<(Focus, [Told; 2])> {
    let (batch, _) = result.audit.lost().find(|(_, allowed_by)| *allowed_by == Some(failure.name()))?;
    let (Outcome::Acked(at, Some(offset)), Fate::Lost { how, .. }) = (batch.told.outcome(), &batch.fate)
    else {
        return None;
    };
    let place = format!("{} offset {offset}", batch.partition);
    let remarks = [
        remark(
            *at,
            result.world.nodes.name(batch.producer),
            format!("receives the acknowledgement of {place}"),
        ),
        remark(result.ended, "audit", format!("{place} is LOST: {how}")),
    ];
    Some((Focus { partition: Some(batch.partition), at: *at, later: MOST_LISTED * 2 / 3 }, remarks))
}
