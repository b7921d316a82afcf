//! Tells the accounts and the checkers what an admin client's request changes on purpose, so that it counts as no loss.

use super::state::Checks;
use crate::base::groups::GroupView;
use crate::base::nodes::Nodes;
use crate::history::observation::exchange::Exchange;
use kafka::messages::Request;

impl Checks {
    /// Called just before a broker handles the request of an admin client.
    pub(super) fn on_admin_request(&mut self, exchange: Exchange, request: &Request, nodes: &Nodes) {
        // A coordinator refuses to reset or to delete a group that has members.
        let is_empty = |group: &str| {
            let view = nodes.broker(exchange.server).and_then(|broker| GroupView::of(broker.groups(), group));
            view.is_some_and(|view| view.members().next().is_none())
        };
        match request {
            // As after an operator's command, the permission lasts: the election may come after the call has ended.
            Request::ElectLeaders(elect) if elect.unclean => match &elect.partitions {
                Some(named) => {
                    self.history.on_unclean_request(&Vec::from_iter(named.iter().copied().map(Some)))
                }
                None => self.history.on_unclean_request(&[None]),
            },
            Request::OffsetCommit(commit) if is_empty(&commit.group) => {
                for one in &commit.partitions {
                    self.checkers.at_least_once.on_offset_altered(&commit.group, one.partition, one.offset);
                }
            }
            Request::DeleteGroups(delete) if is_empty(&delete.group) => {
                self.ledger.transactions.on_plain_offsets(&delete.group);
                self.checkers.at_least_once.on_offsets_deleted(&delete.group, None);
            }
            Request::OffsetDelete(delete) => {
                self.ledger.transactions.on_plain_offsets(&delete.group);
                self.checkers.at_least_once.on_offsets_deleted(&delete.group, Some(&delete.partitions));
            }
            _ => {}
        }
    }
}
