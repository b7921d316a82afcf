//! Client and broker metrics under Kafka's own names, and totals for the whole run.
//!
//! 1. If metrics are enabled, the simulation kernel reports to [`Metrics`] the same events (`Fact`: requests,
//!    responses, process starts and so on) that it reports to the trace recorder.
//! 2. Metrics belong to a process and are lost when it exits, as with JMX. A restarted process counts from zero.
//! 3. Gauges are read from the cluster on demand ([`Metrics::of`]).
//!
//! Client rates and averages cover the last two sample windows ([`sampled`]). `-total` metrics count from the start of
//! the process, and so do the brokers' meters. The name of a meter includes the JMX attribute, as in
//! `IsrShrinksPerSec.Count` and `IsrShrinksPerSec.OneMinuteRate`. A tag comes before the attribute, as in
//! `TotalTimeMs.Produce.Mean`.

mod broker;
pub(crate) mod elections;
pub mod histogram;
pub mod history;
pub mod load;
pub mod meter;
pub mod quorum;
pub mod sampled;

use crate::base::facts::{Fact, LifeEvent, MessageEvent};
use crate::base::nodes::{Nodes, Process, Status};
use crate::engine::load::Usage;
use crate::history::accounts::ledger::Ledger;
use kafka::collections::SortedMap;
use kafka::command::Delivery;
use kafka::ids::{NodeId, Offset};
use kafka::log::batch::RecordBatch;
use kafka::log::records::unpacked;
use kafka::messages::produce::{Acks, ProduceRequest};
use kafka::messages::{ApiKey, Request, Response};
use kafka::note::{ClientNote, ControllerNote, Note, ReplicaNote};
use kafka::time::{Micros, Time};
use load::of_machines;
use sampled::Sampled;
use std::fmt;
use std::ops::Range;
use std::sync::LazyLock;

/// Names of a producer's metrics.
pub const OF_PRODUCERS: &[&str] = &[
    "record-send-rate",
    "record-send-total",
    "record-error-rate",
    "record-error-total",
    "record-retry-rate",
    "record-retry-total",
    "request-latency-avg",
    "request-latency-max",
    "records-per-request-avg",
    "batch-size-avg",
    "batch-size-max",
    "compression-rate-avg",
    "produce-throttle-time-avg",
    "produce-throttle-time-max",
];
/// Names of a consumer's metrics.
pub const OF_CONSUMERS: &[&str] = &[
    "records-consumed-rate",
    "records-consumed-total",
    "bytes-consumed-rate",
    "bytes-consumed-total",
    "records-lag-max",
    "fetch-latency-avg",
    "fetch-latency-max",
    "fetch-throttle-time-avg",
    "fetch-throttle-time-max",
    // Metrics of consumer group members.
    "assigned-partitions",
    "rebalance-total",
    "failed-rebalance-total",
    "heartbeat-total",
    "commit-total",
    "poll-idle-ratio-avg",
    "time-between-poll-avg",
    "time-between-poll-max",
];
/// Names of the metrics that every broker has. A broker whose hardware `machines` limits has more.
pub const OF_BROKERS: &[&str] = &[
    "ActiveControllerCount",
    "UnderReplicatedPartitions",
    "UnderMinIsrPartitionCount",
    // Kafka reports `LastStableOffsetLag` per partition. Here it is the maximum over the partitions that the broker
    // leads.
    "LastStableOffsetLag",
    // `OpenTransactions` is not a Kafka metric. It counts the open transactions that `kafka-transactions.sh
    // describe-producers` shows for the partitions that the broker leads.
    "OpenTransactions",
    "IsrShrinksPerSec.Count",
    "IsrShrinksPerSec.MeanRate",
    "IsrShrinksPerSec.OneMinuteRate",
    "IsrExpandsPerSec.Count",
    "IsrExpandsPerSec.MeanRate",
    "IsrExpandsPerSec.OneMinuteRate",
    "MessagesInPerSec.Count",
    "MessagesInPerSec.MeanRate",
    "MessagesInPerSec.OneMinuteRate",
    "BytesInPerSec.Count",
    "BytesInPerSec.MeanRate",
    "BytesInPerSec.OneMinuteRate",
    "BytesOutPerSec.Count",
    "BytesOutPerSec.MeanRate",
    "BytesOutPerSec.OneMinuteRate",
    "ReplicationBytesInPerSec.Count",
    "ReplicationBytesInPerSec.MeanRate",
    "ReplicationBytesInPerSec.OneMinuteRate",
    "ReplicationBytesOutPerSec.Count",
    "ReplicationBytesOutPerSec.MeanRate",
    "ReplicationBytesOutPerSec.OneMinuteRate",
    "PurgatorySize.Produce",
    "PurgatorySize.Fetch",
    "NumDelayedOperations.Produce",
    "NumDelayedOperations.Fetch",
    "NumGroups",
    "NumGroupsStable",
    "NumOffsets",
    "OfflineLogDirectoryCount",
    // Kafka has the log cleaner metric `uncleanable-partitions-count` from 2.1 on, and `DeadThreadCount` from 2.4 on.
    // The simulator reports both in every release, and sums the first over the broker's log directories.
    "uncleanable-partitions-count",
    "DeadThreadCount",
    "max-dirty-percent",
    "time-since-last-run-ms",
];

