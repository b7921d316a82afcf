//! A simulated cluster of one broker, on which the actions of a share case are played.

use super::case::{Acknowledged, Action, Kind, MOST_RECORDS, RecordedShareCase};
use crate::input::parse::read_text;
use kafka::collections::SortedMap;
use kafka::command::{MemberCommand, NodeCommand, ProducerRecord, SendId};
use kafka::consumer::share_consumer::ShareConsumer;
use kafka::error::ErrorCode;
use kafka::ids::{ConnectionId, NodeId, Offset, Topic, TopicPartition};
use kafka::messages::share_acknowledge::{AcknowledgementBatch, CLOSE, OPEN, ShareAcknowledgeRequest};
use kafka::messages::share_fetch::{FetchLimits, ShareFetchRequest};
use kafka::messages::share_group_heartbeat::ShareGroupHeartbeatRequest;
use kafka::messages::share_state::StateCall;
use kafka::messages::{Request, Response};
use kafka::share::{AcknowledgeType, Change, ShareCommand, StateBatch, TopicIdPartition};
use kafka::time::Micros;
use serde_json::{Value, json};
use simulator::base::nodes::Process;
use simulator::engine::kernel::ExternalEvent;
use simulator::language::check::plan::plan;
use simulator::language::syntax::source::Source;
use simulator::runner::Budget;
use simulator::runner::stepper::Stepper;
use simulator::simulation::World;
use std::sync::Arc;

const GROUP: &str = "g";
const TOPIC: &str = "t";

/// The member whose idle session keeps the share-partition loaded while others disconnect.
const IDLE: &str = "idle session";

/// The time after each action, which is enough for its effects, and the durations of the locks.
const PAUSE: Micros = Micros::from_millis(700);
const SHORT_LOCK: i64 = 3_000;
const LONG_LOCK: i64 = 3_600_000;

pub(super) struct Bench {
    world: World,
    broker: NodeId,
    partition: TopicIdPartition,
    /// The connection of each member that sends raw requests, and the consumer of each other member.
    connections: SortedMap<String, ConnectionId>,
    consumers: SortedMap<String, Vec<NodeId>>,
    has_short_locks: bool,
    sends: u64,
    /// The end of the last batch of `__share_group_state` with a write.
    committed_end: Offset,
    /// The writes that have been committed since the last action, each with its start offset.
    written: Vec<(Vec<StateBatch>, Option<i64>)>,
}

fn partition() -> TopicPartition {
    TopicPartition::new(TOPIC, 0)
}

fn kind_of(kind: Kind) -> AcknowledgeType {
    match kind {
        Kind::Gap => AcknowledgeType::Gap,
        Kind::Accept => AcknowledgeType::Accept,
        Kind::Release => AcknowledgeType::Release,
        Kind::Reject => AcknowledgeType::Reject,
        Kind::Renew => AcknowledgeType::Renew,
    }
}

/// Returns `[first, last, count]` for each range of consecutive offsets with the same delivery count.
fn ranges(offsets: impl Iterator<Item = (i64, i16)>) -> Value {
    let offsets = Vec::from_iter(offsets);
    offsets
        .chunk_by(|one, next| (one.0 + 1, one.1) == *next)
        .map(|run| json!([run[0].0, run[run.len() - 1].0, run[0].1]))
        .collect()
}

/// Returns the name of the Java exception for an error.
fn exception(error: ErrorCode) -> String {
    let words = error.newest_name().trim_end_matches("_EXCEPTION").split('_');
    words
        .map(|word| word[..1].to_owned() + &word[1..].to_ascii_lowercase())
        .chain(["Exception".to_owned()])
        .collect()
}

