//! Passes each result that a client gives to its application to the accounts and the checkers.

use super::state::Checks;
use crate::checkers::judge::Moment;
use crate::checkers::properties::*;
use crate::history::accounts::consumed::{Receipt, Returned};
use crate::history::accounts::ledger::Outcome;
use crate::history::observation::deleted_topics::partition_of;
use kafka::command::Delivery;
use kafka::ids::{NodeId, TopicPartition};

impl Checks {
    /// Checks a result, which is given in two forms. `received` is unchanged. In `delivery`, each batch that compaction
    /// has rewritten has its original header.
    pub(super) fn check_delivery(
        &mut self,
        node: NodeId,
        delivery: &Delivery,
        received: &Delivery,
        moment: Moment<'_>,
    ) {
        let nodes = moment.nodes;
        let recreated =
            partition_of(delivery).filter(|partition| self.history.deleted.get(*partition).is_some());
        let deleted = recreated.filter(|_| {
            self.history.deleted.is_source_of(node, delivery)
                || self.ledger.began_in_deleted_topic(delivery, &self.history)
        });
        if let (Some(partition), Delivery::Polled { .. }) = (recreated, delivery) {
            self.ledger.transactions.on_poll(partition, deleted.is_some());
        }
        let is_of_deleted_topic = deleted.is_some();
        let returned = self.consumed.on_delivery(
            node,
            received,
            is_of_deleted_topic,
            &self.history,
            &self.ledger,
            nodes,
        );
        match deleted {
            Some(partition) => self.check_delivery_of_deleted_topic(node, delivery, partition, moment),
            None => self.check_delivery_of_current_topic(node, delivery, &returned, moment),
        }
        self.last_event.receipts.push(Receipt { is_of_deleted_topic, returned });
    }

    fn check_delivery_of_current_topic(
        &mut self,
        node: NodeId,
        delivery: &Delivery,
        returned: &[Returned],
        moment: Moment<'_>,
    ) {
        let nodes = moment.nodes;
        let Checks { history, positions, late_heartbeats, checkers, .. } = self;
        late_heartbeats.on_delivery(node, delivery, nodes);

        // These checkers compare the result with what the ledger knew before it.
        let context = &mut self.judge.context(moment, &self.ledger);
        read_below_high_watermark::on_delivery(node, delivery, history, context);
        offset_unique::on_delivery(node, delivery, history, context);
        consistent_read::on_delivery(delivery, history, context);
        reset_for_cause::on_delivery(node, delivery, positions, context);
        if let Some(advance) = positions.on_delivery(node, delivery, returned, history, nodes) {
            no_silent_gap::on_poll(node, delivery, &advance, history, context);
        }
        checkers.end_offset_monotone.on_delivery(node, delivery, history, context);
        start_is_told::on_delivery(node, delivery, &checkers.end_offset_monotone, history, context);
        checkers.definite_error.on_delivery(node, delivery, history, context);
        single_owner::on_delivery(node, delivery, late_heartbeats, history, context);
        checkers.lost_heartbeat.on_delivery(node, delivery, late_heartbeats, history, context);
        checkers.one_member_per_instance.on_delivery(node, delivery, history, context);
        checkers.at_least_once.on_delivery(node, delivery, returned, history, context);

        self.ledger.on_delivery(node, delivery, moment.at, history);
        let context = &mut self.judge.context(moment, &self.ledger);
        acked_durable::on_delivery(delivery, history, context);
        producer_order::on_delivery(node, delivery, history, context);
        committed_read::on_delivery(node, delivery, history, context);
        fenced_producer::on_delivery(delivery, history, context);
    }

    /// Runs the checkers that do not need the partition's log, because that of a deleted topic is forgotten.
    fn check_delivery_of_deleted_topic(
        &mut self,
        node: NodeId,
        delivery: &Delivery,
        partition: TopicPartition,
        moment: Moment<'_>,
    ) {
        if let Delivery::Acked { send, base_offset, .. } = delivery {
            self.ledger.acked_by_deleted_topic(*send, partition, Outcome::Acked(moment.at, *base_offset));
        }
        let Checks { history, checkers, .. } = self;
        self.positions.on_delivery_of_deleted_topic(node, delivery, moment.nodes);
        let context = &mut self.judge.context(moment, &self.ledger);
        read_below_high_watermark::on_delivery(node, delivery, history, context);
        checkers.definite_error.on_delivery(node, delivery, history, context);
        committed_read::on_delivery(node, delivery, history, context);
        fenced_producer::on_delivery(delivery, history, context);
    }
}
