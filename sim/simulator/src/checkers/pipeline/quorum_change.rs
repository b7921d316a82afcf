//! Runs the checkers that apply after an event of a KRaft controller.

use super::state::Checks;
use crate::base::facts::Observed;
use crate::checkers::judge::Moment;
use crate::checkers::properties::{committed_metadata, one_quorum_leader, quorum_high_watermark};
use crate::history::observation::quorum_seen::Leading;

impl Checks {
    #[inline]
    pub(super) fn check_quorum(
        &mut self,
        observed: &Observed<'_>,
        leading: Option<&Leading<'_>>,
        moment: Moment<'_>,
    ) {
        let nodes = moment.nodes;
        let Checks { history, quorum, checkers, .. } = self;
        for (node, process_event) in observed.lives {
            quorum.on_process_event(*node, *process_event, nodes);
        }
        if observed.controller.is_none() {
            return;
        }
        let context = &mut self.judge.context(moment, &self.ledger);
        if checkers.unfenced_isr.is_behind(nodes) {
            checkers.unfenced_isr.observe(history, context);
        }
        if let Some(leading) = leading {
            one_quorum_leader::on_leading(leading, quorum, context);
            committed_metadata::on_leading(leading, quorum, context);
            quorum_high_watermark::on_leading(leading, quorum, context);
            quorum.record(leading);
        }
    }
}