impl Bench {
    pub fn new(case: &RecordedShareCase) -> Result<Bench, String> {
        let (mut clients, mut names) =
            (json!({ "producer-1": { "linger.ms": 0, "batch.size": 1 << 20 } }), Vec::new());
        for step in &case.steps {
            if let Action::Consumer { member, mode, max, strict } = &step.action {
                let name = format!("consumer-{}", names.len() + 1);
                clients[&name] =
                    json!({ "group.id": GROUP, "share.acknowledgement.mode": mode, "max.poll.records": max });
                if *strict {
                    clients[&name]["share.acquire.mode"] = "record_limit".into();
                }
                names.push((member.clone(), name));
            }
        }
        let internal = json!({ "partitions": 1, "replication-factor": 1 });
        let scenario = json!({
            "format": 4,
            "title": "a share case",
            "cluster": {
                "brokers": 1,
                "controllers": 1,
                "settings": {
                    "group.share.delivery.count.limit": case.delivery_limit,
                    "group.share.partition.max.record.locks": case.max_locks,
                    "group.share.min.record.lock.duration.ms": SHORT_LOCK,
                    "group.share.max.record.lock.duration.ms": LONG_LOCK,
                    "group.share.record.lock.duration.ms": LONG_LOCK,
                    "broker.session.timeout.ms": 3_000,
                },
                "topics": { TOPIC: internal, "__consumer_offsets": internal, "__share_group_state": internal },
                "clients": clients,
            },
            "steps": [{ "run_for": "1s" }],
            "verdicts": { &case.kafka: "holds" },
        });
        let source = Arc::new(Source { name: "the settings of the case".into(), text: scenario.to_string() });
        let ready = read_text(source, None, &[], &[]).map_err(|problem| problem.what)?;
        let mut world =
            Stepper::boot(&ready, 0, Budget::default()).ok_or("the broker does not start")?.world().clone();
        world.accept_external_clients(&plan(&ready, &ready.eras[0]).spec, &ready.eras[0]);
        let (broker, _) = world.nodes.brokers().next().expect("the cluster has a broker");
        let id = world
            .nodes
            .broker(broker)
            .and_then(|it| it.metadata_image()?.topic_ids.get(&partition().topic).copied())
            .expect("the topic exists");
        let mut consumers = SortedMap::<String, Vec<NodeId>>::new();
        names
            .into_iter()
            .rev()
            .for_each(|(member, name)| consumers.entry(member).or_default().extend(world.nodes.find(&name)));
        let (connections, written) = Default::default();
        let mut bench = Bench {
            world,
            broker,
            partition: (id, 0),
            connections,
            consumers,
            has_short_locks: false,
            sends: 0,
            committed_end: Offset::ZERO,
            written,
        };
        bench.set_group("share.auto.offset.reset", case.reset.clone());
        if bench.consumers.is_empty() {
            // A heartbeat makes the coordinator initialize the share-partition.
            let (group, topics) = (GROUP.into(), Some(vec![TOPIC.into()]));
            bench.send(
                IDLE,
                ShareGroupHeartbeatRequest {
                    group,
                    member: IDLE.into(),
                    epoch: 0,
                    client: "".into(),
                    rack: None,
                    topics,
                }
                .into(),
            )?;
            bench.open_idle_session()?;
        }
        Ok(bench)
    }

    fn run_for(&mut self, span: Micros) {
        let until = self.world.now() + span;
        while self.world.step(until).is_some() {
            let changes =
                self.world.nodes.broker(self.broker).map_or(&[][..], |broker| broker.share_changes());
            // The changes of the broker's last step remain during the events of other nodes.
            let seen = self.committed_end;
            for change in changes {
                if let Change::Committed(commit) = change
                    && let Some(StateCall::Write(write)) = commit.call.as_ref().filter(|_| commit.at.1 > seen)
                {
                    self.committed_end = commit.at.1;
                    self.written.push((write.batches.clone(), write.start));
                }
            }
        }
    }

    /// Returns the batches that were written since the last call, and the start offset of the first write.
    pub fn take_written(&mut self) -> (Vec<Value>, Option<i64>) {
        let written = std::mem::take(&mut self.written);
        let batches = kafka::share::records::combine(written.iter().flat_map(|(batches, _)| batches), None);
        let batch = |it: StateBatch| json!([it.offsets.start, it.offsets.end - 1, it.state.name(), it.count]);
        (batches.into_iter().map(batch).collect(), written.first().and_then(|(_, start)| *start))
    }

    fn set_group(&mut self, name: &str, value: String) {
        let operator = self.world.nodes.operators().next().expect("every world has an operator");
        self.world.submit(
            operator,
            NodeCommand::AlterGroupConfig {
                group: GROUP.into(),
                settings: [(name.to_owned(), Some(value))].into(),
            },
        );
        self.run_for(PAUSE);
    }

