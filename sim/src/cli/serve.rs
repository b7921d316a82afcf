//! `trial serve`: a simulated cluster for real Kafka clients.

use super::options::{Settings, Which};
use super::out::Out;
use super::outcome::CommandOutcome;
use super::security::{SecurityOptions, command_words};
use super::served::{ClusterOptions, DATE_IN_REAL_TIME};
use crate::formats::numbers;
use crate::formats::shell::quoted;
use crate::gateway::Listen;
use crate::gateway::authentication::Security;
use crate::gateway::system_ports::Registry;
use crate::harness::checks::SessionVerdict;
use crate::harness::plan::{ServicePlan, Setup, date_of, with_service};
use crate::harness::run_history::ClusterHistory;
use crate::harness::schedules::{Chaos, Generator, Omitted, Profile, never_injected};
use crate::harness::serve::Serving;
use crate::harness::server::{Event, Stopped};
use crate::harness::system_file::read_schema;
use crate::host::Clock;
use crate::host::real_time::since_1970;
use clap::Args;
use kafka::collections::SortedSet;
use simulator::base::real_programs::instance::MOST_INSTANCES;
use simulator::history::accounts::external::{FailOn, RecordId};
use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::step::Service;
use simulator::language::syntax::problem::Problem;
use simulator::runner::seed_of;
use std::ffi::OsString;
use std::net::IpAddr;
use std::path::PathBuf;

/// The arguments of `trial serve`.
#[derive(Args, Debug)]
#[command(
    mut_arg("era", |era| era.help("The Kafka release [default: the newest, or the first in the file's verdicts]")),
    mut_arg("set", |set| set.help("A Kafka setting of the brokers, as in min.insync.replicas=2. Can be repeated")),
    mut_arg("fail_on", |fail_on| fail_on.requires("record_id")),
    after_help = "Examples:
  trial serve -- true
  trial serve --era 2.8 --brokers 5 --set default.replication.factor=3 -- printenv BOOTSTRAP_SERVERS

The first two lines of output are bootstrap.servers=… and control=…, the address of the HTTP API for faults and results.
Without a command, the server runs until Ctrl-C, SIGTERM or SIGHUP. At its end it prints the verdict.
A command receives the signal, and the cluster serves until the command has ended. A second signal ends both at once.
A command finds the addresses in BOOTSTRAP_SERVERS, KAFKA_BOOTSTRAP_SERVERS, TRIAL_CONTROL and SCHEMA_REGISTRY_URL.
With --user or --tls, it also gets KAFKA_SECURITY_PROTOCOL, and variables that begin with KAFKA_SASL_ or KAFKA_SSL_.
Exit codes: 0 the command and the verdict are ok, 1 one of them failed, 2 bad input, 130 the command was interrupted."
)]
pub struct ServeArguments {
    /// A scenario file with the cluster, its topics, and steps that run in real time.
    #[arg(value_name = "FILE")]
    pub file: Option<PathBuf>,
    /// The release and seed of the cluster.
    #[command(flatten)]
    pub which: Which,
    /// The number of brokers [default: 3].
    #[arg(long, value_name = "N", conflicts_with = "file", allow_negative_numbers = true, value_parser = brokers)]
    pub brokers: Option<u64>,
    /// The Kafka settings to override.
    #[command(flatten)]
    pub settings: Settings,
    /// The port of the first broker. The other brokers and the control API take the next ones [default: any free
    /// ports].
    #[arg(long, value_name = "PORT", allow_negative_numbers = true, value_parser = port)]
    pub port: Option<u16>,
    /// The IP address to listen on. Any but a loopback address needs `--token`.
    #[arg(long, value_name = "ADDRESS", default_value = "127.0.0.1")]
    pub listen: IpAddr,
    /// The host that brokers advertise, and the first broker's port if it is mapped to another [default: as
    /// `--listen`].
    #[arg(long, value_name = "HOST[:PORT]", value_parser = advertised)]
    pub advertise: Option<(String, Option<u16>)>,
    /// The bearer token that the control API requires [default: the environment variable TRIAL_TOKEN].
    #[arg(long, value_name = "TOKEN")]
    pub token: Option<String>,
    /// The memory, in MiB, from which the server refuses new records and partitions.
    #[arg(long, value_name = "MIB", default_value = "4096", allow_negative_numbers = true, value_parser = memory)]
    pub memory: u64,
    /// Where each record has the id that the application reports: `key`, `value`, `header:NAME` or `json:FIELD`.
    #[arg(long, value_name = "WHERE")]
    pub record_id: Option<RecordId>,
    /// Also fail if a record is `duplicated` in a topic, `repeated` by a consumer, or `pending`. Takes a list, as in
    /// duplicated,pending.
    #[arg(long, value_name = "FINDINGS", value_delimiter = ',', hide_possible_values = true)]
    pub fail_on: Vec<FailOn>,
    /// Write the session to this file, for `trial replay`, `view`, `why` and `shrink`. It contains all records.
    #[arg(long, value_name = "FILE")]
    pub record: Option<PathBuf>,
    /// The size of the session file, in MiB, at which recording stops.
    #[arg(long, value_name = "MIB", default_value = "1024", requires = "record", allow_negative_numbers = true, value_parser = record_limit)]
    pub record_limit: u64,
    /// Inject a random fault every 5 to 10 s. The profiles: everything, elections, network, clients, groups,
    /// transactions, quorum, durability; application and services also reach the application's own code. `--seed`
    /// chooses the faults [default: a random seed].
    #[arg(long, value_name = "PROFILE", value_parser = Profile::read)]
    pub chaos: Option<Profile>,
    /// Leave out these random faults. Takes a list of their steps and error codes, as in add_instance,CORRUPT_MESSAGE.
    #[arg(long, value_name = "KINDS", value_delimiter = ',', value_parser = Omitted::read)]
    pub(crate) without: Vec<Omitted>,
    /// Run this many copies of the command as a service, which is restarted and which faults can kill or pause.
    #[arg(long, value_name = "N", requires = "command", allow_negative_numbers = true, value_parser = instances)]
    pub instances: Option<u16>,
    /// Also serve a Schema Registry on this port, or with 0 on any free one. It checks no compatibility.
    #[arg(long, value_name = "PORT", allow_negative_numbers = true, value_parser = port)]
    pub registry: Option<u16>,
    /// Register the schema in a .avsc, .proto or .json file. The schemas get the ids 1, 2 and so on. Can be repeated.
    #[arg(long, value_name = "SUBJECT=FILE", requires = "registry", value_parser = subject_and_file)]
    pub schema: Vec<(String, PathBuf)>,
    /// SASL and TLS.
    #[command(flatten)]
    pub security: SecurityOptions,
    /// A command to run against the cluster. The server ends when the command does.
    #[arg(last = true, value_name = "COMMAND")]
    pub command: Vec<OsString>,
}

