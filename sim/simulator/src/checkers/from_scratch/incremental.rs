//! The results of the incremental checkers, with which the checks from scratch are compared.

use crate::base::facts::EventId;
use crate::base::nodes::Nodes;
use crate::checkers::findings::{Context, Findings};
use crate::checkers::judge::Judge;
use crate::history::accounts::last_event::LastEvent;
use crate::history::accounts::ledger::Ledger;
use crate::history::observation::history::History;
use crate::history::observation::quorum_seen::QuorumSeen;

/// What the incremental checkers have observed and found so far.
pub(crate) struct Incremental<'a> {
    pub history: &'a History,
    pub quorum: &'a QuorumSeen,
    pub ledger: &'a Ledger,
    pub last_event: &'a LastEvent,
    pub judge: &'a Judge,
}

impl<'a> Incremental<'a> {
    /// Returns a `Context` for running a checker at the current time, outside the handling of any event.
    pub fn context(&self, nodes: &'a Nodes, findings: &'a mut Findings) -> Context<'a> {
        Context::new(nodes.now, EventId(0), nodes, self.ledger, &self.judge.force, findings)
    }
}
