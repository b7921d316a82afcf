//! Simulates consume-transform-produce applications. One transaction contains both the output records and the consumed
//! offsets. For a producer without a `transactional.id`, see the module `without_transactions`.
//!
//! An instance of the application has one consumer and one producer. It follows Kafka's own example:
//!
//! 1. It calls `initTransactions`, then subscribes and polls.
//! 2. When `poll` returns records, it calls `beginTransaction` and processes them. It sends one output record for each
//!    input record, as soon as that record is processed.
//! 3. After the last output record, it calls `sendOffsetsToTransaction` with the positions and group metadata of that
//!    `poll`. It then calls `commitTransaction` and polls again.
//! 4. It retries an init, commit or abort that times out. After any other error it aborts, seeks back to the positions
//!    before the `poll`, and tries again. If the abort fails, it leaves its group and stops.
//! 5. If either client is restarted, the whole instance starts again, with a new producer and from the group's
//!    committed offsets.
//!
//! Records are processed inside the transaction, so slow processing can exceed `transaction.timeout.ms` and
//! `max.poll.interval.ms`. An application with worker threads (`threads`) keeps polling while the threads work. It
//! aborts if a partition that they are processing is revoked.
//!
//! A `send()` that blocks holds the whole instance (`blocked_sends`).
//!
//! The output record for the input value `m1` has the value `m1'`. If the simulator generated the input value, the
//! output value is made of the input's partition and offset: `0#17'`.

mod blocked_sends;
mod without_transactions;

use super::Runner;
use crate::base::nodes::Status;
use crate::base::record_name;
use crate::history::accounts::transactions::Input;
use crate::language::check::verbs::transactions::Guarantee;
use crate::language::grammar::step::transactions::RESULT;
use crate::language::grammar::words::Many;
use kafka::collections::{Collect, SortedMap};
use kafka::command::{ClientError, Delivery, MemberCommand, NodeCommand, StartAt, TransactionCommand};
use kafka::consumer::work::RecordRange;
use kafka::ids::{NodeId, Offset, Topic, TopicPartition};
use kafka::messages::offset_commit::OffsetCommitPartition;
use kafka::messages::txn_offset_commit::ConsumerGroupMetadata;
use std::collections::{BTreeMap, VecDeque};

/// One instance of a consume-transform-produce application.
#[derive(Clone, Debug)]
pub struct Transform {
    /// The consumer that reads the input topic of this consume-transform-produce application.
    pub consumer: NodeId,
    /// The producer that writes the output records.
    pub producer: NodeId,
    /// The topic from which this consume-transform-produce application reads its input records.
    pub from: String,
    /// The partition or topic to which this consume-transform-produce application writes its output records.
    pub to: TopicPartition,
    /// Whether the committed offsets have the leader epoch of the last polled batch.
    pub(crate) commits_leader_epoch: bool,
    stage: Stage,
    guarantee: Guarantee,
    output: without_transactions::Output,
    sending: blocked_sends::Sending,
    /// The result of the producer's transactional call, such as `commitTransaction`, that the application is waiting
    /// for. `None` until the call returns.
    call_result: Option<Result<(), ClientError>>,
    /// The records that the consumer's `poll` returned during the simulation event that is being handled.
    returned: Poll,
    /// The results of earlier `poll` calls whose offsets are not committed yet. The application processes each result
    /// in one transaction. Each result is stored with the consumer's group metadata at the time of the `poll`.
    polls: VecDeque<(ConsumerGroupMetadata, Poll)>,
}

/// The records returned by one call of `poll`.
#[derive(Clone, Default, Debug)]
struct Poll {
    /// The output records that the consume-transform-produce application still has to send for the input records of one
    /// `poll` call.
    results: Vec<ToSend>,
    /// Whether a partition from which this `poll` call returned records has since been revoked from the consumer.
    is_revoked: bool,
    /// The consumer's position in each partition before this `poll` call. The application seeks back to these positions
    /// if it aborts the transaction. A partition is removed from this map when the consumer loses it.
    began: BTreeMap<TopicPartition, Offset>,
    /// The consumer's position after this `poll` call, in each partition that the call read. The application commits
    /// these offsets in its transaction.
    ended: BTreeMap<TopicPartition, OffsetCommitPartition>,
}

/// The output record that the application produces for an input record.
#[derive(Clone, Debug)]
struct ToSend {
    of: (TopicPartition, Offset),
    key: Option<String>,
    value: String,
    /// Whether the consume-transform-produce application has finished processing the input record from which this
    /// output record is made.
    is_done: bool,
}

