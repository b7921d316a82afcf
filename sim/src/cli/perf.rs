//! `trial perf`: runs Kafka's producer or consumer performance test on a simulated cluster.

use super::options::{Format, setting, settings};
use super::out::Out;
use super::outcome::CommandOutcome;
use crate::commands::jobs;
use crate::commands::perf::{CpuSpeed, Row, Test, ValidTest, run, sweep_text};
use crate::commands::variants::Variants;
use crate::formats::numbers::whole;
use crate::input::parse;
use clap::Args;
use kafka::collections::SortedSet;
use kafka::config::{self, ConfigKind, Definition};
use kafka::era::Era;
use kafka::time::Micros;
use serde::de::DeserializeOwned;
use serde_json::json;
use simulator::engine::load::MachineSpec;
use simulator::language::check::eras;
use simulator::language::check::given::Given;
use simulator::language::grammar::cluster::ControllerKind;
use simulator::language::grammar::words::{Bandwidth, ByteSize, Span};
use simulator::language::limits;
use simulator::language::syntax::problem::{Problem, near};
use simulator::language::syntax::source::Source;
use simulator::runner::validation::validate;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::sync::atomic::AtomicU64;

const KAFKA: &str = "Options of Kafka's tools";
const CLUSTER: &str = "Cluster";
const MACHINES: &str = "Machines";

/// The largest number of values in a sweep.
const MAX_SWEEP: usize = 50;

/// Run a performance test.
#[derive(Args, Debug)]
#[command(
    allow_negative_numbers = true,
    after_help = "Examples:
  trial perf --num-records 1000000 --record-size 1000
  trial perf --num-records 100000 --record-size 100 --producer-props acks=1 linger.ms=0 --replication-factor 3
  trial perf --consumer --messages 500000 --page-cache 100MB
  trial perf --num-records 100000 --record-size 200 --sweep batch.size=500,16384,200000
  trial perf --num-records 400000 --sweep partitions=3,30,300
  trial perf replication/min-isr --num-records 1000000

`perf` prints the summary of kafka-producer-perf-test or kafka-consumer-perf-test, and names the bottleneck. The \
numbers come from a model of the clients' and brokers' machines. docs/internals/calibration.md compares them with
real Kafka.
Exit codes: 0 every record was acknowledged or received, 1 some records were not, 2 bad input."
)]
pub struct PerfArguments {
    /// A scenario file that gives the release, the brokers, a topic, the record size and the settings. Options override
    /// it.
    #[arg(value_name = "FILE")]
    file: Option<PathBuf>,
    /// Test a consumer. Producers first write the records, and one consumer then reads them.
    #[arg(long)]
    consumer: bool,
    /// Run the test once for each value of a Kafka setting or of an option such as `partitions`, `replicas`,
    /// `producers` or `cores`. A sweep over `partitions` also measures failover and start-up times.
    #[arg(long, value_name = "NAME=V1,V2,...", value_parser = settings)]
    sweep: Option<(String, Vec<String>)>,
    /// The output format: text, or one JSON object for each test.
    #[arg(long, default_value = "text")]
    format: Format,

