//! The timers of the nodes, each from the event that has armed it until it has fired or was cancelled.

use super::{ByEvent, Numbered};
use crate::base::facts::EventId;
use kafka::ids::NodeId;
use kafka::link::{Listed, Timer};
use kafka::time::{Micros, Time};
use std::collections::BTreeMap;

/// A timer that is cancelled sooner than this explains no wait. That is true of nearly all, so they are not kept.
const SHORTEST_KEPT: Micros = Micros::from_millis(100);

/// Few timers last longer than this. They are also kept apart, so that a walk need not search the rest of the run.
const LONG: Micros = Micros::from_millis(10_000);

/// Stands for the description of a timer.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct TimerId(u32);

/// One use of a timer.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct ArmedTimer {
    pub node: NodeId,
    pub timer: TimerId,
    pub armed_by: EventId,
    pub armed_at: Time,
    pub due: Time,
    /// When it has fired or was cancelled, or [`Time::NEVER`].
    pub ended_at: Time,
}

impl ArmedTimer {
    pub fn has_fired(&self) -> bool {
        self.ended_at != Time::NEVER && self.due <= self.ended_at
    }
}

/// The timers of all nodes.
#[derive(Clone, Default, Debug)]
pub struct Timers {
    descriptions: Numbered<Timer>,
    /// The armed timers of each node, in the order in which it has listed them.
    pending: BTreeMap<NodeId, Vec<ArmedTimer>>,
    /// The timers that each event has ended.
    ended: ByEvent<ArmedTimer>,
    /// Those of them that have lasted longer than [`LONG`].
    long: ByEvent<ArmedTimer>,
}

impl Timers {
    /// Takes the timers that a node has after an event. Those that it did not have before were armed by the event.
    pub(crate) fn on_step(&mut self, event: EventId, node: NodeId, now: Time, Listed(listed): &mut Listed) {
        let (pending, descriptions) = (self.pending.entry(node).or_default(), &mut self.descriptions);
        // A step changes few timers, and a node lists the others in the same order as before.
        let is_same = |(armed, (due, timer)): &(&ArmedTimer, &(Time, Timer))| {
            armed.due == *due && descriptions.get(armed.timer.0) == timer
        };
        let start = pending.iter().zip(&*listed).take_while(is_same).count();
        let end = pending[start..].iter().rev().zip(listed[start..].iter().rev()).take_while(is_same).count();
        let changed = start..pending.len() - end;
        let mut former = Vec::from_iter(pending[changed.clone()].iter().rev().map(|armed| (*armed, false)));
        // Of equal timers, the last one stands for all.
        former.sort_by_key(|(armed, _)| (armed.due, armed.timer));
        former.dedup_by_key(|(armed, _)| (armed.due, armed.timer));
        let current = listed[start..listed.len() - end].iter().map(|(due, timer)| {
            // Few timers of a node are due at the same time, so the deadline mostly finds the description.
            let same_due = former.partition_point(|(armed, _)| armed.due < *due);
            let likely = former.get(same_due).map(|(armed, _)| armed.timer);
            let known = likely.filter(|id| descriptions.get(id.0) == timer);
            let timer = known.unwrap_or_else(|| TimerId(descriptions.add(timer)));
            match former.binary_search_by_key(&(*due, timer), |(armed, _)| (armed.due, armed.timer)) {
                Ok(index) => {
                    let (armed, is_kept) = &mut former[index];
                    *is_kept = true;
                    *armed
                }
                Err(_) => ArmedTimer {
                    node,
                    timer,
                    armed_by: event,
                    armed_at: now,
                    due: *due,
                    ended_at: Time::NEVER,
                },
            }
        });
        pending.splice(changed, current);
        listed.clear();
        for (gone, _) in former.into_iter().filter(|(_, is_kept)| !is_kept) {
            if gone.due <= now || now.since(gone.armed_at) >= SHORTEST_KEPT {
                self.ended.push(event, ArmedTimer { ended_at: now, ..gone });
            }
            if now.since(gone.armed_at) > LONG {
                self.long.push(event, ArmedTimer { ended_at: now, ..gone });
            }
        }
    }

    pub fn describe(&self, timer: TimerId) -> &Timer {
        self.descriptions.get(timer.0)
    }

    /// Returns the timers that have fired in an event.
    pub fn fired_in(&self, event: EventId) -> impl Iterator<Item = &ArmedTimer> {
        self.ended.of(event).filter(|timer| timer.has_fired())
    }

    /// Returns the timers that have ended in the events from `first` to `last`, apart from those that were cancelled
    /// soon.
    pub fn ended_within(
        &self,
        first: EventId,
        last: EventId,
    ) -> impl DoubleEndedIterator<Item = &ArmedTimer> {
        self.ended.within(first, last).map(|(_, timer)| timer)
    }

    /// Returns the timers that were armed after the event `at`, apart from those that were cancelled soon.
    pub fn pending_after(&self, at: EventId) -> impl Iterator<Item = &ArmedTimer> {
        let (first, last) = (EventId(at.0 + 1), EventId(u64::MAX));
        let later = || self.ended.within(first, last).map(|(_, timer)| timer);
        let horizon = later().next().map_or(Time::ZERO, |next| next.ended_at + LONG);
        let long =
            self.long.within(first, last).map(|(_, timer)| timer).filter(move |it| it.ended_at > horizon);
        let ended = later().take_while(move |timer| timer.ended_at <= horizon).chain(long);
        ended.chain(self.pending.values().flatten()).filter(move |timer| timer.armed_by <= at)
    }
}
