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

pub(super) use settings::{
    LOG_DIRS, SEGMENT_BYTES, add_applications, complete_own_cluster, vary_cluster, yield_to_given,
};

use super::draw::{Draw, Draws};
use super::extensions::Draft;
use super::settings::millis;
use crate::scenarios::cluster::{Cluster, TopicSpec};
use crate::scenarios::words::Setting;
use kafka::time::Micros;

/// The parts of a generated retention and compaction scenario, such as the broker settings or a topic's settings. Each
/// part is generated from its own independent random values.
#[derive(Copy, Clone)]
enum Part {
    Plan,
    Brokers,
    Topic,
    Client,
    Records,
    Key,
    Fault,
}

impl Part {
    fn draw(self, draws: &Draws, ordinal: usize) -> Draw {
        draws.of_log(self as u16, ordinal as u32)
    }
}

/// Returns whether a topic is one of Kafka's own, such as `__consumer_offsets`.
pub(super) fn is_internal(topic: &str) -> bool {
    topic.starts_with("__")
}

/// Returns whether a topic of `cluster` is compacted when the run starts.
pub(super) fn is_compacted(cluster: &Cluster, spec: &TopicSpec) -> bool {
    let policy = spec.settings.get("cleanup.policy").or(cluster.settings.get("log.cleanup.policy"));
    policy.is_some_and(|Setting(policy)| policy.contains("compact"))
}

/// Chooses the length of the period in which a generated scenario injects faults. By default a broker first checks
/// retention 30 s after it starts, so the period is extended to include that check. It is not extended if
/// `log.initial.task.delay.ms` is set, or if all topics are compacted.
pub(super) fn window(draws: &Draws, cluster: &Cluster) -> Micros {
    let mut topics = cluster.topics.0.iter().filter(|(name, _)| !is_internal(name));
    let waits = cluster.settings.get(settings::INITIAL_DELAY).is_none()
        && topics.any(|(_, spec)| !is_compacted(cluster, spec));
    millis(Part::Plan.draw(draws, 0).between(0, 15_000, 25_000) + if waits { 22_000 } else { 0 })
}

/// Adds the workload and the faults of the profile `log` to a plan.
pub(super) fn add(draws: &Draws, plan: &mut Draft<'_>) {
    workload::add(draws, plan);
    faults::add(draws, plan);
}

/// Adds short retention, compaction, and records with keys to one plan in eight.
pub(super) fn mix_in(draws: &Draws, plan: &mut Draft<'_>) {
    if Part::Plan.draw(draws, 0).up_to(1, 7) == 7 {
        add_cleanup(draws, plan);
    }
}

/// Like [`mix_in`], for one plan in 32, because such a trial never ends early. A consume-transform-produce application
/// also gets batches that compaction can shorten.
pub(super) fn mix_into_applications(draws: &Draws, plan: &mut Draft<'_>) {
    if Part::Plan.draw(draws, 0).up_to(1, 31) == 31 {
        add_cleanup(draws, plan);
        super::transforms::add_batches(plan);
    }
}

fn add_cleanup(draws: &Draws, plan: &mut Draft<'_>) {
    settings::shorten_limits(draws, plan.era, &mut plan.cluster);
    workload::add(draws, plan);
}
