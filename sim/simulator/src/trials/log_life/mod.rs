//! The profile `log`. It generates random scenarios in which retention and compaction delete records while faults
//! happen.
//!
//! 1. [`settings`] gives topics small segments and low retention limits, and makes brokers check these limits often.
//! 2. [`workload`] writes records with few keys, tombstones and old timestamps.
//! 3. The faults are those of the profiles `elections` and `durability`, and those of [`faults`].
//!
//! Some scenarios of other profiles also get these settings and this workload ([`mix_in`]).
//!
//! Not generated: records without a key, and the expiry of producer ids and committed offsets.

mod faults;
mod settings;
mod workload;

pub(super) use settings::{add_applications, complete_own_cluster, vary_cluster, yield_to_given};

use super::draft::Draft;
use super::draw::Random;
use super::profile::Profile;
use super::shape::{is_compacted, is_internal, millis};
use crate::language::grammar::cluster::Cluster;
use kafka::time::Micros;

/// Chooses the length of the period in which a generated scenario injects faults. By default a broker first checks
/// retention 30 s after it starts, so the period is extended to include that check. It is not extended if
/// `log.initial.task.delay.ms` is set, or if all topics are compacted.
pub(super) fn window(random: &Random, cluster: &Cluster) -> Micros {
    let mut topics = cluster.topics.0.iter().filter(|(name, _)| !is_internal(name));
    let waits = cluster.settings.get(settings::INITIAL_DELAY).is_none()
        && topics.any(|(_, spec)| !is_compacted(cluster, spec));
    millis(random.between(15_000, 25_000) + if waits { 22_000 } else { 0 })
}

/// Adds the workload and the faults of the profile `log` to a plan.
pub(super) fn add(plan: &mut Draft<'_>, random: &Random) {
    workload::add(plan, random);
    faults::add(plan, random);
}

/// Adds short retention, compaction, and records with keys to some plans of other profiles. Those with groups or
/// transactions get them rarely, because such a trial never ends early.
pub(super) fn mix_in(plan: &mut Draft<'_>, random: &Random) {
    let rarity = match plan.profile {
        Profile::Everything => 8,
        Profile::Groups | Profile::Transactions | Profile::Share => 32,
        _ => return,
    };
    if random.one_in(rarity) {
        settings::shorten_limits(random, plan.era, &mut plan.cluster);
        workload::add(plan, random);
        super::transforms::add_batches(plan);
    }
}
