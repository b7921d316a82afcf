//! The start of a guided run: a cluster, and the steps that run whatever the search chooses.
//!
//! A root is derived from the blind plan of its seed. Many roots drop that plan's faults, because a run that has only
//! the search's own actions is shorter. They also vary further settings (swarm testing).

use crate::checkers::properties::protocols;
use crate::language::check::validate::ValidScenario;
use crate::language::grammar::cluster::{Cluster, Controllers, Network};
use crate::language::grammar::step::{Produce, RecordValue, Step};
use crate::language::grammar::words::{Jump, Setting};
use crate::trials::draw::{Draws, Random};
use crate::trials::episodes::Cast;
use crate::trials::extras::disks::CORRUPTED_TOPIC;
use crate::trials::plan::{self, GeneratedPlan};
use crate::trials::profile::Profile;
use crate::trials::question::Question;
use crate::trials::random_faults::table::FaultKind;
use crate::trials::shape::{READER, Shape, is_internal, millis};
use crate::trials::workload::{Planned, produce};
use crate::trials::{controllers, quorum, settings};
use kafka::config::{ConfigKind, default_of};
use kafka::era::Era;
use kafka::metadata::features::KRAFT_FEATURE;
use kafka::time::Micros;
use std::collections::BTreeSet;

const RESET: &str = "auto.offset.reset";

/// A cluster with its fixed steps.
pub struct Root {
    pub seed: u64,
    pub profile: Profile,
    /// The scenario that the run starts from. Its steps are not executed.
    pub validated: ValidScenario,
    pub shape: Shape,
    /// The steps that run after start-up and before the first action, each with its time from the end of start-up.
    pub warm_up: Vec<Planned>,
    /// The steps of the blind plan that the run executes, each with its time from the end of start-up.
    pub script: Vec<Planned>,
    /// The duration of the blind plan up to its final phase. It includes the time for which a `when` step of `script`
    /// may wait for its condition.
    pub script_length: Micros,
    /// The kinds of fault in `script`.
    pub script_faults: BTreeSet<FaultKind>,
    /// The steps that end all faults and wait until the liveness properties must hold.
    pub ending: Vec<Step>,
    /// The kinds of fault that the profile allows in this cluster, with their weights.
    pub faults: Vec<(FaultKind, u32)>,
    /// The kinds of KRaft controller fault, with their weights. Empty with ZooKeeper.
    pub controller_faults: Vec<(FaultKind, u32)>,
    /// The index in `shape.partitions` of the partition that most actions target.
    pub focus: usize,
    /// Whether more machines may lose data than Kafka guarantees to survive.
    pub may_exceed_guarantee: bool,
    /// Whether the cluster was generated, and not read from the user's file.
    pub is_generated: bool,
    /// Whether [`READER`] has `auto.offset.reset=earliest`.
    pub resets_to_earliest: bool,
}

impl Root {
    /// Generates the root of a seed.
    pub fn of(question: &Question, seed: u64) -> Root {
        let Question { era, base, .. } = question;
        let profile = question.profile_of(seed);
        let (generated, mut shape) = plan::generate(question, seed);
        let GeneratedPlan { mut scenario, kinds: mut script_faults, heals_at } = generated;
        let random = &Draws::new(seed).stream("root");
        let may_exceed_guarantee = profile.beyond_the_contract().is_some_and(|of| random.one_in(of));
        // The plan for this topic damages both of its replicas, and Kafka survives that only without further faults.
        let allows_actions = !base.is_generated() || scenario.cluster.topics.get(CORRUPTED_TOPIC).is_none();
        let keeps_script = Root::keeps_script(question, seed) && allows_actions;
        let mut warm_up = Vec::new();
        let (script, script_length) = timed(&scenario.steps[..if keeps_script { heals_at } else { 0 }]);
        let mut ending = scenario.steps[heals_at..].to_vec();
        if !keeps_script {
            script_faults.clear();
            if base.is_generated() {
                let cluster = &mut scenario.cluster;
                vary(random, era, profile, cluster, &mut shape, may_exceed_guarantee);
                if random.one_in(3) {
                    warm_up = age_group(cluster, &shape);
                }
                if quorum::has_quorum(cluster, era) && random.in_ten(6) {
                    // Use one KRaft controller, because most events of an idle cluster are between controllers.
                    // Replace the cleanup steps of the controllers to match.
                    let replaced = controllers::heal(cluster, &shape).len();
                    cluster.controllers = Some(Controllers::numbered(1));
                    ending.splice(..replaced, controllers::heal(cluster, &shape));
                }
            }
            scenario.steps.clone_from(&ending);
        }
        if question.has_episodes() && question.episodes_of(seed).is_none() {
            // The search's own actions reach the safety checks as episodes do.
            scenario.also_check.extend(protocols::ALL.map(|info| info.name.to_owned()));
        }
        let has_quorum = quorum::has_quorum(&scenario.cluster, era);
        let mut controller_faults = if has_quorum { profile.controller_kinds() } else { Vec::new() };
        if scenario.cluster.features.get(KRAFT_FEATURE).is_some()
            && (keeps_script || Cast::exists_in(&scenario.cluster))
        {
            // The script or an episode may remove a voter. The others are then no majority if one of them loses its
            // disk.
            controller_faults.retain(|(kind, _)| *kind != FaultKind::ControllerLosesDisk);
        }
        let reset = scenario.cluster.clients.get(READER).and_then(|spec| spec.settings.get(RESET));
        Root {
            seed,
            profile,
            focus: random.index_in(&shape.partitions),
            shape,
            warm_up,
            script,
            script_length,
            script_faults,
            ending,
            faults: [profile.general_kinds(), profile.network_kinds(base.cluster.is_some())].concat(),
            controller_faults,
            may_exceed_guarantee,
            is_generated: base.cluster.is_none(),
            resets_to_earliest: reset.is_some_and(|Setting(reset)| reset == "earliest"),
            validated: ValidScenario::of(scenario, "root")
                .unwrap_or_else(|problem| panic!("the root of seed {seed} must be valid: {problem}")),
        }
    }

