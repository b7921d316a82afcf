//! Generates random scenarios, which the code calls plans. Within one version of Trial, the same Kafka release, fault
//! profile and seed always give the same scenario. A generated scenario has these parts:
//!
//! 1. A cluster and its settings, generated ([`super::settings`]) or given by the user ([`super::base_cluster`]).
//! 2. Several seconds of fault injection, with individual faults ([`super::faults`]) and bursts of related faults
//!    ([`super::bursts`]). Normally no more machines lose data than Kafka guarantees to survive ([`super::budget`]).
//! 3. The records that applications send during that time ([`super::workload`]).
//! 4. In KRaft clusters, controller faults and early metadata snapshots (modules `controllers` and `metadata`).
//! 5. In one scenario of three, optional features such as a topic deletion (module `extras`).
//! 6. Retention and compaction (module `log`): always with the fault profile `log`, and sometimes with `everything`.
//! 7. Slow broker hardware, traffic peaks, quotas and throttles (module `load`), with the fault profile `load`.
//! 8. A final phase in which faults are healed and the cluster must recover ([`super::heal`]).
//!
//! Steps are sorted by time and separated by `run_for` steps. A run skips any generated step that is impossible when
//! its time comes ([`crate::scenarios::run::realise`]).

use super::base_cluster::BaseCluster;
use super::budget::Budget;
use super::bursts::Bursts;
use super::draw::{Draws, Purpose};
use super::extras::Plan;
use super::faults::{About, Faults, PATIENCE};
use super::profile::{AnyProfile, FaultKind, Profile};
use super::settings::Shape;
use super::workload::{Planned, workload};
use super::{controllers, faults, heal, load, log, metadata, own_applications, quorum, transactions};
use crate::scenarios::eras::Override;
use crate::scenarios::file::{Phases, Scenario, Ties, Verdict};
use crate::scenarios::run::own_applications::OwnApplications;
use crate::scenarios::step::Step;
use crate::scenarios::words::{Span, Table};
use crate::scenarios::write::without_format;
use kafka::era::Era;
use kafka::time::Micros;
use std::collections::BTreeSet;

/// A randomly generated scenario, with information about its faults.
#[derive(Clone, Debug)]
pub struct Drawn {
    /// The generated scenario.
    pub scenario: Scenario,
    /// The fault kinds that the generated scenario contains.
    pub kinds: BTreeSet<FaultKind>,
    /// The index of the first step of the final phase, which heals the faults.
    pub settles_at: usize,
}

/// Generates a random scenario from `seed` for the Kafka release `era`. With `rules`, the user can override individual
/// Kafka behaviours that differ between releases.
pub fn draw(era: &Era, rules: &[Override], profile: Profile, seed: u64) -> Drawn {
    draw_on(&BaseCluster::default(), era, rules, profile, seed)
}

/// Generates a random scenario from `seed`, like [`draw`], but uses the cluster or the settings that the user supplied.
pub fn draw_on(ground: &BaseCluster, era: &Era, rules: &[Override], profile: Profile, seed: u64) -> Drawn {
    draw_as(ground, era, rules, profile.into(), Generation::NEWEST, seed).0
}

/// The versions of the scenario generator, oldest first. Each is named after the feature that it added. Old versions
/// are kept so that `trial replay` commands printed by earlier versions of Trial still generate the same scenarios.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Generation {
    /// The first generator version, with faults of brokers and clients.
    Brokers,
    /// The version of the scenario generator that added faults of KRaft controllers.
    Controllers,
    /// The version of the scenario generator that added frequent snapshots of the KRaft metadata log to some scenarios.
    MetadataLog,
    /// The version of the scenario generator that added Kafka transactions to the fault profiles `clients` and
    /// `everything`.
    Transactions,
    /// The version of the scenario generator that added consume-transform-produce applications (`transform`).
    Transforms,
    /// The version of the scenario generator that added optional scenario features, such as a topic deletion (see the
    /// module `extras`).
    Extras,
    /// The version of the scenario generator that added retention and compaction to the profile `everything`.
    Retention,
    /// Also runs the applications and the traffic of the user's file.
    OwnApplications,
}

impl Generation {
    /// All versions of the scenario generator, newest first.
    pub(super) const ALL: [Generation; 8] = [
        Generation::OwnApplications,
        Generation::Retention,
        Generation::Extras,
        Generation::Transforms,
        Generation::Transactions,
        Generation::MetadataLog,
        Generation::Controllers,
        Generation::Brokers,
    ];

