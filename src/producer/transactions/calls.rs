//! What the application of a transactional producer calls (`KafkaProducer`), and what it is told.
//!
//! An application has one thread: while a call has not returned, what it does next waits. A call that has waited for `max.block.ms`
//! ends, and what it has begun goes on: rules `blocking-calls` and `repeated-call`.
//!
//! Left out: up to 3.1.0 a call that does not fit the state throws a plain KafkaException, here an IllegalStateException as later.

use super::requests::{Ask, Job};
use super::{Producer, State, Transactions};
use crate::command::{ClientError, Delivery, ProducerRecord, SendId, TransactionCall, TransactionCommand};
use crate::error::KafkaError;
use crate::ids::TopicPartition;
use crate::messages::ApiKey;
use crate::node::{Effect, Env};
use crate::producer::closing::Ending;
use crate::time::Time;
use std::collections::VecDeque;

/// What an operation comes to.
pub(super) type Outcome = Result<(), ClientError>;

/// Something that a call has begun and that takes a while. Unique for each producer.
pub(super) type Operation = u32;

/// What an application does next.
#[derive(Clone, Debug)]
enum Next {
    Send(SendId, TopicPartition, Vec<ProducerRecord>),
    Call(TransactionCommand),
    Close,
}

/// Where the application is.
#[derive(Clone, Default, Debug)]
pub(super) struct Calls {
    next: VecDeque<Next>,
    /// The call that has not returned.
    inside: Option<Inside>,
    /// The last of the operations that lead to another state, until a call has returned what came of it.
    open: Option<Open>,
    operations: Operation,
}

#[derive(Copy, Clone, Debug)]
struct Inside {
    call: TransactionCall,
    operation: Operation,
    gives_up_at: Time,
}

#[derive(Copy, Clone, Debug)]
struct Open {
    call: TransactionCall,
    operation: Operation,
    outcome: Option<Outcome>,
}

/// How a call goes on.
enum Begun {
    /// It returns at once.
    Done,
    /// It waits for this.
    Waits(Operation),
}

impl Calls {
    /// Until when the application waits.
    pub(super) fn gives_up_at(&self) -> Time {
        self.inside.map_or(Time::NEVER, |inside| inside.gives_up_at)
    }

    fn begin(&mut self) -> Operation {
        self.operations += 1;
        self.operations
    }
}

impl Transactions {
    /// An operation has come to its end: tells the application, if it waits for it. What comes first counts.
    pub(super) fn finish(&mut self, operation: Operation, outcome: Outcome, env: &mut Env<'_>) {
        let calls = &mut self.calls;
        let known = calls.open.filter(|open| open.operation == operation);
        if let Some(inside) = calls.inside.filter(|inside| inside.operation == operation) {
            calls.inside = None;
            if known.is_some() {
                calls.open = None;
            }
            tell(inside.call, outcome, env);
        } else if let Some(open) = known {
            let outcome = open.outcome.or(Some(outcome));
            calls.open = Some(Open { outcome, ..open });
        }
    }

    /// Nothing can be done any more: nor what was to lead to another state.
    pub(super) fn fail_open(&mut self, error: ClientError, env: &mut Env<'_>) {
        if let Some(open) = self.calls.open {
            self.finish(open.operation, Err(error), env);
        }
    }

