//! Selects the events and steps of a replayed session that led to its failure.
//!
//! [`led_to`] alone finds too little, because the story of a session has no line for each record. This module adds the
//! events of the affected partition, and takes the acknowledgement of a lost record from the final check of all records
//! (the audit).

use super::Observed;
use super::failure::SessionFailure;
use crate::base::facts::EventId;
use crate::observers::checkers::audit::RecordFate;
use crate::observers::checkers::external::ApplicationLoss;
use crate::observers::checkers::ledger::Outcome;
use crate::observers::trace::Zoom;
use crate::observers::trace::entry::Entry;
use crate::scenarios::run::RunResult;
use crate::search::why::failure::Failure;
use crate::search::why::report::in_words;
use crate::search::why::slice::{Part, SliceEvent, is_fault, is_routine, led_to, of_entry};
use crate::simulation::World;
use kafka::ids::{Offset, TopicPartition};
use kafka::messages::Request;
use kafka::time::Time;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The most steps that are listed, and the most events of the affected partition.
const MOST_LISTED: usize = 10;

/// How many of the listed steps or events may follow the acknowledgement of a lost record.
const LISTED_AFTER_ACKNOWLEDGEMENT: usize = MOST_LISTED * 2 / 3;

/// The causes of events and the executed steps, which are collected during a replay to explain its failure.
#[derive(Default)]
pub(crate) struct History {
    /// The event that caused each event.
    causes: BTreeMap<EventId, EventId>,
    /// The executed faults and admin commands.
    steps: Vec<SliceEvent>,
    /// The offsets that real clients have asked to commit, by group and partition. Repeated offsets are left out.
    commits: BTreeMap<(Arc<str>, TopicPartition), Vec<Commit>>,
}

/// A client's request to commit an offset.
struct Commit {
    at: Time,
    client_id: Arc<str>,
    offset: Offset,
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
                self.steps.push(SliceEvent {
                    part: Part::Step,
                    entry,
                    ..remark(world.now(), "", in_words(step))
                });
            }
            Observed::Request { client_id, request } => {
                let (group, partitions) = match request {
                    Request::OffsetCommit(commit) => (&commit.group, &commit.partitions),
                    Request::TxnOffsetCommit(commit) => (&commit.group.group, &commit.partitions),
                    _ => return,
                };
                for one in partitions {
                    let commits = self.commits.entry((Arc::clone(group), one.partition)).or_default();
                    if commits.last().is_none_or(|last| last.offset != one.offset) {
                        commits.push(Commit {
                            at: world.now(),
                            client_id: Arc::clone(client_id),
                            offset: one.offset,
                        });
                    }
                }
            }
            Observed::Step(_) => {}
        }
    }

    /// Explains a record that the application has lost: its acknowledgement, the commit that passed it and the one
    /// before, and the loss.
    fn of_application_loss(&self, result: &RunResult, loss: &ApplicationLoss) -> (Focus, Vec<SliceEvent>) {
        let mut focus = Focus { partition: None, at: result.ended, later: 0 };
        let mut lines = vec![remark(result.ended, "audit", format!("`{}` is LOST: {}", loss.id, loss.cause))];
        let Some((partition, offset)) = loss.place else { return (focus, lines) };
        let acknowledged = result.audit.records.all().find_map(|batch| match *batch.result.outcome() {
            Outcome::Acked(at, Some(first))
                if batch.partition == partition && (0..batch.count as i64).contains(&(offset - first)) =>
            {
                Some((at, batch.producer))
            }
            _ => None,
        });
        if let Some((at, producer)) = acknowledged {
            let text = format!("receives the acknowledgement of `{}`: {partition} offset {offset}", loss.id);
            lines.push(remark(at, result.world.nodes.name(producer), text));
            focus = Focus { partition: Some(partition), at, later: LISTED_AFTER_ACKNOWLEDGEMENT };
        }
        let Some(group) = &loss.group else { return (focus, lines) };
        let commits = self.commits.get(&(Arc::clone(group), partition)).map_or(&[][..], Vec::as_slice);
        if let Some(passing) = commits.iter().position(|commit| commit.offset > offset) {
            lines.extend(commits[passing.saturating_sub(1)..=passing].iter().map(|commit| {
                let text = format!("asks to commit {partition} offset {} for group {group}", commit.offset);
                remark(commit.at, &format!("client:{}", commit.client_id), text)
            }));
        }
        // The partition's replicas play no part in this loss, but a fault at any time may have disturbed the group.
        (Focus { partition: None, at: result.ended, later: 0 }, lines)
    }

    /// Returns the events that led to a failure, and the steps around it, in order. A replay cannot show which of these
    /// steps the failure needs.
    pub fn led_to(self, result: &RunResult, failure: &SessionFailure) -> Vec<SliceEvent> {
        let (focus, mut lines) = match failure {
            SessionFailure::Application(loss, _) => self.of_application_loss(result, loss),
            SessionFailure::Cluster(failure, partition) => {
                let mut lines = led_to(result, failure, &self.causes);
                let first = result.violations.iter().find(|violation| violation.property == failure.name());
                let mut focus = Focus {
                    partition: *partition,
                    at: first.map_or(result.ended, |first| first.at),
                    later: 0,
                };
                if let Some((of_loss, remarks)) = first_loss(result, failure) {
                    focus = of_loss;
                    lines.extend(remarks);
                }
                (focus, lines)
            }
        };
        let is_related = |entry: &Entry| match (entry, focus.partition) {
            (Entry::Line(line), Some(partition)) if line.zoom == Zoom::Story && !is_routine(line) => {
                line.facts.iter().any(|fact| fact.partition == Some(partition))
            }
            _ => false,
        };
        let related =
            result.world.recorder.entries().iter().enumerate().filter(|(_, entry)| is_related(entry));
        let related: Vec<SliceEvent> =
            related.map(|(index, entry)| of_entry(index, entry, Part::Cause)).collect();
        lines.extend_from_slice(focus.nearest(&self.steps));
        lines.extend_from_slice(focus.nearest(&related));
        lines.sort_by_key(|line| (line.at, line.entry));
        lines.dedup_by(|one, other| (one.entry, &one.text) == (other.entry, &other.text));
        lines
    }
}

impl Focus {
    /// Returns the lines around the failure. `all` is sorted by time.
    fn nearest<'a>(&self, all: &'a [SliceEvent]) -> &'a [SliceEvent] {
        let end = all.len().min(all.partition_point(|line| line.at <= self.at) + self.later);
        &all[end.saturating_sub(MOST_LISTED)..end]
    }
}

/// Creates a line of the explanation that has no matching entry in the session's story.
fn remark(at: Time, who: &str, text: String) -> SliceEvent {
    SliceEvent {
        at,
        event: None,
        who: who.to_owned(),
        text,
        decided: None,
        part: Part::Claim,
        entry: usize::MAX,
    }
}

/// Finds the first acknowledged batch whose loss is the `failure` to explain. Returns where and when it was
/// acknowledged, and two lines of the explanation: one for the acknowledgement and one for the loss.
fn first_loss(result: &RunResult, failure: &Failure) -> Option<(Focus, [SliceEvent; 2])> {
    let (batch, _) = result.audit.losses().find(|(_, allowed_by)| *allowed_by == Some(failure.name()))?;
    let (Outcome::Acked(at, Some(offset)), RecordFate::Lost { how, .. }) =
        (batch.result.outcome(), &batch.fate)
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
    Some((Focus { partition: Some(batch.partition), at: *at, later: LISTED_AFTER_ACKNOWLEDGEMENT }, remarks))
}
