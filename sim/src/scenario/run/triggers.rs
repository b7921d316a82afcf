//! Triggers: steps of a `when`, which wait for a condition while the scenario goes on.
//!
//! A condition is asked after every event, unless nothing that it looks at has changed. Most events change nothing: a heartbeat, a
//! fetch that finds no records; and few of the others change who leads. Debug builds ask all the same, and must get the same answer.

use super::{Runner, Stop};
use crate::kernel::changes::LooksAt;
use crate::scenario::source::Path;
use crate::scenario::step::When;
use kafka::time::{Micros, Time};
use std::sync::Arc;

/// A `when` that has not fired.
#[derive(Clone)]
pub(super) struct Trigger {
    pub when: Arc<When>,
    pub path: Path,
    /// Since when it waits.
    pub since: Time,
    /// Whether it need not fire.
    pub may_miss: bool,
    /// When it is forgotten, if its condition has not held by then.
    pub until: Time,
    /// When its steps are due, once its condition has held.
    pub due: Option<Time>,
    /// What its condition looks at, if it is the same as long as the version of that is.
    looks_at: Option<LooksAt>,
    /// In which version it was last found not to hold, if so.
    false_in: Option<u64>,
}

/// All triggers that have not fired.
#[derive(Clone, Default)]
pub(super) struct Triggers {
    /// Those that still may, in the order of their steps.
    pub waiting: Vec<Trigger>,
    /// Those whose time is over.
    forgotten: Vec<Trigger>,
    /// When the first steps are due.
    next_due: Option<Time>,
    /// Nothing comes of any of them as long as the whole world is in this version, before this moment.
    rest: Option<(u64, Time)>,
}

impl Triggers {
    /// Oldest first.
    pub fn all(&self) -> impl Iterator<Item = &Trigger> {
        let mut all: Vec<&Trigger> = self.forgotten.iter().chain(&self.waiting).collect();
        all.sort_by_key(|trigger| trigger.since);
        all.into_iter()
    }

    #[inline]
    pub fn next_due(&self) -> Time {
        self.next_due.unwrap_or(Time::NEVER)
    }

    fn find_next_due(&mut self) {
        self.next_due = self.waiting.iter().filter_map(|trigger| trigger.due).min();
    }

    /// Until when none of them needs a look unless the world changes; `None` if one needs it after every event.
    fn rest_until(&self) -> Option<Time> {
        self.waiting.iter().try_fold(Time::NEVER, |others, trigger| {
            Some(others.min(trigger.due.or(trigger.false_in.map(|_| trigger.until))?))
        })
    }
}

impl Runner<'_> {
    /// From now on the trigger waits.
    pub fn arm(&mut self, when: &When, path: Path) {
        let since = self.world.now();
        self.triggers.rest = None;
        self.triggers.waiting.push(Trigger {
            when: Arc::new(when.clone()),
            path,
            since,
            may_miss: false,
            until: when.within.map_or(Time::NEVER, |span| since + span.0),
            due: None,
            looks_at: when.condition.looks_at(),
            false_in: None,
        });
    }

    /// Carries out what waits for a condition that holds now, or for a moment that has come.
    #[inline]
    pub(super) fn pull_triggers(&mut self) -> Result<(), Stop> {
        let rests =
            |(version, until)| version == self.world.version(LooksAt::ALL) && self.world.now() < until;
        if self.triggers.waiting.is_empty() || self.triggers.rest.is_some_and(rests) {
            let waits = |trigger: &Trigger| trigger.due.is_some() || !self.has_come(trigger);
            debug_assert!(self.triggers.waiting.iter().all(waits), "a condition has come to hold unnoticed");
            return Ok(());
        }
        self.triggers.rest = None;
        let fired = self.look_at_triggers();
        self.triggers.find_next_due();
        // What one has done, another may have waited for.
        if !fired? {
            self.triggers.rest =
                self.triggers.rest_until().map(|until| (self.world.version(LooksAt::ALL), until));
        }
        Ok(())
    }

    fn has_come(&self, trigger: &Trigger) -> bool {
        self.watch_since(trigger.since).holds(&trigger.when.condition)
    }

    /// Says whether any has fired.
    fn look_at_triggers(&mut self) -> Result<bool, Stop> {
        let now = self.world.now();
        let mut fired = false;
        let mut index = 0;
        while let Some(trigger) = self.triggers.waiting.get(index) {
            let holds = || self.has_come(trigger);
            let version = trigger.looks_at.map(|looks_at| self.world.version(looks_at));
            let due = match trigger.due {
                Some(due) => Some(due),
                None if now > trigger.until => {
                    self.triggers.forgotten.push(self.triggers.waiting.remove(index));
                    continue;
                }
                None if version.is_some() && trigger.false_in == version => {
                    debug_assert!(!holds(), "`{}` has come to hold unnoticed", trigger.when.condition);
                    None
                }
                None => holds().then(|| now + trigger.when.after.map_or(Micros::ZERO, |span| span.0)),
            };
            if due.is_some_and(|due| due <= now) {
                self.fire(index)?;
                fired = true;
            } else {
                let trigger = &mut self.triggers.waiting[index];
                (trigger.due, trigger.false_in) = (due, version);
                index += 1;
            }
        }
        Ok(fired)
    }

    fn fire(&mut self, index: usize) -> Result<(), Stop> {
        let waits_until = self.waits_until;
        let Trigger { when, path, .. } = self.triggers.waiting.remove(index);
        self.triggers.find_next_due();
        let after = when.after.map_or(String::new(), |after| format!("{after} after "));
        self.world.recorder.step(self.world.now(), &format!("{after}when {}", when.condition));
        for (number, step) in when.steps.iter().enumerate() {
            self.attempt(step, path.key("do").index(number), true)?;
        }
        self.waits_until = waits_until;
        Ok(())
    }
}
