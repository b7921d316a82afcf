//! Optional features of generated scenarios that exercise brokers and controllers: uncommon and dynamic settings,
//! feature upgrades, voter changes and registrations.

use super::disks::CORRUPTED_TOPIC;
use crate::language::grammar::condition::Condition;
use crate::language::grammar::step::{ChangeVoter, Step, WayWord};
use crate::language::grammar::words::Role;
use crate::trials::draft::{Draft, require};
use crate::trials::draw::Random;
use crate::trials::profile::Profile;
use crate::trials::random_faults::fault::Fault;
use crate::trials::shape::{broker_role, millis};
use crate::trials::steps::{WAIT, broker_setting, feature_change, has_leader, is_down, once, wipes_disk};
use kafka::metadata::features::{self, ELR_FEATURE, KRAFT_FEATURE, Levels};
use kafka::metadata::version::MetadataVersion;

/// Adds operator commands that set a dynamic config on one broker or on all brokers, and later remove it.
pub(super) fn set_broker(plan: &mut Draft<'_>, random: &Random) -> Option<()> {
    require(plan.has_quorum())?;
    let (of, replicas) = plan.partition(random);
    let broker = random.one_in(2).then(|| broker_role(random.of(&replicas)));
    let (name, value) = random.of(&[
        ("log.flush.interval.messages", 2),
        ("log.roll.ms", 1_000),
        ("log.index.interval.bytes", 100),
    ]);
    let at = plan.moment(random);
    plan.operate(at, of, vec![broker_setting(broker.clone(), name, Some(value))]);
    plan.operate(at + millis(random.between(10, 4_000)), of, vec![broker_setting(broker, name, None)]);
    Some(())
}

/// Starts the cluster with one feature (such as `metadata.version`) one level below the default of the Kafka release.
/// An operator later upgrades that feature.
pub(super) fn upgrade_feature(plan: &mut Draft<'_>, random: &Random) -> Option<()> {
    require(plan.has_quorum() && plan.profile != Profile::Share)?;
    let modelled = [MetadataVersion::FEATURE_NAME, ELR_FEATURE, "transaction.version"];
    let supported = features::supported_by(plan.era.release);
    let mut defaults = Vec::from_iter(features::of_new_cluster(plan.era.release, &Levels::new()));
    defaults
        .retain(|(name, level)| modelled.contains(&&**name) && features::allows(&supported, name, level - 1));
    require(!defaults.is_empty())?;
    let (feature, level) = random.of(&defaults);
    plan.cluster.features.replace(&feature, level - 1);
    let upgrade = feature_change(&feature, &level.to_string(), WayWord::Upgrade);
    plan.operate(plan.moment(random), plan.partition(random).0, vec![upgrade]);
    Some(())
}

/// Adds operator commands that remove a voter from a dynamic KRaft quorum (KIP-853) and then add it back.
pub(super) fn replace_voter(plan: &mut Draft<'_>, random: &Random) -> Option<()> {
    let names = plan.cluster.controller_names();
    let is_dynamic = features::allows(&features::supported_by(plan.era.release), KRAFT_FEATURE, 1);
    // Do not remove a voter from the dynamic KRaft quorum if the scenario also wipes a disk. A controller with a wiped
    // disk cannot vote, so the two faults together could leave the quorum without a majority.
    require(plan.has_quorum() && is_dynamic && names.len() >= 3 && !plan.has_step(wipes_disk))?;
    plan.cluster.features.replace(KRAFT_FEATURE, 1);
    let voter = ChangeVoter { controller: Role::Node(random.of(&names)), refused: None };
    let at = plan.moment(random);
    let (of, _) = plan.partition(random);
    plan.operate(at, of, vec![Step::RemoveVoter(voter.clone())]);
    plan.operate(at + millis(random.of(&[10, 500, 4_000])), of, vec![Step::AddVoter(voter)]);
    Some(())
}

/// Kills a broker, removes its registration, and lets it register again.
pub(super) fn unregister_broker(plan: &mut Draft<'_>, random: &Random) -> Option<()> {
    require(plan.has_quorum())?;
    let (of, replicas) = plan.partition(random);
    let broker = broker_role(random.of(&replicas));
    let killed = plan.moment(random);
    let unregistered = killed + millis(random.of(&[10, 1_000, 7_000]));
    plan.inject(Fault::kill(&broker), killed, unregistered + WAIT + millis(random.up_to(2_000)));
    // A running broker whose registration is removed never registers again.
    let is_ready = Condition::All(vec![is_down(&broker), has_leader(of)]);
    plan.at(unregistered, once(is_ready, vec![Step::UnregisterBroker(broker.clone())]));
    // Another fault may restart the broker before the request arrives.
    plan.cleanup.extend([Step::Kill(broker.clone()), Step::restart(broker)]);
    Some(())
}

/// Upgrades a static quorum to a dynamic one (KIP-853).
pub(super) fn make_quorum_dynamic(plan: &mut Draft<'_>, random: &Random) -> Option<()> {
    require(plan.has_quorum() && plan.era.rules.fixed_voters.can_change())?;
    // A voter of a dynamic quorum that loses its disk is a different voter, so wipes could cost the majority.
    require(plan.cluster.features.get(KRAFT_FEATURE).is_none() && !plan.has_step(wipes_disk))?;
    let upgrade = feature_change(KRAFT_FEATURE, "1", WayWord::Upgrade);
    plan.operate(plan.moment(random), plan.partition(random).0, vec![upgrade]);
    Some(())
}

/// Broker settings, each with a value that takes effect within the few seconds and records of a trial.
const SETTINGS: [(&str, u32); 19] = [
    ("controller.quorum.append.linger.ms", 0),
    ("controller.quorum.fetch.snapshot.max.bytes", 500),
    ("group.consumer.regex.refresh.interval.ms", 10_000),
    ("group.coordinator.append.linger.ms", 50),
    ("log.cleaner.threads", 2),
    ("log.flush.interval.ms", 500),
    ("log.flush.scheduler.interval.ms", 1_000),
    ("log.flush.start.offset.checkpoint.interval.ms", 2_000),
    ("log.index.interval.bytes", 1),
    ("log.index.size.max.bytes", 48),
    ("log.roll.jitter.ms", 500),
    ("log.segment.delete.delay.ms", 1_000),
    ("max.incremental.fetch.session.cache.slots", 1),
    ("metadata.log.max.snapshot.interval.ms", 3_000),
    ("metadata.max.retention.ms", 1_000),
    ("replica.fetch.backoff.ms", 100),
    ("replica.fetch.response.max.bytes", 500),
    ("share.coordinator.append.linger.ms", 50),
    ("unclean.leader.election.interval.ms", 2_000),
];

/// Gives the brokers about half of the [`SETTINGS`].
pub(super) fn vary_settings(plan: &mut Draft<'_>, random: &Random) -> Option<()> {
    // Kafka notices the damage to that topic only in the active segment, and some of these settings roll it.
    require(plan.cluster.topics.get(CORRUPTED_TOPIC).is_none() && !plan.era.has_zookeeper())?;
    for (name, value) in SETTINGS {
        if plan.cluster.settings.get(name).is_none() && random.one_in(2) {
            plan.set_if_known(name, value);
        }
    }
    Some(())
}