    fn send(&mut self, member: &str, request: Request) -> Result<Response, String> {
        if !self.connections.contains_key(member) {
            let client = self.world.external_node("share-case");
            self.connections
                .insert(member.to_owned(), self.world.connect_external(client, self.broker, None));
        }
        let (connection, release) =
            (self.connections[member], self.world.nodes.slot(self.broker).era.release);
        self.world.send_external(
            connection,
            request.api().newest_version(release).expect("the release has share groups"),
            request,
        );
        self.run_for(PAUSE);
        let mut events = std::iter::from_fn(|| self.world.next_external());
        let response = events.find_map(|event| {
            if let ExternalEvent::Response(_, response) = event { Some(*response) } else { None }
        });
        response.ok_or_else(|| "the broker does not respond".to_owned())
    }

    fn session(&self, member: &str, session_epoch: i32, ranges: &[Acknowledged]) -> ShareAcknowledgeRequest {
        let batch = |&(first, last, kind): &Acknowledged| AcknowledgementBatch {
            first,
            last,
            types: vec![kind_of(kind) as i8],
        };
        let acknowledgements = (!ranges.is_empty())
            .then(|| (self.partition, ranges.iter().map(batch).collect()))
            .into_iter()
            .collect();
        let is_renewal = ranges.iter().any(|(.., kind)| matches!(kind, Kind::Renew));
        ShareAcknowledgeRequest {
            group: GROUP.into(),
            member: member.into(),
            session_epoch,
            is_renewal,
            acknowledgements,
        }
    }

    fn open_idle_session(&mut self) -> Result<(), String> {
        let (session, limits) = (Box::new(self.session(IDLE, OPEN, &[])), FetchLimits::default());
        self.send(
            IDLE,
            ShareFetchRequest { session, added: Vec::new(), forgotten: Vec::new(), limits }.into(),
        )
        .map(drop)
    }

    fn answer(&mut self, member: &str, request: Request) -> Result<Value, String> {
        let (session, fetched) = match self.send(member, request)? {
            Response::ShareFetch(mut response) => (
                *response.session,
                Some(response.fetched.remove(&self.partition).unwrap_or(Ok(Default::default()))),
            ),
            Response::ShareAcknowledge(response) => (response, None),
            other => unreachable!("the bench has not asked for {other:?}"),
        };
        let fetched = fetched
            .transpose()
            .and_then(|fetched| session.results.into_values().try_for_each(|it| it).map(|()| fetched));
        Ok(match session.error.map_or(fetched, Err) {
            Err(error) => json!({ "error": error.newest_name() }),
            Ok(None) => json!({}),
            Ok(Some(it)) => {
                json!({ "acquired": ranges(it.acquired.into_iter().flat_map(|it| it.offsets.map(move |offset| (offset, it.count)))) })
            }
        })
    }

    /// Makes a call of a member's consumer, and returns that consumer after a pause.
    fn call(&mut self, member: &str, command: NodeCommand) -> Result<&ShareConsumer, String> {
        let missing =
            || format!("member `{member}` has no consumer; expected a step `consumer` before this one");
        let node = *self.consumers.get(member).and_then(|nodes| nodes.last()).ok_or_else(missing)?;
        let has_subscribed =
            matches!(&*self.world.nodes.slot(node).process, Process::Consumer(it) if it.share().is_some());
        if !has_subscribed && !matches!(command, NodeCommand::Share(ShareCommand::Subscribe(..))) {
            return Err(missing());
        }
        self.world.submit(node, command);
        self.run_for(PAUSE);
        let Process::Consumer(consumer) = &*self.world.nodes.slot(node).process else {
            unreachable!("the node is a consumer")
        };
        consumer.share().ok_or_else(missing)
    }

    /// Polls until there are records, for as long as a new member needs to get its partitions.
    fn poll(&mut self, member: &str) -> Result<Value, String> {
        const MOST_POLLS: usize = 20;
        for _ in 0..MOST_POLLS {
            match &self.call(member, NodeCommand::Share(ShareCommand::Poll))?.polled {
                Err(_) => return Ok(json!({ "error": "IllegalStateException" })),
                Ok(records) if records.is_empty() => {}
                Ok(records) => {
                    return Ok(json!({ "records": ranges(records.iter().map(|it| (it.offset, it.count))) }));
                }
            }
        }
        Ok(json!({ "records": [] }))
    }

