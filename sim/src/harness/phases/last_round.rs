//! Decides when the feeds send once more after the faults, to show that the service still works.
//!
//! New input may wake a service that hangs, and so hide that. The last round therefore waits for the earlier output.

use super::catch_up::Situation;
use crate::harness::checks::flow::{Flow, Flows};
use crate::harness::history::Ending;
use kafka::time::{Micros, Time};

/// The last round, until it has begun.
pub(super) struct LastRound {
    /// When the cluster had recovered.
    recovered_at: Time,
    next_inspection: Time,
}

impl LastRound {
    pub fn new(now: Time) -> LastRound {
        LastRound { recovered_at: now, next_inspection: now }
    }

    /// Returns whether the round begins now. `ending` is how the run would end without it, if it would end now.
    pub fn is_due(&mut self, situation: &Situation<'_>, ending: Option<&Ending>) -> bool {
        match ending {
            // The runs without faults cannot be judged, and must have all the ids of the others.
            Some(Ending::Done) if situation.service.needing_baseline().next().is_some() => true,
            Some(ending) => situation.could_pass(ending),
            None => self.is_output_complete(situation),
        }
    }

    fn is_output_complete(&mut self, situation: &Situation<'_>) -> bool {
        let cluster = situation.cluster;
        let now = cluster.now();
        let is_busy = situation.is_feeding || now < situation.faults_end || !cluster.state().can_serve();
        let service = situation.service;
        let has_old_stores =
            service.has_stores() && situation.probed_at.is_none_or(|at| at <= self.recovered_at);
        // Only the check knows what it waits for, and it runs when the run would end.
        if is_busy || has_old_stores || service.has_check() || now < self.next_inspection {
            return false;
        }
        // Each inspection reads all logs.
        self.next_inspection = now + Micros(now.since(self.recovered_at).0 / 4);
        let history = cluster.service_history();
        let flows = Flows::of(&history);
        let is_waiting =
            |flow: &Flow| flow.findings.iter().any(|finding| finding.breach.is_passed().is_some());
        // The offsets may follow later, unless nothing else shows that the service has read its input.
        let has_read = flows.unfinished.is_none() || flows.all.iter().any(|flow| flow.arrived > 0);
        has_read && !flows.all.iter().any(is_waiting)
    }
}
