//! Episodes: sequences of steps that make Kafka's safety checks decide, which independent faults rarely do.
//!
//! In an episode of [`past`], a client or a node acts on state that was replaced long before. In one of [`time`],
//! everything expires and is cleaned, and new consumers then read what is left. Both are made of these parts:
//!
//! - The [`requests`] that can be late, and the [`work`] of the applications.
//! - The [`changes`] that replace state, in [`replicas`], [`disks`], the [`quorum`], [`members`] and by [`operators`].
//! - The [`obstacles`] that keep work from finishing for a while.
//!
//! A [`script`] collects the steps, for the nodes of a [`cast`]. [`setup`] gives a plan those nodes and their settings.

mod cast;
mod changes;
mod disks;
mod members;
mod obstacles;
mod operators;
mod past;
mod quorum;
mod replicas;
mod requests;
mod script;
mod setup;
mod time;
mod work;

pub(super) use cast::Cast;
pub use requests::late_apis;
pub(super) use script::Script;

use super::draft::Draft;
use super::draw::Random;
use super::extras::disks::CORRUPTED_TOPIC;
use super::shape::millis;
use kafka::time::Micros;

/// The time that the members of a group need to get their first assignment.
const FIRST_ASSIGNMENT: Micros = Micros::from_millis(4_000);

/// Adds the clients, the settings and the steps of a plan's episodes.
pub(super) fn add(plan: &mut Draft<'_>, random: &Random) {
    let Some(episodes) = plan.episodes else { return };
    // Such a plan has already used up what Kafka survives, or has a fault that never ends.
    if plan.cluster.topics.get(CORRUPTED_TOPIC).is_some() || !plan.unchecked.is_empty() {
        return;
    }
    setup::add_clients(random, plan);
    setup::vary_servers(random, plan);
    if episodes.time_passes {
        time::prepare(random, plan);
    }
    let permissions = setup::permissions(random, plan, episodes);
    let cast = Cast { permissions, ..Cast::of(&plan.cluster, &plan.shape) };

    let mut at = if cast.has_members() { FIRST_ASSIGNMENT } else { millis(500) };
    if episodes.has_other_faults {
        at = at.max(random.of(&plan.moments));
    }
    let first_step = plan.planned.len();
    let mut script = Script::new(&cast, plan.profile, random, 1, &mut plan.budget);
    let count = if episodes.time_passes { random.up_to(1) } else { random.between(2, 4) };
    for _ in 0..count {
        script.let_the_past_return();
        at = script.append_to(&mut plan.planned, at);
    }
    if episodes.time_passes {
        at = plan.planned.iter().map(|(at, _)| *at).fold(at.max(plan.ends_at), Micros::max);
        script.let_time_pass();
        at = script.append_to(&mut plan.planned, at);
    }
    plan.ends_at = plan.ends_at.max(at);
    setup::allow_recovery(plan, first_step);
}