/// The operation that an instance of a consume-transform-produce application is waiting for.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum Stage {
    Inits,
    Polls,
    Begins,
    Works,
    SendsOffsets,
    Commits,
    Aborts,
    Ended,
}

impl Transform {
    /// Creates an instance of a consume-transform-produce application that has not started yet.
    pub fn new(
        consumer: NodeId,
        producer: NodeId,
        from: &str,
        to: TopicPartition,
        guarantee: Guarantee,
    ) -> Transform {
        Transform {
            consumer,
            producer,
            from: from.to_owned(),
            to,
            commits_leader_epoch: false,
            stage: Stage::Ended,
            guarantee,
            output: Default::default(),
            sending: Default::default(),
            call_result: None,
            returned: Poll::default(),
            polls: VecDeque::new(),
        }
    }

    /// Handles a result that the consumer or the producer delivers to this instance of a consume-transform-produce
    /// application.
    pub fn on_delivery(&mut self, node: NodeId, delivery: &Delivery) {
        let reads = node == self.consumer && !matches!(self.stage, Stage::Inits | Stage::Ended);
        if self.guarantee != Guarantee::Transactions {
            self.track_output(node, delivery);
        }
        match delivery {
            Delivery::Polled { partition, from, position, batches, .. } if reads => {
                let records = batches.iter().flat_map(|batch| batch.records().map_while(Result::ok));
                for record in records.filter(|record| (*from..*position).contains(&record.offset)) {
                    let value = match record.value.as_deref().and_then(record_name::own) {
                        Some(name) => format!("{name}{RESULT}"),
                        None => format!("{}#{}{RESULT}", partition.partition, record.offset),
                    };
                    let key = record.key.map(|key| String::from_utf8_lossy(&key).into_owned());
                    let of = (*partition, record.offset);
                    self.returned.results.push(ToSend { of, key, value, is_done: false });
                }
                self.returned.began.entry(*partition).or_insert(*from);
                let mut offset = next_to_read((*partition, *position));
                if self.commits_leader_epoch {
                    offset.leader_epoch = batches.last().map(|batch| batch.header.partition_leader_epoch);
                }
                self.returned.ended.insert(*partition, offset);
            }
            Delivery::Worked(RecordRange { partition, from, to }) if reads => {
                let polls = self.polls.iter_mut().map(|(_, poll)| poll).chain([&mut self.returned]);
                for result in polls.flat_map(|poll| &mut poll.results) {
                    result.is_done |= result.of.0 == *partition && (*from..*to).contains(&result.of.1);
                }
            }
            // After a rebalance, the affected partitions are read again from the group's committed offsets. The
            // application must not seek back to its old positions if it aborts its transaction. So discard the
            // positions that it saved for these partitions before each `poll`.
            Delivery::Rebalanced(event) if reads => {
                for (_, poll) in &mut self.polls {
                    poll.is_revoked |= event.partitions().iter().any(|of| poll.began.contains_key(of));
                    poll.began.retain(|of, _| !event.partitions().contains(of));
                }
            }
            Delivery::Transaction { result, .. } if node == self.producer => self.call_result = Some(*result),
            _ => {}
        }
    }
}

