//! The input of the user's service: records with unique ids, which Trial's own producers write at a fixed rate.
//!
//! The records that must be aborted go through a second, transactional producer. It writes those that are waiting,
//! and aborts as soon as they are acknowledged.

use super::Runner;
use super::feed_records::Series;
use crate::base::nodes::{ABORTING_FEEDER, FEEDER};
use crate::base::real_programs::system::Round;
use crate::language::grammar::step::Service;
use crate::programs::Programs;
use kafka::command::{Delivery, NodeCommand, ProducerRecord, TransactionCall, TransactionCommand};
use kafka::ids::{NodeId, Topic, TopicPartition};
use kafka::time::{Micros, Time, Timestamp};

/// How often the transactional producer is checked while it has work.
const CHECK_INTERVAL: Micros = Micros(50_000);

/// The last round lasts for this time, or until each feed has sent this many records. As many have every key of
/// `--feed`, and very probably reach each of three partitions.
const LAST_ROUND: Micros = Micros(5_000_000);
const MOST_IN_LAST_ROUND: u64 = 10;

/// The producers of a feed, which are simulated or real.
pub trait Producers {
    fn date(&self, producer: NodeId) -> Timestamp;

    fn send_record(&mut self, producer: NodeId, topic: Topic, record: ProducerRecord);

    fn call(&mut self, producer: NodeId, command: TransactionCommand);

    /// Kills a producer, and starts it again.
    fn replace(&mut self, producer: NodeId);
}

pub struct Feed {
    series: Vec<Sending>,
    round: Round,
    /// When the round has begun, and how long it lasts.
    began: Time,
    span: Micros,
    /// How long the main round is to last.
    main_span: Micros,
    /// No record is sent before this time.
    paused_until: Time,
    /// The percentage of the records that are aborted.
    aborted: u64,
    /// `None` if all feeds are commands.
    producer: Option<NodeId>,
    /// The number of records whose producer has reported no result yet.
    unanswered: u64,
    aborter: Option<Aborter>,
}

/// One series, and how far it has come.
struct Sending {
    series: Series,
    /// The number of records that were sent before the current round, and in it.
    earlier: u64,
    sent: u64,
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
    /// Begins the first round. `find` returns the node of a producer.
    pub fn new(
        service: &Service,
        programs: &Programs,
        find: &dyn Fn(&str) -> Option<NodeId>,
        now: Time,
    ) -> Feed {
        let warm_up = service.warm_up.filter(|_| !programs.system.lacks_services()).map(|span| span.0);
        let aborted = u64::from(service.aborted.unwrap_or(0));
        let aborter = find(ABORTING_FEEDER).filter(|_| aborted > 0);
        Feed {
            series: Series::all_of(service)
                .into_iter()
                .map(|series| Sending { series, earlier: 0, sent: 0 })
                .collect(),
            round: if warm_up.is_some() { Round::WarmUp } else { Round::Main },
            began: now,
            span: warm_up.unwrap_or(service.span()),
            main_span: service.span(),
            paused_until: Time::ZERO,
            aborted,
            producer: find(FEEDER),
            unanswered: 0,
            aborter: aborter.map(|node| Aborter { node, state: State::New, waiting: Vec::new() }),
        }
    }

    pub fn round(&self) -> Round {
        self.round
    }

    /// Ends the current round, and begins a later one.
    pub fn begin(&mut self, round: Round, now: Time) {
        self.round = round;
        self.began = now;
        self.span = if round == Round::Last { LAST_ROUND } else { self.main_span };
        for sending in &mut self.series {
            sending.earlier += std::mem::take(&mut sending.sent);
        }
    }

    /// Returns when the last record of the round is sent.
    pub fn ends(&self) -> Time {
        self.began + self.span
    }

    /// Ends the feed with its current second. Returns how long it then lasts.
    pub fn end(&mut self, now: Time) -> Micros {
        self.span = self.span.min(Micros((now.since(self.began).0 + 1).next_multiple_of(1_000_000)));
        self.span
    }

    /// Makes the rest of the round later.
    pub fn postpone(&mut self, span: Micros) {
        self.began += span;
        self.paused_until += span;
    }

    pub fn pause_until(&mut self, time: Time) {
        self.paused_until = self.paused_until.max(time);
    }

    pub fn has_records(&self) -> bool {
        self.next_record().is_some()
    }

    /// Returns whether every record is written or has failed, and every transaction has ended.
    pub fn is_done(&self) -> bool {
        !self.has_records() && self.unanswered == 0 && !self.aborter.as_ref().is_some_and(Aborter::has_work)
    }

