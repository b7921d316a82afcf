//! Episodes: sequences of steps that make Kafka's safety checks decide, which independent faults rarely do.
//!
//! In an episode of [`past`], a client or a node acts on state that was replaced long before. In one of [`time`],
//! everything expires and is cleaned, and new consumers then read what is left. Both combine the [`work`] of
//! applications with [`changes`] of the cluster. A [`script`] collects their steps, for the nodes of a [`cast`].

mod cast;
mod changes;
mod past;
mod script;
mod time;
mod work;

pub(super) use cast::Cast;
pub(super) use script::Script;

use super::draw::Draws;
use super::extensions::{Draft, Edition};
use super::extras::disks::CORRUPTED_TOPIC;
use super::heal;
use super::profile::Profile;
use super::settings::millis;
use super::trial::Question;
use crate::scenarios::step::Step;
use kafka::era::Release;
use kafka::time::Micros;

/// The number of the random values that apply to a whole plan. Those of its episodes follow.
const OF_PLAN: u32 = 0;

/// The time that the members of a group need to get their first assignment.
const FIRST_ASSIGNMENT: Micros = Micros::from_millis(4_000);

/// The episodes of a plan.
#[derive(Copy, Clone)]
pub(super) struct Episodes {
    /// Whether the plan has the general faults too. They often keep an episode from reaching its end.
    pub has_other_faults: bool,
    /// Whether its last episode lets time pass.
    pub time_passes: bool,
}

impl Episodes {
    /// Returns whether a search generates plans with episodes. Their steps rely on KRaft and on the new coordinators.
    pub fn occur_in(question: &Question) -> bool {
        question.edition >= Edition::Third
            && question.base.is_generated()
            && question.profile != Profile::Load
            && question.era.rules.group_coordinator.is_new()
            && question.era.release.is_in(&[(Release::new(4, 0, 0), Release::NEXT)])
    }

    /// Chooses the episodes of a seed's plan. Half of the plans have none.
    pub fn of(question: &Question, seed: u64) -> Option<Episodes> {
        if !Episodes::occur_in(question) {
            return None;
        }
        let draw = Draws::new(seed).of_episode(OF_PLAN, 0);
        let episodes = Episodes { has_other_faults: draw.one_in(1, 3), time_passes: draw.one_in(2, 4) };
        draw.one_in(0, 2).then_some(episodes)
    }
}

/// Adds the clients, the settings and the steps of a plan's episodes.
pub(super) fn add(draws: &Draws, plan: &mut Draft<'_>) {
    let Some(episodes) = plan.episodes else { return };
    // Such a plan has already used up what Kafka survives, or has a fault that never ends.
    if plan.cluster.topics.get(CORRUPTED_TOPIC).is_some() || !plan.unchecked.is_empty() {
        return;
    }
    let draw = draws.of_episode(OF_PLAN, 1);
    cast::prepare(draws.of_episode(OF_PLAN, 2), plan);
    if episodes.time_passes {
        time::prepare(draws.of_episode(OF_PLAN, 3), plan);
    }
    let mut cast = Cast::of(&plan.cluster, &plan.shape).expect("the plan has the clients of episodes");
    let has_own_assignor = plan.cluster.clients.0.iter().any(|(_, spec)| spec.assignor.is_some());
    // Those applications cannot go on without their topics.
    cast.may_delete_topics = !cast.has_transform && !has_own_assignor && !episodes.time_passes;

    let mut at = if cast.has_members() { FIRST_ASSIGNMENT } else { millis(500) };
    if episodes.has_other_faults {
        at = at.max(draw.of(0, &plan.moments));
    }
    let count = if episodes.time_passes { draw.up_to(1, 1) } else { draw.between(1, 1, 3) } as u32;
    for number in 1..=count {
        let mut script = Script::new(&cast, plan.profile, draws, number, &mut plan.budget);
        script.let_the_past_return();
        at = script.append_to(&mut plan.planned, at);
    }
    if episodes.time_passes {
        at = plan.planned.iter().map(|(at, _)| *at).fold(at.max(plan.ends_at), Micros::max);
        let mut script = Script::new(&cast, plan.profile, draws, count + 1, &mut plan.budget);
        script.let_time_pass();
        at = script.append_to(&mut plan.planned, at);
    }
    plan.ends_at = plan.ends_at.max(at);
    let deletes_topic = |step: &Step| matches!(step, Step::DeleteTopic(_));
    if plan.planned.iter().any(|(_, step)| heal::any(std::slice::from_ref(step), deletes_topic)) {
        plan.shorten_waits_for_metadata();
    }
}
