//! The admin calls about transactions and their producers.

use super::{Admin, names, response};
use crate::library::clients::Error;
use crate::library::clients::handle::{names_of, partition};
use kafka::admin::Answer;
use kafka::messages::describe_producers::DescribeProducersResponse;
use kafka::messages::list_transactions::ListTransactionsResponse;
use kafka::messages::{Request, Response};
use simulator::language::grammar::step::admin_calls::AdminOperation;
use std::collections::BTreeMap;
use std::time::Duration;

/// A transactional id in the list of all.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct TransactionListing {
    /// The transactional id.
    pub transactional_id: String,
    /// Its present producer id.
    pub producer_id: i64,
    /// The state of its latest transaction, such as `Ongoing` or `CompleteCommit`.
    pub state: &'static str,
}

/// A transactional id, as its coordinator knows it.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct TransactionDescription {
    /// The broker that coordinates it.
    pub coordinator: i32,
    /// The state of its latest transaction, such as `Ongoing` or `CompleteCommit`.
    pub state: &'static str,
    /// The producer id.
    pub producer_id: i64,
    /// The producer epoch.
    pub producer_epoch: i16,
    /// The producer's `transaction.timeout.ms`.
    pub transaction_timeout: Duration,
    /// When the latest transaction began, in milliseconds since 1970.
    pub transaction_start_time: Option<i64>,
    /// The partitions of the transaction that have no marker yet, sorted.
    pub partitions: Vec<String>,
}

/// What a partition's leader remembers of a producer.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct ActiveProducer {
    /// The producer id.
    pub id: i64,
    /// The producer epoch.
    pub epoch: i16,
    /// The sequence number of the last record.
    pub last_sequence: i32,
    /// The coordinator epoch in the last transaction marker, if there is one.
    pub coordinator_epoch: Option<i32>,
    /// The first offset of the open transaction, if there is one.
    pub transaction_start_offset: Option<i64>,
}

fn described_transaction(answer: Answer) -> (String, TransactionDescription) {
    let (Request::DescribeTransactions(asked), Response::DescribeTransactions(described)) =
        (answer.request, answer.response)
    else {
        unreachable!("a response belongs to the API of its request");
    };
    let transaction = described.transaction.expect("an error fails the call");
    let description = TransactionDescription {
        coordinator: answer.broker.0,
        state: transaction.state.name(),
        producer_id: transaction.producer.0,
        producer_epoch: transaction.producer.1,
        transaction_timeout: Duration::from_micros(transaction.timeout.0),
        transaction_start_time: Some(transaction.start.0).filter(|millis| *millis >= 0),
        partitions: names_of(&transaction.partitions),
    };
    (asked.transactional_id.to_string(), description)
}

impl Admin {
    /// Returns the transactional ids of all coordinators, sorted.
    pub async fn list_transactions(&self) -> Result<Vec<TransactionListing>, Error> {
        let answers = self.call(Ok(AdminOperation::ListTransactions)).await?;
        let listed =
            answers.into_iter().flat_map(|answer| response::<ListTransactionsResponse>(answer).transactions);
        let mut all = Vec::from_iter(listed.map(|one| TransactionListing {
            transactional_id: one.transactional_id.to_string(),
            producer_id: one.producer_id,
            state: one.state.name(),
        }));
        all.sort_by(|one, other| one.transactional_id.cmp(&other.transactional_id));
        Ok(all)
    }

    /// Returns the producer and the latest transaction of each transactional id.
    pub async fn describe_transactions(
        &self,
        transactional_ids: impl IntoIterator<Item: AsRef<str>>,
    ) -> Result<BTreeMap<String, TransactionDescription>, Error> {
        let answers = self.call(Ok(AdminOperation::DescribeTransactions(names(transactional_ids)))).await?;
        Ok(answers.into_iter().map(described_transaction).collect())
    }

    /// Returns the idempotent and transactional producers that the leader of a partition remembers.
    pub async fn describe_producers(&self, of: &str) -> Result<Vec<ActiveProducer>, Error> {
        let described: DescribeProducersResponse =
            self.ask(partition(of).map(AdminOperation::DescribeProducers)).await?;
        let states = described.partitions.into_iter().flat_map(|(_, result)| result).flatten();
        let producers = states.map(|(state, _)| ActiveProducer {
            id: state.producer.0,
            epoch: state.producer.1,
            last_sequence: state.last_sequence,
            coordinator_epoch: Some(state.coordinator_epoch).filter(|epoch| *epoch >= 0),
            transaction_start_offset: state.transaction.map(|offset| offset.0),
        });
        Ok(producers.collect())
    }

    /// Writes an abort marker for a producer that [`describe_producers`](Self::describe_producers) has returned. The
    /// coordinator does not learn of it, so this is only for a hanging transaction.
    pub async fn abort_transaction(&self, of: &str, producer: &ActiveProducer) -> Result<(), Error> {
        let coordinator_epoch = producer.coordinator_epoch.unwrap_or(0);
        let abort = |of| AdminOperation::AbortTransaction(of, producer.id, producer.epoch, coordinator_epoch);
        self.change(partition(of).map(abort)).await
    }

    /// Fences the producer of each transactional id, and aborts its open transaction.
    pub async fn fence_producers(
        &self,
        transactional_ids: impl IntoIterator<Item: AsRef<str>>,
    ) -> Result<(), Error> {
        self.change(Ok(AdminOperation::FenceProducers(names(transactional_ids)))).await
    }
}
