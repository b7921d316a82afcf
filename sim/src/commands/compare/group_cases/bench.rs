//! A group coordinator with a log in memory, in which every write is committed at once.

use bytes::Bytes;
use kafka::command::ProducerRecord;
use kafka::config::BrokerConfig;
use kafka::coordinator::{End, Reading, Requester};
use kafka::era::Era;
use kafka::group::coordinator::GroupCoordinator;
use kafka::group::topics::TopicInfo;
use kafka::ids::{BrokerId, ConnectionId, Offset, ProducerIdAndEpoch};
use kafka::log::batch::RecordBatch;
use kafka::log::records::{self, ControlRecord};
use kafka::messages::Response;
use kafka::node::{Effect, Entropy, Env, Purpose, ReplyTo};
use kafka::time::{Micros, Time, Timestamp};
use simulator::engine::disk::SimDisk;
use std::sync::Arc;

/// The only partition of `__consumer_offsets`.
const SHARD: i32 = 0;

/// The producer of all transactions.
pub(super) const PRODUCER: ProducerIdAndEpoch = (1, 0);

/// The longest time that the coordinator needs to match a regular expression.
const MATCHING_TIME: Micros = Micros(1_000);

/// Random numbers that make a generated member id begin with a given letter. Assignors sort members by id, and a case
/// names them in that order.
struct IdLetter {
    letter: u8,
    drawn: u64,
}

impl Entropy for IdLetter {
    fn draw(&mut self, _: Purpose) -> u64 {
        self.drawn += 1;
        u64::from(self.letter.wrapping_sub(b'A') % 26) << 59 | self.drawn << 8
    }
}

pub(super) struct Bench {
    pub coordinator: GroupCoordinator,
    config: Arc<BrokerConfig>,
    pub era: Arc<Era>,
    /// The topics that exist, and the number of times that they have changed.
    topics: (Vec<TopicInfo>, i64),
    pub log: Vec<RecordBatch>,
    /// The clock of the timers. It stands still, except while a regular expression is matched.
    now: Time,
    pub wall: Timestamp,
    ids: IdLetter,
    effects: Vec<Effect>,
    requests: u32,
}

impl Bench {
    /// Creates a coordinator with the settings of the recorded brokers.
    pub fn new(era: &Era, has_interval: bool) -> Bench {
        let settings = [
            ("offsets.topic.num.partitions", "1"),
            ("group.coordinator.append.linger.ms", "0"),
            ("group.initial.rebalance.delay.ms", "0"),
            ("group.consumer.max.size", "5"),
            ("group.consumer.assignment.interval.ms", if has_interval { "1000" } else { "0" }),
        ];
        let is_known =
            |name| kafka::config::default_of(kafka::config::ConfigKind::Broker, era, name).is_some();
        let settings = settings
            .iter()
            .filter(|(name, _)| is_known(name))
            .map(|(name, value)| (name.to_string(), value.to_string()));
        let config = Arc::new(
            BrokerConfig::new(era, BrokerId(1), &Vec::from_iter(settings)).expect("the settings are valid"),
        );
        let era = Arc::new(era.clone());
        let mut bench = Bench {
            coordinator: GroupCoordinator::new(&config, &era),
            config,
            era,
            topics: (Vec::new(), 0),
            log: Vec::new(),
            now: Time::ZERO,
            wall: Timestamp(1_700_000_000_000),
            ids: IdLetter { letter: b'A', drawn: 0 },
            effects: Vec::new(),
            requests: 0,
        };
        bench.reload();
        bench
    }

    /// Runs an operation of the coordinator, and commits what it writes.
    pub fn run<T>(&mut self, operation: impl FnOnce(&mut GroupCoordinator, &mut Env<'_>) -> T) -> T {
        let Bench { coordinator, log, now, wall, ids, effects, .. } = self;
        let (disk, marks) = (&mut SimDisk::new(), &mut Vec::new());
        let env = &mut Env {
            now: *now,
            wall: *wall,
            disk,
            entropy: ids,
            hosts: &mut kafka::endpoint::FixedHosts,
            effects,
            marks,
            notes_wanted: false,
        };
        let result = operation(coordinator, env);
        while coordinator.wants_to_store() {
            for store in coordinator.take_stores() {
                let batch = batch_of(store.records, *wall);
                let base = append(
                    log,
                    store.producer.map_or(batch.clone(), |producer| records::transactional(&batch, producer)),
                );
                coordinator.on_stored(store.ticket, Ok(base), env);
            }
        }
        result
    }

    /// Sends a request of the named member. Returns the response, unless the coordinator delays it.
    pub fn ask(
        &mut self,
        (member, version): (&str, i16),
        handle: impl FnOnce(&mut GroupCoordinator, Requester, &mut Env<'_>),
    ) -> Option<Response> {
        (self.requests, self.ids.letter) = (self.requests + 1, member.bytes().next().unwrap_or(b'A'));
        let own = ReplyTo { connection: ConnectionId(1), ordinal: self.requests };
        self.run(|coordinator, env| handle(coordinator, Requester { to: own, version }, env));
        self.effects.drain(..).find_map(|effect| match effect {
            Effect::Reply { to, response } if to == own => Some(response),
            _ => None,
        })
    }

    /// Lets the matching of regular expressions end.
    pub fn finish_matching(&mut self) {
        self.now += MATCHING_TIME;
        self.run(|coordinator, env| coordinator.on_wake(env));
    }

    /// Changes the topics, and tells the coordinator.
    pub fn change_topics(&mut self, change: impl FnOnce(&mut Vec<TopicInfo>)) {
        change(&mut self.topics.0);
        self.topics.1 += 1;
        self.coordinator.set_topics(self.topics.0.clone(), self.topics.1);
    }

    /// Appends the marker that ends the open transaction.
    pub fn end_transaction(&mut self, is_commit: bool) {
        let marker = match is_commit {
            true => ControlRecord::Commit { coordinator_epoch: 0 },
            false => ControlRecord::Abort { coordinator_epoch: 0 },
        };
        let base =
            append(&mut self.log, marker.build(PRODUCER.0, PRODUCER.1, self.wall).expect("it is a marker"));
        self.run(|coordinator, env| {
            let ticket = coordinator.on_marker_appended(SHARD, (PRODUCER.0, is_commit), 0, Time::NEVER);
            coordinator.on_stored(ticket, Ok(base), env);
        });
    }

    /// Appends a record that an earlier coordinator has written.
    pub fn append(&mut self, key: Bytes, value: Bytes) {
        append(&mut self.log, batch_of(vec![(key, Some(value))], self.wall));
    }

    /// Replaces the coordinator by one that has loaded the log.
    pub fn reload(&mut self) {
        self.coordinator = GroupCoordinator::new(&self.config, &self.era);
        self.change_topics(|_| ());
        let reading = Reading { buffers: vec![self.log.clone()], end: End::Reached };
        self.run(|coordinator, env| {
            coordinator.on_election(SHARD, env.now);
            coordinator.on_loaded(SHARD, &reading, env);
        });
    }
}

fn batch_of(records: Vec<(Bytes, Option<Bytes>)>, wall: Timestamp) -> RecordBatch {
    let record = |(key, value)| ProducerRecord { key: Some(key), value, headers: Vec::new() };
    records::build_at(wall, &Vec::from_iter(records.into_iter().map(record)))
}

/// Appends a batch to a log, and returns its base offset.
fn append(log: &mut Vec<RecordBatch>, mut batch: RecordBatch) -> Offset {
    let base = log.last().map_or(Offset::ZERO, |last| last.header.next_offset());
    batch.header.base_offset = base;
    log.push(batch);
    base
}
