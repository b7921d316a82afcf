//! Triggers: steps of a `when`, which wait for a condition while the scenario goes on.
//!
//! A condition is asked after every event, unless nothing that it looks at has changed. Most events change nothing: a heartbeat, a
//! fetch that finds no records. Debug builds ask all the same, and must get the same answer.

use super::{Runner, Stop};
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
    /// Whether its condition is the same as long as the version of the world is.
    follows_version: bool,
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
}

impl Triggers {
    /// Oldest first.
    pub fn all(&self) -> impl Iterator<Item = &Trigger> {
        let mut all: Vec<&Trigger> = self.forgotten.iter().chain(&self.waiting).collect();
        all.sort_by_key(|trigger| trigger.since);
        all.into_iter()
    }

    pub fn next_due(&self) -> Time {
        self.waiting.iter().filter_map(|trigger| trigger.due).min().unwrap_or(Time::NEVER)
    }
}

impl Runner<'_> {
    /// From now on the trigger waits.
    pub fn arm(&mut self, when: &When, path: Path) {
        let since = self.world.now();
        self.triggers.waiting.push(Trigger {
            when: Arc::new(when.clone()),
            path,
            since,
            may_miss: false,
            until: when.within.map_or(Time::NEVER, |span| since + span.0),
            due: None,
            follows_version: when.condition.follows_version(),
            false_in: None,
        });
    }

    /// Carries out what waits for a condition that holds now, or for a moment that has come.
    pub(super) fn pull_triggers(&mut self) -> Result<(), Stop> {
        if self.triggers.waiting.is_empty() {
            return Ok(());
        }
        let (now, mut version) = (self.world.now(), self.world.version());
        let mut index = 0;
        while let Some(trigger) = self.triggers.waiting.get(index) {
            let holds = || self.watch_since(trigger.since).holds(&trigger.when.condition);
            let due = match trigger.due {
                Some(due) => Some(due),
                None if now > trigger.until => {
                    self.triggers.forgotten.push(self.triggers.waiting.remove(index));
                    continue;
                }
                None if trigger.false_in == Some(version) => {
                    debug_assert!(!holds(), "`{}` has come to hold unnoticed", trigger.when.condition);
                    None
                }
                None => holds().then(|| now + trigger.when.after.map_or(Micros::ZERO, |span| span.0)),
            };
            if due.is_some_and(|due| due <= now) {
                self.fire(index)?;
                version = self.world.version();
            } else {
                let trigger = &mut self.triggers.waiting[index];
                (trigger.due, trigger.false_in) = (due, trigger.follows_version.then_some(version));
                index += 1;
            }
        }
        Ok(())
    }

    fn fire(&mut self, index: usize) -> Result<(), Stop> {
        let waits_until = self.waits_until;
        let Trigger { when, path, .. } = self.triggers.waiting.remove(index);
        let after = when.after.map_or(String::new(), |after| format!("{after} after "));
        self.world.recorder.step(self.world.now(), &format!("{after}when {}", when.condition));
        for (number, step) in when.steps.iter().enumerate() {
            self.attempt(step, path.key("do").index(number), true)?;
        }
        self.waits_until = waits_until;
        Ok(())
    }
}
