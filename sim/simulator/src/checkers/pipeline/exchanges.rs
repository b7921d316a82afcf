//! Passes the requests that servers handle, and their responses, to the accounts and the contracts.

use super::state::Checks;
use crate::base::facts::EventId;
use crate::base::nodes::{Nodes, Process};
use crate::checkers::judge::Moment;
use crate::checkers::properties::*;
use crate::history::observation::exchange::Exchange;
use crate::history::observation::tap::{Content, Message};
use kafka::ids::{CallId, NodeId};
use kafka::messages::produce::ProduceResponse;
use kafka::messages::{Request, Response};
use kafka::node::Effect;

impl Checks {
    /// Called just before a server handles a request.
    #[inline]
    pub fn on_request(
        &mut self,
        event: EventId,
        exchange: Exchange,
        request: (&Request, i16),
        nodes: &Nodes,
    ) {
        let is_simulated = || {
            !nodes.is_external(exchange.client)
                && !matches!(*nodes.slot(exchange.client).process, Process::Custom(_))
        };
        if !self.on || !is_simulated() {
            return;
        }
        self.tap.pass(|| Message::new(exchange, Content::Request(Box::new(request.0.clone())), nodes));
        self.late_heartbeats.on_request(exchange.client, request.0, nodes);
        if nodes.slot(exchange.client).process.is_admin_client() {
            self.on_admin_request(exchange, request.0, nodes);
        }
        match request.0 {
            Request::Produce(produce) => self.ledger.rewritten.on_request(exchange.server, produce, nodes),
            Request::OffsetCommit(commit) => {
                self.ledger.transactions.on_plain_commit(commit);
                self.checkers.committed_offset_owner.on_request(exchange, commit, &self.history, nodes);
            }
            _ => {}
        }
        self.checkers.owed_responses.on_request(exchange, request.0, nodes);
        self.checkers.exchanges.on_request(event, exchange, request, nodes);
    }

    /// Called when a server sends a response, before any injected fault changes it.
    #[inline]
    pub fn on_response(&mut self, event: EventId, exchange: Exchange, response: &Response, nodes: &Nodes) {
        if !self.on {
            return;
        }
        self.tap.pass(|| Message::new(exchange, Content::Response(Box::new(response.clone())), nodes));
        let context = &mut self.judge.context(Moment::of(event, nodes), &self.ledger);
        read_conditions::on_response(exchange, response, context);
        expected_errors::on_response(exchange, response, context);
        self.checkers.exchanges.on_response(exchange, response, context);
        self.judge.record();
    }

    /// Resolves a response that its client still waits for. What it refers to can change before it arrives.
    #[inline]
    pub(crate) fn on_awaited_response(
        &mut self,
        event: EventId,
        exchange: Exchange,
        call: CallId,
        response: &Response,
        nodes: &Nodes,
    ) {
        if !self.on {
            return;
        }
        self.history.on_response(exchange.server, (exchange.reply_to.connection, call), response);
        match response {
            Response::Produce(produce) => self.resolve_batches(exchange, call, produce, nodes),
            Response::OffsetCommit(commit) => {
                let context = &mut self.judge.context(Moment::of(event, nodes), &self.ledger);
                self.checkers.committed_offset_owner.on_response(exchange, commit, context);
                self.judge.record();
            }
            _ => {}
        }
    }

    fn resolve_batches(
        &mut self,
        exchange: Exchange,
        call: CallId,
        response: &ProduceResponse,
        nodes: &Nodes,
    ) {
        let Process::Producer(producer) = &*nodes.slot(exchange.client).process else { return };
        let Some(broker) = nodes.broker(exchange.server) else { return };
        // A response has the order of its request, from which only the batches that have expired are missing here.
        let mut outcomes = response.partitions.iter();
        for sent in producer.batches_in_request(call) {
            if let Some(outcome) = outcomes.find(|outcome| outcome.partition == sent.partition)
                && let Ok(offset) = outcome.result
                && let Some(replica) = broker.replica(sent.partition)
            {
                self.ledger.on_acknowledgement_sent(
                    sent,
                    offset,
                    (exchange.server, replica.log),
                    &self.history,
                );
            }
        }
    }

    /// Called with the effects of a step, before a slow machine delays them or a closed connection discards them.
    #[inline]
    pub fn on_effects(&mut self, node: NodeId, effects: &[Effect]) {
        self.checkers.owed_responses.on_effects(node, effects);
    }

    /// Reports the requests that a node has not answered in its last step, although they have nothing to wait for.
    #[inline]
    pub fn check_owed_responses(&mut self, node: NodeId, event: EventId, nodes: &Nodes) {
        if self.checkers.owed_responses.has_any_of(node) {
            let context = &mut self.judge.context(Moment::of(event, nodes), &self.ledger);
            self.checkers.owed_responses.check(node, context);
            self.judge.record();
        }
    }
}
