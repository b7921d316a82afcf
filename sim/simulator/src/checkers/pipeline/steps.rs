//! Passes each step of a process to the properties that follow the protocols.

use super::state::Checks;
use crate::base::facts::EventId;
use crate::base::nodes::{NodeSlot, Nodes};
use crate::checkers::judge::Moment;
use crate::history::observation::steps::FinishedStep;
use kafka::ids::NodeId;
use kafka::node::Input;
use kafka::time::Time;

impl Checks {
    /// Returns whether the steps of processes must be passed to `before_step` and `after_step`.
    #[inline]
    pub(crate) fn follows_protocols(&self) -> bool {
        self.protocols.is_some()
    }

    /// Called just before a process handles an input.
    pub fn before_step(&mut self, node: NodeId, slot: &NodeSlot, input: &Input, now: Time) {
        if let Some(protocols) = &mut self.protocols {
            protocols.before_step(node, slot, input, now);
        }
    }

    /// Called when the process has handled that input, before its effects are performed.
    pub fn after_step(&mut self, event: EventId, step: &FinishedStep<'_>, nodes: &Nodes) {
        let Some(protocols) = &mut self.protocols else { return };
        let context = self.judge.context(Moment { at: step.now, event, nodes }, &self.ledger);
        protocols.after_step(step, &self.history, context);
        self.judge.record();
    }
}