    /// Returns whether all roots need the steps of their blind plans. That is so for the profiles `log` and `load`, and
    /// for the user's own applications.
    pub fn needs_script(question: &Question) -> bool {
        question.profile.needs_own_workload() || question.base.with_applications().is_some()
    }

    /// Returns whether the root of a seed runs the workload and the faults of its blind plan.
    pub fn keeps_script(question: &Question, seed: u64) -> bool {
        let profile = question.profile_of(seed);
        // Blind plans find the bugs of transactions sooner than the search's own actions do.
        let share = match question.episodes_of(seed) {
            Some(episodes) if episodes.time_passes => 10,
            Some(_) => 9,
            None if profile == Profile::Transactions => 7,
            None => 3,
        };
        Root::needs_script(question)
            || profile.needs_own_workload()
            || Draws::new(seed).stream("script").in_ten(share)
    }

    /// Returns the number of brokers, replicas and clients of a seed's cluster. The cost of a run grows with it.
    pub fn size(question: &Question, seed: u64) -> usize {
        let (cluster, shape) = settings::cluster(&Draws::new(seed), &question.era, question.profile_of(seed));
        let replicas: usize = shape.partitions.iter().map(|(_, replicas)| replicas.len()).sum();
        shape.brokers as usize + replicas + cluster.clients.0.len()
    }

    /// Returns the stream that chooses what all runs of the root prefer, such as some kinds of action.
    pub(super) fn swarm(&self) -> Random {
        Draws::new(self.seed).stream("swarm")
    }

    pub fn era(&self) -> &Era {
        &self.validated.eras[0]
    }

    /// Returns whether the cluster has the nodes for episodes.
    pub(super) fn has_cast(&self) -> bool {
        self.is_generated && Cast::exists_in(&self.validated.scenario().cluster)
    }

    /// Returns the nodes for episodes, if the cluster has them.
    pub(super) fn cast(&self) -> Option<Cast<'_>> {
        self.has_cast().then(|| Cast::of(&self.validated.scenario().cluster, &self.shape))
    }

    /// Returns whether the profile allows a kind of fault.
    pub fn allows(&self, kind: FaultKind) -> bool {
        self.faults.iter().chain(&self.controller_faults).any(|(own, _)| *own == kind)
    }

    /// Returns a hash of the generated scenario. A saved run is valid only for a root with the same hash.
    pub fn hash(&self) -> u64 {
        plan::hash(self.validated.scenario())
    }
}

/// Replaces the `run_for` steps of a list with a time for each other step. Also returns the total time.
pub(super) fn timed(steps: &[Step]) -> (Vec<Planned>, Micros) {
    let (mut planned, mut now) = (Vec::new(), Micros::ZERO);
    for step in steps {
        match step {
            Step::RunFor(span) => now = now + span.0,
            step => planned.push((now, step.clone())),
        }
    }
    (planned, now)
}

