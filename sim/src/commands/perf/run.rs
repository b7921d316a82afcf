//! Runs a performance test on a simulated cluster, and measures it.

use super::bottleneck::{Bottleneck, BrokerLoad, ClientLoad, ConnectionLoad, Evidence, diagnose};
use super::consumer::ConsumerTool;
use super::costs::ClientCosts;
use super::cpu::{Cpu, Thread};
use super::latency::Latencies;
use super::network_thread::{MEMORY_PER_BATCH, NetworkThread};
use super::producer::{ProducerTool, Workload, random_letters};
use super::restart::{self, Restarts};
use super::setup::{CONSUMER, MAX_MEMORY, TOPIC, ValidTest, too_much_to_consume};
use kafka::command::NodeCommand;
use kafka::ids::{NodeId, Topic};
use kafka::log::compression::CompressionType;
use kafka::messages::ApiKey;
use kafka::messages::produce::Acks;
use kafka::time::{Micros, Time, Timestamp};
use simulator::base::facts::EventId;
use simulator::base::nodes::{CustomProcess, Process};
use simulator::engine::kernel::host::host;
use simulator::engine::load::Usage;
use simulator::language::syntax::problem::Problem;
use simulator::runner::started_cluster;
use simulator::simulation::World;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// The simulated time after which a test is stopped if no record has completed.
pub const STALL_TIMEOUT: Micros = Micros(600_000_000);
/// The simulator's memory for logs, above which a producer test deletes old segments.
const LOG_MEMORY: u64 = 100_000_000;
/// The time by which every broker has started to check retention (`log.initial.task.delay.ms`).
const RETENTION_STARTS: Time = Time(35_000_000);
/// The number of events between two checks of a test's progress and memory.
const CHECK_INTERVAL: u64 = 1024;
/// The length of the payload that compressed records are cut from. It is longer than the window of every codec.
const COMPRESSED_PAYLOAD: u64 = 4 << 20;

/// The result of a performance test.
#[derive(Clone, Debug)]
pub struct Measurement {
    /// The number of records that were acknowledged, or that the consumer received.
    pub records: u64,
    /// The number of records that could not be sent, by the name of the error.
    pub failed: BTreeMap<&'static str, u64>,
    /// The number of records that had no result when the test was stopped after [`STALL_TIMEOUT`].
    pub unfinished: u64,
    /// The wall clock at the start of the test.
    pub started_at: Timestamp,
    pub elapsed: Micros,
    /// The part of `elapsed` in which the consumer joined its group.
    pub rebalance: Micros,
    pub latencies: Latencies,
    pub evidence: Evidence,
    /// `None` if no record was acknowledged or received.
    pub bottleneck: Option<Bottleneck>,
    /// The times of a broker's failure and restart after the test, if they were asked for.
    pub restarts: Option<Restarts>,
}

impl Measurement {
    /// Returns whether every record was acknowledged or received.
    pub fn is_complete(&self) -> bool {
        self.failed.is_empty() && self.unfinished == 0 && self.evidence.total(|of| of.dropped) == 0
    }
}

/// Runs a test. `progress` counts the records that were written and read. With `restarts`, a broker is then stopped and
/// started again.
///
/// # Errors
/// If the cluster does not start, or if the records of a consumer test do not fit into memory.
pub fn run(valid: &ValidTest, restarts: bool, progress: &AtomicU64) -> Result<Measurement, Problem> {
    host(0, || {
        let mut driver = Driver::start(valid, progress)?;
        let mut report = driver.produce()?;
        if valid.test.is_consumer && report.records > 0 {
            report = driver.consume(report)?;
        }
        report.restarts = restarts.then(|| restart::measure(driver.world));
        Ok(report)
    })
}

/// A cluster during a test.
struct Driver<'a> {
    valid: &'a ValidTest,
    progress: &'a AtomicU64,
    world: World,
    costs: ClientCosts,
    /// The nodes of the clients that run now.
    clients: Vec<NodeId>,
    /// The start of the measured interval, and the brokers' usage at that time.
    since: (Time, BTreeMap<NodeId, Usage>),
    /// For each client and broker, the sums of `TotalTimeMs` and `RemoteTimeMs` of the Produce or Fetch requests in the
    /// measured interval.
    served: BTreeMap<(NodeId, NodeId), (Micros, Micros)>,
    /// The log memory and the bytes that the producers had written when retention was last adjusted.
    at_last_retention: (u64, u64),
}