/// Returns the names of the metrics that a process of this kind has.
pub fn names_of(process: &Process) -> &'static [&'static str] {
    match process {
        Process::Producer(_) => OF_PRODUCERS,
        Process::Consumer(_) => OF_CONSUMERS,
        Process::Broker(broker) if broker.as_controller().is_some() => of_combined_nodes(),
        Process::Broker(broker) => of_brokers(broker.metadata_log().is_some()),
        Process::Controller(_) => of_controllers(),
        Process::ZooKeeper(_) | Process::Operator(_) | Process::Admin(_) | Process::Custom(_) => &[],
    }
}

/// Returns the names of a broker's metrics in a KRaft (`has_quorum`) or ZooKeeper cluster.
pub fn of_brokers(has_quorum: bool) -> &'static [&'static str] {
    static WITH_QUORUM: LazyLock<Vec<&str>> =
        LazyLock::new(|| [OF_BROKERS, quorum::OF_READERS, quorum::OF_MEMBERS].concat());
    if has_quorum { &WITH_QUORUM } else { OF_BROKERS }
}

/// Returns the names of the metrics of a node that is both broker and KRaft controller.
pub fn of_combined_nodes() -> &'static [&'static str] {
    static NAMES: LazyLock<Vec<&str>> = LazyLock::new(|| {
        let of_controller = quorum::OF_CONTROLLERS.iter().filter(|name| !OF_BROKERS.contains(name));
        of_brokers(true).iter().chain(of_controller).copied().collect()
    });
    &NAMES
}

/// Returns the names of a KRaft controller's metrics.
pub fn of_controllers() -> &'static [&'static str] {
    static NAMES: LazyLock<Vec<&str>> =
        LazyLock::new(|| [quorum::OF_CONTROLLERS, quorum::OF_MEMBERS].concat());
    &NAMES
}

/// The value of a metric, multiplied by 1000, or `None` if there was nothing to measure. `None` is printed as `NaN`,
/// except for the metrics that Kafka reports as -1 when they are unknown ([`Value::in_words`]).
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Value(pub Option<u64>);

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some(value) = self.0 else { return f.pad("NaN") };
        let text = format!("{}.{:03}", value / 1000, value % 1000);
        f.pad(text.trim_end_matches('0').trim_end_matches('.'))
    }
}

impl Value {
    /// Formats the value as Kafka reports the metric `name`. Some gauges report -1 for an unknown value.
    pub fn in_words(self, name: &str) -> String {
        match self.is_below_zero(name) {
            true => "-1".to_owned(),
            false => self.to_string(),
        }
    }

    /// Returns whether this value of the metric `name` must be printed as -1. Kafka reports -1 for some metrics, such
    /// as `current-leader`, when their value is unknown.
    pub fn is_below_zero(self, name: &str) -> bool {
        self.0.is_none() && quorum::UNKNOWN.contains(&name)
    }
}