    /// Plays an action, and returns its answer.
    pub fn play(&mut self, action: &Action, has_short_locks: bool) -> Result<Option<Value>, String> {
        if std::mem::replace(&mut self.has_short_locks, has_short_locks) != has_short_locks {
            self.set_group(
                "share.record.lock.duration.ms",
                if has_short_locks { SHORT_LOCK } else { LONG_LOCK }.to_string(),
            );
        }
        let too_many = || format!("a step may have from 1 to {MOST_RECORDS} records");
        let answer = match action {
            Action::Produce { count: count @ 1..=MOST_RECORDS } => {
                let record = ProducerRecord { key: None, value: Some("r".into()), headers: Vec::new() };
                let (producer, records) = (
                    self.world.nodes.find("producer-1").expect("the bench has a producer"),
                    vec![record; *count as usize],
                );
                self.world.submit(
                    producer,
                    NodeCommand::Produce {
                        send: SendId(self.sends),
                        partition: partition(),
                        records,
                        timestamp: None,
                    },
                );
                self.sends += 1;
                self.run_for(PAUSE);
                return Ok(None);
            }
            Action::Produce { .. } => return Err(too_many()),
            Action::Fetch { member, session, max, strict } => {
                let (max_wait, max_bytes, is_strict) = (Micros::from_millis(300), 1 << 30, *strict);
                let limits = FetchLimits {
                    max_wait,
                    min_bytes: 1,
                    max_bytes,
                    max_records: *max,
                    batch_size: *max,
                    is_strict,
                };
                let (session, added) = (Box::new(self.session(member, *session, &[])), vec![self.partition]);
                self.answer(
                    member,
                    ShareFetchRequest { session, added, forgotten: Vec::new(), limits }.into(),
                )?
            }
            Action::Acknowledge { member, session, ranges } => {
                self.answer(member, self.session(member, *session, ranges).into())?
            }
            Action::Close { member } if self.consumers.contains_key(member) => {
                self.call(member, NodeCommand::Member(MemberCommand::Close))?;
                self.consumers.get_mut(member).and_then(Vec::pop);
                json!({})
            }
            Action::Close { member } => self.answer(member, self.session(member, CLOSE, &[]).into())?,
            Action::Disconnect { member } => {
                self.connections.remove(member).map(|connection| self.world.close_external(connection));
                self.run_for(PAUSE);
                return Ok(None);
            }
            Action::LocksEnd => {
                self.run_for(Micros::from_millis(SHORT_LOCK));
                return Ok(None);
            }
            Action::LeaderRestarts => {
                self.world.kill(self.broker);
                self.run_for(PAUSE);
                self.world.restart(self.broker);
                self.run_for(Micros::from_millis(15_000));
                self.connections.clear();
                return if self.consumers.is_empty() {
                    self.open_idle_session().map(|()| None)
                } else {
                    Ok(None)
                };
            }
            Action::Consumer { member, .. } => {
                return self
                    .call(member, NodeCommand::Share(ShareCommand::Subscribe(vec![Topic::new(TOPIC)], None)))
                    .map(|_| None);
            }
            Action::Poll { member } => self.poll(member)?,
            Action::Mark { member, ranges } => {
                for &(first, last, kind) in ranges {
                    last.checked_sub(first)
                        .filter(|more| (0..MOST_RECORDS).contains(more) && last < i64::MAX)
                        .ok_or_else(too_many)?;
                    self.call(
                        member,
                        NodeCommand::Share(ShareCommand::Acknowledge(
                            partition(),
                            first..last + 1,
                            kind_of(kind),
                        )),
                    )?;
                }
                json!({})
            }
            Action::Commit { member } => {
                match self.call(member, NodeCommand::Share(ShareCommand::Commit))?.commit_result() {
                    Some(Ok(())) => json!({}),
                    Some(Err(error)) => json!({ "error": exception(error) }),
                    None => json!({ "error": "TimeoutException" }),
                }
            }
        };
        Ok(Some(answer))
    }
}