impl<'a> Driver<'a> {
    fn start(valid: &'a ValidTest, progress: &'a AtomicU64) -> Result<Driver<'a>, Problem> {
        let test = &valid.test;
        let mut world = started_cluster(&valid.scenario)?;
        let stored = if valid.blanks_records { 0 } else { valid.stored_record_size() };
        if test.records.saturating_mul((stored + MEMORY_PER_BATCH) * test.replication_factor) > LOG_MEMORY {
            while world.step_unfollowed(RETENTION_STARTS).is_some() {}
        }
        for (_, node) in world.nodes.broker_nodes().collect::<Vec<_>>() {
            world.describe_machine(node, valid.machine.clone());
        }
        Ok(Driver {
            valid,
            progress,
            world,
            costs: ClientCosts::new(test.record_size, valid.producer.compression, test.client_cpu_speed),
            clients: Vec::new(),
            since: Default::default(),
            served: BTreeMap::new(),
            at_last_retention: (0, 0),
        })
    }

    /// Replaces the process of a client's node by a tool that wraps it, and wakes the tool.
    fn start_tool(&mut self, name: &str, tool: impl FnOnce(Process, Cpu) -> Box<dyn CustomProcess>) {
        let world = &mut self.world;
        let (node, now) = (world.nodes.find(name).expect("the scenario has this client"), world.now());
        let slot = &mut world.nodes.slots[usize::from(node.0)];
        let cpu = Cpu::new(self.valid.test.client_cores, now);
        slot.process = Arc::new(Process::Custom(tool((*slot.process).clone(), cpu)));
        let machine = &mut world.kernel.machines[usize::from(node.0)];
        // The tool accounts for its own CPU time, so the kernel must not add the fixed cost of an event.
        machine.slow = 0;
        machine.set_deadline(Some(now), true, EventId::default());
        world.reschedule(node);
        self.clients.push(node);
    }

    fn producers(&self) -> impl Iterator<Item = &ProducerTool> {
        self.clients.iter().filter_map(|node| self.world.nodes.custom(*node))
    }

    fn consumer(&self) -> Option<&ConsumerTool> {
        self.world.nodes.custom(*self.clients.first()?)
    }

    fn produce(&mut self) -> Result<Measurement, Problem> {
        let ValidTest { test, producer: config, blanks_records, .. } = self.valid;
        let payload = random_letters(match config.compression {
            CompressionType::None if *blanks_records => test.record_size,
            _ => (test.records * test.record_size).min(COMPRESSED_PAYLOAD).max(test.record_size),
        } as usize);
        let buffer = config.buffer_memory.filter(|_| config.acks == Acks::None);
        for index in 0..test.producers {
            let workload = Workload {
                topic: Topic::new(TOPIC),
                records: (test.records + index) / test.producers,
                record_size: test.record_size as usize,
                payload: payload.clone(),
                rate: test.throughput.map(|records| (records, Micros(test.producers * 1_000_000))),
                max_unsent: buffer.map_or(u64::MAX, |bytes| (bytes / self.valid.stored_record_size()).max(1)),
            };
            let costs = self.costs;
            self.start_tool(&format!("producer-{}", index + 1), |process, cpu| {
                let Process::Producer(producer) = process else { unreachable!("the node is a producer") };
                Box::new(ProducerTool::new(*producer, workload, costs, *blanks_records, cpu))
            });
        }
        self.start_measuring();
        let started_at = self.world.wall_clock(self.clients[0]);
        self.run_until_done(0)?;
        let (mut latencies, mut failed) = (Latencies::default(), BTreeMap::new());
        for producer in self.producers() {
            latencies.merge(&producer.latencies);
            for (error, count) in &producer.failed {
                *failed.entry(error.name(&test.era)).or_default() += count;
            }
        }
        let records = self.producers().map(|producer| producer.acknowledged).sum();
        let evidence = self.evidence();
        Ok(Measurement {
            records,
            failed,
            unfinished: test.records - self.completed(),
            started_at,
            elapsed: evidence.elapsed,
            rebalance: Micros::ZERO,
            latencies,
            bottleneck: (records > 0).then(|| diagnose(self.valid, &evidence)),
            evidence,
            restarts: None,
        })
    }

    /// Reads the records that the producers have written.
    fn consume(&mut self, written: Measurement) -> Result<Measurement, Problem> {
        let (costs, started) = (self.costs, self.world.now());
        self.clients.clear();
        self.start_tool(CONSUMER, |process, cpu| {
            let Process::Consumer(consumer) = process else { unreachable!("the node is a consumer") };
            Box::new(ConsumerTool::new(*consumer, Topic::new(TOPIC), written.records, costs, cpu))
        });
        let started_at = self.world.wall_clock(self.clients[0]);
        let has_joined = self.run_until_done(written.records)?;
        let rebalance = self.world.now().since(started);
        self.start_measuring();
        if has_joined {
            self.run_until_done(written.records)?;
        }
        let (records, evidence) = (self.completed(), self.evidence());
        Ok(Measurement {
            records,
            unfinished: written.unfinished + written.records.saturating_sub(records),
            started_at,
            elapsed: rebalance + evidence.elapsed,
            rebalance,
            latencies: Latencies::default(),
            bottleneck: (records > 0).then(|| diagnose(self.valid, &evidence)),
            evidence,
            ..written
        })
    }

    /// Returns the number of records for which the running clients have a result.
    fn completed(&self) -> u64 {
        self.consumer()
            .map_or_else(|| self.producers().map(ProducerTool::completed).sum(), |tool| tool.received)
    }

    fn usage(&self) -> BTreeMap<NodeId, Usage> {
        self.world
            .nodes
            .broker_nodes()
            .filter_map(|(_, node)| Some((node, self.world.usage(node)?)))
            .collect()
    }

    fn start_measuring(&mut self) {
        self.add_request_times();
        self.served.clear();
        self.since = (self.world.now(), self.usage());
    }

    fn add_request_times(&mut self) {
        for (broker, times) in self.world.take_request_times() {
            if matches!(times.api, Some(ApiKey::Produce | ApiKey::Fetch)) && !times.is_from_follower {
                let (total, remote) = self.served.entry((times.client, broker)).or_default();
                (*total, *remote) = (*total + times.total(), *remote + times.remote);
            }
        }
    }

    /// Runs the cluster until every running client has delivered a result. Returns false if the test has stalled.
    /// `earlier` is the progress before these clients started.
    fn run_until_done(&mut self, earlier: u64) -> Result<bool, Problem> {
        let (mut running, mut completed, mut changed_at) = (self.clients.len(), 0, self.world.now());
        while running > 0 {
            let is_stalled = self.world.step_unfollowed(changed_at + STALL_TIMEOUT).is_none();
            if !is_stalled {
                running -=
                    self.world.deliveries().iter().filter(|(node, _)| self.clients.contains(node)).count();
            }
            if is_stalled || self.world.events().is_multiple_of(CHECK_INTERVAL) {
                if std::mem::replace(&mut completed, self.completed()) < completed {
                    changed_at = self.world.now();
                } else if is_stalled {
                    return Ok(false);
                }
                self.progress.store(earlier + completed, Ordering::Relaxed);
                self.add_request_times();
                self.limit_log_memory()?;
            }
        }
        Ok(true)
    }

    /// Sets the topic's retention so that its logs take about [`LOG_MEMORY`], once the producers have written that
    /// much. The retention in bytes depends on the size of the batches so far.
    fn limit_log_memory(&mut self) -> Result<(), Problem> {
        let test = &self.valid.test;
        let memory =
            self.producers().map(|tool| tool.network.log_memory).sum::<u64>() * test.replication_factor;
        if test.is_consumer {
            return if memory > MAX_MEMORY { Err(too_much_to_consume()) } else { Ok(()) };
        }
        if memory < self.at_last_retention.0 + LOG_MEMORY {
            return Ok(());
        }
        let connections = self.producers().flat_map(|tool| tool.network.connections.values());
        let bytes: u64 = connections.map(|connection| connection.bytes).sum();
        let retention = (bytes - self.at_last_retention.1) / test.partitions;
        self.at_last_retention = (memory, bytes);
        // A segment must hold the largest request, and Kafka rejects segments below 1 MiB.
        let smallest = u64::from(self.valid.producer.max_request_size).clamp(1 << 20, 1 << 30);
        let segment = (retention / 8).clamp(smallest, 1 << 30);
        let settings =
            [("retention.bytes", retention), ("segment.bytes", segment), ("file.delete.delay.ms", 0)];
        let settings = settings.map(|(name, value)| (name.to_owned(), Some(value.to_string()))).into();
        let operator = self.world.nodes.find("operator").expect("a scenario has an operator");
        self.world.submit(operator, NodeCommand::AlterTopicConfig { topic: Topic::new(TOPIC), settings });
        Ok(())
    }

    /// Returns how the clients and brokers spent the measured interval.
    fn evidence(&mut self) -> Evidence {
        self.add_request_times();
        let nodes = &self.world.nodes;
        let client = |node: &NodeId| {
            let producer: Option<&ProducerTool> = nodes.custom(*node);
            let (cpu, network): (&Cpu, &NetworkThread) = match (producer, self.consumer()) {
                (Some(tool), _) => (&tool.cpu, &tool.network),
                (None, tool) => tool.map(|tool| (&tool.cpu, &tool.network)).expect("a client runs a tool"),
            };
            let connections = network.connections.iter().map(|(broker, connection)| {
                let (in_broker, remote) = self.served.get(&(*node, *broker)).copied().unwrap_or_default();
                ConnectionLoad {
                    broker: nodes.name(*broker).to_owned(),
                    seen_by_client: *connection,
                    in_broker,
                    remote,
                }
            });
            ClientLoad {
                name: nodes.name(*node).to_owned(),
                application: cpu.used(Thread::Application),
                network: cpu.used(Thread::Network),
                slept: producer.map_or(Micros::ZERO, |tool| tool.slept),
                blocked: producer.map_or(Micros::ZERO, |tool| tool.blocked),
                connections: connections.collect(),
            }
        };
        let broker = |(node, usage): (NodeId, Usage)| {
            let before = self.since.1.get(&node).filter(|before| before.since == usage.since);
            BrokerLoad::between(nodes.name(node), &before.copied().unwrap_or_default(), &usage)
        };
        Evidence {
            elapsed: Micros(self.world.now().since(self.since.0).0.max(1)),
            is_of_consumer: self.consumer().is_some(),
            clients: self.clients.iter().map(client).collect(),
            brokers: self.usage().into_iter().map(broker).collect(),
        }
    }
}