/// Enables a random subset of the settings that blind plans rarely or never have.
fn vary(
    random: &Random,
    era: &Era,
    profile: Profile,
    cluster: &mut Cluster,
    shape: &mut Shape,
    may_exceed_guarantee: bool,
) {
    if random.in_ten(7) {
        // With little jitter, a failure depends less on the seed, so its cause is easier to establish.
        cluster.network = Network::default();
    }
    if profile.has_power_failures() && random.one_in(3) || may_exceed_guarantee {
        cluster.settings.replace("log.flush.offset.checkpoint.interval.ms", 1_000);
    }
    if quorum::has_quorum(cluster, era) && random.in_ten(8) {
        // By default an idle controller appends two records per second, which every node fetches and applies.
        cluster.settings.replace("metadata.max.idle.interval.ms", 0);
    }
    if random.one_in(6) {
        cluster.settings.replace("unclean.leader.election.enable", true);
    }
    for (name, spec) in cluster.topics.0.iter_mut().filter(|(name, _)| !is_internal(name)) {
        if random.one_in(if profile.has_power_failures() { 2 } else { 5 }) {
            spec.settings.replace("segment.ms", 100);
        }
        if may_exceed_guarantee && random.one_in(2) {
            spec.assignment.iter_mut().flatten().for_each(|replicas| replicas.truncate(1));
            spec.settings.0.retain(|(name, _)| name != "min.insync.replicas");
            let partitions = shape.partitions.iter_mut().filter(|(of, _)| of.topic.name() == name);
            partitions.for_each(|(_, replicas)| replicas.truncate(1));
            shape.min_isr = 1;
        }
    }
    vary_clients(random, era, cluster, shape);
}

/// Prepares a consumer group that has run for longer than its offsets are retained, and has the default
/// `auto.offset.reset`. Returns the steps in which the group commits an offset for each partition and the time passes.
///
/// Such a group skips records if it has no valid offset. The function therefore rules out two causes that every
/// release allows: an unclean election, and a second topic, whose offsets expire while no member subscribes to it.
fn age_group(cluster: &mut Cluster, shape: &Shape) -> Vec<Planned> {
    const RETENTION_MINUTES: i64 = 60;
    let (has_joined, has_committed) = (millis(12_000), millis(19_000));
    if shape.members.is_empty() || shape.members.iter().any(|(_, topics)| topics.0.len() > 1) {
        return Vec::new();
    }
    cluster.network = Network::default();
    cluster.settings.replace("unclean.leader.election.enable", false);
    cluster.settings.replace("offsets.retention.minutes", RETENTION_MINUTES);
    cluster.settings.replace("offsets.retention.check.interval.ms", 1_000);
    for (name, spec) in &mut cluster.clients.0 {
        if shape.members.iter().any(|(member, _)| member == name) {
            spec.settings.replace(RESET, "latest");
        }
    }
    let record =
        |to| Produce { value: Some(RecordValue::Text(format!("first{to}"))), ..produce(shape, 0, to) };
    let writes = (0..shape.partitions.len()).map(|to| (has_joined, Step::Produce(record(to))));
    let age = Step::Age(Jump { millis: 2 * RETENTION_MINUTES * 60_000 });
    writes.chain([(has_committed, age)]).collect()
}

fn vary_clients(random: &Random, era: &Era, cluster: &mut Cluster, shape: &Shape) {
    const IDEMPOTENCE: &str = "enable.idempotence";
    const IN_FLIGHT: &str = "max.in.flight.requests.per.connection";
    const INSTANCE: &str = "group.instance.id";
    let has_idempotence = default_of(ConfigKind::Producer, era, IDEMPOTENCE).is_some();
    let has_episodes = Cast::exists_in(cluster);
    let shared = random.fork();
    for (name, spec) in &mut cluster.clients.0 {
        let random = shared.clone();
        let settings = &mut spec.settings;
        if name == READER {
            if random.one_in(2) {
                settings.replace(RESET, "earliest");
            }
        } else if shape.members.iter().any(|(member, _)| member == name) {
            // Another consumer may have the same id, in order to replace this one.
            let is_shared = has_episodes && settings.get(INSTANCE).is_some();
            if random.one_in(3) && !is_shared && default_of(ConfigKind::Consumer, era, INSTANCE).is_some() {
                settings.replace(INSTANCE, &*name);
            }
        } else if shape.producers.iter().any(|(producer, _)| producer == name) {
            if random.one_in(2) {
                settings.replace("metadata.max.age.ms", 500);
            }
            let acks_all = settings.get("acks").is_some_and(|Setting(acks)| acks == "all");
            if acks_all && has_idempotence && random.one_in(3) {
                settings.0.retain(|(name, _)| name != "retries" && name != IN_FLIGHT);
                settings.replace(IDEMPOTENCE, true);
            } else if acks_all && random.one_in(3) && settings.get(IDEMPOTENCE).is_none() {
                settings.replace("retries", 5);
                settings.replace(IN_FLIGHT, 1);
                if has_idempotence {
                    settings.replace(IDEMPOTENCE, false);
                }
            }
        }
    }
}
