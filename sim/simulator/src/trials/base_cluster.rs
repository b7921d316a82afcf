//! The base cluster of a generated scenario: either a random cluster or one from the user's file, plus user settings
//! that apply to every generated scenario.
//!
//! 1. From a scenario file, the cluster is used, and the steps that start its applications (module `own_applications`).
//! 2. If the cluster lacks a producer or a consumer for the random workload, one is generated. Topics that give only a
//!    replication factor get a random replica assignment, using Kafka's placement algorithm.
//! 3. User settings override both the file and the generated values, as in `trial run --set`
//!    ([`crate::language::check::given`]). Generated client settings that conflict with them are removed.
//! 4. The scenario generator's summary of the cluster ([`Shape`]) is recomputed from the resulting cluster. If clients
//!    have long timeouts, the end of the scenario is extended so that those timeouts can expire.

use super::draw::Draws;
use super::profile::Profile;
use super::shape::{CONSUMER, Shape, broker, is_internal, millis};
use super::{consumer_protocol, heal, log_life, quorum, settings};
use crate::language::check::given::{self, Given};
use crate::language::check::names::{ClientKind, Names};
use crate::language::check::validate::ValidScenario;
use crate::language::grammar::cluster::{ClientSpec, Cluster, Disks, Network, TopicSpec};
use crate::language::grammar::file::{Scenario, Verdict};
use crate::language::grammar::parsed::Parsed;
use crate::language::grammar::step::Step;
use crate::language::grammar::words::{Many, Partition, Setting, Span, Table};
use crate::language::syntax::problem::Problem;
use crate::runner::own_applications::OwnApplications;
use crate::runner::validation::validate;
use kafka::admin::placement::{BrokerMetadata, Start, assign_replicas};
use kafka::collections::SharedSort;
use kafka::config::{ConfigKind, DefaultValue, default_of};
use kafka::era::Era;
use kafka::group::OFFSETS_TOPIC;
use kafka::ids::{BrokerId, TopicPartition};
use kafka::time::Micros;
use kafka::transaction::TRANSACTION_STATE_TOPIC;

/// The cluster and settings that the user gives as the basis for generated scenarios. By default the user gives
/// neither, and both are generated randomly.
#[derive(Clone, Debug, Default)]
pub struct BaseCluster {
    /// The user's cluster, from `--cluster`.
    pub cluster: Option<Own>,
    /// The user's settings, from `--set`.
    pub set: Vec<Given>,
}

/// A cluster that is read from the user's scenario file, and on which randomly generated scenarios then run.
#[derive(Clone, Debug)]
pub struct Own {
    /// The path of the scenario file that defines the user's cluster, as the user gave it.
    pub file: String,
    /// The cluster that the user's scenario file defines.
    pub cluster: Cluster,
    /// The applications and the traffic of the file. `None` if it has no application step.
    pub applications: Option<OwnApplications>,
}

/// The maximum number of partitions that receive the random workload. The other partitions stay idle.
const BUSY: usize = 10;

/// How many sample scenarios are generated to check the user's settings before the trials start. A `--set` setting is
/// rejected if it applies to no broker, client or topic in any sample.
const SAMPLED_PLANS: u64 = 32;

/// Randomly generated client settings are removed when they conflict with the user's settings. The consumer settings in
/// this list are always kept, because they define what the consumer does in the scenario.
const CONSUMER_ROLE_SETTINGS: [&str; 6] = [
    "group.id",
    "group.protocol",
    "group.instance.id",
    "auto.offset.reset",
    "enable.auto.commit",
    "partition.assignment.strategy",
];

/// The names of the client timeout settings. If the user makes one of these timeouts long, each generated scenario ends
/// with a wait that lets it expire.
const WAITS: [(ConfigKind, &[&str]); 2] = [
    (ConfigKind::Producer, &["delivery.timeout.ms", "request.timeout.ms"]),
    (ConfigKind::Consumer, &["request.timeout.ms", "metadata.max.age.ms"]),
];

