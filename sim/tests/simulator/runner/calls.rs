//! Tests of `simulator::runner::calls`.

use kafka::command::{ClientError, TransactionCall};
use kafka::ids::NodeId;
use simulator::runner::calls::Calls;

#[test]
fn a_call_that_was_made_again_has_not_returned() {
    let (mut calls, by) = (Calls::default(), NodeId(7));
    assert_eq!(calls.last(by, None), None);
    calls.made(by, TransactionCall::Begin);
    calls.returned(by, TransactionCall::Begin, Ok(()));
    calls.made(by, TransactionCall::Commit);
    assert_eq!(calls.last(by, None), Some((TransactionCall::Commit, None)));
    let failed = Err(ClientError::TimedOut);
    calls.returned(by, TransactionCall::Commit, failed);
    assert_eq!(calls.last(by, Some(TransactionCall::Commit)), Some((TransactionCall::Commit, Some(failed))));
    calls.made(by, TransactionCall::Begin);
    assert_eq!(calls.last(by, Some(TransactionCall::Begin)), Some((TransactionCall::Begin, None)));
    assert_eq!(calls.last(NodeId(8), None), None);
}
