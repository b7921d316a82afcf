//! Gives a plan the clients of episodes, and the settings that safety checks depend on.

use super::cast::{GUEST, PAIR, Permissions, RIVALS, STRANGER, SUCCESSOR, TRANSACTIONAL_ID, WRITER};
use super::time;
use super::work::{LARGEST_REQUEST, SHORT_DELIVERY};
use crate::language::check::given::CLASSIC_ONLY;
use crate::language::grammar::cluster::{ClientSpec, Cluster};
use crate::language::grammar::step::Step;
use crate::trials::draft::{Draft, Episodes};
use crate::trials::draw::Random;
use crate::trials::extras::transactions::start_near_last_epoch;
use crate::trials::profile::Profile;
use crate::trials::shape::{LOG_DIRS, METADATA_AGE, SEGMENT_BYTES, is_internal, node, replicate_fully, set};
use crate::trials::steps::{by, wipes_disk};
use crate::trials::transforms::INSTANCES;
use kafka::metadata::features::KRAFT_FEATURE;

const INSTANCE_ID: &str = "group.instance.id";
const ASSIGNOR: &str = "partition.assignment.strategy";
const STICKY: &str = "org.apache.kafka.clients.consumer.StickyAssignor";
const ROUND_ROBIN: &str = "org.apache.kafka.clients.consumer.RoundRobinAssignor";
const ACKNOWLEDGEMENT_MODE: &str = "share.acknowledgement.mode";

/// The milliseconds between a member's heartbeats. A rebalance takes about that long.
const HEARTBEAT: u32 = 500;

/// Broker settings that lengthen a short state, or shorten a long wait. Each applies to one plan in three.
const BROKER_SETTINGS: [(&str, u32); 5] = [
    ("group.coordinator.append.linger.ms", 150),
    ("share.coordinator.append.linger.ms", 150),
    ("group.consumer.assignment.interval.ms", 3_000),
    ("group.share.initialize.retry.interval.ms", 5_000),
    ("controller.quorum.fetch.snapshot.max.bytes", 500),
];

pub(super) fn add_clients(random: &Random, plan: &mut Draft<'_>) {
    // A script assumes that all its producers have the same timeouts.
    let shared = random.fork();
    add_producer(&shared.clone(), plan, WRITER, None);
    plan.cleanup.push(Step::Resume(node(WRITER)));
    if !plan.shape.transactional.is_empty() {
        for name in RIVALS {
            add_producer(&shared.clone(), plan, name, Some(TRANSACTIONAL_ID));
        }
        if random.in_ten(4) {
            plan.cluster.features.replace("transaction.version", 1);
        }
        add_pair(random, plan);
    }
    vary_members(random, plan);
    if random.one_in(2) {
        add_successor(plan);
    }
    add_guests(random, plan);
    add_share_guests(random, plan);
    if plan.has_transform() && random.one_in(2) {
        for (consumer, _) in INSTANCES {
            use_consumer_protocol(plan, consumer);
        }
    }
}

fn add_producer(random: &Random, plan: &mut Draft<'_>, name: &str, transactional_id: Option<&str>) {
    let mut spec = ClientSpec::default();
    set(&mut spec.settings, "acks", "all");
    set(&mut spec.settings, "enable.idempotence", true);
    set(&mut spec.settings, "linger.ms", 0);
    set(&mut spec.settings, "request.timeout.ms", random.of(&[500, 2_000]));
    set(&mut spec.settings, "delivery.timeout.ms", random.of(&[SHORT_DELIVERY, SHORT_DELIVERY, 12_000]));
    set(&mut spec.settings, "max.block.ms", random.of(&[3_000, 15_000]));
    set(&mut spec.settings, "metadata.max.age.ms", random.of(&[1_000, METADATA_AGE.millis()]));
    if let Some(id) = transactional_id {
        set(&mut spec.settings, "transactional.id", id);
        set(&mut spec.settings, "transaction.timeout.ms", random.of(&[5_000, 20_000]));
        set(&mut spec.settings, "max.request.size", LARGEST_REQUEST);
        plan.shape.transactional.push(name.to_owned());
    }
    plan.shape.producers.push((name.to_owned(), true));
    plan.add_client(name, spec);
}

/// Adds a consumer that can replace the first member of the group, which becomes a static member.
fn add_successor(plan: &mut Draft<'_>) {
    let Some((first, _)) = plan.shape.members.first().cloned() else { return };
    let spec = plan.client(&first);
    if spec.settings.get(INSTANCE_ID).is_none() {
        set(&mut spec.settings, INSTANCE_ID, "succeeded");
    }
    let successor = temporary_member(spec);
    plan.add_client(SUCCESSOR, successor);
}

