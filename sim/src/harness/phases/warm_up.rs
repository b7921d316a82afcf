//! The first phase of a search's run: the feed runs without faults until the service has shown that it works.

use super::catch_up::{CatchUp, Situation};
use crate::harness::checks::before::{Lack, has_unread_store, has_worked};
use crate::harness::checks::flow::Flows;
use crate::harness::run_history::Ending;
use kafka::time::{Micros, Time};

pub(super) struct WarmUp {
    pub began: Time,
    next_inspection: Time,
    /// The wait for the service, once the records of the warm-up have run out.
    catch_up: Option<CatchUp>,
}

pub(super) enum Warmed {
    NotYet,
    Yes,
    Never(Ending),
}

impl WarmUp {
    pub fn new(now: Time) -> WarmUp {
        WarmUp { began: now, next_inspection: now, catch_up: None }
    }

    pub fn inspect(&mut self, situation: &Situation<'_>) -> Warmed {
        let cluster = situation.cluster;
        let now = cluster.now();
        let waited = now.since(self.began);
        // A comparison with the runs without faults needs the same ids in every run.
        let must_feed_all = situation.service.needing_baseline().next().is_some();
        if now >= self.next_inspection && !(must_feed_all && situation.is_feeding) {
            // Each inspection reads all logs, so they become rarer as those grow.
            self.next_inspection = now + Micros(waited.0 / 8);
            if has_worked(&cluster.service_history(), waited) {
                return Warmed::Yes;
            }
        }
        if situation.is_feeding {
            return Warmed::NotYet;
        }
        let Some(ending) = self.catch_up.get_or_insert_with(|| CatchUp::new(now)).inspect(situation) else {
            return Warmed::NotYet;
        };
        // A correct service may never do all that the faults wait for, such as committing what it leaves out.
        let history = cluster.service_history();
        let is_lacking = has_unread_store(&history) || Lack::of(&history, &Flows::of(&history)).is_some();
        if is_lacking || !situation.could_pass(&ending) { Warmed::Never(ending) } else { Warmed::Yes }
    }
}
