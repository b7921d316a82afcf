//! Generates plans. Within one version of Trial, the same release, profile and seed always give the same plan. A plan
//! has these parts:
//!
//! 1. A cluster and its settings, generated ([`super::settings`]) or given by the user ([`super::base_cluster`]).
//! 2. Several seconds of fault injection, with individual faults ([`super::random_faults`]) and bursts of related
//!    faults ([`super::bursts`]). Normally no more machines lose data than Kafka guarantees to survive
//!    ([`super::budget`]).
//! 3. The records that applications send during that time ([`super::workload`]).
//! 4. The parts that only some plans have, such as controller faults, [`extras`], retention or [`episodes`].
//! 5. A final phase in which faults are healed and the cluster must recover ([`super::heal`]).
//!
//! Steps are sorted by time and separated by `run_for` steps. A run skips any generated step that is impossible when
//! its time comes ([`crate::runner::realise`]).

use super::budget::Budget;
use super::bursts::Bursts;
use super::draft::Draft;
use super::draw::{Draws, Random};
use super::profile::{Profile, has_transactions};
use super::question::Question;
use super::random_faults::builder::About;
use super::random_faults::individual::{self, Faults};
use super::random_faults::table::FaultKind;
use super::shape::{Shape, millis};
use super::steps::PATIENCE;
use super::workload::{Planned, workload};
use super::{
    controllers, episodes, extras, final_checks, heal, log_life, network, overload, own_applications, quorum,
    share, transactions, transforms,
};
use crate::language::check::challenge::is_liveness;
use crate::language::grammar::cluster::Cluster;
use crate::language::grammar::file::{EventOrder, Scenario, Verdict};
use crate::language::grammar::fingerprint;
use crate::language::grammar::step::Step;
use crate::language::grammar::words::{Span, Table};
use crate::runner::own_applications::OwnApplications;
use kafka::collections::SharedSort;
use kafka::time::Micros;
use std::collections::BTreeSet;

/// A generated scenario, with information about its faults.
#[derive(Clone, Debug)]
pub struct GeneratedPlan {
    pub scenario: Scenario,
    /// The kinds of fault that the scenario contains.
    pub kinds: BTreeSet<FaultKind>,
    /// The index of the first step of the final phase, which heals the faults.
    pub heals_at: usize,
}

/// Generates the plan of a seed. Also returns the summary of its cluster.
pub fn generate(question: &Question, seed: u64) -> (GeneratedPlan, Shape) {
    let era = &question.era;
    let profile = question.profile_of(seed);
    let draws = Draws::new(seed);
    let random = &draws.stream("plan");
    let (own_base, own) = question.base.with_applications().unzip();
    let base = own_base.as_ref().unwrap_or(&question.base);
    let (cluster, mut shape) = base.build_cluster(&draws, era, profile);
    own.iter().for_each(|own| own_applications::adapt_shape(own, &mut shape));
    let window = window(random, profile, &cluster);
    let beyond = profile.beyond_the_contract().is_some_and(|of| random.one_in(of));
    let mut plan = Draft {
        era,
        profile,
        is_generated: base.is_generated(),
        episodes: question.episodes_of(seed),
        budget: Budget::of(&shape, beyond),
        cluster,
        shape,
        window,
        moments: individual::moments(&draws, window),
        planned: Vec::new(),
        kinds: BTreeSet::new(),
        ends_at: window,
        repairs: Vec::new(),
        cleanup: Vec::new(),
        liveness: Vec::new(),
        unchecked: Vec::new(),
    };
    add_workload(&mut plan, &draws, own.as_ref());
    if plan.has_general_faults() {
        add_faults(&mut plan, &draws);
    }
    add_optional_parts(&mut plan, &draws, question);

    let Draft { cluster, shape, planned, kinds, ends_at, repairs, cleanup, liveness, unchecked, .. } = plan;
    let mut also_check = [heal::liveness(&shape), liveness].concat();
    also_check.retain(|name| !unchecked.contains(&name.as_str()));
    let mut steps = in_order(planned, ends_at);
    if quorum::has_quorum(&cluster, era) {
        quorum::adapt_steps(&mut steps, era);
    }
    network::vary_cuts(steps.iter_mut(), &draws.stream("cuts"));
    let mut heals_at = steps.len();
    let mut last = heal::final_steps(&draws, &cluster, &shape, &steps);
    // The last of these steps is the wait for recovery.
    last.splice(last.len() - 1..last.len() - 1, cleanup);
    steps.extend(repairs.into_iter().chain(last).chain(base.rest(&cluster, era)));
    // A cluster cannot be expected to recover before its timeouts have passed.
    if heal::shorten_waits(&mut steps[heals_at..]) {
        also_check.retain(|name| !is_liveness(name));
    }
    heals_at += own.map_or(0, |own| own_applications::start(own, window, &mut steps));
    // The title is part of the hash in replay lines and corpora.
    let title = format!("Drawn: {era}, {profile}, seed {seed}");
    let mut scenario = Scenario {
        seed: Some(seed),
        event_order: EventOrder::Drawn,
        phases: question.phases,
        allow_no_effect: true,
        rules: Table(question.rules.clone()),
        also_check,
        steps,
        trace: Some(Vec::new()),
        verdicts: Table(vec![(era.to_string(), Verdict::default())]),
        ..Scenario::without_steps(title, cluster)
    };
    // A topic that a client creates would lack the replicas on which the plan's budget of faults relies.
    scenario.disable_topic_creation();
    (GeneratedPlan { scenario, kinds, heals_at }, shape)
}