    /// Returns the time of the next record, and the position of its series.
    fn next_record(&self) -> Option<(Time, usize)> {
        let most = if self.round == Round::Last { MOST_IN_LAST_ROUND } else { u64::MAX };
        let is_unfinished = |one: &Sending| one.sent < one.series.rate.count_in(self.span).min(most);
        let unfinished = self.series.iter().enumerate().filter(|(_, one)| is_unfinished(one));
        let times =
            unfinished.map(|(position, one)| (self.began + one.series.rate.time_of(one.sent), position));
        times.min().map(|(at, position)| (at.max(self.paused_until), position))
    }

    /// Returns when [`Feed::proceed`] must be called next.
    pub fn due(&self, now: Time) -> Time {
        let check = self
            .aborter
            .as_ref()
            .filter(|it| it.has_work())
            .map(|_| now.next_in_step(self.began, CHECK_INTERVAL));
        self.next_record().map_or(Time::NEVER, |(at, _)| at).min(check.unwrap_or(Time::NEVER))
    }

    /// Sends the records that are due.
    pub fn proceed(&mut self, now: Time, producers: &mut dyn Producers) {
        while let Some((at, position)) = self.next_record()
            && at <= now
        {
            let producer = self.producer.expect("a fed topic has its producer");
            let Sending { series, earlier, sent } = &mut self.series[position];
            let number = *earlier + *sent;
            let record = series.record(number, producers.date(producer));
            let is_aborted = (number + 1) * self.aborted / 100 > number * self.aborted / 100;
            *sent += 1;
            match self.aborter.as_mut().filter(|_| is_aborted) {
                Some(aborter) => aborter.waiting.push((series.topic, record)),
                None => {
                    self.unanswered += 1;
                    producers.send_record(producer, series.topic, record);
                }
            }
        }
        self.aborter.iter_mut().for_each(|aborter| aborter.proceed(producers));
    }

    /// Notes a result that the simulated client `node` reports.
    pub(super) fn on_delivery(&mut self, node: NodeId, delivery: &Delivery) {
        match delivery {
            Delivery::Acked { .. } | Delivery::Failed { .. } => self.on_result_of_record(node),
            Delivery::Transaction { call, result, .. } => self.on_result_of_call(node, *call, result.is_ok()),
            _ => {}
        }
    }

    pub fn on_result_of_record(&mut self, node: NodeId) {
        if Some(node) == self.producer {
            self.unanswered = self.unanswered.saturating_sub(1);
        }
        if let Some(aborter) = self.aborter.as_mut().filter(|aborter| aborter.node == node)
            && let State::Writing(left) = &mut aborter.state
        {
            *left = left.saturating_sub(1);
        }
    }

    pub fn on_result_of_call(&mut self, node: NodeId, call: TransactionCall, has_succeeded: bool) {
        let Some(aborter) = self.aborter.as_mut().filter(|aborter| aborter.node == node) else { return };
        if !has_succeeded {
            aborter.state = State::Failed;
        } else if aborter.state == State::Calling
            && matches!(call, TransactionCall::Init | TransactionCall::Abort)
        {
            aborter.state = State::Ready;
        }
    }
}

impl Aborter {
    fn has_work(&self) -> bool {
        self.state != State::Ready || !self.waiting.is_empty()
    }

    fn proceed(&mut self, producers: &mut dyn Producers) {
        self.state = match self.state {
            State::New | State::Failed => {
                if self.state == State::Failed {
                    producers.replace(self.node);
                }
                producers.call(self.node, TransactionCommand::Init);
                State::Calling
            }
            State::Ready if !self.waiting.is_empty() => {
                producers.call(self.node, TransactionCommand::Begin);
                let count = self.waiting.len();
                self.waiting
                    .drain(..)
                    .for_each(|(topic, record)| producers.send_record(self.node, topic, record));
                State::Writing(count)
            }
            State::Writing(0) => {
                producers.call(self.node, TransactionCommand::Abort);
                State::Calling
            }
            state => state,
        };
    }
}

impl Producers for Runner<'_> {
    fn date(&self, producer: NodeId) -> Timestamp {
        self.world.wall_clock(producer)
    }

    fn send_record(&mut self, producer: NodeId, topic: Topic, record: ProducerRecord) {
        let send = self.sends.next_id();
        let partition = TopicPartition::any_of(topic.name());
        self.world.submit(
            producer,
            NodeCommand::Produce { send, partition, records: vec![record], timestamp: None },
        );
    }

    fn call(&mut self, producer: NodeId, command: TransactionCommand) {
        self.world.submit(producer, NodeCommand::Transaction(command));
    }

    fn replace(&mut self, producer: NodeId) {
        self.world.kill(producer);
        self.world.restart(producer);
    }
}