pub fn brokers(text: &str) -> Result<u64, String> {
    numbers::whole(text, 1..=simulator::language::limits::BROKERS)
}

fn port(text: &str) -> Result<u16, String> {
    numbers::whole(text, 0..=u16::MAX.into()).map(|port| port as u16)
}

pub fn instances(text: &str) -> Result<u16, String> {
    numbers::whole(text, 1..=MOST_INSTANCES.into()).map(|count| count as u16)
}

pub fn memory(text: &str) -> Result<u64, String> {
    numbers::whole(text, 64..=1 << 24)
}

fn subject_and_file(text: &str) -> Result<(String, PathBuf), String> {
    let parts = text.split_once('=').filter(|(subject, file)| !subject.is_empty() && !file.is_empty());
    let (subject, file) = parts.ok_or("expected SUBJECT=FILE, as in orders-value=order.avsc")?;
    Ok((subject.to_owned(), file.into()))
}

fn record_limit(text: &str) -> Result<u64, String> {
    numbers::whole(text, 1..=1 << 24)
}

/// Parses `HOST`, `HOST:PORT`, an IPv6 address, or `[IPV6]:PORT`.
fn advertised(text: &str) -> Result<(String, Option<u16>), String> {
    let (host, first_port) = match text.rsplit_once(':') {
        Some((host, number)) if !host.contains(':') || host.ends_with(']') => {
            let port = numbers::whole(number, 1..=u16::MAX.into());
            (host, Some(port.map_err(|expected| format!("the port: {expected}"))? as u16))
        }
        _ => (text, None),
    };
    let host = host.trim_start_matches('[').trim_end_matches(']');
    let is_name = |letter: char| letter.is_ascii_alphanumeric() || ".-_".contains(letter);
    match host.parse::<IpAddr>().is_ok() || (1..=253).contains(&host.len()) && host.chars().all(is_name) {
        true => Ok((host.to_owned(), first_port)),
        false => {
            Err("expected a host name or an IP address, and optionally a port, as in kafka:9092".to_owned())
        }
    }
}