/// The longest client timeout that the scenario generator chooses, in milliseconds. The recovery period at the end of
/// every generated scenario is long enough for this timeout to expire.
const GENERATED_WAIT: u64 = 25_000;

/// The maximum time that is added to the end of a generated scenario to let long client timeouts expire. Many clients
/// have timeouts that never do.
const MAX_FINAL_WAIT: Micros = Micros::from_millis(500_000);

impl Own {
    /// Takes the cluster and the applications from a parsed scenario file. `file` is the file's path.
    ///
    /// # Errors
    /// If the file is not valid for this release, or plans of the profile cannot be generated for its cluster.
    pub fn of(parsed: Parsed, file: &str, era: &Era, profile: Profile) -> Result<Own, Problem> {
        let validated = validate(parsed, Some(era), &[])?;
        let applications = Some(OwnApplications::of(&validated))
            .filter(|own| !own.steps.is_empty() || !own.left_out.is_empty());
        let mut own =
            Own { file: file.to_owned(), cluster: validated.scenario().cluster.clone(), applications };
        own.cluster.remove_users();
        for (name, spec) in &mut own.cluster.topics.0 {
            *spec = validated.names.declared_topic(name, spec);
        }
        let names: Vec<&str> = own.cluster.brokers.0.names().collect();
        let expected: Vec<String> = (0..names.len() as u32).map(broker).collect();
        if names != expected || names.len() < 2 {
            let problem =
                Problem::new(format!("{file}: random scenarios need at least two brokers, numbered from 0"));
            return Err(problem.help("for example, `\"brokers\": 3` creates broker-0, broker-1 and broker-2"));
        }
        if !own.cluster.topics.0.iter().any(|(name, spec)| accepts_random_records(name, spec, profile)) {
            let problem =
                Problem::new(format!("{file}: the cluster has no topic that random records can be sent to"));
            return Err(problem.help(match profile {
                Profile::Log => "add a topic under `cluster`",
                _ => {
                    "add a topic that is not compacted under `cluster`; only the profile `log` writes to \
                      compacted topics"
                }
            }));
        }
        Ok(own)
    }

    /// Returns the cluster from the user's scenario file. Anything that a generated scenario needs and the file lacks
    /// is taken from the randomly generated cluster.
    fn with(
        &self,
        generated: Cluster,
        shape: &mut Shape,
        draws: &Draws,
        era: &Era,
        profile: Profile,
    ) -> Cluster {
        let mut own = self.cluster.clone();
        if profile == Profile::Log {
            log_life::complete_own_cluster(&mut own, &generated.settings);
        }
        shape.brokers = own.brokers.0.0.len() as u32;
        let random = draws.stream("own cluster");
        own.controller_at.get_or_insert_with(|| broker(random.up_to(u64::from(shape.brokers) - 1) as u32));
        if own.network == Network::default() {
            own.network = generated.network.clone();
        }
        if own.disks == Disks::default() {
            own.disks = generated.disks.clone();
        }
        let mut partitions = Vec::new();
        for (name, spec) in &mut own.topics.0 {
            place(spec, shape.brokers, random.up_to(1_000), era);
            if accepts_random_records(name, spec, profile) {
                let all = spec.assignment.iter().flatten().enumerate();
                partitions
                    .extend(all.map(|(number, of)| (TopicPartition::new(name, number as i32), of.clone())));
            }
        }
        let first = random.index_in(&partitions);
        partitions.rotate_left(first);
        partitions.truncate(BUSY);
        shape.partitions = partitions;
        self.clients(generated, &mut own, shape);
        own
    }