impl Runner<'_> {
    /// Returns whether a consumer belongs to a `transform` that uses transactions.
    pub(crate) fn has_transactional_transform(&self, consumer: NodeId) -> bool {
        self.applications
            .transforms
            .iter()
            .any(|it| it.consumer == consumer && it.guarantee == Guarantee::Transactions)
    }

    /// Returns whether a consumer belongs to a `transform` that has a transaction to finish.
    pub(crate) fn is_in_transaction(&self, consumer: NodeId) -> bool {
        self.applications.transforms.iter().any(|it| it.consumer == consumer && !it.polls.is_empty())
    }

    /// Adds an instance in place of those that use one of its clients.
    pub(crate) fn add_transform(&mut self, new: Transform) {
        let is_replaced = |old: &mut Transform| old.consumer == new.consumer || old.producer == new.producer;
        for old in Vec::from_iter(self.applications.transforms.extract_if(.., is_replaced)) {
            let mut behaviour = self.applications.behaviour(old.consumer);
            if std::mem::take(&mut behaviour.waits_for_sends) {
                self.set_application(old.consumer, behaviour);
            }
            if self
                .world
                .nodes
                .member(old.consumer)
                .is_some_and(|it| it.application.in_send_since().is_some())
            {
                self.command_member(old.consumer, MemberCommand::InSend(false));
            }
        }
        self.applications.transforms.push(new);
    }

    /// Starts or restarts each consume-transform-produce application that uses the given client (`of`) as its consumer
    /// or producer.
    pub(crate) fn begin_transforms(&mut self, of: NodeId) {
        for index in 0..self.applications.transforms.len() {
            let Transform { consumer, producer, .. } = self.applications.transforms[index];
            if ![consumer, producer].contains(&of) {
                continue;
            }
            self.end_transform(index);
            if self.is_down(consumer) || self.is_down(producer) {
                continue;
            }
            if self.applications.transforms[index].guarantee != Guarantee::Transactions {
                self.begin_without_transactions(index);
                continue;
            }
            // A producer can call `initTransactions` only once. Restart the producer if it has already made a
            // transactional call.
            if of != producer && self.sends.calls.last(producer, None).is_some() {
                self.world.kill(producer);
                self.world.restart(producer);
            }
            self.call(index, Stage::Inits, TransactionCommand::Init);
        }
    }

    fn is_down(&self, node: NodeId) -> bool {
        self.world.nodes.slot(node).status == Status::Down
    }

    /// Stops an instance of a consume-transform-produce application: it discards its pending work and unsubscribes.
    fn end_transform(&mut self, index: usize) {
        let own = &mut self.applications.transforms[index];
        (own.stage, own.call_result, own.polls) = (Stage::Ended, None, VecDeque::new());
        own.sending.unreturned = None;
        let consumer = own.consumer;
        if self.applications.subscribed.remove(&consumer).is_some() && !self.is_down(consumer) {
            self.command_member(consumer, MemberCommand::Unsubscribe);
        }
    }

    fn call(&mut self, index: usize, stage: Stage, command: TransactionCommand) {
        let own = &mut self.applications.transforms[index];
        own.stage = stage;
        let producer = own.producer;
        self.sends.calls.made(producer, command.call());
        self.world.submit(producer, NodeCommand::Transaction(command));
    }

    /// Advances each consume-transform-produce application whose pending call or processing has completed. Called after
    /// every event.
    pub(super) fn advance_transforms(&mut self) {
        for index in 0..self.applications.transforms.len() {
            match self.applications.transforms[index].guarantee {
                Guarantee::Transactions => self.advance_with_transactions(index),
                Guarantee::Flushes | Guarantee::Nothing => self.advance_without_transactions(index),
            }
            self.follow_sends(index);
        }
    }

    /// Ends an instance whose consumer or producer is down.
    fn end_if_down(&mut self, index: usize) {
        let Transform { consumer, producer, stage, .. } = self.applications.transforms[index];
        if stage != Stage::Ended && (self.is_down(consumer) || self.is_down(producer)) {
            self.end_transform(index);
        }
    }

    /// Makes the next call of a transactional instance whose previous call has returned.
    fn advance_with_transactions(&mut self, index: usize) {
        self.take_poll(index);
        self.end_if_down(index);
        let consumer = self.applications.transforms[index].consumer;
        let own = &mut self.applications.transforms[index];
        match (own.stage, own.call_result.take()) {
            (Stage::Works, _) => self.send_results(index),
            (Stage::Polls | Stage::Ended, _) | (_, None) => {}
            (Stage::Inits, Some(Ok(()))) => {
                own.stage = Stage::Polls;
                let topics = Many(vec![own.from.clone()]);
                self.subscribe(consumer, to_topics(&topics));
            }
            (Stage::Begins, Some(Ok(()))) => self.begin_work(index),
            (Stage::SendsOffsets, Some(Ok(()))) | (Stage::Commits, Some(Err(ClientError::TimedOut))) => {
                self.call(index, Stage::Commits, TransactionCommand::Commit);
            }
            (Stage::Commits, Some(Ok(()))) => {
                own.polls.pop_front();
                self.start_next_poll(index);
            }
            (Stage::Aborts, Some(Ok(()))) => {
                // The transaction was aborted, so its input records must be read again. Seek each partition back to
                // the position that it had before the first `poll` whose offsets are not committed.
                let began: SortedMap<_, _> =
                    own.polls.drain(..).rev().flat_map(|(_, poll)| poll.began).collect_map();
                for (partition, offset) in began {
                    self.world.submit(consumer, NodeCommand::Seek(partition, StartAt::Offset(offset)));
                }
                self.start_next_poll(index);
            }
            (Stage::Inits, Some(Err(ClientError::TimedOut))) => {
                self.call(index, Stage::Inits, TransactionCommand::Init);
            }
            (Stage::Inits | Stage::Aborts, Some(Err(error))) if error != ClientError::TimedOut => {
                self.end_transform(index);
            }
            (_, Some(Err(_))) => self.call(index, Stage::Aborts, TransactionCommand::Abort),
        }
    }

    /// If `poll` has returned records to a consume-transform-produce application, makes the application stop polling
    /// and start to process those records.
    fn take_poll(&mut self, index: usize) {
        let own = &mut self.applications.transforms[index];
        let (consumer, to, stage, poll) =
            (own.consumer, own.to, own.stage, std::mem::take(&mut own.returned));
        if poll.results.is_empty() {
            return;
        }
        let Some((member, _)) = self.to_commit(consumer) else { return };
        for ToSend { of: (partition, offset), value, .. } in &poll.results {
            let input = Input { group: member.group.clone(), partition: *partition, offset: *offset };
            self.world.checks.ledger.transactions.on_input(input, to.topic, value);
        }
        self.applications.transforms[index].polls.push_back((member, poll));
        if stage == Stage::Polls {
            self.command_member(consumer, MemberCommand::Poll(false));
            self.start_next_poll(index);
        }
    }

    /// Returns whether the application that uses this consumer processes records in worker threads, and not in the
    /// thread that calls `poll`.
    fn has_threads(&self, consumer: NodeId) -> bool {
        self.applications.does(consumer).threads > 0
    }

    /// Makes a consumer's application poll again, unless a `stop_polling` step has stopped it.
    fn resume_polling(&mut self, consumer: NodeId) {
        if !self.applications.away.contains(&consumer) {
            self.command_member(consumer, MemberCommand::Poll(true));
        }
    }

    /// Makes a consume-transform-produce application start to process the records that it has polled. Called after
    /// `beginTransaction` has returned.
    fn begin_work(&mut self, index: usize) {
        self.applications.transforms[index].stage = Stage::Works;
        self.send_results(index);
        let Transform { consumer, stage, .. } = self.applications.transforms[index];
        if stage == Stage::Works && self.has_threads(consumer) {
            self.resume_polling(consumer);
        }
    }

    /// Sends the output record for each input record whose processing has finished. After the last output record, sends
    /// the consumed offsets to the transaction.
    fn send_results(&mut self, index: usize) {
        let consumer = self.applications.transforms[index].consumer;
        let has_threads = self.has_threads(consumer);
        let polls = &mut self.applications.transforms[index].polls;
        if has_threads && polls.iter().any(|(_, poll)| poll.is_revoked) {
            self.command_member(consumer, MemberCommand::Poll(false));
            return self.call(index, Stage::Aborts, TransactionCommand::Abort);
        }
        for ToSend { key, value, .. } in
            Vec::from_iter(polls[0].1.results.extract_if(.., |result| result.is_done))
        {
            self.send_output(index, key.as_deref(), value);
        }
        let (member, poll) = &self.applications.transforms[index].polls[0];
        if !poll.results.is_empty() {
            return;
        }
        let offsets = poll.ended.values().cloned().collect();
        let send_offsets = TransactionCommand::SendOffsets(member.clone(), offsets);
        if has_threads {
            self.command_member(consumer, MemberCommand::Poll(false));
        }
        self.call(index, Stage::SendsOffsets, send_offsets);
    }

    /// Begins a transaction for the oldest `poll` result that the application has not processed yet. If all results are
    /// processed, makes the application poll again.
    fn start_next_poll(&mut self, index: usize) {
        let own = &mut self.applications.transforms[index];
        if own.polls.is_empty() {
            own.stage = Stage::Polls;
            let consumer = own.consumer;
            self.resume_polling(consumer);
        } else {
            self.call(index, Stage::Begins, TransactionCommand::Begin);
        }
    }
}

/// Builds one partition's entry in an offset commit request. `offset` is the next offset that the consumer will read.
/// The entry has no leader epoch and no metadata.
pub(crate) fn next_to_read((partition, offset): (TopicPartition, Offset)) -> OffsetCommitPartition {
    OffsetCommitPartition { partition, offset, leader_epoch: None, metadata: "".into() }
}

/// Builds the simulator command that tells a consumer to subscribe to `topics`.
pub(crate) fn to_topics(topics: &Many<String>) -> MemberCommand {
    MemberCommand::Subscribe(topics.0.iter().map(|topic| Topic::new(topic)).collect())
}