    /// The number of records, of all producers together.
    #[arg(long, visible_alias = "messages", value_name = "N", help_heading = KAFKA)]
    num_records: String,
    /// The size of each record's value in bytes. The value consists of random capital letters. [default: 1000]
    #[arg(long, value_name = "BYTES", help_heading = KAFKA)]
    record_size: Option<String>,
    /// The highest number of records per second, of all producers together. -1 means no limit.
    #[arg(long, value_name = "N", default_value = "-1", help_heading = KAFKA)]
    throughput: String,
    /// Producer settings.
    #[arg(long, num_args = 1.., value_name = "NAME=VALUE", value_parser = setting, help_heading = KAFKA)]
    producer_props: Vec<Given>,
    /// Consumer settings.
    #[arg(long, num_args = 1.., value_name = "NAME=VALUE", value_parser = setting, help_heading = KAFKA)]
    #[arg(requires = "consumer")]
    consumer_props: Vec<Given>,
    /// Settings of the tested client: the producer, or with `--consumer` the consumer.
    #[arg(long, num_args = 1.., value_name = "NAME=VALUE", value_parser = setting, help_heading = KAFKA)]
    command_property: Vec<Given>,
    /// A properties file with producer settings. Settings on the command line override it.
    #[arg(long = "producer.config", value_name = "FILE", help_heading = KAFKA)]
    producer_config: Option<PathBuf>,
    /// A properties file with consumer settings. Settings on the command line override it.
    #[arg(long = "consumer.config", value_name = "FILE", requires = "consumer", help_heading = KAFKA)]
    consumer_config: Option<PathBuf>,
    /// A properties file with settings of the tested client.
    #[arg(long, value_name = "FILE", help_heading = KAFKA)]
    command_config: Option<PathBuf>,
    /// The topic of FILE to test. [default: that of the first workload]
    #[arg(long, value_name = "NAME", help_heading = KAFKA)]
    topic: Option<String>,
    /// Has no effect: the test connects to no real cluster.
    #[arg(long, alias = "broker-list", value_name = "HOST:PORT", help_heading = KAFKA)]
    bootstrap_server: Option<String>,
    /// Sets the consumer's `max.partition.fetch.bytes`.
    #[arg(long, value_name = "BYTES", requires = "consumer", help_heading = KAFKA)]
    fetch_size: Option<String>,
    /// Has no effect.
    #[arg(long, hide = true)]
    print_metrics: bool,
    /// Has no effect.
    #[arg(long, hide = true)]
    reporting_interval: Option<String>,
    /// Has no effect.
    #[arg(long, hide = true)]
    show_detailed_stats: bool,
    /// Has no effect.
    #[arg(long, hide = true)]
    hide_header: bool,
    /// Has no effect.
    #[arg(long, hide = true)]
    timeout: Option<String>,
    /// Has no effect.
    #[arg(long, hide = true)]
    threads: Option<String>,
    /// Has no effect.
    #[arg(long, hide = true)]
    group: Option<String>,
    /// Is refused.
    #[arg(long, hide = true)]
    payload_file: Option<String>,
    /// Is refused.
    #[arg(long, hide = true)]
    warmup_records: Option<String>,
    /// Is refused.
    #[arg(long, hide = true)]
    transactional_id: Option<String>,

    /// The Kafka release of brokers and clients. [default: the newest]
    #[arg(long, value_name = "RELEASE", help_heading = CLUSTER)]
    era: Option<String>,
    /// The control plane: `zookeeper` or `kraft`. [default: ZooKeeper if the release has it]
    #[arg(long, value_name = "KIND", help_heading = CLUSTER)]
    controller: Option<String>,
    /// The number of brokers. [default: the highest replication factor]
    #[arg(long, value_name = "N", help_heading = CLUSTER)]
    brokers: Option<String>,
    /// The number of partitions of the topic. [default: 1]
    #[arg(long, value_name = "N", help_heading = CLUSTER)]
    partitions: Option<String>,
    /// The number of replicas of each partition. [default: 1, or up to 3 in a sweep over `partitions`]
    #[arg(long, visible_alias = "replicas", value_name = "N", help_heading = CLUSTER)]
    replication_factor: Option<String>,
    /// The number of producers, each on its own machine. [default: 1]
    #[arg(long, value_name = "N", help_heading = CLUSTER)]
    producers: Option<String>,
    /// Broker settings.
    #[arg(long, num_args = 1.., value_name = "NAME=VALUE", value_parser = setting, help_heading = CLUSTER)]
    broker_props: Vec<Given>,
    /// Topic settings.
    #[arg(long, num_args = 1.., value_name = "NAME=VALUE", value_parser = setting, help_heading = CLUSTER)]
    topic_props: Vec<Given>,
    /// Quotas of each client, such as `producer_byte_rate=1000000`.
    #[arg(long, num_args = 1.., value_name = "NAME=VALUE", value_parser = setting, help_heading = CLUSTER)]
    quota: Vec<Given>,
    /// The one-way latency of the network. [default: 100us]
    #[arg(long, value_name = "TIME", help_heading = CLUSTER)]
    latency: Option<String>,