/// Returns a consumer like `model` that subscribes only during an episode. With auto-commit it processes at once,
/// because `close` would commit records that it has yet to process.
fn temporary_member(model: &ClientSpec) -> ClientSpec {
    ClientSpec { subscribe: None, processing: model.commits.and(model.processing), ..model.clone() }
}

/// Makes the group rebalance and commit often enough for several generations to fit into an episode.
fn vary_members(random: &Random, plan: &mut Draft<'_>) {
    // An extra may have added a consumer to the group, which needs the same assignor.
    let is_sticky = random.one_in(3);
    for (_, spec) in &mut plan.cluster.clients.0 {
        if spec.settings.get(ASSIGNOR).is_some() && is_sticky {
            spec.settings.replace(ASSIGNOR, STICKY);
        }
    }
    for (name, _) in plan.shape.members.clone() {
        if plan.shape.uses_consumer_protocol(&name) {
            shorten_heartbeats(&mut plan.cluster);
        } else {
            plan.client(&name).settings.replace("heartbeat.interval.ms", HEARTBEAT);
        }
        let settings = &mut plan.client(&name).settings;
        if settings.get("auto.commit.interval.ms").is_some() {
            settings.replace("auto.commit.interval.ms", random.of(&[400, 1_500]));
        }
    }
}

fn add_guests(random: &Random, plan: &mut Draft<'_>) {
    let Some((model, _)) = plan.shape.members.last().cloned() else { return };
    let mut guest = temporary_member(plan.client(&model));
    guest.settings.0.retain(|(name, _)| name != INSTANCE_ID && name != "client.id");
    if let Some(assignor) = guest.settings.get(ASSIGNOR) {
        let mut stranger = guest.clone();
        stranger.settings.replace(ASSIGNOR, if assignor.0 == STICKY { ROUND_ROBIN } else { STICKY });
        plan.add_client(STRANGER, stranger);
    }
    plan.add_client(GUEST, guest);
    // Such a guest upgrades a classic group when it joins, and downgrades it when it leaves.
    if random.one_in(3) {
        use_consumer_protocol(plan, GUEST);
    }
}

fn add_share_guests(random: &Random, plan: &mut Draft<'_>) {
    let mut specs = plan.cluster.clients.0.iter().map(|(_, spec)| spec);
    let Some(mut guest) = specs.find(|spec| spec.settings.get(ACKNOWLEDGEMENT_MODE).is_some()).cloned()
    else {
        return;
    };
    guest.settings.0.retain(|(name, _)| name != "client.id");
    guest.settings.replace(ACKNOWLEDGEMENT_MODE, "explicit");
    guest.settings.replace("max.poll.records", random.of(&[1, 3]));
    let mut stranger = ClientSpec::default();
    set(&mut stranger.settings, "group.id", &guest.settings.get("group.id").expect("a member has a group").0);
    plan.add_client(GUEST, guest);
    plan.add_client(STRANGER, stranger);
}

fn add_pair(random: &Random, plan: &mut Draft<'_>) {
    let mut spec = ClientSpec::default();
    set(&mut spec.settings, "group.id", "y");
    set(&mut spec.settings, "auto.offset.reset", "earliest");
    set(&mut spec.settings, "isolation.level", "read_committed");
    set(&mut spec.settings, "session.timeout.ms", 6_000);
    set(&mut spec.settings, "heartbeat.interval.ms", HEARTBEAT);
    set(&mut spec.settings, "auto.commit.interval.ms", random.of(&[200, 1_000]));
    plan.cluster.settings.replace("group.initial.rebalance.delay.ms", 0);
    let has_consumer_protocol = random.one_in(2);
    for name in PAIR {
        plan.add_client(name, spec.clone());
        if has_consumer_protocol {
            use_consumer_protocol(plan, name);
        }
    }
}

fn use_consumer_protocol(plan: &mut Draft<'_>, consumer: &str) {
    let settings = &mut plan.client(consumer).settings;
    settings.0.retain(|(setting, _)| !CLASSIC_ONLY.contains(&setting.as_str()));
    settings.replace("group.protocol", "consumer");
    for name in ["group.consumer.min.session.timeout.ms", "group.consumer.session.timeout.ms"] {
        plan.cluster.settings.replace(name, 6_000);
    }
    shorten_heartbeats(&mut plan.cluster);
}

fn shorten_heartbeats(cluster: &mut Cluster) {
    for name in ["group.consumer.min.heartbeat.interval.ms", "group.consumer.heartbeat.interval.ms"] {
        cluster.settings.replace(name, HEARTBEAT);
    }
}

