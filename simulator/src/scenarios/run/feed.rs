//! The input of the user's service: records with unique ids, which Trial's own producers write at a fixed rate.
//!
//! The records that must be aborted go through a second, transactional producer. It writes those that are waiting,
//! and aborts as soon as they are acknowledged.

use super::Runner;
use crate::base::nodes::{ABORTING_FEEDER, FEEDER};
use crate::observers::checkers::external::RecordId;
use crate::scenarios::step::Service;
use crate::scenarios::verbs::service::fill_in;
use bytes::Bytes;
use kafka::command::{Delivery, NodeCommand, ProducerRecord, TransactionCall, TransactionCommand};
use kafka::ids::{NodeId, Topic, TopicPartition};
use kafka::time::{Micros, Time};

/// The number of different keys if the key is not the record's id.
const KEYS: u64 = 10;

/// How often the transactional producer is checked while it has work.
const CHECK_INTERVAL: Micros = Micros(50_000);

pub struct Feed {
    service: Service,
    record_id: RecordId,
    /// The values, which are used in turn. There is at least one.
    templates: Vec<String>,
    /// Each topic, with the beginning of its records' ids.
    topics: Vec<(Topic, String)>,
    began: Time,
    /// The number of records that each topic has been given.
    sent: u64,
    producer: NodeId,
    /// The number of records whose producer has reported no result yet.
    unanswered: u64,
    aborter: Option<Aborter>,
}

struct Aborter {
    node: NodeId,
    state: State,
    waiting: Vec<(Topic, ProducerRecord)>,
}

#[derive(Copy, Clone, PartialEq, Eq)]
enum State {
    New,
    /// A call has failed, so the producer must be started anew.
    Failed,
    /// `initTransactions` or `abortTransaction` has not returned yet.
    Calling,
    Ready,
    /// A transaction is open, and this many of its records have no result yet.
    Writing(usize),
}

impl Feed {
    pub fn new(service: &Service, run: &Runner<'_>) -> Feed {
        let nodes = &run.world.nodes;
        // The ids of `orders` are `order-0`, `order-1` and so on, unless a topic `order` is fed too.
        let prefix = |topic: Topic| {
            let singular = topic.name().strip_suffix('s').filter(|it| !it.is_empty() && !it.ends_with('s'));
            singular
                .filter(|it| service.fed().all(|other| other.name() != *it))
                .unwrap_or(topic.name())
                .to_owned()
        };
        let aborter =
            nodes.find(ABORTING_FEEDER).filter(|_| service.aborted.is_some_and(|percent| percent > 0));
        Feed {
            service: service.clone(),
            record_id: service.record_id(),
            templates: service.templates(),
            topics: service.fed().map(|topic| (topic, prefix(topic))).collect(),
            began: nodes.now,
            sent: 0,
            producer: nodes.find(FEEDER).expect("a fed service has its producer"),
            unanswered: 0,
            aborter: aborter.map(|node| Aborter { node, state: State::New, waiting: Vec::new() }),
        }
    }

    /// Returns when the last record is sent.
    pub fn ends(&self) -> Time {
        self.began + self.service.span()
    }

    /// Returns whether every record is written or has failed, and every transaction has ended.
    pub fn is_done(&self) -> bool {
        self.next_record() == Time::NEVER
            && self.unanswered == 0
            && !self.aborter.as_ref().is_some_and(Aborter::has_work)
    }

    fn next_record(&self) -> Time {
        match self.sent < self.service.records() {
            true => self.began + Micros(self.sent * 1_000_000 / u64::from(self.service.rate())),
            false => Time::NEVER,
        }
    }

    /// Returns when [`Feed::proceed`] must be called next.
    pub fn due(&self, now: Time) -> Time {
        let check = self
            .aborter
            .as_ref()
            .filter(|it| it.has_work())
            .map(|_| now.next_in_step(self.began, CHECK_INTERVAL));
        self.next_record().min(check.unwrap_or(Time::NEVER))
    }

    fn record(&self, prefix: &str) -> ProducerRecord {
        let number = self.sent;
        let id = format!("{prefix}-{number}");
        let template = &self.templates[(number % self.templates.len() as u64) as usize];
        let value = Some(Bytes::from(fill_in(template, &id, number)));
        let other_key = || Some(Bytes::from(format!("key-{}", number % KEYS)));
        match &self.record_id {
            RecordId::Key => ProducerRecord { key: Some(id.into()), value, headers: Vec::new() },
            RecordId::Value | RecordId::Field(_) => {
                ProducerRecord { key: other_key(), value, headers: Vec::new() }
            }
            RecordId::Header(name) => {
                ProducerRecord { key: other_key(), value, headers: vec![(name.clone(), Some(id.into()))] }
            }
        }
    }

    /// Sends the records that are due.
    pub fn proceed(&mut self, run: &mut Runner<'_>) {
        while self.next_record() <= run.world.now() {
            let percent = u64::from(self.service.aborted.unwrap_or(0));
            let is_aborted = (self.sent + 1) * percent / 100 > self.sent * percent / 100;
            for (topic, prefix) in &self.topics {
                let record = self.record(prefix);
                match self.aborter.as_mut().filter(|_| is_aborted) {
                    Some(aborter) => aborter.waiting.push((*topic, record)),
                    None => {
                        self.unanswered += 1;
                        send(self.producer, *topic, record, run);
                    }
                }
            }
            self.sent += 1;
        }
        self.aborter.iter_mut().for_each(|aborter| aborter.proceed(run));
    }

    /// Notes a result that the client `node` reports.
    pub fn on_delivery(&mut self, node: NodeId, delivery: &Delivery) {
        let is_of_record = matches!(delivery, Delivery::Acked { .. } | Delivery::Failed { .. });
        if node == self.producer && is_of_record {
            self.unanswered = self.unanswered.saturating_sub(1);
        }
        let Some(aborter) = self.aborter.as_mut().filter(|aborter| aborter.node == node) else { return };
        aborter.state = match (aborter.state, delivery) {
            (_, Delivery::Transaction { result: Err(_), .. }) => State::Failed,
            (
                State::Calling,
                Delivery::Transaction { call: TransactionCall::Init | TransactionCall::Abort, .. },
            ) => State::Ready,
            (State::Writing(left), _) if is_of_record => State::Writing(left.saturating_sub(1)),
            (state, _) => state,
        };
    }
}

impl Aborter {
    fn has_work(&self) -> bool {
        self.state != State::Ready || !self.waiting.is_empty()
    }

    fn proceed(&mut self, run: &mut Runner<'_>) {
        let call =
            |run: &mut Runner<'_>, command| run.world.submit(self.node, NodeCommand::Transaction(command));
        self.state = match self.state {
            State::New | State::Failed => {
                if self.state == State::Failed {
                    run.world.kill(self.node);
                    run.world.restart(self.node);
                }
                call(run, TransactionCommand::Init);
                State::Calling
            }
            State::Ready if !self.waiting.is_empty() => {
                call(run, TransactionCommand::Begin);
                let count = self.waiting.len();
                self.waiting.drain(..).for_each(|(topic, record)| send(self.node, topic, record, run));
                State::Writing(count)
            }
            State::Writing(0) => {
                call(run, TransactionCommand::Abort);
                State::Calling
            }
            state => state,
        };
    }
}

fn send(producer: NodeId, topic: Topic, record: ProducerRecord, run: &mut Runner<'_>) {
    let (send, partition) = (run.sends.next(), TopicPartition::any_of(topic.name()));
    run.world
        .submit(producer, NodeCommand::Produce { send, partition, records: vec![record], timestamp: None });
}
