//! Derives built-in producers and consumers, and their steps, from the requests of real clients.

use kafka::consumer::protocol::read_topics;
use kafka::ids::{Topic, TopicPartition};
use kafka::log::batch::RecordBatch;
use kafka::messages::Request;
use kafka::messages::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest;
use kafka::messages::fetch::{FetchRequest, IsolationLevel};
use kafka::messages::incremental_alter_configs::ConfigOperation;
use kafka::messages::join_group::JoinGroupRequest;
use kafka::messages::leave_group::LeaveGroupRequest;
use kafka::messages::produce::{Acks, ProduceRequest};
use kafka::messages::share_group_heartbeat::ShareGroupHeartbeatRequest;
use kafka::time::{Micros, Time};
use serde_json::{Value, json};
use simulator::base::nodes::{ALL_CLIENTS, client_node_name};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The longest pause within a [`Burst`].
const LONGEST_PAUSE: Micros = Micros(1_000_000);

/// Limits that keep the generated scenario fast: the sends per [`Burst`], the records per send, and the size of a
/// value. The built-in producer stays within them even if the real producer exceeded them.
const MOST_SENDS: u64 = 200;
const MOST_RECORDS: u64 = 20;
const LARGEST_VALUE: u64 = 1000;

/// The most sends of one [`Burst`] if its records have names.
const MOST_NAMED_SENDS: u64 = 50;

/// Returns whether a partition exists and is not internal.
type IsUsable<'a> = &'a mut dyn FnMut(TopicPartition) -> bool;

/// The role of a built-in client. Real clients with one `client.id` are replaced by one built-in client for each role.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Identity {
    Producer(Acks),
    /// A transactional producer with this `transactional.id`.
    Transactional(Arc<str>),
    /// A consumer in the group with this id.
    Member(Arc<str>),
    /// A consumer that assigns partitions to itself.
    Reader,
}

struct Client {
    name: String,
    /// The name of the real client's node.
    replaces: String,
    settings: Value,
    /// The topics that a member subscribes to.
    topics: Vec<Topic>,
    /// The partitions that a reader fetches.
    partitions: BTreeSet<TopicPartition>,
    is_in_transaction: bool,
    /// Whether the scenario must still wait for the result of the producer's last transactional call.
    is_calling: bool,
}

/// The batches that one producer has sent to one partition without a long pause, a step or a transactional call.
#[derive(Copy, Clone)]
struct Burst {
    first: Time,
    last: Time,
    batches: u64,
    records: u64,
    bytes: u64,
}

/// Something that a built-in client does.
enum Action {
    Step(Value),
    /// The producer at this index of `Clients::all` sends a burst of batches to a partition.
    Sends(usize, TopicPartition, Burst),
}

#[derive(Default)]
pub(super) struct Clients {
    /// The names of the clients of the session's own scenario.
    taken: BTreeSet<String>,
    all: Vec<Client>,
    /// The index in `all` of each running client, by `client.id`.
    running: BTreeMap<(Arc<str>, Identity), usize>,
    /// The real clients that fetch with `read_committed`, by node name.
    reads_committed: BTreeSet<String>,
    /// The `client.id`s that have joined a group.
    members: BTreeSet<Arc<str>>,
    /// The partition, CRC and timestamp of each batch. A batch that is sent again is a retry.
    sent: BTreeSet<(TopicPartition, u32, i64)>,
    bursts: BTreeMap<(usize, TopicPartition), Burst>,
    /// What the built-in clients do, and when. Actions with the same time are in the order of their execution.
    actions: Vec<(Time, Action)>,
}

impl Clients {
    pub fn new(taken: BTreeSet<String>) -> Clients {
        Clients { taken, ..Clients::default() }
    }

    /// Returns the name and the settings of each built-in client.
    pub fn settings(&self) -> impl Iterator<Item = (&str, Value)> {
        self.all.iter().map(|client| {
            let mut settings = client.settings.clone();
            if client.name.starts_with("consumer") && self.reads_committed.contains(&client.replaces) {
                settings["isolation.level"] = json!("read_committed");
            }
            (client.name.as_str(), settings)
        })
    }

    /// Returns the steps of the clients with their times. `has_names` says whether records have names.
    pub fn steps(&self, has_names: bool) -> Vec<(Time, Value)> {
        let mut named = has_names.then_some(0);
        let step = |(at, action): &(Time, Action)| match action {
            Action::Step(step) => (*at, step.clone()),
            Action::Sends(index, to, burst) => (*at, burst.step(&self.all[*index].name, *to, named.as_mut())),
        };
        self.actions.iter().map(step).collect()
    }