/// The measurements for one client metric, like Kafka's `Sensor`: the recent samples, and the total since the client
/// started.
#[derive(Clone, Default, Debug)]
struct Sensor {
    recent: Sampled,
    total: u64,
}

impl Sensor {
    fn record(&mut self, value: u64, at: Time) {
        self.recent.record(value, at);
        self.total += value;
    }
}

/// The measurements from which one process's metrics are computed.
#[derive(Clone, Default, Debug)]
struct Sensors {
    started: Time,
    /// The client's in-flight Produce and Fetch requests, kept to measure request latency. Each entry holds the
    /// destination node, the API key and the send time.
    in_flight: Vec<(NodeId, ApiKey, Time)>,
    /// The number of records that a producer has sent or a consumer has consumed.
    records: Sensor,
    /// The size in bytes of the batches that a consumer has consumed.
    bytes: Sensor,
    errors: Sensor,
    retries: Sensor,
    /// Request latency in microseconds. The metric is reported in milliseconds, with three decimals.
    latency: Sampled,
    /// The throttle time of each response that a client has received, in milliseconds.
    throttle_time: Sampled,
    lag: Sampled,
    /// The number of records in each produce request.
    per_request: Sampled,
    /// The size of each batch that a producer sent, in bytes.
    batch_size: Sampled,
    /// The compression ratio of each batch that a producer sent, in thousandths.
    compression: Sampled,
    meters: broker::Meters,
    /// The thread and request measurements of a broker whose hardware `machines` limits.
    machine: Option<Box<load::MachineSensors>>,
    group: MemberSensors,
    quorum: quorum::MemberSensors,
    unclean_elections: elections::UncleanElections,
}

impl Sensors {
    /// Records the metrics of a produce request's batches, like Kafka's `SenderMetrics.updateProduceRequestMetrics`.
    fn measure_batches(&mut self, produce: &ProduceRequest, records: u64, at: Time) {
        self.per_request.record(records, at);
        for (_, set) in &produce.partitions {
            self.batch_size.record(set.size(), at);
            let entry = set.entries().first().and_then(unpacked);
            let share = entry.and_then(|(packed, before)| (packed.len() * 1000).checked_div(before.len()));
            self.compression.record(share.map_or(1000, |share| share as u64), at);
        }
    }
}

/// The measurements from which a consumer group member's metrics are computed.
#[derive(Clone, Default, Debug)]
struct MemberSensors {
    rebalances: u64,
    failed_rebalances: u64,
    heartbeats: u64,
    commits: u64,
    /// The group coordinator from which the consumer is awaiting a JoinGroup or SyncGroup response, if any.
    joining_with: Option<NodeId>,
    /// The time at which the consumer's latest `poll` call started, and the interval between the starts of its last two
    /// calls.
    polled: Option<(Time, Micros)>,
    /// The intervals between `poll` calls, in microseconds.
    between_polls: Sampled,
    /// The fraction of time that the consumer spent in `poll` (`poll-idle-ratio-avg`), in millionths.
    idle: Sampled,
}

impl MemberSensors {
    /// Records the start of a `poll` call, like Kafka's `KafkaConsumerMetrics.recordPollStart`.
    fn on_poll_start(&mut self, at: Time) {
        let since = self.polled.map_or(Micros::ZERO, |(before, _)| at.since(before));
        self.between_polls.record(since.0, at);
        self.polled = Some((at, since));
    }

    /// Records the end of a `poll` call, like Kafka's `KafkaConsumerMetrics.recordPollEnd`.
    fn on_poll_end(&mut self, at: Time) {
        let Some((began, since)) = self.polled else { return };
        let inside = at.since(began).0;
        if let Some(ratio) = (inside * 1_000_000).checked_div(inside + since.0) {
            self.idle.record(ratio, at);
        }
    }

    fn on_request(&mut self, request: &Request, of: NodeId) {
        match request {
            Request::JoinGroup(_) | Request::SyncGroup(_) => self.joining_with = Some(of),
            Request::Heartbeat(_) | Request::ConsumerGroupHeartbeat(_) | Request::ShareGroupHeartbeat(_) => {
                self.heartbeats += 1
            }
            _ => {}
        }
    }

