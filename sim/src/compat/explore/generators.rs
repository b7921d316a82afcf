//! The released functions that generate a plan or a part of one.

use super::questions::BaseCluster;
use crate::compat::scenario::step::Step;
use kafka::era::Era;
use kafka::time::Micros;
use simulator::compat::convert::{Convert, all_to_working, edit};
use simulator::compat::grammar::Cluster;
use simulator::compat::grammar::Scenario;
use simulator::compat::profiles::{FaultKind, Profile, released_kinds, released_weights, working_weights};
use simulator::compat::shape::Shape;
use simulator::scenarios::eras::Override;
use simulator::search::explore::budget::{self, Budget};
use simulator::search::explore::draw::{Draw, Draws, Random};
use simulator::search::explore::faults::builder::{About, FaultBuilder};
use simulator::search::explore::faults::individual;
use simulator::search::explore::plan::{self, GeneratedPlan};
use simulator::search::explore::settings;
use simulator::search::explore::trial::Question;
use simulator::search::explore::{bursts, heal, workload as traffic};
use std::collections::BTreeSet;

pub type Planned = (Micros, Step);

fn released_steps(all: Vec<traffic::Planned>) -> Vec<Planned> {
    all.into_iter().map(|(at, step)| (at, Step::from_working(step))).collect()
}

/// A generated scenario, with information about its faults.
#[derive(Clone, Debug)]
pub struct Drawn {
    pub scenario: Scenario,
    pub kinds: BTreeSet<FaultKind>,
    pub settles_at: usize,
}

impl Convert for Drawn {
    type Working = GeneratedPlan;

    fn into_working(self) -> GeneratedPlan {
        let (scenario, kinds) = (self.scenario, self.kinds).into_working();
        GeneratedPlan { scenario, kinds, heals_at: self.settles_at }
    }

    fn from_working(GeneratedPlan { scenario, kinds, heals_at }: GeneratedPlan) -> Drawn {
        let (scenario, kinds) = Convert::from_working((scenario, kinds));
        Drawn { scenario, kinds, settles_at: heals_at }
    }
}

pub fn draw(era: &Era, rules: &[Override], profile: Profile, seed: u64) -> Drawn {
    draw_on(&BaseCluster::default(), era, rules, profile, seed)
}

pub fn draw_on(ground: &BaseCluster, era: &Era, rules: &[Override], profile: Profile, seed: u64) -> Drawn {
    let default = Question::new(era.clone(), profile.working());
    let question =
        Question { rules: rules.to_vec(), is_simplified: true, base: ground.to_working(), ..default };
    Drawn::from_working(plan::generate(&question, seed).0)
}

pub fn hash(plan: &Scenario) -> u64 {
    plan::hash(&plan.to_working())
}

pub fn cluster(draws: &Draws, era: &Era, profile: Profile) -> (Cluster, Shape) {
    let (cluster, shape) = settings::cluster(draws, era, profile.working());
    (Cluster::from_working(cluster), Shape::of(shape))
}

pub fn workload(draws: &Draws, shape: &Shape, window: Micros, moments: &[Micros]) -> Vec<Planned> {
    released_steps(traffic::workload(draws, &shape.working(), window, moments))
}

pub fn settle(draws: &Draws, shape: &Shape, steps: &[Step]) -> Vec<Step> {
    Convert::from_working(heal::final_steps(draws, &shape.working(), &all_to_working(steps)))
}

pub fn damaged(scenario: &Scenario) -> BTreeSet<String> {
    budget::damaged(&scenario.to_working())
}

pub fn ends(step: &Step) -> bool {
    bursts::ends(&step.to_working())
}

pub fn kinds(draws: &Draws, profile: Profile) -> Vec<(FaultKind, u32)> {
    released_weights(individual::kinds_among(draws, &profile.working().kinds()))
}

/// The inputs for generating the bursts of related faults of a plan.
pub struct Bursts<'a> {
    pub draws: &'a Draws,
    pub shape: &'a Shape,
    pub kinds: &'a [(FaultKind, u32)],
    pub focus: usize,
    pub victim: i32,
    pub window: Micros,
}

impl Bursts<'_> {
    pub fn draw(&self, number: u32, budget: &mut Budget, had: &mut BTreeSet<FaultKind>) -> Vec<Planned> {
        let Bursts { draws, shape, kinds, focus, victim, window } = *self;
        let shape = &shape.working();
        let bursts = bursts::Bursts { draws, shape, kinds: &working_weights(kinds), focus, victim, window };
        released_steps(edit(had, |had| bursts.generate(number, budget, had)))
    }
}

/// The inputs for generating the individual faults of a plan.
pub struct Faults<'a> {
    pub draws: &'a Draws,
    pub shape: &'a Shape,
    pub kinds: &'a [(FaultKind, u32)],
    pub moments: &'a [Micros],
    pub window: Micros,
    pub about: About,
}

impl Faults<'_> {
    pub fn draw(&self, ordinal: u32, budget: &mut Budget) -> (FaultKind, Vec<Planned>) {
        let Faults { draws, shape, kinds, moments, window, about } = *self;
        let shape = &shape.working();
        let faults =
            individual::Faults { draws, shape, kinds: &working_weights(kinds), moments, window, about };
        let (kind, steps) = faults.generate(ordinal, budget);
        (released_kinds([kind]).next().expect("the kind is one of `self.kinds`"), released_steps(steps))
    }
}

/// A builder that generates the steps of one fault.
pub struct Drawing<'a> {
    shape: &'a Shape,
    draw: Draw,
    name: String,
    about: About,
    pub epochs: i32,
    pub planned: Vec<Planned>,
}

impl Drawing<'_> {
    pub fn new(shape: &Shape, draw: Draw, name: String, about: About) -> Drawing<'_> {
        Drawing { shape, draw, name, about, epochs: 1, planned: Vec::new() }
    }

    pub fn make(&mut self, kind: FaultKind, budget: &mut Budget) {
        let shape = self.shape.working();
        let random = Random::starting_from(self.draw);
        let mut builder = FaultBuilder::new(&shape, &random, self.name.clone(), self.about, budget);
        builder.epochs = self.epochs;
        builder.make(kind.working());
        (self.epochs, self.name) = (builder.epochs, builder.name);
        self.planned.extend(released_steps(builder.planned));
    }
}