/// Varies the topics, and the settings of brokers and controllers.
pub(super) fn vary_servers(random: &Random, plan: &mut Draft<'_>) {
    vary_topics(random, plan);
    // Empty fetches are most events of an idle broker.
    plan.cluster.settings.replace("replica.fetch.wait.max.ms", 1_000);
    if random.one_in(5) {
        start_near_last_epoch(plan, random);
    }
    // The other disk faults of a plan name their files relative to a single log directory.
    if plan.profile.has_power_failures()
        && random.one_in(3)
        && !plan.has_step(|step| matches!(step, Step::Disk(_)))
    {
        for (_, settings) in &mut plan.cluster.brokers.0.0 {
            settings.replace("log.dirs", LOG_DIRS.join(","));
        }
        plan.cluster.settings.replace("log.dir.failure.timeout.ms", random.of(&[2_000, 30_000]));
    }
    // Nobody restarts the producer of a `transform` whose id has expired.
    if !plan.shape.transactional.is_empty() && !plan.has_transform() {
        time::let_coordinators_expire(&mut plan.cluster);
    }
    if plan.profile == Profile::Quorum && random.one_in(3) {
        plan.cluster.settings.replace("metadata.log.max.record.bytes.between.snapshots", 1_000);
        plan.cluster.settings.replace("metadata.max.retention.bytes", 2_000);
    }
    for (name, value) in BROKER_SETTINGS {
        let applies = plan.profile == Profile::Share || !name.contains("share.");
        if applies && random.one_in(3) {
            plan.set_if_known(name, value);
        }
    }
}

fn vary_topics(random: &Random, plan: &mut Draft<'_>) {
    let has_small_segments = random.one_in(2);
    for (name, spec) in &mut plan.cluster.topics.0 {
        if is_internal(name) {
            replicate_fully(spec, plan.shape.brokers);
        } else if has_small_segments && spec.settings.get(SEGMENT_BYTES).is_none() {
            set(&mut spec.settings, SEGMENT_BYTES, 1_000);
        }
    }
    if has_small_segments {
        // A broker refuses a batch that is larger than a segment.
        for (_, spec) in plan.cluster.clients.0.iter_mut().filter(|(name, _)| name.starts_with("producer-")) {
            spec.settings.replace("batch.size", 200);
        }
    }
}

/// Chooses the changes that the rest of the plan allows, and makes the quorum dynamic if its voters will change.
pub(super) fn permissions(random: &Random, plan: &mut Draft<'_>, episodes: Episodes) -> Permissions {
    let has_own_assignor = plan.cluster.clients.0.iter().any(|(_, spec)| spec.assignor.is_some());
    let controllers = plan.cluster.controller_names();
    let affects_voters =
        |step: &Step| wipes_disk(step) || matches!(step, Step::RemoveVoter(_) | Step::SetFeature(_));
    let changes_voters = controllers.len() >= 3 && !plan.has_step(affects_voters) && random.in_ten(7);
    if changes_voters {
        plan.cluster.features.replace(KRAFT_FEATURE, 1);
    }
    Permissions {
        // Those applications cannot go on without their topics.
        deletes_topics: !plan.has_transform()
            && !has_own_assignor
            && !episodes.time_passes
            && !plan.has_step(|step| matches!(step, Step::DeleteTopic(_))),
        adds_partitions: !has_own_assignor && !plan.has_step(|step| matches!(step, Step::AddPartitions(_))),
        adapts_plan: true,
        refuses_writes: !plan.has_transform() && !episodes.has_other_faults && !episodes.time_passes,
        changes_voters,
        replaced_controller: (changes_voters && random.one_in(3)).then(|| node(&random.of(&controllers))),
    }
}

/// Adapts a plan to the operations of its episodes, whose steps begin at the index `first_step`.
pub(super) fn allow_recovery(plan: &mut Draft<'_>, first_step: usize) {
    for (_, step) in &plan.planned[first_step..] {
        let Step::When(when) = step else { continue };
        for operation in &when.steps {
            match operation {
                // A running broker whose registration is removed never registers again.
                Step::UnregisterBroker(broker) => {
                    plan.cleanup.extend([Step::Kill(broker.clone()), Step::restart(broker.clone())]);
                }
                // A coordinator answers UNKNOWN_SERVER_ERROR if its log refuses a batch as too large.
                Step::Set(set) if is_internal(&set.topic) => plan.unchecked.push("expected-errors"),
                _ => {}
            }
        }
    }
    // The group answers the stranger with INCONSISTENT_GROUP_PROTOCOL.
    if plan.has_step(|step| matches!(step, Step::Subscribe(call) if call.by == by(STRANGER))) {
        plan.unchecked.push("expected-errors");
    }
    if plan.has_step(|step| matches!(step, Step::DeleteTopic(_))) {
        plan.shorten_waits_for_metadata();
    }
}