/// Chooses the length of the period in which faults may start.
fn window(random: &Random, profile: Profile, cluster: &Cluster) -> Micros {
    match profile {
        Profile::Log => log_life::window(random, cluster),
        Profile::Load | Profile::Share => millis(random.between(10_000, 20_000)),
        _ => millis(random.between(5_000, 16_000)),
    }
}

/// Adds the transactions and the records of the generated producers, and the faults of the user's applications.
fn add_workload(plan: &mut Draft<'_>, draws: &Draws, own: Option<&OwnApplications>) {
    let random = &draws.stream("applications");
    let may_add = plan.is_generated && has_transactions(plan.era);
    let is_general = matches!(plan.profile, Profile::Clients | Profile::Everything | Profile::Share);
    if may_add && is_general && random.one_in(8) {
        transactions::add_one_producer(random, plan.era, &mut plan.cluster, &mut plan.shape);
    }
    let Draft { profile, ref shape, window, ref moments, ref mut planned, .. } = *plan;
    planned.extend(transactions::workload(random, shape, window));
    planned.extend(own.iter().flat_map(|own| own_applications::faults(own, random, window)));
    let has_only_transactions = profile == Profile::Transactions && !shape.transactional.is_empty();
    if !has_only_transactions && !own.is_some_and(OwnApplications::has_traffic) {
        planned.extend(workload(draws, shape, window, moments));
    }
    if may_add && profile == Profile::Transactions && random.one_in(4) {
        transforms::add(plan, random);
    }
}

/// Adds the bursts and the individual faults of brokers and clients.
fn add_faults(plan: &mut Draft<'_>, draws: &Draws) {
    let random = draws.stream("faults");
    let Draft { profile, ref shape, window, ref moments, .. } = *plan;
    let kinds = &individual::kinds_among(draws, &profile.general_kinds());
    let focus = random.index_in(&shape.partitions);
    let bursts = random.weighed(&[(0, 2), (1, 4), (2, 5)]);
    // Most faults target one replica of one partition. In at least half of the trials, it is the initial leader.
    let (_, replicas) = &shape.partitions[focus];
    let victim = if random.one_in(2) { replicas[0] } else { random.of(replicas) };
    for number in 0..bursts {
        let bursts = Bursts { draws, shape, kinds, focus, victim, window };
        plan.planned.extend(bursts.generate(number, &mut plan.budget, &mut plan.kinds));
    }
    let count = if bursts == 0 { random.between(2, 9) } else { random.up_to(4) };
    let about =
        if random.one_in(2) { About { focus: Some(focus), victim: Some(victim) } } else { About::ANY };
    let faults = Faults { draws, shape, kinds, moments, window, about };
    for ordinal in 0..count as u32 {
        let (kind, steps) = faults.generate(ordinal, &mut plan.budget);
        if !steps.is_empty() {
            plan.kinds.insert(kind);
            plan.planned.extend(steps);
        }
    }
}

/// Adds the parts that only some plans have. Each sees the changes of those before it.
fn add_optional_parts(plan: &mut Draft<'_>, draws: &Draws, question: &Question) {
    if plan.has_quorum() {
        controllers::add(plan, &draws.stream("controllers"), question.base.cluster.is_some());
    }
    network::add(plan, &draws.stream("packets and addresses"), question.base.cluster.is_some());
    let random = &draws.stream(plan.profile.name());
    match plan.profile {
        Profile::Log => log_life::add(plan, random),
        Profile::Load => overload::add(plan, random),
        Profile::Share => share::add(plan, random),
        _ => {}
    }
    if plan.profile == Profile::Load || !plan.cluster.machines.0.is_empty() {
        plan.repairs.extend(overload::restore_machines());
    }
    if plan.is_generated && plan.profile != Profile::Load {
        extras::mix_in(plan, draws);
    }
    if plan.is_generated && !question.is_simplified {
        log_life::mix_in(plan, &draws.stream("retention"));
    }
    episodes::add(plan, &draws.stream("episodes"));
    final_checks::add(plan, &draws.stream("final checks"));
    // This comes last, because the other parts may change the set of controllers.
    if plan.has_quorum() {
        plan.repairs.extend(controllers::heal(&plan.cluster, &plan.shape));
        plan.liveness.push("metadata-arrives".to_owned());
    }
}

/// Sorts the steps by time, and inserts `run_for` steps between them. Running the returned steps takes at least the
/// duration `window`.
fn in_order(mut planned: Vec<Planned>, window: Micros) -> Vec<Step> {
    planned.shared_sort_by_key(|(at, _)| *at);
    let mut steps = Vec::new();
    let mut now = Micros::ZERO;
    for (at, step) in planned {
        if at > now {
            steps.push(Step::RunFor(Span(Micros(at.0 - now.0))));
            now = at;
        }
        steps.push(step);
    }
    // An admin operation, such as a reassignment, waits up to `PATIENCE` for its partition to have a leader. Extend the
    // scenario by that time, so that no operation is still waiting after the last step.
    let rest = window.max(now) + PATIENCE;
    steps.push(Step::RunFor(Span(Micros(rest.0 - now.0))));
    steps
}

/// Returns the hash of a plan's text, without the flag `allow_no_effect`, which every generated scenario sets.
pub fn hash(plan: &Scenario) -> u64 {
    fingerprint::of_scenario(&Scenario { allow_no_effect: false, ..plan.clone() })
}
