//! Conditions on transactions: the results of producer calls, the coordinator's state, and what `read_committed`
//! consumers can read.

use super::{Claim, claim};
use crate::scenarios::check::mentions::partition_at;
use crate::scenarios::names::Names;
use crate::scenarios::problem::Problem;
use crate::scenarios::run::exceptions;
use crate::scenarios::run::watch::Watch;
use crate::scenarios::source::{Found, Path};
use crate::scenarios::strict::{objects, words};
use crate::scenarios::verbs::transactions::transactional;
use crate::scenarios::words::{Partition, Setting};
use kafka::command::{ClientError, TransactionCall};
use kafka::group::partition_for;
use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::log::records::Record;
use kafka::transaction::TRANSACTION_STATE_TOPIC;
use kafka::transaction::records::{TransactionLogValue, TransactionState, read_key};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::fmt;

/// The expected result of a transactional producer's last call.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct CallResultIs {
    /// The name of the producer.
    pub by: String,
    /// The kind of call whose last result is checked. Default: the last call of any kind.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub call: Option<CallWord>,
    /// The class name of the exception that the call must have thrown. If omitted, the call must have succeeded.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}

/// A transaction method of `KafkaProducer`. Each value has the name of the scenario step that calls the method.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case", remote = "Self")]
pub enum CallWord {
    /// `initTransactions()`.
    Init,
    /// `beginTransaction()`.
    Begin,
    /// `sendOffsetsToTransaction()`.
    SendOffsets,
    /// `commitTransaction()`.
    Commit,
    /// `abortTransaction()`.
    Abort,
}

/// The expected state of a transactional id.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct TransactionIs {
    /// The `transactional.id`.
    pub id: String,
    /// The state of the transaction.
    pub is: TransactionStateWord,
}

/// A transaction state, by its Kafka name.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(remote = "Self")]
pub enum TransactionStateWord {
    /// The transactional id has a producer, but no transaction yet.
    Empty,
    /// Partitions have been added to the transaction.
    Ongoing,
    /// The transaction is being committed: the coordinator is writing the markers.
    PrepareCommit,
    /// The transaction is being aborted: the coordinator is writing the markers.
    PrepareAbort,
    /// All partitions have the commit marker.
    CompleteCommit,
    /// All partitions have the abort marker.
    CompleteAbort,
}

/// The expected last stable offset of a partition, up to which `read_committed` consumers can read.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct LastStableOffsetIs {
    /// The partition to check.
    pub of: Partition,
    /// The exact last stable offset.
    pub is: i64,
}

/// The expected number of transactions that have records but no marker yet in a partition.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct OpenTransactionsAre {
    /// The partition to check.
    pub of: Partition,
    /// The exact number of open transactions.
    pub count: u32,
}

objects!(CallResultIs, TransactionIs, LastStableOffsetIs, OpenTransactionsAre);
words!(CallWord, TransactionStateWord);

impl CallWord {
    fn value(self) -> TransactionCall {
        match self {
            CallWord::Init => TransactionCall::Init,
            CallWord::Begin => TransactionCall::Begin,
            CallWord::SendOffsets => TransactionCall::SendOffsets,
            CallWord::Commit => TransactionCall::Commit,
            CallWord::Abort => TransactionCall::Abort,
        }
    }
}

/// Returns the class name of the exception that the application sees for this error.
fn thrown(watch: &Watch<'_>, node: NodeId, error: ClientError) -> String {
    exceptions::class(error, &watch.world.nodes.slot(node).era)
}

impl Claim<CallResultIs> for claim::CallResult {
    fn check(call: &CallResultIs, names: &Names, path: &Path) -> Result<(), Found> {
        transactional(names, &call.by, &path.key("by"))?;
        let Some(error) = &call.error else { return Ok(()) };
        let known = exceptions::classes();
        if known.contains(error) {
            return Ok(());
        }
        let problem = Problem::new(format!(
            "`{error}` is not an exception that a transactional producer call can throw"
        ));
        Err((path.key("error"), problem.near_or_list(error, known.iter().map(String::as_str))))
    }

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

    fn say(call: &CallResultIs, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let transactional_call = match call.call {
            Some(call) => format!("`{method}`", method = call.value().name()),
            None => "the last transactional call".to_owned(),
        };
        let producer = &call.by;
        match &call.error {
            None => write!(f, "{transactional_call} of {producer} has succeeded"),
            Some(exception) => write!(f, "{transactional_call} of {producer} has thrown {exception}"),
        }
    }
}

