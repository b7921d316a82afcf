//! What operators ask of the coordinators of transactions (`kafka-transactions.sh list` and `describe`, KIP-664).
//!
//! 1. Ask any broker which brokers there are, or which of them coordinates the id.
//! 2. Ask those, one after the other.
//! 3. After an error that passes, or a lost connection, begin again, until the time of the tool is over.

use super::at_leader::{Progress, least_loaded, timeouts};
use crate::client::{NetworkClient, Readiness};
use crate::command::{Delivery, OperatorError, refuse};
use crate::era::Era;
use crate::error::KafkaError;
use crate::ids::{CallId, NodeId};
use crate::messages::describe_transactions::DescribeTransactionsRequest;
use crate::messages::find_coordinator::{CoordinatorType, FindCoordinatorRequest};
use crate::messages::list_transactions::{ListTransactionsRequest, TransactionListing};
use crate::messages::metadata::MetadataRequest;
use crate::messages::{Request, Response};
use crate::node::Env;
use crate::time::{Micros, Time};
use std::sync::Arc;

/// `retry.backoff.ms` of the tool.
const BACKOFF: Micros = Micros::from_millis(100);

/// A tool that speaks to coordinators.
#[derive(Clone, Default, Debug)]
pub(super) struct AtCoordinators {
    /// The id to describe; none if all are to be listed.
    id: Option<Arc<str>>,
    gives_up_at: Option<Time>,
    /// Who has yet to answer; nobody while they are not known.
    left: Vec<NodeId>,
    call: Option<CallId>,
    has_failed: bool,
    not_before: Time,
    listed: Vec<TransactionListing>,
    /// What it prints in the end.
    pub printed: Option<Delivery>,
}

impl AtCoordinators {
    /// Describes this id, or lists all.
    pub fn new(id: Option<Arc<str>>) -> AtCoordinators {
        AtCoordinators { id, ..AtCoordinators::default() }
    }

    /// Does what can be done now.
    pub fn proceed(
        &mut self,
        client: &mut NetworkClient,
        brokers: &[NodeId],
        era: &Era,
        env: &mut Env<'_>,
    ) -> Progress {
        let gives_up_at = *self.gives_up_at.get_or_insert(env.now + timeouts(era).0);
        if gives_up_at <= env.now {
            return Progress::Done(refuse(
                KafkaError::RequestTimedOut,
                "No coordinator has answered in time.",
            ));
        }
        if std::mem::take(&mut self.has_failed) {
            (self.left, self.listed, self.not_before) = (Vec::new(), Vec::new(), env.now + BACKOFF);
        }
        let ready = match self.left.last().copied() {
            _ if self.call.is_some() => Err(Time::NEVER),
            _ if self.not_before > env.now => Err(self.not_before),
            None => least_loaded(client, brokers, env),
            Some(node) => match client.ready(node, env) {
                Readiness::Ready => Ok(node),
                Readiness::Waiting => Err(Time::NEVER),
                Readiness::NotBefore(at) => {
                    self.has_failed = true;
                    Err(at)
                }
            },
        };
        let node = match ready {
            Ok(node) => node,
            Err(at) => return Progress::Waits(at.min(gives_up_at)),
        };
        let request = self.request();
        let Some(version) = client.version(node, request.api()) else {
            return Progress::Done(refuse(
                KafkaError::UnsupportedVersion,
                "It takes brokers from 3.0 on (KIP-664).",
            ));
        };
        self.call = Some(client.send(node, version, request, true, env));
        Progress::Waits(gives_up_at)
    }

    fn request(&self) -> Request {
        match (self.id.clone(), self.left.is_empty()) {
            (None, true) => MetadataRequest { topics: Some(Vec::new()) }.into(),
            (None, false) => ListTransactionsRequest.into(),
            (Some(key), true) => {
                FindCoordinatorRequest { key, key_type: CoordinatorType::Transaction }.into()
            }
            (Some(transactional_id), false) => DescribeTransactionsRequest { transactional_id }.into(),
        }
    }

    /// An answer; perhaps to what was given up before.
    pub fn on_response(&mut self, call: CallId, response: Response) -> Option<Result<(), OperatorError>> {
        self.call.take_if(|asked| *asked == call)?;
        match self.take_answer(response) {
            Ok(()) => self.printed.is_some().then_some(Ok(())),
            Err(error) if error.is_retriable() => {
                self.has_failed = true;
                None
            }
            Err(error) => Some(refuse(error, "The coordinator cannot describe this transactional id.")),
        }
    }

    fn take_answer(&mut self, response: Response) -> Result<(), KafkaError> {
        match response {
            Response::Metadata(answer) if answer.brokers.is_empty() => self.has_failed = true,
            Response::Metadata(answer) => self.left = answer.brokers.iter().map(|(_, node)| *node).collect(),
            Response::FindCoordinator(answer) => self.left = vec![answer.coordinator?.1],
            Response::DescribeTransactions(answer) => {
                self.printed = Some(Delivery::TransactionDescribed(answer.transaction?));
            }
            Response::ListTransactions(answer) => {
                self.listed.extend(answer.transactions?);
                self.left.pop();
                if self.left.is_empty() {
                    self.listed.sort_by(|one, other| one.transactional_id.cmp(&other.transactional_id));
                    self.printed = Some(Delivery::TransactionsListed(std::mem::take(&mut self.listed)));
                }
            }
            _ => return Err(KafkaError::UnknownServerError),
        }
        Ok(())
    }

    /// A request was lost with its connection.
    pub fn on_lost(&mut self, call: CallId) {
        self.has_failed |= self.call.take_if(|asked| *asked == call).is_some();
    }
}
