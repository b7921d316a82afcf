//! Passes the messages of external clients to their accounts, and what they have received to the checkers.

use super::state::Checks;
use crate::checkers::findings::Context;
use crate::checkers::judge::Moment;
use crate::checkers::properties::{
    acked_durable, committed_read, consistent_read, end_offset_monotone, exactly_once_append,
    fenced_producer, offset_unique, producer_order, read_below_high_watermark,
};
use crate::history::accounts::external::calls::{Exchange, ReadBatch, Received};
use crate::history::observation::history::History;
use kafka::ids::{BrokerId, NodeId};
use kafka::messages::{Request, Response};

impl Checks {
    /// Observes a request when it leaves an external client for `broker`.
    pub fn on_external_request(&mut self, exchange: Exchange<'_>, broker: BrokerId, request: &Request) {
        if !self.on {
            return;
        }
        self.traffic().on_request(exchange, broker, request);
        // Only its batches show that an external producer is idempotent.
        if let Request::Produce(produce) = request {
            let mut batches = produce.partitions.iter().filter_map(|(_, records)| records.entries().first());
            if batches.any(|batch| batch.header.magic >= 2 && batch.header.producer_id >= 0) {
                self.judge.enforce(&exactly_once_append::INFO);
            }
        }
    }

    /// Observes a response when it reaches an external client.
    pub fn on_external_response(
        &mut self,
        exchange: Exchange<'_>,
        response: &Response,
        read_batch: ReadBatch<'_>,
    ) {
        let received = self.traffic().on_response(exchange, response, read_batch);
        let context = &mut self.judge.context(Moment::of(exchange.event, exchange.nodes), &self.ledger);
        for received in received {
            check(exchange.node, received, &mut self.history, context);
        }
        self.judge.record();
    }
}

fn check(node: NodeId, received: Received, history: &mut History, context: &mut Context<'_>) {
    match received {
        Received::Acknowledgement { delivery, is_repeated, in_sent_order } => {
            acked_durable::on_delivery(&delivery, history, context);
            fenced_producer::on_delivery(&delivery, history, context);
            if is_repeated {
                offset_unique::on_delivery(node, &delivery, history, context);
            }
            if let Some((partition, batches)) = in_sent_order
                && let Some(committed_log) = history.get(partition)
            {
                producer_order::on_external_batches(node, batches, committed_log, context);
            }
        }
        Received::Records { delivery, partition, not_aborted } => {
            read_below_high_watermark::on_delivery(node, &delivery, history, context);
            offset_unique::on_delivery(node, &delivery, history, context);
            consistent_read::on_delivery(&delivery, history, context);
            if let Some(batches) = not_aborted {
                committed_read::on_read(node, partition, batches.iter(), history, context);
            }
        }
        Received::EndOffset { partition, listed, earlier } => {
            end_offset_monotone::check(node, partition, listed, earlier, history, context);
        }
    }
}
