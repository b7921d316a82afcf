//! Enters the requests and responses of external clients into the accounts.

use super::calls::{Answer, Asks, Call, Exchange, ReadBatch, Received};
use super::clients::External;
use crate::history::accounts::ledger::Ledger;
use crate::history::accounts::transactions::End;
use crate::history::observation::history::History;
use kafka::command::OperatorError;
use kafka::error::ErrorCode;
use kafka::ids::{BrokerId, TopicPartition};
use kafka::messages::end_txn::EndTxnRequest;
use kafka::messages::list_offsets::OffsetQuery;
use kafka::messages::{Request, Response};
use std::sync::Arc;

/// The accounts that the messages of external clients change.
pub struct Traffic<'a> {
    pub(crate) external: &'a mut External,
    pub(crate) history: &'a mut History,
    pub(crate) ledger: &'a mut Ledger,
}

impl Traffic<'_> {
    /// Enters a request when it leaves an external client for `broker`.
    pub(crate) fn on_request(&mut self, exchange: Exchange<'_>, broker: BrokerId, request: &Request) {
        self.external.requests += 1;
        self.external.transactional_batches.on_request(request);
        self.forget_if_due(exchange.nodes.now);
        if let Some(asks) = self.asks(exchange, broker, request) {
            let call = Call { broker, number: self.external.requests, asks };
            self.external.calls.insert((exchange.connection, exchange.call), call);
        }
    }

    fn asks(&mut self, exchange: Exchange<'_>, broker: BrokerId, request: &Request) -> Option<Asks> {
        let transactions = &mut self.ledger.transactions;
        match request {
            Request::Produce(produce) => Some(Asks::Produce(self.on_produce_request(exchange, produce))),
            Request::Fetch(fetch) => {
                self.external.fetches.on_fetch_request(exchange.node);
                Some(Asks::Fetch(fetch.isolation))
            }
            Request::JoinGroup(join) => {
                self.external.application.on_join(join);
                None
            }
            Request::ConsumerGroupHeartbeat(heartbeat) => {
                self.external.application.on_heartbeat(heartbeat);
                self.external.fetches.on_group_request(exchange.node, &heartbeat.group);
                None
            }
            Request::SyncGroup(sync) => {
                self.external.fetches.on_group_request(exchange.node, &sync.group);
                None
            }
            Request::ListOffsets(list) => {
                let latest = list.partitions.iter().filter(|(_, query, _)| *query == OffsetQuery::Latest);
                let queries = latest.map(|(partition, ..)| {
                    self.end_offset_query(exchange.node, broker, *partition, list.isolation)
                });
                Some(Asks::EndOffsets(list.isolation, queries.collect()))
            }
            Request::InitProducerId(init) if init.producer.is_none() => {
                init.transactional_id.clone().map(Asks::TransactionalId)
            }
            Request::OffsetCommit(commit) => {
                self.external.groups.insert(Arc::clone(&commit.group));
                self.external.fetches.on_group_request(exchange.node, &commit.group);
                transactions.on_plain_offsets(&commit.group);
                None
            }
            Request::TxnOffsetCommit(commit) => {
                let (key, group) =
                    (transactions.open_external(exchange.node, commit.producer), &commit.group.group);
                for one in &commit.partitions {
                    transactions.on_external_offset(key, (Arc::clone(group), one.partition), one.offset);
                }
                self.external.groups.insert(Arc::clone(group));
                self.external.fetches.on_group_request(exchange.node, group);
                Some(Asks::TransactionOffsets(key, Arc::clone(group)))
            }
            Request::EndTxn(end) => Some(Asks::TransactionEnd(
                end.clone(),
                transactions.on_end_request(end.producer, end.committed),
            )),
            Request::ElectLeaders(elect) if elect.unclean => {
                let partitions = match &elect.partitions {
                    Some(partitions) => partitions.iter().copied().map(Some).collect(),
                    None => vec![None],
                };
                self.history.on_unclean_request(&partitions);
                Some(Asks::UncleanElections(partitions))
            }
            Request::DeleteGroups(delete) => {
                transactions.on_plain_offsets(&delete.group);
                None
            }
            Request::OffsetDelete(delete) => {
                transactions.on_plain_offsets(&delete.group);
                None
            }
            _ => None,
        }
    }

    /// Enters a response when it reaches an external client, and returns what it has told the client.
    pub(crate) fn on_response(
        &mut self,
        exchange: Exchange<'_>,
        response: &Response,
        read_batch: ReadBatch<'_>,
    ) -> Vec<Received> {
        self.history.deleted.on_arrival(exchange.node, (exchange.connection, exchange.call), response);
        let Some(call) = self.external.calls.remove(&(exchange.connection, exchange.call)) else {
            return Vec::new();
        };
        let Call { broker, number, asks } = call;
        let mut answer = Answer { exchange, broker, number, read_batch, received: Vec::new() };
        match (asks, response) {
            (Asks::Produce(produce), _) => self.on_produce_response(&mut answer, produce, response),
            (Asks::Fetch(isolation), Response::Fetch(fetch)) => {
                fetch.partitions.iter().for_each(|fetched| self.on_fetched(&mut answer, isolation, fetched));
            }
            (Asks::EndOffsets(isolation, queries), Response::ListOffsets(list)) => {
                self.on_end_offsets(&mut answer, isolation, &queries, list);
            }
            (Asks::TransactionalId(id), Response::InitProducerId(init)) => {
                if let Ok(producer) = init.producer {
                    self.on_new_owner(id, producer, exchange.node);
                }
            }
            (Asks::TransactionOffsets(key, group), Response::TxnOffsetCommit(commit)) => {
                for (partition, _) in commit.partitions.iter().filter(|(_, error)| error.is_none()) {
                    self.ledger.transactions.confirm_external_offset(key, &(Arc::clone(&group), *partition));
                }
            }
            (Asks::TransactionEnd(request, key), Response::EndTxn(end)) => {
                let EndTxnRequest { transactional_id, producer, committed } = request;
                let External { failed_transactions, counts, .. } = &mut *self.external;
                if committed {
                    failed_transactions.on_commit_response(
                        transactional_id,
                        producer,
                        end.result.err(),
                        exchange.nodes.now,
                    );
                }
                let key = key.filter(|_| end.result.is_ok());
                let end = key.and_then(|key| self.ledger.transactions.on_end_response(producer, key));
                counts.committed_transactions += u64::from(end == Some(End::Committed));
                counts.aborted_transactions += u64::from(end == Some(End::Aborted));
            }
            (Asks::UncleanElections(partitions), Response::ElectLeaders(elected)) => {
                // After these errors, the controller may still hold the election.
                let is_pending = |refusal: &OperatorError| {
                    matches!(refusal.error, ErrorCode::REQUEST_TIMED_OUT | ErrorCode::NOT_CONTROLLER)
                };
                if elected.error.is_none()
                    && !elected.partitions.iter().any(|(_, result)| result.as_ref().is_err_and(is_pending))
                {
                    self.history.on_unclean_request_done(&partitions);
                }
            }
            _ => {}
        }
        answer.received
    }

    /// Returns whether a response comes from a deleted topic, or answers a request that was meant for one.
    pub(super) fn may_be_of_deleted_topic(&self, answer: &Answer<'_>, partition: TopicPartition) -> bool {
        self.history.deleted.has_answered(answer.exchange.node, partition)
            || self.external.deleted_after.get(&partition).is_some_and(|requests| *requests >= answer.number)
    }
}
