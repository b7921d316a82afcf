//! Evaluates the conditions on transactions and on the results of transactional calls.

use super::Evaluate;
use crate::language::check::claims::transactions::open_in_words;
use crate::language::grammar::condition::claim;
use crate::language::grammar::condition::transactions::{
    CallResultIs, CallWord, LastStableOffsetIs, OpenTransactionsAre, TransactionIs,
};
use crate::language::grammar::exceptions;
use crate::runner::watch::Watch;
use kafka::command::ClientError;
use kafka::group::partition_for;
use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::log::records::Record;
use kafka::transaction::TRANSACTION_STATE_TOPIC;
use kafka::transaction::records::{TransactionLogValue, TransactionState, read_key};

/// Returns the class name of the exception that the application sees for this error.
fn thrown(watch: &Watch<'_>, node: NodeId, error: ClientError) -> String {
    exceptions::class(error, &watch.world.nodes.slot(node).era)
}

impl Evaluate<CallResultIs> for claim::CallResult {
    fn holds(call: &CallResultIs, watch: &Watch<'_>) -> bool {
        let Some(node) = watch.world.nodes.find(&call.by) else { return false };
        match watch.sends.calls.last(node, call.call.map(CallWord::value)) {
            Some((_, Some(Ok(())))) => call.error.is_none(),
            Some((_, Some(Err(error)))) => call.error.as_ref() == Some(&thrown(watch, node, error)),
            _ => false,
        }
    }

    fn what_is(call: &CallResultIs, watch: &Watch<'_>) -> Vec<String> {
        let producer = &call.by;
        let last = watch.world.nodes.find(producer).and_then(|node| {
            let (call, outcome) = watch.sends.calls.last(node, call.call.map(CallWord::value))?;
            Some((node, call.name(), outcome))
        });
        vec![match last {
            None => format!("{producer} has not yet made the expected call to the transaction API"),
            Some((_, call, None)) => format!("the `{call}` call of {producer} has not returned yet"),
            Some((_, call, Some(Ok(())))) => format!("the `{call}` call of {producer} has succeeded"),
            Some((node, call, Some(Err(error)))) => {
                let exception = thrown(watch, node, error);
                format!("the `{call}` call of {producer} has thrown {exception}")
            }
        }]
    }
}

/// Returns the transaction state of a transactional id. The state is read from the leader of the id's
/// `__transaction_state` partition, from the id's last record below the high watermark.
fn state(watch: &Watch<'_>, id: &str) -> Option<TransactionState> {
    let observed = watch.observed();
    let all = watch.world.nodes.control_plane().partitions();
    let count = all.iter().filter(|of| of.topic.name() == TRANSACTION_STATE_TOPIC).count();
    let of =
        (count > 0).then(|| TopicPartition::new(TRANSACTION_STATE_TOPIC, partition_for(id, count as i32)))?;
    let node = watch.world.nodes.broker_node(observed.leader(of)?)?;
    let end = observed.replica(node, of)?.high_watermark;
    let own = |record: &Record| {
        let key = record.key.as_ref().and_then(|key| read_key(key).ok()?);
        key.is_some_and(|key| *key == *id) && record.offset < end
    };
    let log = observed.batches_on_disk(node, of);
    let last = log.iter().rev().find_map(|batch| batch.records().map_while(Result::ok).filter(own).last())?;
    Some(TransactionLogValue::read(&last.value?).ok()?.state)
}

impl Evaluate<TransactionIs> for claim::Transaction {
    fn holds(is: &TransactionIs, watch: &Watch<'_>) -> bool {
        state(watch, &is.id) == Some(is.is.value())
    }

    fn what_is(is: &TransactionIs, watch: &Watch<'_>) -> Vec<String> {
        vec![match state(watch, &is.id) {
            Some(state) => {
                format!("transactional id {id} is in state {state}", id = is.id, state = state.name())
            }
            None => format!("no coordinator knows the transactional id {id}", id = is.id),
        }]
    }
}

/// Returns the last stable offset of a partition, or `None` if it has no leader.
fn last_stable_offset(watch: &Watch<'_>, of: TopicPartition) -> Option<Offset> {
    let node = watch.world.nodes.broker_node(watch.observed().leader(of)?)?;
    let leader = watch.observed().replica(node, of)?;
    Some(leader.log.last_stable_offset(leader.high_watermark))
}

impl Evaluate<LastStableOffsetIs> for claim::LastStableOffset {
    fn holds(is: &LastStableOffsetIs, watch: &Watch<'_>) -> bool {
        last_stable_offset(watch, is.of.0) == Some(Offset(is.is))
    }

    fn what_is(is: &LastStableOffsetIs, watch: &Watch<'_>) -> Vec<String> {
        vec![match last_stable_offset(watch, is.of.0) {
            Some(offset) => format!("the last stable offset of {partition} is {offset}", partition = is.of),
            None => watch.observed().state_in_words(is.of.0),
        }]
    }
}

/// Returns the number of open transactions in a partition, or `None` if it has no leader.
fn open_transactions(watch: &Watch<'_>, of: TopicPartition) -> Option<usize> {
    let node = watch.world.nodes.broker_node(watch.observed().leader(of)?)?;
    Some(watch.observed().replica(node, of)?.log.open_transactions().count())
}

impl Evaluate<OpenTransactionsAre> for claim::OpenTransactions {
    fn holds(are: &OpenTransactionsAre, watch: &Watch<'_>) -> bool {
        open_transactions(watch, are.of.0) == Some(are.count as usize)
    }

    fn what_is(are: &OpenTransactionsAre, watch: &Watch<'_>) -> Vec<String> {
        vec![match open_transactions(watch, are.of.0) {
            Some(count) => open_in_words(are.of.0, count),
            None => watch.observed().state_in_words(are.of.0),
        }]
    }
}