    /// Keeps the clients that the user's cluster file defines. If the file lacks a type of client, adds the randomly
    /// generated clients of that type.
    fn clients(&self, generated: Cluster, own: &mut Cluster, shape: &mut Shape) {
        let is = |kind, (name, spec): &(String, ClientSpec)| ClientKind::of_client(name, spec) == Some(kind);
        let has_producers = own.clients.0.iter().any(|client| is(ClientKind::Producer, client));
        let has_transactions = |spec: &ClientSpec| spec.settings.get("transactional.id").is_some();
        let has_transactional = own.clients.0.iter().any(|(_, spec)| has_transactions(spec));
        let busy: Vec<Partition> = shape.partitions.iter().map(|(of, _)| Partition(*of)).collect();
        let mut topics: Vec<String> = busy.iter().map(|of| of.0.topic.to_string()).collect();
        topics.shared_sort();
        topics.dedup();
        let all = own.consumers.clone();
        let wanted = |spec: &ClientSpec| spec.over(&all).subscribe;
        let members = own.clients.0.iter().filter(|client| is(ClientKind::Consumer, client));
        let members = members.filter_map(|(name, spec)| Some((name.clone(), wanted(spec)?)));
        let members: Vec<_> = members.collect();
        let has_members = !members.is_empty();
        let generated_members = std::mem::replace(&mut shape.members, members);
        shape.second_consumer &= own.clients.get(CONSUMER).is_none();
        for (name, mut spec) in generated.clients.0 {
            let is_member = generated_members.iter().any(|(member, _)| *member == name);
            let is_missing = match ClientKind::of(&name) {
                Some(ClientKind::Producer) if has_transactions(&spec) => !has_transactional,
                Some(ClientKind::Producer) => !has_producers,
                _ if is_member => !has_members,
                _ => true,
            };
            if !is_missing || own.clients.get(&name).is_some() {
                continue;
            }
            if is_member {
                spec.subscribe = Some(Many(topics.clone()));
                shape.members.push((name.clone(), Many(topics.clone())));
            } else if spec.assign.is_some() {
                spec.assign = Some(Many(busy.clone()));
            }
            own.clients.0.push((name, spec));
        }
        // If the randomly generated cluster defines `__consumer_offsets` or `__transaction_state`, add that topic to
        // the user's cluster too, unless it is already there.
        for topic in [OFFSETS_TOPIC, TRANSACTION_STATE_TOPIC] {
            if let (Some(generated), None) = (generated.topics.get(topic), own.topics.get(topic)) {
                let replicas = (0..shape.brokers.min(3) as i32).collect();
                let spec = TopicSpec { assignment: Some(vec![replicas]), ..generated.clone() };
                own.topics.0.push((topic.to_owned(), spec));
            }
        }
    }
}

/// Returns whether the random workload can produce to a topic. A compacted topic requires keys, and the workload gives
/// every record a key only with `--profile log`.
fn accepts_random_records(name: &str, spec: &TopicSpec, profile: Profile) -> bool {
    if profile == Profile::Log {
        return !is_internal(name);
    }
    let policy = spec.settings.get("cleanup.policy");
    name != OFFSETS_TOPIC && policy.is_none_or(|Setting(policy)| !policy.contains("compact"))
}

/// Assigns a topic's replicas to brokers, unless the topic's definition already has an explicit replica assignment.
fn place(spec: &mut TopicSpec, brokers: u32, start: u64, era: &Era) {
    if spec.assignment.is_some() {
        return;
    }
    let ring: Vec<BrokerMetadata> =
        (0..brokers as i32).map(|id| BrokerMetadata { id: BrokerId(id), rack: None }).collect();
    let factor = i32::from(spec.replication_factor.unwrap_or(1));
    let start = Start::Fixed(start as usize % ring.len());
    let placed = assign_replicas(&ring, spec.partition_count(), factor, 0, start, era);
    let placed = placed.expect("the scenario file was validated");
    spec.assignment = Some(placed.into_values().map(|of| of.into_iter().map(|id| id.0).collect()).collect());
    (spec.partitions, spec.replication_factor) = (None, None);
}

impl BaseCluster {
    /// Returns true if the user gave neither a cluster nor settings, so that both are generated randomly.
    pub fn is_generated(&self) -> bool {
        self.cluster.is_none() && self.set.is_empty()
    }

