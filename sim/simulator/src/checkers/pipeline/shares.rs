//! Passes what a broker's step has changed in share groups to the checkers.

use super::state::Checks;
use crate::base::facts::EventId;
use crate::base::nodes::Nodes;
use crate::checkers::judge::Moment;
use crate::checkers::properties::share_delivery::storage;
use crate::history::accounts::share_account;
use crate::history::accounts::share_account::ShareAccount;
use crate::history::observation::share_partitions::{Leader, is_deposed};
use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::share::Change;
use std::sync::Arc;

impl Checks {
    /// Checks what the last step of a broker has changed in share groups. Called before [`Checks::observe`].
    #[cold]
    pub(crate) fn observe_shares(&mut self, node: NodeId, event: EventId, nodes: &Nodes) {
        let Some(broker) = nodes.broker(node).filter(|_| self.on) else { return };
        let Checks { shares, history, .. } = self;
        let shares = Arc::make_mut(shares);
        let context = &mut self.judge.context(Moment::of(event, nodes), &self.ledger);
        for change in broker.share_changes() {
            let coordinator = storage::Coordinator { node, broker, history };
            match change {
                Change::Led(key, partition, change) => {
                    let leader = Leader { node, broker, key, partition: *partition, history };
                    shares.on_leader_change(&leader, change, context);
                }
                Change::Committed(commit) => shares.on_commit(&coordinator, commit, context),
                // A broker can learn of its election, and load its log, after its successor has taken over. That log
                // may lack the successor's records, or have records that will be truncated.
                Change::Loaded(partition, ..) if is_deposed(broker, *partition, history) => {}
                Change::Loaded(partition, end, states) => {
                    coordinator.check_load(
                        (*partition, *end),
                        states,
                        &shares.partitions,
                        &shares.fates,
                        context,
                    );
                    shares.partitions.on_load(*partition, *end, states);
                }
                Change::Pruned(partition, offset) => {
                    let log = history.committed_log_mut(*partition);
                    log.ordered = log.ordered.max(*offset);
                }
            }
        }
        shares.check_deliveries(node, broker, history, context);
        self.judge.record();
    }

    /// Returns each partition that a leader has loaded for a share group, with the highest start offset so far.
    pub fn shared_partitions(&self) -> impl Iterator<Item = (TopicPartition, Offset)> {
        self.shares.fates.0.values().map(|fates| (fates.partition, Offset(fates.passed)))
    }

    /// Returns the account of each partition that a share group has read or subscribes to.
    pub fn share_accounts(&self, nodes: &Nodes) -> Vec<ShareAccount> {
        share_account::accounts(&self.shares.fates, &self.history, nodes)
    }
}