    /// Returns the names of the built-in clients that replace the node `external`.
    pub fn replacing(&self, external: &str) -> impl Iterator<Item = &str> {
        let replaces = move |client: &&Client| external == ALL_CLIENTS || client.replaces == external;
        self.all.iter().filter(replaces).map(|client| client.name.as_str())
    }

    pub fn on_request(&mut self, now: Time, id: &Arc<str>, request: &Request, is_usable: IsUsable<'_>) {
        match request {
            Request::Produce(produce) => self.on_produce(now, id, produce, is_usable),
            Request::InitProducerId(init) => {
                if let Some(transactional_id) = &init.transactional_id {
                    let index = self.transactional(now, id, transactional_id);
                    self.all[index].settings["transaction.timeout.ms"] = json!(init.timeout.0 / 1000);
                }
            }
            Request::TxnOffsetCommit(commit) => {
                let usable = commit.partitions.iter().filter(|one| is_usable(one.partition));
                let offsets: BTreeMap<String, i64> =
                    usable.map(|one| (one.partition.to_string(), one.offset.0)).collect();
                if !offsets.is_empty() {
                    let index = self.in_transaction(now, id, &commit.transactional_id);
                    let by = &self.all[index].name;
                    let group = &*commit.group.group;
                    let step = json!({ "send_offsets": { "by": by, "group": group, "offsets": offsets } });
                    self.call(now, index, step);
                }
            }
            Request::EndTxn(end) => {
                let index = self.transactional(now, id, &end.transactional_id);
                if std::mem::take(&mut self.all[index].is_in_transaction) {
                    let verb = if end.committed { "commit" } else { "abort" };
                    self.call(now, index, json!({ verb: self.all[index].name }));
                }
            }
            Request::JoinGroup(join) if &*join.protocol_type == "consumer" => {
                self.on_join(now, id, join, is_usable)
            }
            Request::ConsumerGroupHeartbeat(heartbeat) if heartbeat.epoch >= 0 => {
                self.on_heartbeat(now, id, heartbeat, is_usable)
            }
            Request::ShareGroupHeartbeat(heartbeat) if heartbeat.epoch >= 0 => {
                let topics =
                    heartbeat.topics.iter().flatten().filter_map(|name| Topic::existing(name)).collect();
                let settings = || json!({ "group.id": &*heartbeat.group });
                self.subscribe((now, "share_subscribe"), (id, &heartbeat.group), topics, is_usable, settings)
            }
            Request::AlterGroupConfigs(alter) if !alter.validate_only => {
                let set = alter.operations.iter().filter(|(name, _)| name.starts_with("share.")).filter_map(
                    |(name, it)| match it {
                        ConfigOperation::Set(value) => Some((name.clone(), json!(value))),
                        _ => None,
                    },
                );
                let step = json!({ "set_group": { "group": &*alter.group, "settings": Value::from_iter(set.clone()) }, "allow_no_effect": true });
                self.actions.extend((set.count() > 0).then_some((now, Action::Step(step))));
            }
            Request::LeaveGroup(LeaveGroupRequest { group, .. })
            | Request::ShareGroupHeartbeat(ShareGroupHeartbeatRequest { group, .. })
            | Request::ConsumerGroupHeartbeat(ConsumerGroupHeartbeatRequest { group, .. }) => {
                if let Some(index) = self.running.remove(&(id.clone(), Identity::Member(group.clone()))) {
                    self.actions.push((now, Action::Step(json!({ "close": self.all[index].name }))));
                }
            }
            Request::Fetch(fetch) => self.on_fetch(now, id, fetch, is_usable),
            _ => {}
        }
    }

    /// Returns the index of a running client. A new one gets `settings`.
    fn client(&mut self, id: &Arc<str>, identity: Identity, settings: impl FnOnce() -> Value) -> usize {
        let is_producer = matches!(identity, Identity::Producer(_) | Identity::Transactional(_));
        *self.running.entry((id.clone(), identity)).or_insert_with(|| {
            let kind = if is_producer { "producer" } else { "consumer" };
            let mut names = (1..).map(|number| format!("{kind}-{number}"));
            self.all.push(Client {
                name: names.find(|name| self.taken.insert(name.clone())).expect("there are enough numbers"),
                replaces: client_node_name(id),
                settings: settings(),
                topics: Vec::new(),
                partitions: BTreeSet::new(),
                is_in_transaction: false,
                is_calling: false,
            });
            self.all.len() - 1
        })
    }