    /// Updates a consumer's rebalance counts for a JoinGroup or SyncGroup response. Every error counts as a failed
    /// rebalance, including the JoinGroup error that only gives a new consumer its member id.
    fn on_response(&mut self, response: &Response) {
        let refused = match response {
            Response::JoinGroup(answer) => answer.error.is_some(),
            Response::SyncGroup(answer) => {
                self.rebalances += u64::from(answer.error.is_none());
                answer.error.is_some()
            }
            // Kafka counts a rebalance when the member has applied the assignment.
            Response::ConsumerGroupHeartbeat(answer) => {
                self.rebalances += u64::from(answer.assignment.is_some());
                answer.error.is_some_and(|error| !error.is_retriable())
            }
            _ => return,
        };
        self.joining_with = None;
        self.failed_rebalances += u64::from(refused);
    }
}

/// Totals for all clients, including those that have stopped, over the whole scenario.
#[derive(Clone, Default, Debug)]
pub struct Story {
    /// The time at which the scenario's steps started, after the cluster's startup.
    pub began: Time,
    /// The number of records acknowledged to producers.
    pub written: u64,
    /// The total time that producers waited for acknowledgements, summed over all acknowledged records.
    pub waited: Micros,
    /// The longest time that a producer waited for the acknowledgement of a record.
    pub longest: Micros,
    /// The number of records whose `send()` failed.
    pub failed: u64,
    /// The number of records that consumers received.
    pub read: u64,
    /// The number of records that producers retried.
    pub retried: u64,
    /// The number of batches that producers sent, including retries, and the number of records in those batches.
    pub batches: (u64, u64),
    /// The total size of the sent batches in bytes, after any compression.
    pub bytes: u64,
    /// The number of connections that clients closed after `request.timeout.ms`.
    pub timed_out: u64,
}

/// The numbers of ISR changes on all brokers since the scenario's steps began.
#[derive(Copy, Clone, Default, Debug)]
pub struct IsrChanges {
    pub shrinks: u64,
    pub expansions: u64,
}

/// All metrics of a run.
#[derive(Clone, Default, Debug)]
pub struct Metrics {
    /// The measurements from which metrics are computed, indexed by node id. Empty if metrics are disabled.
    nodes: Vec<Sensors>,
    /// The ids of the nodes that run brokers.
    brokers: Vec<NodeId>,
    /// The totals for all clients over the whole scenario.
    pub story: Story,
    pub isr_changes: IsrChanges,
    /// The load over the whole run of each broker whose hardware `machines` limits.
    machines: SortedMap<NodeId, load::Totals>,
    /// The metrics that are recorded over time, if any.
    history: Option<Box<history::History>>,
    next_machine_sample: Option<Time>,
    /// The time of the next sample of the brokers' threads or of the charted metrics, whichever is earlier.
    next_sample: Option<Time>,
}

impl Metrics {
    /// Enables metrics for the given nodes.
    pub fn keep(&mut self, nodes: &Nodes) {
        self.nodes = vec![Sensors::default(); nodes.slots.len()];
        self.brokers = nodes.broker_nodes().map(|(_, node)| node).collect();
    }

    /// Makes room for a node that is added during the run.
    pub(crate) fn add_node(&mut self) {
        if self.is_on() {
            self.nodes.push(Sensors::default());
        }
    }

    /// Returns whether metrics are enabled.
    #[inline]
    pub fn is_on(&self) -> bool {
        !self.nodes.is_empty()
    }

    /// Sets the start time for the metrics: the time at which the cluster has started up and the scenario's steps
    /// begin.
    pub fn begin(&mut self, at: Time) {
        self.story.began = at;
        self.isr_changes = IsrChanges::default();
        self.begin_history(at);
    }