    /// The number of cores of each broker. [default: 8]
    #[arg(long, value_name = "N", help_heading = MACHINES)]
    cores: Option<String>,
    /// The disk bandwidth of each broker. [default: 250MB/s]
    #[arg(long, value_name = "BANDWIDTH", help_heading = MACHINES)]
    disk: Option<String>,
    /// The network bandwidth of each broker, in each direction. [default: 10Gbit/s]
    #[arg(long, value_name = "BANDWIDTH", help_heading = MACHINES)]
    network: Option<String>,
    /// The size of each broker's page cache. [default: 8GB]
    #[arg(long, value_name = "SIZE", help_heading = MACHINES)]
    page_cache: Option<String>,
    /// The speed of a broker's cores, relative to the machine on which the model was calibrated. [default: 1]
    #[arg(long, value_name = "FACTOR", help_heading = MACHINES)]
    cpu_speed: Option<String>,
    /// The number of cores of each client. A producer uses at most two. [default: 2]
    #[arg(long, value_name = "N", help_heading = MACHINES)]
    client_cores: Option<String>,
    /// The speed of a client's cores, relative to the machine on which the model was calibrated. [default: 1]
    #[arg(long, value_name = "FACTOR", help_heading = MACHINES)]
    client_cpu_speed: Option<String>,
}

/// The options that `--sweep` can vary: the name of each, and its value on the command line.
type Options<'a> = [(&'static str, Option<&'a String>); 17];

/// Parses the value of one of the [`Options`], and stores it in a test. The error says what was expected.
fn set_option(test: &mut Test, name: &str, text: &str) -> Result<(), String> {
    match name {
        "num-records" => test.records = whole(text, 1..=10_000_000_000)?,
        "record-size" => test.record_size = whole(text, 0..=100_000_000)?,
        "throughput" => {
            let rate = (text != "-1").then(|| whole(text, 1..=1_000_000_000)).transpose();
            test.throughput = rate.map_err(|expected| format!("{expected}, or -1 for no limit"))?;
        }
        "era" => test.era = eras::read(text).map_err(|problem| problem.what)?,
        "controller" => {
            test.controller = Some(match text {
                "zookeeper" => ControllerKind::ZooKeeper,
                "kraft" => ControllerKind::KRaft,
                _ => return Err("expected `zookeeper` or `kraft`".to_owned()),
            });
        }
        "brokers" => test.brokers = whole(text, 1..=limits::BROKERS)?,
        "partitions" => test.partitions = whole(text, 1..=limits::PARTITIONS as u64)?,
        "replication-factor" => test.replication_factor = whole(text, 1..=limits::BROKERS)?,
        "producers" => test.producers = whole(text, 1..=1_000)?,
        "latency" => {
            let Span(Micros(latency)) = Span::parse(text)?;
            test.latency = Micros(within(latency, 1..=1_000_000, "a time from 1us to 1s")?);
        }
        "cores" => test.machine.cores = whole(text, 1..=1_024)? as u32,
        "disk" => test.machine.disk = bandwidth(text)?,
        "network" => test.machine.network = bandwidth(text)?,
        "page-cache" => {
            let size = quantity::<ByteSize>(text)?.0;
            test.machine.page_cache = within(size, 1_000_000..=100_000_000_000_000, "1MB to 100TB")?;
        }
        "cpu-speed" => test.cpu_speed = speed(text)?,
        "client-cores" => test.client_cores = whole(text, 1..=1_024)? as u32,
        "client-cpu-speed" => test.client_cpu_speed = speed(text)?,
        _ => unreachable!("`{name}` is listed as an option, but has no parser"),
    }
    Ok(())
}