    /// Returns the index of a transactional producer. A new one calls `initTransactions`.
    fn transactional(&mut self, now: Time, id: &Arc<str>, transactional_id: &Arc<str>) -> usize {
        let known = self.all.len();
        let settings = || json!({ "transactional.id": &**transactional_id, "linger.ms": 0 });
        let index = self.client(id, Identity::Transactional(transactional_id.clone()), settings);
        if index == known {
            self.call(now, index, json!({ "init": self.all[index].name }));
        }
        index
    }

    /// Returns the index of a transactional producer that has begun a transaction, and can send.
    fn in_transaction(&mut self, now: Time, id: &Arc<str>, transactional_id: &Arc<str>) -> usize {
        let index = self.transactional(now, id, transactional_id);
        self.await_call(now, index);
        if !std::mem::replace(&mut self.all[index].is_in_transaction, true) {
            self.actions.push((now, Action::Step(json!({ "begin": self.all[index].name }))));
        }
        index
    }

    /// Adds a transactional call whose result the application waits for.
    fn call(&mut self, now: Time, index: usize, step: Value) {
        self.end_bursts_if(|producer, _| producer == index);
        self.await_call(now, index);
        self.actions.push((now, Action::Step(step)));
        self.all[index].is_calling = true;
    }

    fn await_call(&mut self, now: Time, index: usize) {
        if std::mem::take(&mut self.all[index].is_calling) {
            let condition = json!({ "call_result": { "by": self.all[index].name }, "within": "5s" });
            self.actions.push((now, Action::Step(json!({ "run_until": condition }))));
        }
    }

    fn on_produce(&mut self, now: Time, id: &Arc<str>, produce: &ProduceRequest, is_usable: IsUsable<'_>) {
        self.end_bursts_if(|_, burst| now > burst.last + LONGEST_PAUSE);
        for (partition, records) in &produce.partitions {
            let Some(RecordBatch { header, .. }) = records.entries().first() else { continue };
            if !is_usable(*partition) || !self.sent.insert((*partition, header.crc, header.max_timestamp.0)) {
                continue;
            }
            let index = match &produce.transactional_id {
                Some(transactional_id) => self.in_transaction(now, id, transactional_id),
                None => self.client(id, Identity::Producer(produce.acks), || {
                    let acks = match produce.acks {
                        Acks::None => "0",
                        Acks::Leader => "1",
                        Acks::All => "all",
                    };
                    let mut settings = json!({ "acks": acks, "linger.ms": 0 });
                    // `enable.idempotence` does not exist in Kafka releases without message format v2.
                    if header.magic >= 2 {
                        settings["enable.idempotence"] = json!(header.producer_id >= 0 && acks == "all");
                    }
                    settings
                }),
            };
            let empty = Burst { first: now, last: now, batches: 0, records: 0, bytes: 0 };
            let burst = self.bursts.entry((index, *partition)).or_insert(empty);
            burst.last = now;
            burst.batches += 1;
            burst.records += records.count();
            burst.bytes += records.entries().iter().map(|batch| batch.records.len() as u64).sum::<u64>();
        }
    }

    /// Ends every open [`Burst`], so that no generated send step has batches from both before and after this moment.
    pub fn end_bursts(&mut self) {
        self.end_bursts_if(|_, _| true);
    }

    fn end_bursts_if(&mut self, has_ended: impl Fn(usize, &Burst) -> bool) {
        self.bursts.retain(|(index, partition), burst| {
            let ends = has_ended(*index, burst);
            self.actions.extend(ends.then_some((burst.first, Action::Sends(*index, *partition, *burst))));
            !ends
        });
    }

    fn on_join(&mut self, now: Time, id: &Arc<str>, join: &JoinGroupRequest, is_usable: IsUsable<'_>) {
        self.members.insert(id.clone());
        let Some((assignor, subscription)) = join.protocols.first() else { return };
        let topics = read_topics(subscription, Topic::existing).unwrap_or_default();
        self.subscribe((now, "subscribe"), (id, &join.group), topics, is_usable, || {
            let mut settings = json!({
                "group.id": &*join.group,
                "auto.offset.reset": "earliest",
                "session.timeout.ms": join.session_timeout.0 / 1000,
                "heartbeat.interval.ms": (join.session_timeout.0 / 3000).min(3000),
                "max.poll.interval.ms": join.rebalance_timeout.0 / 1000,
            });
            let class = match &**assignor {
                "roundrobin" => "RoundRobinAssignor",
                "sticky" => "StickyAssignor",
                "cooperative-sticky" => "CooperativeStickyAssignor",
                _ => "RangeAssignor",
            };
            settings["partition.assignment.strategy"] = json!(class);
            if let Some(instance) = &join.instance {
                settings["group.instance.id"] = json!(&**instance);
            }
            settings
        });
    }