    /// Updates a node's metrics with something that has happened on that node. For example, the node sent a request or
    /// its process started.
    pub fn take(&mut self, nodes: &Nodes, node: NodeId, fact: &Fact<'_>, ledger: &Ledger) {
        let Some(sensors) = self.nodes.get_mut(usize::from(node.0)) else { return };
        let (at, release) = (nodes.now, nodes.slot(node).era.release);
        match fact {
            Fact::Life(LifeEvent::Started, _) => *sensors = Sensors { started: at, ..Sensors::default() },
            Fact::Request { to, request, event: MessageEvent::Sent, .. } => match request {
                Request::Produce(produce) => {
                    let records = produce.partitions.iter().map(|(_, records)| records.count()).sum();
                    sensors.records.record(records, at);
                    sensors.measure_batches(produce, records, at);
                    self.story.batches.0 += produce.partitions.len() as u64;
                    self.story.batches.1 += records;
                    self.story.bytes +=
                        produce.partitions.iter().map(|(_, records)| records.size()).sum::<u64>();
                    if produce.acks != Acks::None {
                        sensors.in_flight.push((*to, ApiKey::Produce, at));
                    }
                }
                Request::Fetch(_) => sensors.in_flight.push((*to, ApiKey::Fetch, at)),
                request => sensors.group.on_request(request, *to),
            },
            Fact::Response { to, response, event: MessageEvent::Arrived } => {
                self.on_response(at, *to, node, response)
            }
            Fact::Response { to, response: Response::Fetch(fetch), event: MessageEvent::Sent } => {
                let records = fetch.partitions.iter().flat_map(|fetched| &fetched.records);
                let bytes = records.map(RecordBatch::size).sum::<u64>() + fetch.cut_off;
                sensors.meters.on_fetched(bytes, self.brokers.contains(to), release, (sensors.started, at));
            }
            Fact::Response { response: Response::ShareFetch(fetch), event: MessageEvent::Sent, .. } => {
                let batches = fetch.fetched.values().flatten().flat_map(|records| &records.batches);
                sensors.meters.bytes_out.mark(batches.map(RecordBatch::size).sum(), sensors.started, at);
            }
            Fact::Note(Note::Replica(_, note)) => {
                sensors.meters.on_note(note, release, (sensors.started, at));
                self.isr_changes.shrinks += u64::from(matches!(note, ReplicaNote::IsrShrunk { .. }));
                self.isr_changes.expansions += u64::from(matches!(note, ReplicaNote::IsrExpanded { .. }));
            }
            Fact::Delivery(delivery) => self.on_delivery(at, node, delivery, ledger),
            Fact::Note(note) => self.on_note(at, node, note, ledger),
            _ => {}
        }
    }

    /// Updates a KRaft controller's quorum metrics after it has handled an event.
    pub(crate) fn update(&mut self, nodes: &Nodes, node: NodeId) {
        if let (Some(sensors), Some((controller, raft))) =
            (self.nodes.get_mut(usize::from(node.0)), nodes.quorum_controller(node))
        {
            sensors.quorum.update(raft, nodes.now);
            sensors.unclean_elections.update(controller, raft, sensors.started, nodes.now);
        }
    }

    fn on_response(&mut self, at: Time, client: NodeId, by: NodeId, response: &Response) {
        let sensors = &mut self.nodes[usize::from(client.0)];
        sensors.group.on_response(response);
        sensors.throttle_time.record(response.throttle_time().millis(), at);
        let is_it = |(to, api, _): &(NodeId, ApiKey, Time)| *to == by && Some(*api) == response.api();
        if let Some(index) = sensors.in_flight.iter().position(is_it) {
            let (.., since) = sensors.in_flight.remove(index);
            sensors.latency.record(at.since(since).0, at);
        }
    }

