//! Parses the operations in a recording of a real cluster that concern transactional producers and transaction markers.

use super::file::setting;
use super::operation::{Done, Operation, Reader};
use super::reader::At;
use kafka::command::TransactionCall;
use kafka::config::ProducerConfig;
use kafka::ids::TopicPartition;
use kafka::time::Micros;
use simulator::scenarios::source::Found;

/// An operation recorded on a real cluster that runs transactions: a call to a producer, or holding back or releasing
/// the WriteTxnMarkers requests of coordinators.
#[derive(Clone, PartialEq, Debug)]
pub enum TransactionOperation {
    /// A new producer is created. Later operations refer to it by name.
    Producer {
        /// The name by which later operations in the recording refer to the new producer.
        name: String,
        /// The configuration with which the new producer is created.
        settings: Vec<(String, String)>,
    },
    /// The producer with the given name calls `initTransactions()`, `beginTransaction()`, `commitTransaction()` or
    /// `abortTransaction()`.
    Call(String, TransactionCall),
    /// The producer with the given name sends records one at a time, each after the previous send has completed.
    Send(String, Vec<(TopicPartition, String)>),
    /// A producer adds a consumer group's offsets to its transaction, so that they are committed with the transaction.
    SendOffsets {
        /// The name of the producer.
        by: String,
        /// The id of the consumer group.
        group: String,
        /// The offsets to commit: for each partition, the next offset that the group will read.
        offsets: Vec<(TopicPartition, i64)>,
    },
    /// A producer starts a call asynchronously: the next recorded operation begins without waiting for the call's
    /// result.
    NotAwaited(Box<TransactionOperation>),
    /// Waits for the results of the calls that the producer with the given name started asynchronously in the previous
    /// step.
    Answer(String),
    /// The network starts to hold back the WriteTxnMarkers requests that are sent to the listed brokers.
    HoldMarkers(Vec<i32>),
    /// The WriteTxnMarkers requests that were held back are released. A request is lost if the coordinator that sent it
    /// has died in the meantime.
    ReleaseMarkers(Vec<i32>),
}

/// The JSON keys that identify a transaction operation, such as `commit`, in a recording file. Each key is listed with
/// the other keys that the operation's JSON object may have.
pub(super) const VERBS: &[(&str, &[&str])] = &[
    ("producer", &["settings"]),
    ("init", &["not_awaited"]),
    ("begin", &["not_awaited"]),
    ("send", &["not_awaited"]),
    ("send_offsets", &["not_awaited"]),
    ("commit", &["not_awaited"]),
    ("abort", &["not_awaited"]),
    ("hold_markers", &[]),
    ("release_markers", &[]),
];

impl TransactionOperation {
    /// Returns the name of the producer that performs this operation, if any.
    pub(super) fn by(&self) -> Option<&str> {
        match self {
            TransactionOperation::Call(by, _)
            | TransactionOperation::Send(by, _)
            | TransactionOperation::SendOffsets { by, .. }
            | TransactionOperation::Answer(by) => Some(by),
            TransactionOperation::NotAwaited(asked) => asked.by(),
            _ => None,
        }
    }

    /// Returns whether the operation sends records, and therefore has one result per record.
    pub(super) fn sends(&self) -> bool {
        match self {
            TransactionOperation::Send(..) => true,
            TransactionOperation::NotAwaited(asked) => asked.sends(),
            _ => false,
        }
    }
}

impl Reader<'_> {
    /// Parses a transaction operation.
    pub(super) fn transaction(
        &self,
        verb: &str,
        of: &At<'_>,
        at: &At<'_>,
    ) -> Result<TransactionOperation, Found> {
        let call = |call| Ok(TransactionOperation::Call(self.producer(of)?, call));
        let operation = match verb {
            "producer" => {
                let settings = at.get("settings").map_or(Ok(Vec::new()), |settings| settings.settings())?;
                ProducerConfig::new(self.client_era, &settings)
                    .map_err(|error| setting(&error, &at.path.key("settings")))?;
                let name = of.text()?.to_owned();
                self.producers.borrow_mut().insert(name.clone());
                TransactionOperation::Producer { name, settings }
            }
            "init" => call(TransactionCall::Init)?,
            "begin" => call(TransactionCall::Begin)?,
            "commit" => call(TransactionCall::Commit)?,
            "abort" => call(TransactionCall::Abort)?,
            "send" => {
                of.only(&["by", "records"])?;
                let record = |one: &At<'_>| match &one.list()?[..] {
                    [to, value] => Ok((to.partition()?, value.text()?.to_owned())),
                    _ => Err(one.bad(
                        "each record must be a list of two elements: the partition and the record value",
                    )),
                };
                let records = of.need("records")?.list()?.iter().map(record).collect::<Result<_, Found>>()?;
                TransactionOperation::Send(self.producer(&of.need("by")?)?, records)
            }
            "send_offsets" => {
                of.only(&["by", "group", "offsets"])?;
                let offset = |(name, one): (&str, At<'_>)| Ok((one.partition_called(name)?, one.integer()?));
                let offsets = of.need("offsets")?.entries()?.into_iter().map(offset);
                TransactionOperation::SendOffsets {
                    by: self.producer(&of.need("by")?)?,
                    group: of.need("group")?.text()?.to_owned(),
                    offsets: offsets.collect::<Result<_, Found>>()?,
                }
            }
            "hold_markers" => TransactionOperation::HoldMarkers(self.known(of)?),
            "release_markers" => TransactionOperation::ReleaseMarkers(self.known(of)?),
            other => unreachable!("the operation `{other}` is listed in VERBS but has no parser"),
        };
        let is_late = at.get("not_awaited").map_or(Ok(false), |yes| yes.yes_or_no())?;
        Ok(if is_late { TransactionOperation::NotAwaited(Box::new(operation)) } else { operation })
    }

    /// Reads the name of a producer, and checks that an earlier operation created it.
    fn producer(&self, at: &At<'_>) -> Result<String, Found> {
        let (name, known) = (at.text()?, self.producers.borrow());
        if known.contains(name) {
            return Ok(name.to_owned());
        }
        let (path, problem) = at.bad(format!("no producer `{name}` was created by an earlier operation"));
        Err((path, problem.near_or_list(name, known.iter().map(String::as_str))))
    }

    /// Moves the expected result of an asynchronous producer call from `done` to the next recorded step. On the real
    /// cluster, the call returned only during that next step. Does nothing for other operations.
    pub(super) fn defer_result(&self, done: &mut Done) {
        let Operation::Transaction(asked @ TransactionOperation::NotAwaited(_)) = &done.operation else {
            return;
        };
        let by = asked.by().expect("only producer calls can be `not_awaited`").to_owned();
        self.late.borrow_mut().push(Done {
            operation: Operation::Transaction(TransactionOperation::Answer(by)),
            told: done.told.take(),
            took: Micros::ZERO,
            path: done.path.clone(),
        });
        done.took = Micros::ZERO;
    }
}