fn within(value: u64, range: RangeInclusive<u64>, expected: &str) -> Result<u64, String> {
    if range.contains(&value) { Ok(value) } else { Err(format!("expected {expected}")) }
}

/// Parses a plain number, or a number with a unit, as the `machines` step does.
fn quantity<T: DeserializeOwned>(text: &str) -> Result<T, String> {
    let value = text.parse::<u64>().map_or_else(|_| json!(text), |number| json!(number));
    serde_json::from_value(value).map_err(|error| error.to_string())
}

fn bandwidth(text: &str) -> Result<u64, String> {
    within(quantity::<Bandwidth>(text)?.0, 100_000..=1_000_000_000_000, "100kB/s to 1TB/s")
}

fn speed(text: &str) -> Result<CpuSpeed, String> {
    let factor = text.parse::<f64>().ok().filter(|factor| (0.01..=100.0).contains(factor));
    let thousandths = factor.map(|factor| (factor * 1000.0).round() as u64);
    thousandths.map(CpuSpeed).ok_or("expected a factor from 0.01 to 100, such as 1.5".to_owned())
}

/// Sets an option or a Kafka setting to one value of a sweep. A name that several kinds of settings share, such as
/// `compression.type`, means the setting of the client.
fn set(test: &mut Test, options: &Options<'_>, name: &str, value: &str) -> Result<(), Problem> {
    if options.iter().any(|(option, _)| *option == name) {
        let problem =
            |expected| Problem::new(format!("`{value}` is not a valid value for `{name}`")).help(expected);
        return set_option(test, name, value).map_err(problem);
    }
    let kinds = [ConfigKind::Consumer, ConfigKind::Producer, ConfigKind::Topic, ConfigKind::Broker];
    let kinds = &kinds[usize::from(!test.is_consumer)..];
    let settings = match kinds.iter().find(|kind| Definition::find(**kind, name).is_some()) {
        Some(ConfigKind::Consumer) => &mut test.consumer_settings,
        Some(ConfigKind::Producer) => &mut test.producer_settings,
        Some(ConfigKind::Topic) => &mut test.topic_settings,
        Some(ConfigKind::Broker) => &mut test.broker_settings,
        None => {
            let known = kinds.iter().flat_map(|kind| config::names(*kind, &test.era));
            let help = match near(name, options.iter().map(|(option, _)| *option).chain(known)) {
                _ if Definition::find(ConfigKind::Consumer, name).is_some() => "add `--consumer`".to_owned(),
                Some(similar) => format!("did you mean `{similar}`?"),
                None => "expected a name such as `batch.size`, `num.io.threads` or `partitions`".to_owned(),
            };
            return Err(
                Problem::new(format!("`--sweep {name}`: this test has no such setting or option")).help(help)
            );
        }
    };
    settings.push((name.to_owned(), value.to_owned()));
    Ok(())
}