    fn on_delivery(&mut self, at: Time, node: NodeId, delivery: &Delivery, ledger: &Ledger) {
        let sensors = &mut self.nodes[usize::from(node.0)];
        let story = &mut self.story;
        match delivery {
            Delivery::Acked { send, .. } => {
                let Some(send) = ledger.get(*send) else { return };
                let (records, waited) = (send.count as u64, send.waited(at));
                story.written += records;
                story.waited = story.waited + Micros(waited.0 * records);
                story.longest = story.longest.max(waited);
            }
            Delivery::Failed { send, .. } => {
                let records = ledger.get(*send).map_or(0, |send| send.count as u64);
                sensors.errors.record(records, at);
                story.failed += records;
            }
            Delivery::Polled { from, position, batches, high_watermark, .. } => {
                // Count the records in the batches instead of subtracting offsets. The consumer's position also
                // advances past transaction markers, aborted records, and records that compaction removed.
                let records = batches.iter().map(|batch| records_within(batch, *from..*position)).sum();
                sensors.records.record(records, at);
                sensors.bytes.record(batches.iter().map(RecordBatch::size).sum(), at);
                sensors.lag.record(u64::try_from(*high_watermark - *position).unwrap_or(0), at);
                story.read += records;
            }
            Delivery::Committed { result: Ok(()), .. } => sensors.group.commits += 1,
            _ => {}
        }
    }

    fn on_note(&mut self, at: Time, node: NodeId, note: &Note, ledger: &Ledger) {
        let sensors = &mut self.nodes[usize::from(node.0)];
        match note {
            Note::Client(ClientNote::Retries { send, .. }) => {
                let records = ledger.get(*send).map_or(0, |send| send.count as u64);
                sensors.retries.record(records, at);
                self.story.retried += records;
            }
            Note::Client(ClientNote::ConnectionLost { node: to, timed_out }) => {
                sensors.in_flight.retain(|(in_flight, ..)| in_flight != to);
                let joined = sensors.group.joining_with.take_if(|in_flight| in_flight == to);
                sensors.group.failed_rebalances += u64::from(joined.is_some());
                self.story.timed_out += u64::from(*timed_out);
            }
            Note::Controller(ControllerNote::LeaderAndIsrWritten { unclean: true, .. }) => {
                sensors.unclean_elections.count(sensors.started, at);
            }
            Note::Client(ClientNote::Polls) => sensors.group.on_poll_start(at),
            Note::Client(ClientNote::PollReturned { .. }) => sensors.group.on_poll_end(at),
            _ => {}
        }
    }

    /// Returns the time at which [`Metrics::sample`] must be called next, if at all.
    #[inline]
    pub(crate) fn next_sample(&self) -> Option<Time> {
        self.next_sample
    }

    /// Takes the samples that are due. `usage` returns the resource usage of a broker whose threads are simulated.
    pub(crate) fn sample(&mut self, nodes: &Nodes, usage: &dyn Fn(NodeId) -> Option<Usage>) {
        self.sample_machines(nodes.now, usage);
        self.sample_history(nodes, usage);
        self.schedule_sample();
    }

    fn schedule_sample(&mut self) {
        let of_history = self.history.as_ref().and_then(|history| history.next_sample);
        self.next_sample = self.next_machine_sample.into_iter().chain(of_history).min();
    }

