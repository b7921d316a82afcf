//! What coordinators answer a transactional producer (the handlers of `TransactionManager`).

use super::errors::{as_thrown, telling};
use super::requests::{Ask, Job, Rest};
use super::{Producer, State};
use crate::command::ClientError;
use crate::error::KafkaError;
use crate::ids::TopicPartition;
use crate::messages::Response;
use crate::messages::find_coordinator::CoordinatorType;
use crate::node::Env;
use crate::note::{ClientNote, Decided, Note};
use crate::rules::transactional_errors::{TransactionalErrors, Verdict};

/// The error that decides about all: what one partition is refused for, the others are not tried.
fn first_error(partitions: &[(TopicPartition, Option<KafkaError>)]) -> Option<KafkaError> {
    let errors = || partitions.iter().filter_map(|(_, error)| *error);
    errors().find(|error| *error != KafkaError::OperationNotAttempted).or_else(|| errors().next())
}

impl Producer {
    fn take_job(&mut self) -> Job {
        self.transactions_mut().requests.in_flight.take().expect("an answer belongs to a request").1
    }

    /// The answer to what [`super::Transactions::asks_by`] has asked.
    pub(in crate::producer) fn on_coordinator(&mut self, response: Response, env: &mut Env<'_>) {
        let job = self.take_job();
        match (&job.ask, response) {
            (Ask::Find(kind, key), Response::FindCoordinator(answer)) => match answer.coordinator {
                Ok((broker, node)) => {
                    let requests = &mut self.transactions_mut().requests;
                    match kind {
                        CoordinatorType::Group => requests.of_group = Some((key.clone(), node)),
                        CoordinatorType::Transaction => {
                            requests.coordinator = Some(node);
                            let transactional_id = key.clone();
                            env.note(|| {
                                Note::Client(ClientNote::TransactionCoordinatorFound {
                                    transactional_id,
                                    broker,
                                })
                            });
                        }
                    }
                }
                Err(error) => self.refuse(job, error, env),
            },
            (Ask::Init { raises }, Response::InitProducerId(answer)) => match answer.producer {
                Ok(identity) => {
                    let is_first = !raises;
                    self.take_identity(identity, env);
                    let transactions = self.transactions_mut();
                    if is_first {
                        transactions.take_level(true);
                    }
                    transactions.state = State::Ready;
                    transactions.error = None;
                    self.succeed(&job, env);
                }
                Err(error) => self.refuse(job, error, env),
            },
            (Ask::AddPartitions(asked), Response::AddPartitionsToTxn(answer)) => {
                let error = first_error(&answer.partitions);
                let partitions = &mut self.transactions_mut().partitions;
                if !error.is_some_and(KafkaError::is_retriable) {
                    partitions.pending.retain(|partition| !asked.contains(partition));
                }
                match error {
                    None => {
                        partitions.added.extend(asked);
                        partitions.added.sort_unstable();
                        partitions.added.dedup();
                        self.transactions_mut().is_started = true;
                        self.succeed(&job, env);
                    }
                    Some(error) => self.refuse(job, error, env),
                }
            }
            (Ask::AddOffsets(group, offsets), Response::AddOffsetsToTxn(answer)) => match answer.error {
                None => {
                    let transactions = self.transactions_mut();
                    transactions.is_started = true;
                    let commit = Ask::CommitOffsets(group.clone(), offsets.clone());
                    transactions.requests.add(Job::new(commit, job.operation));
                }
                Some(error) => self.refuse(job, error, env),
            },
            (Ask::CommitOffsets(group, offsets), Response::TxnOffsetCommit(answer)) => {
                let failed = |partition| answer.partitions.contains(&(partition, None));
                let left: Vec<_> =
                    offsets.iter().filter(|offset| !failed(offset.partition)).cloned().collect();
                let errors = || answer.partitions.iter().filter_map(|(_, error)| *error);
                // One that is final counts, else one that says that the coordinator is another.
                let first = errors().find(|error| !error.is_retriable());
                let moved = || errors().find(|error| has_moved(&job, *error));
                match first.or_else(moved).or_else(|| errors().next()) {
                    None => self.succeed(&job, env),
                    Some(error) => {
                        let ask = Ask::CommitOffsets(group.clone(), left);
                        self.refuse(job.for_the_rest(ask), error, env);
                    }
                }
            }
            (Ask::End { .. }, Response::EndTxn(answer)) => match answer.result {
                Ok(next) => {
                    if let Some(identity) = next {
                        self.take_identity(identity, env);
                    }
                    self.transactions_mut().complete();
                    self.succeed(&job, env);
                }
                Err(error) => self.refuse(job, error, env),
            },
            (ask, other) => unreachable!("a producer did not ask for this: {ask:?} {other:?}"),
        }
    }

    /// The connection was lost before an answer came: it asks again, whoever is the coordinator now.
    pub(in crate::producer) fn on_coordinator_lost(&mut self) {
        let job = self.take_job();
        let transactions = self.transactions_mut();
        transactions.look_up_for(&job);
        transactions.requests.again(job, Rest::Usual);
    }

    fn succeed(&mut self, job: &Job, env: &mut Env<'_>) {
        if let Some(operation) = job.operation {
            self.transactions_mut().finish(operation, Ok(()), env);
        }
    }

    fn refuse(&mut self, job: Job, error: KafkaError, env: &mut Env<'_>) {
        let is_final = match job.ask {
            Ask::Init { .. } => self.refuses_id_for_good(error),
            Ask::CommitOffsets(..) => {
                env.decide(self.transactions_mut().rules.refused_offsets, |rule| rule.ends(error))
            }
            _ => false,
        };
        let transactions = self.transactions_mut();
        let raises = transactions.raises;
        let rule = transactions.rules.transactional_errors;
        let decision = |rule: TransactionalErrors| rule.of_coordinator(error, raises);
        let verdict = if is_final { Verdict::Ends } else { decision(rule) };
        if verdict != Verdict::Again {
            return self.end_job_by(&job, verdict, as_thrown(error), telling(rule, decision), env);
        }
        if has_moved(&job, error) {
            transactions.look_up_for(&job);
        }
        let is_busy = error == KafkaError::ConcurrentTransactions;
        if is_busy {
            env.note(|| Note::Client(ClientNote::CoordinatorBusy));
        }
        // The last transaction is about to end: the first partition of the next need not wait for long.
        let is_first = matches!(job.ask, Ask::AddPartitions(_)) && transactions.partitions.added.is_empty();
        let rest = if is_busy && is_first { Rest::Short } else { Rest::Usual };
        transactions.requests.again(job, rest);
    }

    /// A request has failed for good, and the producer with it.
    pub(super) fn end_job(&mut self, job: &Job, error: ClientError, env: &mut Env<'_>) {
        self.end_job_by(job, Verdict::Ends, error, None, env);
    }

    fn end_job_by(
        &mut self,
        job: &Job,
        verdict: Verdict,
        error: ClientError,
        decided: Option<Decided>,
        env: &mut Env<'_>,
    ) {
        if let Some(operation) = job.operation {
            self.transactions_mut().finish(operation, Err(error), env);
        }
        self.fail_transaction(verdict, error, decided, env);
    }
}

/// Whether this answer to a request says that another broker is the coordinator.
fn has_moved(job: &Job, error: KafkaError) -> bool {
    match error {
        KafkaError::NotCoordinator | KafkaError::CoordinatorNotAvailable => true,
        KafkaError::RequestTimedOut => matches!(job.ask, Ask::CommitOffsets(..)),
        _ => false,
    }
}
