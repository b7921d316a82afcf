//! The runs of a corpus in the form in which they are saved.

use super::corpus::{Counts, Start};
use super::root::Root;
use super::run::{GuidedPlan, Timed};
use super::search::GuidedSearch;
use super::states::{Area, Moment};
use crate::engine::signals::Message;
use crate::language::grammar::step::Step;
use crate::trials::question::Question;
use kafka::collections::SortedMap;
use kafka::ids::NodeId;
use kafka::messages::ApiKey;
use kafka::time::Time;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The maximum number of runs in a file.
const MOST_SAVED_PLANS: usize = 2_000;

/// What a corpus file has of a search's corpus.
pub struct SavedCorpus {
    /// Each state, with how often it was reached and how often a run was continued from it.
    pub counts: Vec<(u64, u32, u32)>,
    pub plans: Vec<SavedPlan>,
}

impl GuidedSearch<'_> {
    /// Returns the counts of all states, and the runs of the rarest ones.
    pub fn saved_corpus(&self) -> SavedCorpus {
        let mut plans: Vec<SavedPlan> = Vec::new();
        let mut roots = RootHashes::default();
        let mut places: SortedMap<*const GuidedPlan, usize> = SortedMap::new();
        for start in self.corpus.rarest(MOST_SAVED_PLANS) {
            let place = *places.entry(Arc::as_ptr(&start.plan)).or_insert_with(|| {
                let root = roots.of(self.question(), start.plan.seed);
                plans.push(SavedPlan::of(&start.plan, root));
                plans.len() - 1
            });
            plans[place].starts.push(SavedStart::of(start));
        }
        let mut counts = Vec::new();
        for (state, Counts { reached, continued }) in self.corpus.counts() {
            counts.push((*state, *reached, *continued));
        }
        SavedCorpus { counts, plans }
    }

    /// Adds a saved corpus. Returns the number of runs that were left out, because this build generates other clusters
    /// from their seeds.
    pub fn restore(&mut self, saved: SavedCorpus, is_of_this_build: bool, roots: &mut RootHashes) -> usize {
        for (state, reached, continued) in saved.counts {
            self.corpus.restore_counts(state, Counts { reached, continued });
        }
        let mut left_out = 0;
        for plan in saved.plans {
            if is_of_this_build || roots.of(self.question(), plan.seed) == plan.root {
                for start in plan.into_starts() {
                    self.corpus.insert(start);
                }
            } else {
                left_out += 1;
            }
        }
        self.corpus.evict();
        left_out
    }
}

#[derive(Serialize, Deserialize)]
pub struct SavedPlan {
    seed: u64,
    /// The hash of the root, which shows whether another build generates the same root from the seed.
    root: u64,
    names: u32,
    /// Each step, with its time and the time of its action in microseconds.
    steps: Vec<(u64, Option<u64>, Step)>,
    starts: Vec<SavedStart>,
}

#[derive(Serialize, Deserialize)]
struct SavedStart {
    state: u64,
    area: Area,
    at: u64,
    node: u16,
    actions: usize,
    /// The API of the message to intercept, whether it is a response, its client and its server.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    message: Option<(String, bool, u16, u16)>,
}

/// The hashes of the roots that have been generated, by seed.
#[derive(Default)]
pub struct RootHashes(SortedMap<u64, u64>);

impl RootHashes {
    fn of(&mut self, question: &Question, seed: u64) -> u64 {
        *self.0.entry(seed).or_insert_with(|| Root::of(question, seed).hash())
    }
}

impl SavedPlan {
    fn of(plan: &GuidedPlan, root: u64) -> SavedPlan {
        let step = |timed: &Timed| (timed.at.0, timed.chosen_at.map(|at| at.0), (*timed.step).clone());
        let steps = plan.steps.iter().map(step).collect();
        SavedPlan { seed: plan.seed, root, names: plan.names, steps, starts: Vec::new() }
    }

    fn into_starts(self) -> impl Iterator<Item = Start> {
        let timed = |(at, chosen_at, step): (u64, Option<u64>, Step)| Timed {
            at: Time(at),
            chosen_at: chosen_at.map(Time),
            step: Arc::new(step),
        };
        let steps = self.steps.into_iter().map(timed).collect();
        let plan = Arc::new(GuidedPlan { seed: self.seed, steps, names: self.names });
        self.starts.into_iter().map(move |SavedStart { state, area, at, node, actions, message }| {
            let message = message.and_then(|(api, is_response, client, server)| {
                Some(Message {
                    api: ApiKey::called(&api)?,
                    is_response,
                    client: NodeId(client),
                    server: NodeId(server),
                })
            });
            let moment = Moment { area, at: Time(at), node: NodeId(node), message };
            Start { state, plan: Arc::clone(&plan), moment, actions }
        })
    }
}

impl SavedStart {
    fn of(&Start { state, moment, actions, .. }: &Start) -> SavedStart {
        let message =
            moment.message.map(|it| (it.api.name().to_owned(), it.is_response, it.client.0, it.server.0));
        SavedStart { state, area: moment.area, at: moment.at.0, node: moment.node.0, actions, message }
    }
}
