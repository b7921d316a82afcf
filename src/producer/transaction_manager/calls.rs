//! The transactional `KafkaProducer` calls that an application makes, and their results.
//!
//! The application has one thread, so its next action waits until the current call returns. A call times out after
//! `max.block.ms`, but the operation that it started continues. The Kafka release determines which calls time out, and
//! what a repeated call does (see `rules::blocking_calls` and `rules::repeated_call`).
//!
//! Left out: up to 3.1.0 a call in the wrong state throws a plain KafkaException, but here it throws
//! IllegalStateException as in later releases.

use super::requests::{RequestBody, TxnRequest};
use super::{Producer, State, Transactions};
use crate::command::{ClientError, Delivery, ProducerRecord, SendId, TransactionCall, TransactionCommand};
use crate::error::ErrorCode;
use crate::ids::TopicPartition;
use crate::messages::ApiKey;
use crate::node::{Effect, Env};
use crate::producer::closing::Ending;
use crate::safety::ClientCheck;
use crate::time::{Time, Timestamp};
use std::collections::VecDeque;

/// The result of a transactional operation.
pub(super) type Outcome = Result<(), ClientError>;

/// Identifies an asynchronous operation of a transactional producer, such as the commit that `commitTransaction()`
/// starts. The id is unique within the producer.
pub(super) type Operation = u32;

/// A call to the producer that is queued until the application's previous call has returned.
#[derive(Clone, Debug)]
enum Action {
    Send(SendId, TopicPartition, Vec<ProducerRecord>, Option<Timestamp>),
    Call(TransactionCommand),
    Close,
}

/// The state of the application thread of a transactional producer: its current call and its queued calls.
#[derive(Clone, Default, Debug)]
pub(super) struct Calls {
    next: VecDeque<Action>,
    /// The transactional call in which the application is blocked, if any.
    blocked_call: Option<BlockedCall>,
    /// The last init, commit or abort operation, kept until its result has been returned to the application
    /// (`pendingTransition`).
    open: Option<PendingTransition>,
    operations: Operation,
}

#[derive(Copy, Clone, Debug)]
struct BlockedCall {
    call: TransactionCall,
    operation: Operation,
    gives_up_at: Time,
}

#[derive(Copy, Clone, Debug)]
struct PendingTransition {
    call: TransactionCall,
    operation: Operation,
    outcome: Option<Outcome>,
}

/// Whether a call of the transactional producer API returns at once or blocks.
enum CallProgress {
    /// The transactional call returns at once.
    Done,
    /// The application's call, such as `commitTransaction()`, blocks until the operation with this id completes.
    Waits(Operation),
}

impl Calls {
    /// Returns the time at which the application's current call times out.
    pub(super) fn gives_up_at(&self) -> Time {
        self.blocked_call.map_or(Time::NEVER, |blocked_call| blocked_call.gives_up_at)
    }

    fn begin(&mut self) -> Operation {
        self.operations += 1;
        self.operations
    }
}

impl Transactions {
    /// Completes an asynchronous operation, such as a transaction commit. If the application is blocked waiting for the
    /// operation, its call returns `outcome`. If an operation is completed twice, the second result is ignored.
    pub(super) fn finish(&mut self, operation: Operation, outcome: Outcome, env: &mut Env<'_>) {
        let calls = &mut self.calls;
        let known = calls.open.filter(|open| open.operation == operation);
        if let Some(blocked_call) =
            calls.blocked_call.filter(|blocked_call| blocked_call.operation == operation)
        {
            calls.blocked_call = None;
            if known.is_some() {
                calls.open = None;
            }
            deliver_result(blocked_call.call, outcome, env);
        } else if let Some(open) = known {
            let outcome = open.outcome.or(Some(outcome));
            calls.open = Some(PendingTransition { outcome, ..open });
        }
    }

    /// Fails the pending init, commit or abort operation after a fatal error.
    pub(super) fn fail_pending_transition(&mut self, error: ClientError, env: &mut Env<'_>) {
        if let Some(open) = self.calls.open {
            self.finish(open.operation, Err(error), env);
        }
    }

