//! `writes-succeed`: once the cluster is stable, a producer that never gives up has written its records.
//!
//! `sends-are-answered` is satisfied by an error, so it would not notice a cluster that refuses every write.

use super::excuse::{can_write, coordinators_can_write, knows_nobody};
use crate::base::nodes::Status;
use crate::checkers::findings::{Context, Property, PropertyIndex, exceptions, report};
use crate::history::accounts::ledger::{Outcome, Send};
use crate::history::accounts::transactions::End;
use crate::history::observation::history::History;
use kafka::command::ClientError;
use kafka::error::ErrorCode;

pub(crate) const INFO: Property = Property {
    name: "writes-succeed",
    claim: "at the end of the run, a running producer with unlimited retries, whose delivery.timeout.ms is longer \
         than the run, has written all its records, and has committed the transactions that it tried to commit",
    broken: "a producer that never gives up cannot write",
    exceptions: Exception::ALL,
    ..Property::liveness(PropertyIndex::writes_succeed)
};

exceptions! {
    /// There is no active controller, the partition or a transaction coordinator cannot write, or every broker that the
    /// producer knows is down or has left its advertised address.
    Blocked,
    /// A record of the producer or of its coordinator is too large. The call must have failed with MESSAGE_TOO_LARGE or
    /// RECORD_LIST_TOO_LARGE.
    TooLarge,
}

pub(crate) fn finish(history: &History, context: &mut Context<'_>) {
    let ledger = context.ledger;
    let nodes = context.nodes;
    if !context.in_force(&INFO) {
        return;
    }
    let now = context.at;
    for send in ledger.sends().filter(|send| ledger.still_retries(send.producer, now) && !send.is_orphan) {
        let Some(committed_log) = history.get(send.partition) else { continue };
        let end = ledger.transactions.of(send.id).map(|transaction| transaction.end);
        let Some(problem) = problem(send, end).filter(|_| nodes.slot(send.producer).status == Status::Up)
        else {
            continue;
        };
        let is_blocked = nodes.active_controller().is_none()
            || !can_write(committed_log, nodes)
            || knows_nobody(send.producer, nodes)
            || ledger.transactions.is_transactional(send.producer) && !coordinators_can_write(history, nodes);
        if context.excuses(Exception::TooLarge, is_too_large(send))
            || context.excuses(Exception::Blocked, is_blocked)
        {
            continue;
        }
        report!(context, &INFO, { partition: send.partition, record: &send.name(), node: send.producer },
            "{node} sent {record} to {partition}, but {problem}.");
    }
}

fn is_too_large(send: &Send) -> bool {
    let Outcome::Failed(_, error, _) = &send.outcome else { return false };
    matches!(
        error,
        ClientError::Kafka(ErrorCode::MESSAGE_TOO_LARGE | ErrorCode::RECORD_LIST_TOO_LARGE)
            | ClientError::Because(ErrorCode::MESSAGE_TOO_LARGE)
    )
}

fn problem(send: &Send, transaction: Option<End>) -> Option<String> {
    match (&send.outcome, transaction) {
        (Outcome::Failed(_, error, _), _) => Some(format!("the send() call failed with {error:?}")),
        (Outcome::Open, _) => Some("the record was never acknowledged".to_owned()),
        (Outcome::Acked(..), Some(End::Committing)) => {
            Some("the commit of its transaction never ended".to_owned())
        }
        (Outcome::Acked(..), Some(End::Unknown)) => Some("the commit of its transaction failed".to_owned()),
        (Outcome::Acked(..), _) => None,
    }
}