    /// Checks that random scenarios can be generated from this cluster and these settings.
    ///
    /// # Errors
    /// If a setting is invalid, or applies to no broker, client or topic.
    pub fn check(&self, era: &Era, profile: Profile) -> Result<(), Problem> {
        profile.check(era)?;
        let can = |set: &[Given]| {
            let base = BaseCluster { set: set.to_vec(), ..self.clone() };
            let mut first = None;
            for seed in 1..=SAMPLED_PLANS {
                match base.try_build(&Draws::new(seed), era, profile) {
                    Ok(_) => return Ok(()),
                    Err(problem) => first = first.or(Some(problem)),
                }
            }
            first.map_or(Ok(()), Err)
        };
        self.set.iter().try_for_each(|given| can(std::slice::from_ref(given)))?;
        can(&self.set)
    }

    /// Returns warnings for the user about settings with which the trials are unlikely to find failures.
    pub fn notes(&self, era: &Era, profile: Profile) -> Vec<String> {
        if self.is_generated() {
            return Vec::new();
        }
        let seeds = 1..=SAMPLED_PLANS;
        let (clusters, shapes): (Vec<Cluster>, Vec<Shape>) =
            seeds.map(|seed| self.build_cluster(&Draws::new(seed), era, profile)).unzip();
        let mut notes =
            Vec::from_iter(self.cluster.as_ref().and_then(|own| own.applications.as_ref()?.warning()));
        if profile == Profile::Load && clusters.iter().any(|cluster| !cluster.machines.0.is_empty()) {
            notes.push(
                "the profile `load` generates the cores, bandwidths, page cache and request costs of every broker, so \
                 your values for them have NO EFFECT; choose another profile to keep them"
                    .to_owned(),
            );
        }
        if profile.has_power_failures() && shapes.iter().all(|shape| shape.min_isr < 2) {
            notes.push(
                "with min.insync.replicas=1 Kafka guarantees nothing after a power loss, so few of \
                     the generated scenarios include a power loss"
                    .to_owned(),
            );
        }
        if shapes.iter().any(heal::needs_longer_wait) {
            notes.push(format!(
                "with the timeouts of these brokers, a recovery can take longer than the {} that a trial waits, so \
                 the liveness properties are not judged",
                Span(heal::LONGEST_WAIT)
            ));
        }
        if shapes.iter().all(|shape| shape.producers.iter().all(|(_, waits)| !waits)) {
            notes.push(
                "no producer uses acks=all, so Kafka does not guarantee that any of their records survive"
                    .to_owned(),
            );
        }
        notes
    }

    /// Returns the cluster for a generated scenario, and its [`Shape`]. The shape summarizes the cluster for the
    /// workload and fault generators.
    pub(super) fn build_cluster(&self, draws: &Draws, era: &Era, profile: Profile) -> (Cluster, Shape) {
        if self.is_generated() {
            return settings::cluster(draws, era, profile);
        }
        let mut left = self.clone();
        // A setting from the user may apply to a client, broker or topic that this generated scenario does not have.
        // Drop such settings.
        while !left.set.is_empty() {
            match left.try_build(draws, era, profile) {
                Ok(built) => return built,
                Err(_) => {
                    let alone = |given: &Given| BaseCluster { set: vec![given.clone()], ..self.clone() };
                    let known = left.set.len();
                    left.set.retain(|given| alone(given).try_build(draws, era, profile).is_ok());
                    if left.set.len() == known {
                        left.set.pop();
                    }
                }
            }
        }
        left.try_build(draws, era, profile).expect("a generated scenario without user settings is valid")
    }