impl PerfArguments {
    fn options(&self) -> Options<'_> {
        [
            ("num-records", Some(&self.num_records)),
            ("record-size", self.record_size.as_ref()),
            ("throughput", Some(&self.throughput)),
            ("era", self.era.as_ref()),
            ("controller", self.controller.as_ref()),
            ("brokers", self.brokers.as_ref()),
            ("partitions", self.partitions.as_ref()),
            ("replication-factor", self.replication_factor.as_ref()),
            ("producers", self.producers.as_ref()),
            ("latency", self.latency.as_ref()),
            ("cores", self.cores.as_ref()),
            ("disk", self.disk.as_ref()),
            ("network", self.network.as_ref()),
            ("page-cache", self.page_cache.as_ref()),
            ("cpu-speed", self.cpu_speed.as_ref()),
            ("client-cores", self.client_cores.as_ref()),
            ("client-cpu-speed", self.client_cpu_speed.as_ref()),
        ]
    }

    /// Returns the name of the swept option or setting.
    fn swept(&self) -> Option<&str> {
        self.sweep.as_ref().map(|(name, _)| match name.as_str() {
            "replicas" | "replication.factor" => "replication-factor",
            name => name,
        })
    }

    /// Returns the test that the file and the options describe. A number of brokers or replicas that is not given is 0.
    fn base_test(&self, out: &Out) -> Result<Test, Problem> {
        for (given, name, help) in [
            (
                &self.payload_file,
                "payload-file",
                "use `--record-size`: values consist of random capital letters",
            ),
            (
                &self.warmup_records,
                "warmup-records",
                "remove it: the model has no JIT compilation to warm up",
            ),
            (
                &self.transactional_id,
                "transactional-id",
                "remove it: the test does not simulate transactions",
            ),
        ] {
            if given.is_some() {
                return Err(Problem::new(format!("`trial perf` does not support `--{name}`")).help(help));
            }
        }
        let settings = |file: &Option<PathBuf>, own: &[Given], is_tested: bool| {
            let mut all = Vec::new();
            for file in file.iter().chain(self.command_config.iter().filter(|_| is_tested)) {
                all.extend(crate::formats::properties::read_settings(file)?);
            }
            all.extend(own.iter().chain(self.command_property.iter().filter(|_| is_tested)).cloned());
            Ok::<_, Problem>(all)
        };
        let mut test = Test {
            is_consumer: self.consumer,
            records: 0,
            record_size: 1000,
            throughput: None,
            producers: 1,
            era: Era::of(eras::can_run().next_back().expect("Trial can run a release")),
            controller: None,
            brokers: 0,
            partitions: 1,
            replication_factor: 0,
            producer_settings: settings(&self.producer_config, &self.producer_props, !self.consumer)?,
            consumer_settings: settings(&self.consumer_config, &self.consumer_props, self.consumer)?,
            broker_settings: self.broker_props.clone(),
            topic_settings: self.topic_props.clone(),
            quotas: self.quota.clone(),
            latency: Micros(100),
            machine: MachineSpec::default(),
            cpu_speed: CpuSpeed::REFERENCE,
            client_cores: 2,
            client_cpu_speed: CpuSpeed::REFERENCE,
        };
        let fetch_size = self.fetch_size.clone().map(|size| ("max.partition.fetch.bytes".to_owned(), size));
        test.consumer_settings.extend(fetch_size);
        if let Some(file) = &self.file {
            let era = self.era.as_deref().map(eras::read).transpose()?;
            let ready = validate(parse::to_run(Source::read(file)?)?, era.as_ref(), &[])?;
            let notes = test.take_from(&ready, self.topic.as_deref())?;
            out.warnings(&Vec::from_iter(notes.iter().map(|note| format!("note: {note}"))));
        }
        let options = self.options();
        for (name, given) in options {
            given.map_or(Ok(()), |value| set(&mut test, &options, name, value))?;
        }
        Ok(test)
    }

    /// Returns the test for each value of the sweep, or the only test.
    fn tests(&self, out: &Out) -> Result<Vec<ValidTest>, Problem> {
        let mut tests = vec![self.base_test(out)?];
        if let (Some(name), Some((_, values))) = (self.swept(), &self.sweep) {
            if values.len() > MAX_SWEEP {
                return Err(Problem::new(format!(
                    "`--sweep` takes at most {MAX_SWEEP} values, not {}",
                    values.len()
                )));
            }
            tests = vec![tests[0].clone(); values.len()];
            tests
                .iter_mut()
                .zip(values)
                .try_for_each(|(test, value)| set(test, &self.options(), name, value))?;
        }
        for test in tests.iter_mut().filter(|test| test.replication_factor == 0) {
            // A failover needs followers.
            let most = if self.swept() == Some("partitions") { 3 } else { 1 };
            test.replication_factor = if test.brokers == 0 { most } else { test.brokers.min(most) };
        }
        let most_replicas = tests.iter().map(|test| test.replication_factor).max().unwrap_or(1);
        tests.iter_mut().filter(|test| test.brokers == 0).for_each(|test| test.brokers = most_replicas);
        tests.into_iter().map(Test::validate).collect()
    }

    /// Returns a sentence for each option or setting that has no effect.
    fn warnings(&self, tests: &[ValidTest]) -> SortedSet<String> {
        let has_quota = |name: &str| self.quota.iter().any(|(given, _)| given == name);
        let has_broker_setting = |name: &str| {
            tests.iter().flat_map(|valid| &valid.test.broker_settings).any(|(given, _)| given == name)
        };
        let ignored = [
            (
                has_broker_setting("num.partitions"),
                "`num.partitions` has no effect on the test's topic: use `--partitions`",
            ),
            (
                has_broker_setting("default.replication.factor"),
                "`default.replication.factor` has no effect on the test's topic: use `--replication-factor`",
            ),
            (
                self.print_metrics,
                "`--print-metrics` has no effect: the test does not print the client's metrics",
            ),
            (
                self.reporting_interval.is_some(),
                "`--reporting-interval` has no effect: the test prints one summary",
            ),
            (self.show_detailed_stats, "`--show-detailed-stats` has no effect: the test prints one summary"),
            (
                self.hide_header,
                "`--hide-header` has no effect: for output without a header, use `--format json`",
            ),
            (
                self.timeout.is_some(),
                "`--timeout` has no effect: the test stops after 10 minutes without progress",
            ),
            (self.threads.is_some(), "`--threads` has no effect: the consumer has one thread"),
            (self.group.is_some(), "`--group` has no effect: the consumer is the only member of a new group"),
            (
                !self.consumer && has_quota("consumer_byte_rate"),
                "`consumer_byte_rate` has no effect without `--consumer`",
            ),
            (
                self.topic.is_some() && self.file.is_none(),
                "`--topic` has no effect without a scenario file: the test creates its own topic",
            ),
            (self.bootstrap_server.is_some(), "`--bootstrap-server` has no effect: the cluster is simulated"),
            (
                self.consumer && tests.iter().any(|valid| valid.test.throughput.is_some()),
                "`--throughput` does not limit the consumer, only the producers that write its records",
            ),
            (
                self.consumer && (self.client_cores.is_some() || self.swept() == Some("client-cores")),
                "`--client-cores` has no effect on the consumer, which has one thread",
            ),
        ];
        let ignored = ignored.into_iter().filter(|(is_given, _)| *is_given).map(|(_, text)| text.to_owned());
        ignored
            .chain(tests.iter().flat_map(ValidTest::notes))
            .map(|text| format!("warning: {text}"))
            .collect()
    }
}