    /// Returns the names of a node's metrics, including the thread and request metrics that `machines` adds.
    pub(crate) fn names(&self, nodes: &Nodes, node: NodeId) -> Vec<&'static str> {
        let mut names = names_of(&nodes.slot(node).process).to_vec();
        if elections::is_reported_by(nodes.slot(node)) {
            names.extend(elections::NAMES);
        }
        if self.machines.contains_key(&node) {
            names.extend(of_machines());
        }
        names
    }

    /// Returns one metric of a running process, or `None` if the process has no metric with that name. The queue sizes
    /// and idle percentages of a broker are those of the latest sample, which is at most 100 ms old.
    pub fn of(&self, nodes: &Nodes, node: NodeId, name: &str) -> Option<Value> {
        let machine = self.nodes.get(usize::from(node.0))?.machine.as_ref();
        self.read(nodes, node, name, machine.and_then(|machine| machine.usage.as_ref()))
    }

    /// Returns one metric as [`Metrics::of`] does, given the node's current resource usage.
    pub(crate) fn read(
        &self,
        nodes: &Nodes,
        node: NodeId,
        name: &str,
        usage: Option<&Usage>,
    ) -> Option<Value> {
        let sensors = self.nodes.get(usize::from(node.0))?;
        let (slot, now) = (nodes.slot(node), nodes.now);
        if elections::NAMES.contains(&name) {
            let has_meter = slot.status != Status::Down && elections::is_reported_by(slot);
            return has_meter.then(|| sensors.unclean_elections.value(name, sensors.started, now));
        }
        if !names_of(&slot.process).contains(&name) {
            if !self.machines.contains_key(&node) || of_machines().all(|known| known != name) {
                return None;
            }
            nodes.broker(node)?;
            let Some(usage) = usage else { return Some(Value(None)) };
            let uptime = now.since(sensors.started);
            return Some(match &sensors.machine {
                Some(machine) => machine.value(usage, uptime, name),
                None => load::MachineSensors::default().value(usage, uptime, name),
            });
        }
        let is_of_controller = slot.process.as_controller().is_some() && of_controllers().contains(&name);
        if is_of_controller {
            return Some(quorum::of_controller(nodes.quorum_controller(node)?, &sensors.quorum, now, name));
        }
        if let Process::Broker(_) = &*slot.process {
            let broker = nodes.broker(node)?;
            let of_reader = quorum::of_reader(broker, name);
            return of_reader.or_else(|| {
                Some(broker::value(broker, slot.era.release, &sensors.meters, (sensors.started, now), name))
            });
        }
        let Sensors { records, bytes, errors, retries, latency, lag, group, .. } = sensors;
        let assigned = || match &*slot.process {
            Process::Consumer(consumer) => {
                consumer.member().map_or(0, |member| member.membership.assigned().len() as u64)
            }
            _ => 0,
        };
        Some(Value(match name {
            "record-send-rate" | "records-consumed-rate" => Some(records.recent.rate(now)),
            "record-send-total" | "records-consumed-total" => Some(records.total * 1000),
            "bytes-consumed-rate" => Some(bytes.recent.rate(now)),
            "bytes-consumed-total" => Some(bytes.total * 1000),
            "record-error-rate" => Some(errors.recent.rate(now)),
            "record-error-total" => Some(errors.total * 1000),
            "record-retry-rate" => Some(retries.recent.rate(now)),
            "record-retry-total" => Some(retries.total * 1000),
            // Request latency is measured in microseconds, but reported in milliseconds.
            "request-latency-avg" | "fetch-latency-avg" => latency.average(now).map(|value| value / 1000),
            "request-latency-max" | "fetch-latency-max" => latency.largest(now).map(|value| value / 1000),
            "produce-throttle-time-avg" | "fetch-throttle-time-avg" => sensors.throttle_time.average(now),
            "produce-throttle-time-max" | "fetch-throttle-time-max" => sensors.throttle_time.largest(now),
            "records-lag-max" => lag.largest(now),
            "records-per-request-avg" => sensors.per_request.average(now),
            "batch-size-avg" => sensors.batch_size.average(now),
            "batch-size-max" => sensors.batch_size.largest(now),
            "compression-rate-avg" => sensors.compression.average(now).map(|value| value / 1000),
            "assigned-partitions" => Some(assigned() * 1000),
            "rebalance-total" => Some(group.rebalances * 1000),
            "failed-rebalance-total" => Some(group.failed_rebalances * 1000),
            "heartbeat-total" => Some(group.heartbeats * 1000),
            "commit-total" => Some(group.commits * 1000),
            "poll-idle-ratio-avg" => group.idle.average(now).map(|value| value / 1_000_000),
            "time-between-poll-avg" => group.between_polls.average(now).map(|value| value / 1000),
            "time-between-poll-max" => group.between_polls.largest(now).map(|value| value / 1000),
            other => unreachable!("metric {other} is listed but not implemented"),
        }))
    }
}

/// Counts the records in `batch` that have an offset in the range `offsets`. Decodes the batch only if compaction has
/// removed some of its records.
fn records_within(batch: &RecordBatch, offsets: Range<Offset>) -> u64 {
    let (first, end) = (batch.header.base_offset, batch.header.next_offset());
    if i64::from(batch.header.records_count) == end - first {
        return u64::try_from(end.min(offsets.end) - first.max(offsets.start)).unwrap_or(0);
    }
    batch.records().map_while(Result::ok).filter(|record| offsets.contains(&record.offset)).count() as u64
}