    fn try_build(&self, draws: &Draws, era: &Era, profile: Profile) -> Result<(Cluster, Shape), Problem> {
        let (mut generated, mut shape) = settings::cluster(draws, era, profile);
        consumer_protocol::yield_to_given(&self.set, &mut generated, &mut shape);
        let mut built = match &self.cluster {
            Some(own) => own.with(generated, &mut shape, draws, era, profile),
            None => generated,
        };
        if profile.needs_own_workload() {
            log_life::yield_to_given(&mut built, &self.set);
        }
        if profile == Profile::Quorum && !quorum::has_quorum(&built, era) {
            return Err(Problem::new(
                "the profile `quorum` needs a KRaft cluster, but this cluster uses ZooKeeper",
            )
            .help("add `\"controller\": \"kraft\"` to the `cluster` section of the file"));
        }
        if !self.set.is_empty() {
            let mut scenario = bare(built, era);
            let mut names = Names::declared_in(&scenario).map_err(|(_, problem)| problem)?;
            given::apply(&mut scenario, &mut names, &self.set, &[era])?;
            built = scenario.cluster;
            for client in names.clients {
                let own = built.clients.0.iter_mut().find(|(name, _)| *name == client.name);
                own.into_iter().for_each(|(_, spec)| *spec = client.spec.clone());
            }
        }
        let mut built = self.remove_conflicting_settings(built, era)?;
        if self.cluster.is_none() {
            enough_replicas(&mut built, era, &mut shape);
        }
        update_shape(&built, era, profile, &mut shape);
        Ok((built, shape))
    }

    /// Removes randomly generated client settings until none conflicts with the user's settings. Timeouts are removed
    /// first, then other settings.
    fn remove_conflicting_settings(&self, mut built: Cluster, era: &Era) -> Result<Cluster, Problem> {
        let valid = |built: &Cluster| ValidScenario::of(bare(built.clone(), era), "the cluster");
        let is_given = |name: &str| {
            let mut given = self.set.iter().map(|(known, _)| known.as_str());
            given.any(|known| {
                known.strip_suffix(name).is_some_and(|whose| whose.is_empty() || whose.ends_with('.'))
            })
        };
        let is_generated =
            |client: &str| self.cluster.as_ref().is_none_or(|own| own.cluster.clients.get(client).is_none());
        let mut problem = None;
        for gives_way in [|name: &str| name.ends_with(".ms"), |_: &str| true] {
            match valid(&built) {
                Ok(_) => return Ok(built),
                Err(found) => problem = problem.or(Some(found)),
            }
            for (_, spec) in built.clients.0.iter_mut().filter(|(name, _)| is_generated(name)) {
                let stays =
                    |name: &str| is_given(name) || CONSUMER_ROLE_SETTINGS.contains(&name) || !gives_way(name);
                spec.settings.0.retain(|(name, _)| stays(name));
            }
        }
        match (valid(&built), problem) {
            (Err(_), Some(problem)) => {
                Err(problem.help("this error was caused by the settings given with `--set`"))
            }
            _ => Ok(built),
        }
    }

    /// Returns a final wait step that lets the user's long client timeouts expire. Returns `None` if no timeout exceeds
    /// [`GENERATED_WAIT`], because every generated scenario already waits that long.
    pub(super) fn rest(&self, built: &Cluster, era: &Era) -> Option<Step> {
        if self.is_generated() {
            return None;
        }
        let mut longest = 0;
        for (name, spec) in &built.clients.0 {
            let own_kind =
                ClientKind::of_client(name, spec).map_or(ConfigKind::Consumer, ClientKind::config_kind);
            for (kind, waits) in WAITS {
                let waits = waits.iter().filter(|_| kind == own_kind);
                let waits = waits.filter_map(|name| number(&spec.settings, kind, era, name));
                longest = waits.chain([longest]).max().unwrap_or(0);
            }
        }
        (longest > GENERATED_WAIT).then(|| Step::RunFor(Span(millis(2 * longest).min(MAX_FINAL_WAIT))))
    }
}

/// Returns a scenario that has the given cluster and no steps.
fn bare(cluster: Cluster, era: &Era) -> Scenario {
    let verdicts = Table(vec![(era.release.to_string(), Verdict::default())]);
    Scenario { verdicts, ..Scenario::without_steps("A cluster".to_owned(), cluster) }
}

/// Returns the value of the Kafka setting `name` in `settings`. If it is not set there, returns the Kafka release's
/// default.
pub fn value(settings: &Table<Setting>, kind: ConfigKind, era: &Era, name: &str) -> Option<String> {
    let set = settings.get(name).map(|Setting(value)| value.clone());
    set.or_else(|| match default_of(kind, era, name)? {
        DefaultValue::Value(value) => Some(value.to_owned()),
        DefaultValue::Null | DefaultValue::Required => None,
    })
}