    fn on_heartbeat(
        &mut self,
        now: Time,
        id: &Arc<str>,
        heartbeat: &ConsumerGroupHeartbeatRequest,
        is_usable: IsUsable<'_>,
    ) {
        self.members.insert(id.clone());
        let topics = heartbeat.topics.iter().flatten().filter_map(|name| Topic::existing(name)).collect();
        self.subscribe((now, "subscribe"), (id, &heartbeat.group), topics, is_usable, || {
            let mut settings = json!({ "group.id": &*heartbeat.group, "group.protocol": "consumer", "auto.offset.reset": "earliest" });
            let timeout = heartbeat.rebalance_timeout.map(|timeout| timeout.max(1).to_string().into());
            let optional = [("group.instance.id", &heartbeat.instance), ("group.remote.assignor", &heartbeat.assignor), ("max.poll.interval.ms", &timeout)];
            for (name, value) in optional {
                if let Some(value) = value { settings[name] = json!(&**value); }
            }
            settings
        });
    }

    /// Lets the member that a client has in a group subscribe to topics, with the step `verb`. A new member gets the
    /// `settings`.
    fn subscribe(
        &mut self,
        (now, verb): (Time, &str),
        (id, group): (&Arc<str>, &Arc<str>),
        mut topics: Vec<Topic>,
        is_usable: IsUsable<'_>,
        settings: impl FnOnce() -> Value,
    ) {
        topics.retain(|topic| is_usable(TopicPartition { topic: *topic, partition: 0 }));
        topics.sort_unstable();
        topics.dedup();
        if topics.is_empty() {
            return;
        }
        let index = self.client(id, Identity::Member(group.clone()), settings);
        let member = &mut self.all[index];
        if member.topics != topics {
            let names: Vec<&str> = topics.iter().map(|topic| topic.name()).collect();
            self.actions.push((now, Action::Step(json!({ verb: { "by": member.name, "to": names } }))));
            member.topics = topics;
        }
    }

    fn on_fetch(&mut self, now: Time, id: &Arc<str>, fetch: &FetchRequest, is_usable: IsUsable<'_>) {
        if fetch.isolation == IsolationLevel::ReadCommitted {
            self.reads_committed.insert(client_node_name(id));
        }
        let fetched =
            fetch.partitions.iter().map(|one| one.partition).filter(|partition| is_usable(*partition));
        let fetched: Vec<TopicPartition> = fetched.collect();
        if fetched.is_empty() || self.members.contains(id) {
            return;
        }
        let index = self.client(id, Identity::Reader, || json!({ "auto.offset.reset": "earliest" }));
        let reader = &mut self.all[index];
        if fetched.iter().any(|partition| !reader.partitions.contains(partition)) {
            reader.partitions.extend(fetched);
            let from: Vec<String> = reader.partitions.iter().map(ToString::to_string).collect();
            self.actions.push((now, Action::Step(json!({ "consume": { "by": reader.name, "from": from } }))));
        }
    }
}

impl Burst {
    /// Returns a step in which the built-in producer `by` sends for the duration of this burst. With `named`, which
    /// counts the named records so far, each send has one named record. Without it, the sends have the real producer's
    /// rate and size.
    fn step(&self, by: &str, to: TopicPartition, named: Option<&mut u64>) -> Value {
        let to = to.to_string();
        let millis = self.last.since(self.first).0 / 1000;
        let most = if named.is_some() { MOST_NAMED_SENDS } else { MOST_SENDS };
        let sends = self.batches.min(most).min(millis + 1);
        let every = (sends > 1).then(|| format!("{}ms", millis / (sends - 1)));
        let records = (self.records / sends).clamp(1, MOST_RECORDS);
        let size = (self.bytes / self.records.max(1)).clamp(20, LARGEST_VALUE);
        let values = named.map(|named| {
            *named += sends;
            (*named - sends + 1..=*named).map(|number| format!("sent{number}")).collect::<Vec<_>>()
        });
        match (values, every) {
            (Some(values), None) => json!({ "produce": { "by": by, "to": to, "value": values[0] } }),
            (Some(values), Some(every)) => {
                json!({ "produce": { "by": by, "to": to, "values": values, "every": every } })
            }
            (None, None) => json!({ "produce": { "by": by, "to": to, "count": records, "size": size } }),
            (None, Some(every)) => json!({
                "workload": { "by": by, "to": to, "every": every, "count": sends, "records": records, "size": size }
            }),
        }
    }
}