    /// Whether this call was made before and had given up: then it goes on where that one was.
    fn repeats(&mut self, call: TransactionCall) -> Result<Option<Open>, ClientError> {
        let Some(open) = self.calls.open else { return Ok(None) };
        if self.rules.repeated_call.keeps_the_answer() {
            return if open.call == call { Ok(Some(open)) } else { Err(ClientError::IllegalState) };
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

    /// Throws what has gone wrong before.
    fn check_error(&self) -> Outcome {
        match self.error {
            Some(error) if self.has_error() => Err(self.rules.earlier_error.thrown(error, false)),
            _ => Ok(()),
        }
    }

    fn expect(&self, states: &[State]) -> Outcome {
        if states.contains(&self.state) { Ok(()) } else { Err(ClientError::IllegalState) }
    }

    fn start(&mut self, command: TransactionCommand) -> Result<Begun, ClientError> {
        let call = command.call();
        if !(call == TransactionCall::Abort && self.state == State::AbortableError) {
            self.check_error()?;
        }
        let operation = match command {
            TransactionCommand::Begin => {
                self.expect(&[State::Ready])?;
                self.state = State::InTransaction;
                return Ok(Begun::Done);
            }
            TransactionCommand::SendOffsets(group, offsets) => {
                self.expect(&[State::InTransaction])?;
                let operation = self.calls.begin();
                let ask = match self.level.is_second() {
                    true => Ask::CommitOffsets(group, offsets),
                    false => Ask::AddOffsets(group, offsets),
                };
                self.is_started |= self.level.is_second();
                self.requests.add(Job::new(ask, Some(operation)));
                return Ok(Begun::Waits(operation));
            }
            TransactionCommand::Init => {
                self.expect(&[State::Uninitialized])?;
                self.state = State::Initializing;
                let operation = self.calls.begin();
                self.requests.add(Job::new(Ask::Init { raises: false }, Some(operation)));
                operation
            }
            TransactionCommand::Commit => {
                self.expect(&[State::InTransaction])?;
                self.state = State::Committing;
                self.end(true)
            }
            TransactionCommand::Abort => {
                self.expect(&[State::InTransaction, State::AbortableError])?;
                self.state = State::Aborting;
                self.error = None;
                self.partitions.new.clear();
                self.end(false)
            }
        };
        self.calls.open = Some(Open { call, operation, outcome: None });
        Ok(Begun::Waits(operation))
    }

    /// Asks for the end of a transaction, and for a new epoch if it needs one. The call waits for the last of them.
    fn end(&mut self, committed: bool) -> Operation {
        self.add_new_partitions();
        let is_second = self.level.is_second();
        self.take_level(false);
        let operation = self.calls.begin();
        let of_end = Some(operation).filter(|_| !self.needs_epoch);
        self.requests.add(Job::new(Ask::End { committed, is_second }, of_end));
        if self.needs_epoch {
            self.requests.add(Job::new(Ask::Init { raises: true }, Some(operation)));
        }
        operation
    }
}

fn tell(call: TransactionCall, result: Outcome, env: &mut Env<'_>) {
    env.push(Effect::Deliver(Delivery::Transaction { call, result }));
}

impl Producer {
    /// The application sends, as soon as its last call has returned.
    pub(in crate::producer) fn on_send_in_turn(
        &mut self,
        send: SendId,
        partition: TopicPartition,
        records: Vec<ProducerRecord>,
        env: &mut Env<'_>,
    ) {
        match &mut self.transactions {
            Some(transactions) => transactions.calls.next.push_back(Next::Send(send, partition, records)),
            None => self.on_send(send, partition, records, env),
        }
    }

    /// The application makes a call about transactions, as soon as its last one has returned.
    pub(in crate::producer) fn on_transaction(&mut self, command: TransactionCommand, env: &mut Env<'_>) {
        match &mut self.transactions {
            Some(transactions) => transactions.calls.next.push_back(Next::Call(command)),
            None => {
                let error = match self.knows_transactions {
                    true => ClientError::IllegalState,
                    false => ClientError::Kafka(KafkaError::UnsupportedVersion),
                };
                tell(command.call(), Err(error), env);
            }
        }
    }

    /// The application closes its producer, as soon as its last call has returned.
    pub(in crate::producer) fn on_close_in_turn(&mut self) {
        match &mut self.transactions {
            Some(transactions) => transactions.calls.next.push_back(Next::Close),
            None => self.close(),
        }
    }

    /// It is closed, and has no batches any more: sees to its transaction.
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
            true => Ending::Begun,
            false => Ending::UnderWay,
        }
    }

    /// Whether the application has something to do and is in no call.
    pub(super) fn application_may_go_on(&self) -> bool {
        let Some(transactions) = self.transactions.as_ref().filter(|_| !self.hangs) else { return false };
        let calls = &transactions.calls;
        calls.inside.is_none()
            && match calls.next.front() {
                Some(Next::Send(..)) => true,
                Some(Next::Call(_) | Next::Close) => self.blocked.is_empty(),
                None => false,
            }
    }

    /// Lets the application go on until it has to wait.
    pub(super) fn run_application(&mut self, env: &mut Env<'_>) {
        while self.application_may_go_on() {
            match self.transactions_mut().calls.next.pop_front() {
                Some(Next::Send(send, partition, records)) => {
                    self.on_send(send, partition, records, env);
                    self.admit(env);
                }
                Some(Next::Call(command)) if self.is_closing => {
                    tell(command.call(), Err(ClientError::IllegalState), env);
                }
                Some(Next::Call(command)) => self.call(command, env),
                Some(Next::Close) => self.close(),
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
            return tell(call, Ok(()), env);
        }
        let begun = match transactions.repeats(call) {
            Err(error) => Err(error),
            Ok(Some(Open { outcome: Some(outcome), .. })) => {
                transactions.calls.open = None;
                outcome.map(|()| Begun::Done)
            }
            Ok(Some(open)) => Ok(Begun::Waits(open.operation)),
            Ok(None) => transactions.start(command),
        };
        match begun {
            Ok(Begun::Done) => tell(call, Ok(()), env),
            Err(error) => tell(call, Err(error), env),
            Ok(Begun::Waits(operation)) => {
                let ends = transactions.rules.blocking_calls.gives_up(call);
                let gives_up_at = if ends { env.now + max_block } else { Time::NEVER };
                transactions.calls.inside = Some(Inside { call, operation, gives_up_at });
            }
        }
    }

    /// `max.block.ms` may be over.
    pub(super) fn give_up_call(&mut self, env: &mut Env<'_>) {
        let transactions = self.transactions_mut();
        let over = transactions.calls.inside.filter(|inside| inside.gives_up_at <= env.now);
        if let Some(inside) = over {
            transactions.calls.inside = None;
            tell(inside.call, Err(ClientError::TimedOut), env);
        }
    }
}

/// Whether producers of a release know transactions.
pub(in crate::producer) fn known_in(era: &crate::era::Era) -> bool {
    ApiKey::EndTxn.newest_version(era.release).is_some()
}
