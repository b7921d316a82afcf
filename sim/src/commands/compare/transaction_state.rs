//! What the replay of a recording remembers about its transactions.

use super::facts::Facts;
use super::observe_transactions::Ends;
use super::transaction_facts::Baselines;
use kafka::collections::SortedMap;
use kafka::command::{SendId, TransactionCall};
use kafka::ids::NodeId;
use simulator::base::facts::MessageRuleId;

/// Identifies a pending producer call.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Asked {
    Send(SendId),
    Call(NodeId, TransactionCall),
}

/// The state that a replay of transactions keeps between steps.
#[derive(Clone, Default)]
pub(super) struct TransactionReplayState {
    /// The simulated cluster's state as it was read after replaying the latest step of a real cluster's recording.
    pub shown: Facts,
    pub baselines: Baselines,
    pub ends: Ends,
    pub producers: SortedMap<String, NodeId>,
    /// The injected network faults that hold back WriteTxnMarkers requests. Each entry has the id of the destination
    /// broker and the id of the fault.
    pub held: Vec<(i32, MessageRuleId)>,
    /// The producer calls, such as `send()`, that the simulator has started. Each call maps to its result, or to `None`
    /// while it is still in progress.
    pub open: SortedMap<Asked, Option<String>>,
    /// The producer calls that were started without waiting and whose results are not yet reported, by producer name.
    pub late: SortedMap<String, Vec<Asked>>,
}
