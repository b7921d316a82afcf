//! The feeds that run a command for each id.

use super::turn::{Halt, Turn};
use crate::harness::cluster::SystemEvent;
use crate::harness::plan::ServicePlan;
use crate::harness::plan::system::{Script, System};
use crate::harness::processes::{Job, Role};
use kafka::time::{Micros, Time};
use simulator::scenarios::verbs::expectation::{Dataset, Guarantee};
use simulator::scenarios::verbs::outline::FeedOutline;

/// The time that the command has for one id.
const LONGEST_CALL: Micros = Micros(60_000_000);

/// The most commands of one feed that run at once.
const MOST_AT_ONCE: usize = 32;

/// The number of last lines that are kept of a command that has failed.
const LAST_LINES: usize = 3;

pub(super) struct Feed<'a> {
    outline: FeedOutline,
    /// The position among all feeds of the system.
    position: usize,
    script: &'a Script,
    began: Time,
    /// The number of the next id, and of all ids. Those that are still waiting at the end of the feed are left out.
    next: u64,
    count: u64,
    most_at_once: usize,
    running: Vec<(Box<str>, Job)>,
}

impl<'a> Feed<'a> {
    /// Begins all feeds of a system that have a command.
    pub fn begin_all(system: &'a System, plan: &ServicePlan, now: Time) -> Vec<Feed<'a>> {
        let mut all = Vec::new();
        for (position, outline) in plan.system.iter().flat_map(|system| &system.feeds).enumerate() {
            let Some(script) = system.feeds.get(&outline.name) else { continue };
            // Two ids have an order only if the command for the first has ended before that for the second begins.
            let mut own = plan.expectations.iter().filter(|one| one.input == Dataset::Calls(outline.name));
            let is_ordered = own.any(|one| one.guarantee == Guarantee::InOrder);
            all.push(Feed {
                outline: outline.clone(),
                position,
                script,
                began: now,
                next: 0,
                count: outline.pace().count_in(plan.span),
                most_at_once: if is_ordered { 1 } else { MOST_AT_ONCE },
                running: Vec::new(),
            });
        }
        all
    }

    pub fn is_done(&self) -> bool {
        self.next == self.count && self.running.is_empty()
    }

    pub fn proceed(&mut self, turn: &mut Turn<'_, '_>) -> Result<(), Halt> {
        let feed = self.outline.name;
        self.running.retain(|(id, job)| {
            let Some(result) = turn.result(job) else { return true };
            let mut failure = result.err();
            if let Some(failure) = &mut failure {
                failure.output.drain(..failure.output.len().saturating_sub(LAST_LINES));
            }
            turn.events.push(SystemEvent::Called { feed, id: id.clone(), failure });
            false
        });
        if turn.now >= self.began + turn.plan.span {
            self.count = self.next;
        }
        while self.next < self.count
            && self.running.len() < self.most_at_once
            && turn.has_reached(self.began + self.outline.pace().time_of(self.next))
        {
            let id = self.outline.id(self.position, self.next);
            let date = turn.gateway.host.date();
            let values =
                vec![("{id}", id.clone()), ("{number}", self.next.to_string()), ("{now}", date.to_string())];
            let job = turn.start(Role::Feed(feed), self.script, values, Some(LONGEST_CALL))?;
            turn.events.push(SystemEvent::Calls { feed, id: id.as_str().into() });
            self.running.push((id.into(), job));
            self.next += 1;
        }
        Ok(())
    }
}
