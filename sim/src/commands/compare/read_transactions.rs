//! Reads the operations of transactional producers.

use super::operation::{Done, Operation};
use super::operation_transactions::TransactionOperation;
use super::read_operations::Reader;
use super::reader::{At, setting};
use kafka::command::TransactionCall;
use kafka::config::ProducerConfig;
use kafka::time::Micros;
use simulator::language::syntax::problem::Found;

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
                let records = of.need("records")?.each(record)?;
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
            other => unreachable!("the operation `{other}` is listed in `VERBS` but has no parser"),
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
