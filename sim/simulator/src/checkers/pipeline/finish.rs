//! Runs the checkers that apply at the end of a run.

use super::state::Checks;
use crate::base::facts::EventId;
use crate::base::nodes::Nodes;
use crate::checkers::judge::Moment;
use crate::checkers::properties::*;
use crate::history::accounts::audit::Audit;
use kafka::time::Time;

impl Checks {
    /// Checks the properties that can be decided only at the end of the run.
    pub fn finish(&mut self, at: Time, event: EventId, nodes: &Nodes, audit: &Audit) {
        let Checks { history, groups, clocks, positions, .. } = self;
        let context = &mut self.judge.context(Moment { at, event, nodes }, &self.ledger);
        acked_durable::finish(audit, history, context);
        leader_completeness::finish(history, context);
        consistent_read::finish(history, context);
        definite_error::finish(audit, history, context);
        isr_refills::finish(history, context);
        high_watermark_arrives::finish(history, context);
        log_start_arrives::finish(history, context);
        leader_arrives::finish(history, context);
        sends_are_answered::finish(history, context);
        writes_succeed::finish(history, context);
        operations_finish::finish(history, context);
        consumers_arrive::finish(history, context);
        members_join::finish(groups, history, context);
        group_converges::finish(groups, history, context);
        consumer_progress::finish(groups, history, context);
        fetch_progress::finish(history, context);
        share_delivery::final_state::finish(&audit.shares, history, context);
        metadata_arrives::finish(context);
        whole_transaction::finish(audit, history, clocks, context);
        stable_offset_arrives::finish(history, context);
        committed_read::finish(&audit.written, context);
        complete_read::finish(positions, history, context);
        exactly_one_result::finish(&audit.written, history, context);
        audit.application.iter().for_each(|account| at_least_once::on_application(account, context));
        self.judge.record();
        if let Some(full) = &self.full {
            full.finish(&self.incremental());
        }
    }

    /// Frees the memory that only the per-event checks need. This leaves room for the next step, which determines the
    /// final state of every record.
    pub(crate) fn run_is_over(&mut self) {
        if self.full.is_none() {
            self.history.forget_links();
        }
    }
}
