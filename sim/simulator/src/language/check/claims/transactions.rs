//! Checks and describes the conditions on transactions and on the results of transactional calls.

use super::Claim;
use crate::language::check::mentions::{partition_at, transactional, transactional_id};
use crate::language::check::names::Names;
use crate::language::grammar::condition::claim;
use crate::language::grammar::condition::transactions::{
    CallResultIs, CallWord, LastStableOffsetIs, OpenTransactionsAre, TransactionIs,
};
use crate::language::grammar::exceptions;
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;
use kafka::command::TransactionCall;
use kafka::ids::TopicPartition;
use std::fmt;

impl CallWord {
    pub(crate) fn value(self) -> TransactionCall {
        match self {
            CallWord::Init => TransactionCall::Init,
            CallWord::Begin => TransactionCall::Begin,
            CallWord::SendOffsets => TransactionCall::SendOffsets,
            CallWord::Commit => TransactionCall::Commit,
            CallWord::Abort => TransactionCall::Abort,
        }
    }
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

impl Claim<TransactionIs> for claim::Transaction {
    fn check(is: &TransactionIs, names: &Names, path: &Path) -> Result<(), Found> {
        transactional_id(names, &is.id, &path.key("id"))
    }

    fn say(is: &TransactionIs, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "transactional id {id} is in state {state}", id = is.id, state = is.is.value().name())
    }
}

impl Claim<LastStableOffsetIs> for claim::LastStableOffset {
    fn check(is: &LastStableOffsetIs, names: &Names, path: &Path) -> Result<(), Found> {
        if is.is < 0 {
            return Err((path.key("is"), Problem::new("an offset must be 0 or more")));
        }
        partition_at(names, is.of.0, &path.key("of"))
    }

    fn say(is: &LastStableOffsetIs, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the last stable offset of {partition} is {offset}", partition = is.of, offset = is.is)
    }
}

pub(crate) fn open_in_words(partition: TopicPartition, count: usize) -> String {
    match count {
        1 => format!("{partition} has 1 open transaction"),
        _ => format!("{partition} has {count} open transactions"),
    }
}

impl Claim<OpenTransactionsAre> for claim::OpenTransactions {
    fn check(are: &OpenTransactionsAre, names: &Names, path: &Path) -> Result<(), Found> {
        partition_at(names, are.of.0, &path.key("of"))
    }

    fn say(are: &OpenTransactionsAre, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&open_in_words(are.of.0, are.count as usize))
    }
}