impl TransactionStateWord {
    /// Returns the state of the coordinator.
    ///
    /// Internal: not covered by the compatibility promise.
    #[doc(hidden)]
    pub fn value(self) -> TransactionState {
        match self {
            TransactionStateWord::Empty => TransactionState::Empty,
            TransactionStateWord::Ongoing => TransactionState::Ongoing,
            TransactionStateWord::PrepareCommit => TransactionState::PrepareCommit,
            TransactionStateWord::PrepareAbort => TransactionState::PrepareAbort,
            TransactionStateWord::CompleteCommit => TransactionState::CompleteCommit,
            TransactionStateWord::CompleteAbort => TransactionState::CompleteAbort,
        }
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

/// Checks that some producer has this `transactional.id`.
pub(in crate::scenarios) fn transactional_id(names: &Names, id: &str, path: &Path) -> Result<(), Found> {
    let ids = names.clients.iter().filter_map(|client| client.spec.settings.get("transactional.id"));
    let ids: Vec<&str> = ids.map(|Setting(id)| id.as_str()).collect();
    if names.has_real_clients || ids.contains(&id) {
        return Ok(());
    }
    let problem = Problem::new(format!("no producer has the `transactional.id` `{id}`"));
    Err((path.clone(), problem.near_or_list(id, ids)))
}

impl Claim<TransactionIs> for claim::Transaction {
    fn check(is: &TransactionIs, names: &Names, path: &Path) -> Result<(), Found> {
        transactional_id(names, &is.id, &path.key("id"))
    }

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

    fn say(is: &TransactionIs, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "transactional id {id} is in state {state}", id = is.id, state = is.is.value().name())
    }
}

/// Returns the last stable offset of a partition, or `None` if it has no leader.
fn last_stable_offset(watch: &Watch<'_>, of: TopicPartition) -> Option<Offset> {
    let node = watch.world.nodes.broker_node(watch.observed().leader(of)?)?;
    let leader = watch.observed().replica(node, of)?;
    Some(leader.log.last_stable_offset(leader.high_watermark))
}

impl Claim<LastStableOffsetIs> for claim::LastStableOffset {
    fn check(is: &LastStableOffsetIs, names: &Names, path: &Path) -> Result<(), Found> {
        if is.is < 0 {
            return Err((path.key("is"), Problem::new("an offset must be 0 or more")));
        }
        partition_at(names, is.of.0, &path.key("of"))
    }

    fn holds(is: &LastStableOffsetIs, watch: &Watch<'_>) -> bool {
        last_stable_offset(watch, is.of.0) == Some(Offset(is.is))
    }

    fn what_is(is: &LastStableOffsetIs, watch: &Watch<'_>) -> Vec<String> {
        vec![match last_stable_offset(watch, is.of.0) {
            Some(offset) => format!("the last stable offset of {partition} is {offset}", partition = is.of),
            None => watch.observed().state_in_words(is.of.0),
        }]
    }

    fn say(is: &LastStableOffsetIs, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the last stable offset of {partition} is {offset}", partition = is.of, offset = is.is)
    }
}

/// Returns the number of open transactions in a partition, or `None` if it has no leader.
fn open_transactions(watch: &Watch<'_>, of: TopicPartition) -> Option<usize> {
    let node = watch.world.nodes.broker_node(watch.observed().leader(of)?)?;
    Some(watch.observed().replica(node, of)?.log.open_transactions().count())
}

fn open_in_words(partition: TopicPartition, count: usize) -> String {
    match count {
        1 => format!("{partition} has 1 open transaction"),
        _ => format!("{partition} has {count} open transactions"),
    }
}

impl Claim<OpenTransactionsAre> for claim::OpenTransactions {
    fn check(are: &OpenTransactionsAre, names: &Names, path: &Path) -> Result<(), Found> {
        partition_at(names, are.of.0, &path.key("of"))
    }

    fn holds(are: &OpenTransactionsAre, watch: &Watch<'_>) -> bool {
        open_transactions(watch, are.of.0) == Some(are.count as usize)
    }

    fn what_is(are: &OpenTransactionsAre, watch: &Watch<'_>) -> Vec<String> {
        vec![match open_transactions(watch, are.of.0) {
            Some(count) => open_in_words(are.of.0, count),
            None => watch.observed().state_in_words(are.of.0),
        }]
    }

    fn say(are: &OpenTransactionsAre, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&open_in_words(are.of.0, are.count as usize))
    }
}