/// Runs `trial serve`.
pub fn serve(arguments: &ServeArguments, out: &mut Out) -> Result<CommandOutcome, Problem> {
    let listen = arguments.listen()?;
    let (mut setup, ready) = arguments.setup(out)?;
    let security = arguments.security.apply(&mut setup, &ready, &listen.host(), out)?;
    let service = ServicePlan::of(&ready);
    let has_command = !arguments.command.is_empty();
    let profile = arguments.chaos.unwrap_or(Profile::None);
    let chaos =
        Chaos { profile, with: SortedSet::new(), without: arguments.without.iter().copied().collect() };
    chaos.check(&[])?;
    out.warnings(&chaos.warnings(false));
    out.warnings(&never_injected(&chaos));
    let faults = Generator::new(&chaos, &setup, &ready, Clock::Real)?;
    let repeat = faults.as_ref().map(|_| arguments.line_that_repeats(profile, &setup, &security));
    let mut registry = Registry::default();
    for (subject, path) in &arguments.schema {
        registry.register(subject, read_schema(path)?);
    }
    let serving = Serving {
        setup,
        ready: &ready,
        listen,
        security: &security,
        command: &arguments.command,
        faults,
        registry: arguments.registry.map(|port| (port, registry)),
        memory: arguments.memory << 20,
        record: arguments.record.clone(),
        record_limit: arguments.record_limit << 20,
    };
    let mut totals = Totals::default();
    let stopped = serving.run(&mut |event| match event {
        Event::Ready(addresses) => {
            out.text(&format!(
                "bootstrap.servers={}\ncontrol={}\n",
                addresses.bootstrap(),
                addresses.control
            ));
            if let Some(url) = &addresses.registry {
                out.line(&format!("schema.registry.url={url}"));
            }
            if let Some(line) = &repeat {
                out.line(&format!("repeat these faults with: {line}"));
            }
        }
        Event::Warning(warning) => out.error(&format!("warning: {warning}\n")),
        Event::Ended { history, hash_line, is_reset } => {
            totals.faults += history.faults.len();
            totals.clusters += 1;
            // Without a user's command, no verdict is printed at a reset. A test suite that resets the cluster often
            // may never read the server's output, and a full pipe would block the server.
            if has_command || !is_reset {
                totals.print_verdict(&history, &hash_line, is_reset, out);
            }
        }
    })?;
    totals.print(repeat.as_deref(), out);
    // A service without a feed runs until a signal, as a server without a command does.
    let ends_by_itself = has_command && service.is_none_or(|service| service.is_test() || service.is_fed());
    Ok(match stopped {
        Stopped::Interrupted if ends_by_itself => CommandOutcome::Interrupted,
        Stopped::Command(status) if !status.success() => {
            out.line(&format!("the command failed: {status}"));
            CommandOutcome::Differs
        }
        _ if totals.has_failed => CommandOutcome::Differs,
        _ => CommandOutcome::AsExpected,
    })
}

/// What the clusters of a server have shown so far.
#[derive(Default)]
struct Totals {
    clusters: usize,
    faults: usize,
    has_failed: bool,
    /// The number of the first reset before which the verdict was not ok.
    failed_before: Option<usize>,
}

impl Totals {
    fn print_verdict(&mut self, history: &ClusterHistory, hash_line: &str, is_reset: bool, out: &mut Out) {
        let verdict = SessionVerdict::of(history);
        out.not_judged(history.unmodelled.as_ref());
        self.has_failed |= !verdict.is_ok;
        if is_reset {
            if verdict.is_ok {
                return;
            }
            self.failed_before.get_or_insert(self.clusters);
            out.line(&format!("before reset {}:", self.clusters));
        }
        for line in &verdict.summary {
            out.line(line);
        }
        out.line(hash_line);
    }

    /// `repeat` is the command line that repeats the random faults, if the server has any.
    fn print(&self, repeat: Option<&str>, out: &mut Out) {
        match (repeat, self.faults) {
            (None, _) => {}
            (Some(_), 0) => out.error(
                "warning: `--chaos` injected no fault: the first one begins up to 4.5 s after a start or reset\n",
            ),
            (Some(line), 1) => out.line(&format!("1 fault was injected; repeat it with: {line}")),
            (Some(line), count) => out.line(&format!("{count} faults were injected; repeat them with: {line}")),
        }
        if let Some(reset) = self.failed_before {
            out.line(&format!("FAILED: the verdict before reset {reset} is not ok"));
        }
    }
}

/// Returns a seed that differs from one start of the server to the next, and is short enough to type.
fn random_seed() -> u64 {
    1 + (since_1970().as_micros() % 999_999) as u64
}

