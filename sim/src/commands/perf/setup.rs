//! The description of a performance test, and its validation. The cluster is validated and started as a scenario.

use super::costs::{CpuSpeed, broker_costs};
use super::network_thread::MEMORY_PER_BATCH;
use crate::input::parse::parse;
use kafka::config::{BrokerConfig, ProducerConfig};
use kafka::era::Era;
use kafka::ids::BrokerId;
use kafka::log::batch::MessageFormat;
use kafka::log::compression::CompressionType;
use kafka::time::Micros;
use serde_json::json;
use simulator::engine::load::MachineSpec;
use simulator::language::check::broker_settings::{of_broker, pairs};
use simulator::language::check::given::Given;
use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::cluster::{ClientSpec, ControllerKind};
use simulator::language::grammar::file::Scenario;
use simulator::language::grammar::words::{Setting, Span, Table};
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::Source;

/// The name of the topic of every test.
pub(super) const TOPIC: &str = "perf";
/// The name of the consumer's node.
pub(super) const CONSUMER: &str = "consumer-1";
/// The most memory that the producers' buffers, or the logs of a consumer test, may take in the simulator.
pub(super) const MAX_MEMORY: u64 = 2_000_000_000;
/// The longest time that a test may take because of `--throughput`, in seconds.
const MAX_SECONDS: u64 = 24 * 3600;

/// A performance test.
#[derive(Clone, Debug)]
pub struct Test {
    /// Whether the test measures a consumer. The producers then only write the records that the consumer reads.
    pub is_consumer: bool,
    /// The number of records of all producers together.
    pub records: u64,
    pub record_size: u64,
    /// The limit on the records per second of all producers together.
    pub throughput: Option<u64>,
    pub producers: u64,
    pub era: Era,
    /// The control plane that the user has chosen. By default, a release that has ZooKeeper uses it.
    pub controller: Option<ControllerKind>,
    pub brokers: u64,
    pub partitions: u64,
    pub replication_factor: u64,
    pub producer_settings: Vec<Given>,
    pub consumer_settings: Vec<Given>,
    pub broker_settings: Vec<Given>,
    pub topic_settings: Vec<Given>,
    /// The default quotas of every client id.
    pub quotas: Vec<Given>,
    /// The one-way latency of the network.
    pub latency: Micros,
    /// The machine of each broker. Its costs are replaced by those of the test.
    pub machine: MachineSpec,
    pub cpu_speed: CpuSpeed,
    pub client_cores: u32,
    pub client_cpu_speed: CpuSpeed,
}

/// A test that is valid and can run.
#[derive(Clone, Debug)]
pub struct ValidTest {
    pub test: Test,
    pub(super) scenario: ValidScenario,
    pub(super) producer: ProducerConfig,
    pub(super) machine: MachineSpec,
    /// The topic's `compression.type`, if it differs from the producer's.
    pub(super) recompression: Option<CompressionType>,
    /// Whether the brokers read only the headers of batches, so that the records can be replaced by zeros.
    pub(super) blanks_records: bool,
}

/// Returns the settings as a table. A later value of a setting replaces an earlier one.
fn table(defaults: &[(&str, &str)], given: &[Given]) -> Table<Setting> {
    let mut all: Vec<(String, Setting)> = Vec::new();
    let given = given.iter().map(|(name, value)| (name.as_str(), value.as_str()));
    for (name, value) in defaults.iter().copied().chain(given) {
        all.retain(|(known, _)| known != name);
        all.push((name.to_owned(), Setting(value.to_owned())));
    }
    Table(all)
}

impl Test {
    /// Validates the test.
    ///
    /// # Errors
    /// If a setting is unknown or invalid, or if the test exceeds a limit.
    pub fn validate(self) -> Result<ValidTest, Problem> {
        const CHECKED: &str = "the settings were validated as part of the scenario";
        let without_place = |problem: Problem| Problem { place: None, label: None, ..problem };
        let scenario =
            ValidScenario::of(self.scenario().map_err(without_place)?, "perf").map_err(without_place)?;
        let (era, cluster) = (&self.era, &scenario.scenario().cluster);
        let producer = ProducerConfig::new(era, &pairs(&cluster.clients.0[0].1.settings)).expect(CHECKED);
        let settings = of_broker(scenario.scenario(), era, "broker-0");
        let defaults = BrokerConfig::new(era, BrokerId(0), &settings).expect(CHECKED).topic_defaults;
        let topic = defaults.with(era, &pairs(&cluster.topics.0[0].1.settings)).expect(CHECKED);
        let recompression = topic.compression.filter(|own| *own != producer.compression);
        let costs = broker_costs(self.record_size, producer.compression, recompression, self.cpu_speed);
        let blanks_records = MessageFormat::of(era) == MessageFormat::V2
            && !topic.cleanup.compact
            && topic.max_timestamp_age().is_none()
            && recompression.is_none();
        let machine = MachineSpec { costs, ..self.machine.clone() };
        let valid = ValidTest { test: self, scenario, producer, machine, recompression, blanks_records };
        valid.check_limits()?;
        Ok(valid)
    }