    /// Checks whether the application is repeating a call that timed out, such as `commitTransaction()`. If so, returns
    /// the pending operation that the first call started.
    fn repeats(&mut self, call: TransactionCall) -> Result<Option<PendingTransition>, ClientError> {
        let Some(open) = self.calls.open else { return Ok(None) };
        if self.rules.repeated_call.keeps_the_answer() {
            if open.call == call {
                return Ok(Some(open));
            }
            let is_refused = ClientCheck::OtherCallAfterTimeout.decides(true);
            return if is_refused { Err(ClientError::IllegalState) } else { Ok(None) };
        }
        let leads_to = match call {
            TransactionCall::Init => State::Initializing,
            TransactionCall::Commit => State::Committing,
            TransactionCall::Abort => State::Aborting,
            TransactionCall::Begin | TransactionCall::SendOffsets => return Ok(None),
        };
        if self.state != leads_to {
            self.calls.open = None;
        }
        Ok(self.calls.open)
    }

    /// If the producer has had an abortable or fatal error, returns the exception that a transactional call throws
    /// because of that error.
    fn check_error(&self) -> Outcome {
        match self.error {
            Some(error) if ClientCheck::CallAfterError.decides(self.has_error()) => {
                Err(self.rules.earlier_error.thrown(error, false))
            }
            _ => Ok(()),
        }
    }

    fn require_state(&self, states: &[State]) -> Outcome {
        if states.contains(&self.state) { Ok(()) } else { Err(ClientError::IllegalState) }
    }

    fn start(&mut self, command: TransactionCommand) -> Result<CallProgress, ClientError> {
        let call = command.call();
        if !(call == TransactionCall::Abort && self.state == State::AbortableError) {
            self.check_error()?;
        }
        let operation = match command {
            TransactionCommand::Begin => {
                self.require_state(&[State::Ready])?;
                self.transition_to(State::InTransaction);
                return Ok(CallProgress::Done);
            }
            TransactionCommand::SendOffsets(group, offsets) => {
                self.require_state(&[State::InTransaction])?;
                let operation = self.calls.begin();
                let body = match self.level.is_v2() {
                    true => RequestBody::CommitOffsets(group, offsets),
                    false => RequestBody::AddOffsets(group, offsets),
                };
                self.is_started |= self.level.is_v2();
                self.requests.add(TxnRequest::new(body, Some(operation)));
                return Ok(CallProgress::Waits(operation));
            }
            TransactionCommand::Init => {
                self.require_state(&[State::Uninitialized])?;
                self.transition_to(State::Initializing);
                let operation = self.calls.begin();
                self.requests.add(TxnRequest::new(RequestBody::Init { bumps_epoch: false }, Some(operation)));
                operation
            }
            TransactionCommand::Commit => {
                self.require_state(&[State::InTransaction])?;
                self.transition_to(State::Committing);
                self.end(true)
            }
            TransactionCommand::Abort => {
                self.require_state(&[State::InTransaction, State::AbortableError])?;
                self.transition_to(State::Aborting);
                self.error = None;
                self.partitions.new.clear();
                self.end(false)
            }
        };
        self.calls.open = Some(PendingTransition { call, operation, outcome: None });
        Ok(CallProgress::Waits(operation))
    }

    /// Queues EndTxn, followed by a producer epoch bump if one is needed. Returns the id of the commit or abort
    /// operation, which completes when the last of these requests does.
    fn end(&mut self, committed: bool) -> Operation {
        self.add_new_partitions();
        let is_v2 = self.level.is_v2();
        self.adopt_transaction_version(false);
        let operation = self.calls.begin();
        let of_end = (!self.needs_epoch).then_some(operation);
        self.requests.add(TxnRequest::new(RequestBody::End { committed, is_v2 }, of_end));
        if self.needs_epoch {
            self.requests.add(TxnRequest::new(RequestBody::Init { bumps_epoch: true }, Some(operation)));
        }
        operation
    }
}

fn deliver_result(call: TransactionCall, result: Outcome, env: &mut Env<'_>) {
    env.push(Effect::Deliver(Delivery::Transaction { call, result }));
}

impl Producer {
    /// Handles `send()`. A transactional producer queues it until the application's previous call has returned.
    pub(in crate::producer) fn enqueue_send(
        &mut self,
        send: SendId,
        partition: TopicPartition,
        records: Vec<ProducerRecord>,
        timestamp: Option<Timestamp>,
        env: &mut Env<'_>,
    ) {
        match &mut self.transactions {
            Some(transactions) => {
                transactions.calls.next.push_back(Action::Send(send, partition, records, timestamp))
            }
            None => self.on_send(send, partition, records, timestamp, env),
        }
    }