/// Runs `trial perf`.
pub fn perf(arguments: &PerfArguments, out: &mut Out) -> Result<CommandOutcome, Problem> {
    let tests = arguments.tests(out)?;
    out.warnings(&Vec::from_iter(arguments.warnings(&tests)));
    let outcome =
        |is_complete| if is_complete { CommandOutcome::AsExpected } else { CommandOutcome::Differs };
    let progress = AtomicU64::new(0);
    let Some((name, values)) = &arguments.sweep else {
        let test = &tests[0].test;
        let total = test.records * (1 + u64::from(test.is_consumer));
        let report = jobs::with_progress(total, &progress, || run(&tests[0], false, &progress))?;
        match arguments.format {
            Format::Text => out.text(&report.text(test)),
            Format::Json => out.line(&report.json(test).to_string()),
        }
        return Ok(outcome(report.is_complete()));
    };
    let reports = Variants::new(&tests, None).try_map(|test| run(test, name == "partitions", &progress))?;
    let mut rows = Vec::new();
    for ((report, valid), value) in reports.into_iter().zip(&tests).zip(values) {
        rows.push(Row { value, test: &valid.test, report });
    }
    match arguments.format {
        Format::Text => out.text(&sweep_text(name, &rows)),
        Format::Json => rows.iter().for_each(|Row { value, test, report }| {
            let mut object = report.json(test);
            object["sweep"] = json!({ "name": name, "value": value });
            out.line(&object.to_string());
        }),
    }
    Ok(outcome(rows.iter().all(|row| row.report.is_complete())))
}