    /// Returns whether the cluster uses KRaft.
    pub(super) fn has_quorum(&self) -> bool {
        self.controller == Some(ControllerKind::KRaft) || !self.era.has_zookeeper()
    }

    fn scenario(&self) -> Result<Scenario, Problem> {
        if self.controller == Some(ControllerKind::ZooKeeper) && self.has_quorum() {
            let problem = Problem::new(format!("Kafka {} has no ZooKeeper", self.era.release));
            return Err(problem.help("add `--era 3.9`, or an earlier release"));
        }
        let quotas: serde_json::Map<_, _> =
            self.quotas.iter().map(|(name, value)| (name.clone(), json!(value))).collect();
        let set_quota = (!quotas.is_empty()).then(|| json!({ "set_quota": { "settings": quotas } }));
        let mut steps = vec![json!({ "machines": {} })];
        steps.extend(set_quota);
        steps.push(json!({ "run_for": "100ms" }));
        let file = json!({
            "title": "A performance test",
            "cluster": {
                "brokers": self.brokers,
                "topics": { TOPIC: { "partitions": self.partitions, "replication-factor": self.replication_factor } },
                "network": { "latency": Span(self.latency).to_string() },
            },
            "steps": steps,
            "verdicts": { self.era.release.to_string(): "holds" },
        });
        let mut scenario = (*parse(Source::of("perf", &file.to_string()))?.scenario).clone();
        let cluster = &mut scenario.cluster;
        cluster.controller = self.controller.unwrap_or_default();
        // Frequent retention checks let a long test delete old segments, which keeps its memory use bounded.
        let mut defaults = vec![("log.retention.check.interval.ms", "500")];
        let offsets_replicas = self.brokers.min(3).to_string();
        defaults.extend(self.is_consumer.then_some(("offsets.topic.replication.factor", &*offsets_replicas)));
        cluster.settings = table(&defaults, &self.broker_settings);
        cluster.topics.0[0].1.settings = table(&[], &self.topic_settings);
        let client = |settings| ClientSpec { settings, ..ClientSpec::default() };
        for number in 1..=self.producers {
            cluster
                .clients
                .0
                .push((format!("producer-{number}"), client(table(&[], &self.producer_settings))));
        }
        if self.is_consumer {
            let of_the_tool = [("group.id", "perf-consumer"), ("auto.offset.reset", "earliest")];
            cluster
                .clients
                .0
                .push((CONSUMER.to_owned(), client(table(&of_the_tool, &self.consumer_settings))));
        }
        Ok(scenario)
    }
}

impl ValidTest {
    /// Returns a sentence for each setting that has no effect, and for each default that Trial has changed.
    pub fn notes(&self) -> Vec<String> {
        self.scenario.notes()
    }

    /// Returns the approximate size of one record in a batch, in bytes.
    pub(super) fn stored_record_size(&self) -> u64 {
        self.test.record_size + 10
    }

    fn check_limits(&self) -> Result<(), Problem> {
        let test = &self.test;
        if self.producer.transactional_id.is_some() {
            return Err(
                Problem::new("`trial perf` does not simulate transactions").help("remove `transactional.id`")
            );
        }
        if test.producers > test.records {
            let what = format!("{} producers cannot share {} records", test.producers, test.records);
            return Err(
                Problem::new(what).help("`--num-records` counts the records of all producers together")
            );
        }
        if test.throughput.is_some_and(|rate| test.records / rate > MAX_SECONDS) {
            let problem =
                Problem::new("at this `--throughput`, the test would take more than 24 simulated hours");
            return Err(problem.help("raise `--throughput`, or lower `--num-records`"));
        }
        let (size, batch_size) = (self.stored_record_size(), u64::from(self.producer.batch_size));
        if let Some(buffer) = self.producer.buffer_memory.filter(|buffer| *buffer < batch_size) {
            let what = format!(
                "`batch.size` ({batch_size}) is larger than `buffer.memory` ({buffer}), so `send()` would throw an \
                 exception"
            );
            return Err(Problem::new(what).help("raise `buffer.memory`, or lower `batch.size`"));
        }
        let per_batch = (batch_size / size).max(1);
        let buffered = self.producer.buffer_memory.unwrap_or(u64::MAX) / batch_size.max(size) * per_batch;
        let buffered = buffered.saturating_mul(test.producers).min(test.records);
        if buffered * size + buffered / per_batch * MEMORY_PER_BATCH > MAX_MEMORY {
            let problem =
                Problem::new("the producers' buffers would take more than 2 GB of the simulator's memory");
            return Err(problem.help("lower `buffer.memory`, `--producers` or `--num-records`"));
        }
        let records = if self.blanks_records { 0 } else { test.records * size };
        let logs =
            (test.records / per_batch * MEMORY_PER_BATCH + records).saturating_mul(test.replication_factor);
        if test.is_consumer && logs > MAX_MEMORY {
            return Err(too_much_to_consume());
        }
        Ok(())
    }
}

/// Returns the error for a consumer test whose records do not fit into the simulator's memory.
pub(super) fn too_much_to_consume() -> Problem {
    Problem::new("the records that the consumer reads would take more than 2 GB of the simulator's memory")
        .help("lower `--messages`, or raise the producer's `batch.size`")
}