fn number(settings: &Table<Setting>, kind: ConfigKind, era: &Era, name: &str) -> Option<u64> {
    value(settings, kind, era, name)?.trim().parse().ok()
}

/// Returns the effective `min.insync.replicas` of a topic.
pub(super) fn minimum(built: &Cluster, spec: &TopicSpec, era: &Era) -> u32 {
    let own = spec.settings.get("min.insync.replicas").and_then(|Setting(value)| value.trim().parse().ok());
    let of_all = || number(&built.settings, ConfigKind::Broker, era, "min.insync.replicas");
    own.or_else(|| of_all().map(|minimum| minimum as u32)).unwrap_or(1)
}

/// Adds replicas to generated topics until each has at least `min.insync.replicas` replicas, so that producers can
/// write.
fn enough_replicas(built: &mut Cluster, era: &Era, shape: &mut Shape) {
    let wanted: Vec<u32> = built.topics.0.iter().map(|(_, spec)| minimum(built, spec, era)).collect();
    for ((name, spec), wanted) in built.topics.0.iter_mut().zip(wanted) {
        for (number, replicas) in spec.assignment.iter_mut().flatten().enumerate() {
            let others: Vec<i32> = (0..shape.brokers as i32).filter(|id| !replicas.contains(id)).collect();
            let missing = (wanted as usize).saturating_sub(replicas.len());
            replicas.extend(others.into_iter().take(missing));
            let partition = TopicPartition::new(name, number as i32);
            let known = shape.partitions.iter_mut().find(|(of, _)| *of == partition);
            known.into_iter().for_each(|(_, of)| of.clone_from(replicas));
        }
    }
}

/// Gives the summary of a cluster the timeouts of its brokers.
pub(super) fn update_timeouts(built: &Cluster, era: &Era, shape: &mut Shape) {
    let of_brokers = |name: &str| number(&built.settings, ConfigKind::Broker, era, name);
    let time = |name: &str, known: Micros| of_brokers(name).map_or(known, millis);
    let session = match quorum::has_quorum(built, era) {
        false => "zookeeper.session.timeout.ms",
        true => "broker.session.timeout.ms",
    };
    shape.session = time(session, shape.session);
    shape.lag = time("replica.lag.time.max.ms", shape.lag);
    let socket = time("replica.socket.timeout.ms", shape.socket);
    shape.socket = socket.max(time("controller.socket.timeout.ms", socket));
    shape.request =
        built.settings.get("request.timeout.ms").and_then(|Setting(value)| value.parse().ok()).map(millis);
}

/// Updates the scenario generator's summary of the cluster (`shape`) to match the settings of the cluster that will
/// actually run (`built`).
fn update_shape(built: &Cluster, era: &Era, profile: Profile, shape: &mut Shape) {
    update_timeouts(built, era, shape);
    let busy = built.topics.0.iter().filter(|(name, spec)| accepts_random_records(name, spec, profile));
    shape.min_isr = busy.map(|(_, spec)| minimum(built, spec, era)).min().unwrap_or(1).max(1);
    let producers = built
        .clients
        .0
        .iter()
        .filter(|(name, spec)| ClientKind::of_client(name, spec) == Some(ClientKind::Producer));
    let waits = |spec: &ClientSpec| {
        let acks = value(&spec.settings, ConfigKind::Producer, era, "acks");
        acks.is_some_and(|acks| matches!(acks.as_str(), "all" | "-1"))
    };
    let is_transactional = |spec: &ClientSpec| spec.settings.get("transactional.id").is_some();
    let transactional = producers.clone().filter(|(_, spec)| is_transactional(spec));
    // The user's cluster file may define transactional producers. Generate transactions for them only if the profile
    // includes transactions.
    if !shape.transactional.is_empty() {
        shape.transactional = transactional.map(|(name, _)| name.clone()).collect();
    }
    shape.producers = producers.map(|(name, spec)| (name.clone(), waits(spec))).collect();
}