impl ServeArguments {
    /// Returns where the server listens, after checking that the token and the addresses fit together.
    fn listen(&self) -> Result<Listen, Problem> {
        let token = self
            .token
            .clone()
            .or_else(|| std::env::var("TRIAL_TOKEN").ok().filter(|token| !token.is_empty()));
        if token
            .as_ref()
            .is_some_and(|token| token.is_empty() || !token.bytes().all(|byte| byte.is_ascii_graphic()))
        {
            return Err(Problem::new("the token must consist of ASCII letters, digits and punctuation"));
        }
        let listen = self.listen;
        if token.is_none() && !listen.is_loopback() {
            return Err(Problem::new(format!(
                "`--listen {listen}` makes the control API reachable from other machines"
            ))
            .help("set `--token`, or the environment variable TRIAL_TOKEN"));
        }
        if listen.is_unspecified() && self.advertise.is_none() {
            return Err(Problem::new(format!("clients cannot connect to the address {listen}"))
                .help("give the host name under which clients reach this machine with `--advertise`"));
        }
        Ok(Listen {
            ip: listen,
            first_port: self.port.filter(|port| *port != 0),
            advertised_host: self.advertise.as_ref().map(|(host, _)| host.clone()),
            advertised_port: self.advertise.as_ref().and_then(|(_, port)| *port),
            token,
        })
    }

    /// Returns the command line that starts the same cluster with the same random faults.
    fn line_that_repeats(&self, profile: Profile, setup: &Setup, security: &Security) -> String {
        let mut words = vec![format!("{} serve", super::name::typed())];
        words.extend(self.file.iter().map(|file| quoted(&file.to_string_lossy())));
        words.push(format!("--era {}", setup.era.release));
        words.extend(self.brokers.map(|brokers| format!("--brokers {brokers}")));
        for (name, value) in &self.settings.set {
            words.push(format!("--set {}", quoted(&format!("{name}={value}"))));
        }
        words.extend(self.record_id.iter().map(|id| format!("--record-id {}", quoted(&id.to_string()))));
        if !self.fail_on.is_empty() {
            let names: Vec<&str> =
                SortedSet::from_iter(&self.fail_on).into_iter().map(|it| it.name()).collect();
            words.push(format!("--fail-on {}", names.join(",")));
        }
        words.extend(self.security.as_arguments());
        words.push(format!("--chaos {} --seed {}", profile.name(), setup.seed));
        if !self.without.is_empty() {
            let names: Vec<String> = self.without.iter().map(Omitted::to_string).collect();
            words.push(format!("--without {}", names.join(",")));
        }
        words.extend(self.instances.map(|count| format!("--instances {count}")));
        words.extend((!self.command.is_empty()).then(|| "--".to_owned()));
        words.extend(command_words(&self.command, &security.users));
        words.join(" ")
    }

    /// Returns the session that the arguments describe, without addresses and date, and prints its warnings.
    fn setup(&self, out: &Out) -> Result<(Setup, ValidScenario), Problem> {
        let cluster = ClusterOptions {
            file: self.file.as_deref(),
            era: self.which.era.as_deref(),
            brokers: self.brokers,
            set: &self.settings.set,
        };
        let mut scenario = cluster.read()?;
        if self.instances.is_some() {
            let of_file = scenario.scenario.service().cloned().unwrap_or_default();
            scenario = with_service(&scenario, Service { instances: self.instances, ..of_file });
        }
        let (mut setup, ready) = cluster.setup(scenario, out)?;
        setup.seed = seed_of(&ready, self.which.seed.or_else(|| self.chaos.map(|_| random_seed())));
        setup.record_id = self.record_id.clone().or(setup.record_id);
        setup.fail_on.extend(self.fail_on.iter().copied());
        if date_of(&ready)?.is_some() {
            out.warnings(&[DATE_IN_REAL_TIME.to_owned()]);
        }
        Ok((setup, ready))
    }
}

#[cfg(test)]
mod tests {
    use super::advertised;

    #[test]
    fn an_advertised_address_has_an_optional_port() {
        let valid = [
            ("kafka", "kafka", None),
            ("kafka:9", "kafka", Some(9)),
            ("::1", "::1", None),
            ("[::1]:9", "::1", Some(9)),
        ];
        for (text, host, port) in valid {
            assert_eq!(advertised(text), Ok((host.to_owned(), port)));
        }
        for text in ["", ":9", "kafka:", "kafka:0", "kafka:70000", "a b", "http://kafka"] {
            assert!(advertised(text).is_err(), "{text}");
        }
    }
}