    /// The generator version that new scenarios are generated with.
    pub(super) const NEWEST: Generation = Generation::ALL[0];

    /// Returns the version of the scenario generator to use for new scenarios.
    ///
    /// This is the newest version, unless the nodes' periodic timers all start from zero (`Phases::Fixed`) instead of
    /// at random offsets. `trial museum` uses that mode to measure how quickly random tests find known Kafka bugs. Its
    /// stored results are valid only for an older generator version, which adds no retention or compaction to the fault
    /// profile `everything`.
    pub(super) fn newest_with(phases: Phases) -> Generation {
        if phases == Phases::Fixed { Generation::Extras } else { Generation::NEWEST }
    }
}

/// Generates a scenario with one version of the generator. Also returns the summary of its cluster.
pub(super) fn draw_as(
    ground: &BaseCluster,
    era: &Era,
    rules: &[Override],
    any_profile: AnyProfile,
    generation: Generation,
    seed: u64,
) -> (Drawn, Shape) {
    let draws = Draws::new(seed);
    let (profile, is_log) = (any_profile.base(), any_profile == AnyProfile::Log);
    let is_load = any_profile == AnyProfile::Load;
    let (own_ground, own) =
        ground.with_applications().filter(|_| generation >= Generation::OwnApplications).unzip();
    let ground = own_ground.as_ref().unwrap_or(ground);
    let (mut cluster, mut shape) = ground.build_cluster(&draws, era, any_profile);
    own.iter().for_each(|own| own_applications::adapt_shape(own, &mut shape));
    // Some scenarios get an additional transactional producer. Do not add it if the user supplied the cluster or any
    // settings.
    let is_mixed = generation >= Generation::Transactions
        && ground.is_drawn()
        && !is_log
        && !is_load
        && transactions::mix_in(&draws, era, profile, &mut cluster, &mut shape);
    let has_quorum = quorum::has_quorum(&cluster, era);
    let has_controller_faults = has_quorum && generation >= Generation::Controllers;
    // Generate settings for the KRaft metadata log only if the cluster is generated too. A cluster from the user's
    // scenario file keeps its own settings.
    let is_log_touched =
        has_controller_faults && generation >= Generation::MetadataLog && ground.cluster.is_none();
    let window = match any_profile {
        AnyProfile::Log => log::window(&draws, &cluster),
        AnyProfile::Load => load::window(&draws),
        AnyProfile::Basic(_) => Micros(draws.about(Purpose::Moments, 1).between(0, 5_000, 16_000) * 1000),
    };
    let moments = faults::moments(&draws, window);
    let mut kinds = any_profile.kinds();
    // With the fault profile `log`, do not inject the general fault that changes a topic's configuration. That profile
    // generates its own changes of retention settings.
    kinds.retain(|(kind, _)| !is_log || *kind != FaultKind::SetTopic);
    kinds.retain(|(kind, _)| !is_load || !load::changes_machine(*kind));
    let kinds = faults::kinds_among(&draws, &kinds);
    let amount = draws.about(Purpose::Kinds, 1);
    let beyond = profile.beyond_the_contract().is_some_and(|of| amount.one_in(1, of));
    let mut budget = Budget::new(&shape, beyond);
    let mut had = BTreeSet::new();
    let mut planned = transactions::workload(&draws, &shape, window);
    planned.extend(own.iter().flat_map(|own| own_applications::faults(own, &draws, window)));
    let has_own_traffic = own.as_ref().is_some_and(OwnApplications::has_traffic);
    if (is_mixed || is_log || is_load || shape.transactional.is_empty()) && !has_own_traffic {
        planned.extend(workload(&draws, &shape, window, &moments));
    }
    if profile == Profile::Transactions && generation >= Generation::Transforms && ground.is_drawn() {
        planned.extend(super::transforms::add_to_some(&draws, era, &mut cluster, &shape, window));
    }
    let about = draws.about(Purpose::Focus, 0);
    let focus = about.up_to(0, shape.partitions.len() as u64 - 1) as usize;
    let bursts = about.weighed(1, &[(0, 2), (1, 4), (2, 5)]);
    // Choose the replica (`victim`) that faults mainly target, from the partition that they mainly target (`focus`). In
    // at least half of the test runs, this is the partition's initial leader.
    let (_, replicas) = &shape.partitions[focus];
    let victim = if about.one_in(3, 2) { replicas[0] } else { about.of(4, replicas) };
    let (shape_of, kinds_of) = (&shape, kinds.as_slice());
    for number in 0..bursts {
        let bursts = Bursts { draws: &draws, shape: shape_of, kinds: kinds_of, focus, victim, window };
        planned.extend(bursts.draw(number, &mut budget, &mut had));
    }
    // Generate fewer independent faults if the scenario already has a burst (several related faults close together in
    // time).
    let count = if bursts == 0 { amount.between(0, 2, 9) } else { amount.between(0, 0, 4) };
    let close = about.one_in(2, 2);
    let about = About { focus: close.then_some(focus), victim: close.then_some(victim) };
    let faults = Faults { draws: &draws, shape: shape_of, kinds: kinds_of, moments: &moments, window, about };
    for ordinal in 0..count as u32 {
        let (kind, steps) = faults.draw(ordinal, &mut budget);
        if !steps.is_empty() {
            had.insert(kind);
            planned.extend(steps);
        }
    }
    if has_controller_faults {
        controllers::count(&draws, &mut cluster);
        let (kinds, faults) = controllers::faults(&draws, &cluster, &shape, profile, &moments, window);
        had.extend(kinds);
        planned.extend(faults);
    }
    if is_log_touched {
        metadata::snapshots(&draws, &mut cluster);
    }
    let mut plan =
        Plan { era, profile, cluster, shape, window, moments, planned, ends_at: window, settle: Vec::new() };
    if is_log {
        had.extend(log::add(&draws, &mut plan, &mut budget, ground.is_drawn()));
    } else if is_load {
        had.extend(load::add(&draws, &mut plan));
    } else if generation >= Generation::Extras && ground.is_drawn() {
        plan.add_extras(&draws);
        if profile == Profile::Everything && generation >= Generation::Retention {
            log::mix_in(&draws, &mut plan);
        }
    }
    let Plan { cluster, shape, planned, ends_at, settle: settle_extras, .. } = plan;
    let mut steps = in_order(planned, ends_at);
    if has_quorum {
        quorum::adapt_steps(&mut steps, era);
    }
    let mut settles_at = steps.len();
    let mut last = heal::settle(&draws, &shape, &steps);
    let mut in_force = heal::liveness(&shape);
    // Optional features of the scenario, such as those in the module `extras`, can have cleanup steps. Insert those
    // steps after the clients are restarted, and before the final wait for the cluster to recover.
    last.splice(last.len() - 1..last.len() - 1, settle_extras);
    if has_controller_faults {
        last.splice(0..0, controllers::settle(&cluster, &shape));
        in_force.push(controllers::LIVENESS.to_owned());
    }
    if is_load {
        steps.extend(load::restore_machines());
    }
    steps.extend(last);
    steps.extend(ground.rest(&cluster, era));
    settles_at += own.map_or(0, |own| own_applications::start(own, window, &mut steps));
    let scenario = Scenario {
        schema: None,
        // Do not reword this title, because it is included in the scenario's hash. `trial replay` commands that were
        // printed earlier contain that hash (`plan=`), and would be rejected if it changed.
        title: format!("Drawn: {era}, {any_profile}, seed {seed}"),
        lesson: None,
        about: Vec::new(),
        read: Vec::new(),
        cluster,
        seed: Some(seed),
        ties: Ties::Drawn,
        phases: Phases::Drawn,
        may_miss: true,
        rules: Table(rules.to_vec()),
        in_force,
        steps,
        what_if: Vec::new(),
        sees: Vec::new(),
        told: None,
        not_since: Table::default(),
        trace: Some(Vec::new()),
        verdicts: Table(vec![(era.to_string(), Verdict::default())]),
    };
    (Drawn { scenario, kinds: had, settles_at }, shape)
}

/// Sorts the steps by time, and inserts `run_for` steps between them. Running the returned steps takes at least the
/// duration `window`.
fn in_order(mut planned: Vec<Planned>, window: Micros) -> Vec<Step> {
    planned.sort_by_key(|(at, _)| *at);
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

/// Returns the hash of a generated scenario's text. The `may_miss` flag (which allows steps to have no effect) is left
/// out of the hash. Every generated scenario sets that flag.
pub fn hash(plan: &Scenario) -> u64 {
    let plan = Scenario { may_miss: false, ..plan.clone() };
    xxhash_rust::xxh3::xxh3_64(without_format(&plan).as_bytes())
}