    /// Queues a call such as `commitTransaction()` until the application's previous call has returned. If the producer
    /// is not transactional, the new call fails instead.
    pub(in crate::producer) fn on_transaction(&mut self, command: TransactionCommand, env: &mut Env<'_>) {
        match &mut self.transactions {
            Some(transactions) => transactions.calls.next.push_back(Action::Call(command)),
            None => {
                let error = match self.knows_transactions {
                    true => ClientError::IllegalState,
                    false => ClientError::Kafka(ErrorCode::UNSUPPORTED_VERSION),
                };
                deliver_result(command.call(), Err(error), env);
            }
        }
    }

    /// Handles `close()`. A transactional producer queues it until the application's previous call has returned.
    pub(in crate::producer) fn enqueue_close(&mut self) {
        match &mut self.transactions {
            Some(transactions) => transactions.calls.next.push_back(Action::Close),
            None => self.close(),
        }
    }

    /// Called when a closing producer has no batches left. Aborts the producer's open transaction, or waits for the
    /// transaction to end.
    pub(in crate::producer) fn end_before_closing(&mut self, env: &mut Env<'_>) -> Ending {
        let Some(transactions) = self.transactions.as_mut().filter(|_| self.has_sender) else {
            return Ending::Over;
        };
        let is_open = matches!(transactions.state, State::InTransaction | State::AbortableError);
        let is_left = is_open || transactions.is_completing();
        if !is_left || !env.decide(transactions.rules.closing_producer, |rule| rule.ends_transaction()) {
            return Ending::Over;
        }
        match is_open && transactions.start(TransactionCommand::Abort).is_ok() {
            true => Ending::AbortStarted,
            false => Ending::UnderWay,
        }
    }

    /// Whether the application has a queued producer call and is not blocked in an earlier one.
    pub(super) fn application_can_run(&self) -> bool {
        let Some(transactions) = self.transactions.as_ref().filter(|_| !self.hangs) else { return false };
        let calls = &transactions.calls;
        calls.blocked_call.is_none()
            && match calls.next.front() {
                Some(Action::Send(..)) => true,
                Some(Action::Call(_) | Action::Close) => self.blocked.is_empty(),
                None => false,
            }
    }

    /// Runs the application's queued producer calls until one of them blocks.
    pub(super) fn run_application(&mut self, env: &mut Env<'_>) {
        while self.application_can_run() {
            match self.transactions_mut().calls.next.pop_front() {
                Some(Action::Send(send, partition, records, timestamp)) => {
                    self.on_send(send, partition, records, timestamp, env);
                    self.admit(env);
                }
                Some(Action::Call(command)) if self.is_closing => {
                    deliver_result(command.call(), Err(ClientError::IllegalState), env);
                }
                Some(Action::Call(command)) => self.call(command, env),
                Some(Action::Close) => self.close(),
                None => {}
            }
        }
    }

    fn call(&mut self, command: TransactionCommand, env: &mut Env<'_>) {
        let call = command.call();
        let max_block = self.config.max_block;
        let transactions = self.transactions_mut();
        if matches!(&command, TransactionCommand::SendOffsets(_, offsets) if offsets.is_empty())
            && env.decide(transactions.rules.empty_offsets, |rule| rule.returns_at_once())
        {
            return deliver_result(call, Ok(()), env);
        }
        let begun = match transactions.repeats(call) {
            Err(error) => Err(error),
            Ok(Some(PendingTransition { outcome: Some(outcome), .. })) => {
                transactions.calls.open = None;
                outcome.map(|()| CallProgress::Done)
            }
            Ok(Some(open)) => Ok(CallProgress::Waits(open.operation)),
            Ok(None) => transactions.start(command),
        };
        match begun {
            Ok(CallProgress::Done) => deliver_result(call, Ok(()), env),
            Err(error) => deliver_result(call, Err(error), env),
            Ok(CallProgress::Waits(operation)) => {
                let ends = transactions.rules.blocking_calls.gives_up(call);
                let gives_up_at = if ends { env.now + max_block } else { Time::NEVER };
                transactions.calls.blocked_call = Some(BlockedCall { call, operation, gives_up_at });
            }
        }
    }

    /// Times out the application's current call if it has reached `max.block.ms`.
    pub(super) fn time_out_call(&mut self, env: &mut Env<'_>) {
        let transactions = self.transactions_mut();
        let over = transactions.calls.blocked_call.filter(|blocked_call| blocked_call.gives_up_at <= env.now);
        if let Some(blocked_call) = over {
            transactions.calls.blocked_call = None;
            deliver_result(blocked_call.call, Err(ClientError::TimedOut), env);
        }
    }
}

/// Whether the producer of a release supports transactions.
pub(in crate::producer) fn has_transactions(era: &crate::era::Era) -> bool {
    ApiKey::EndTxn.newest_version(era.release).is_some()
}
