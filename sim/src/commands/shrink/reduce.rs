//! Runs the shrinker's passes in order. A pass is one way to simplify a failing scenario, such as removing steps. Each
//! pass repeats until it can simplify nothing more, and so does the whole sequence of passes.
//!
//! If a scenario fails for every seed, the shrunk scenario must also fail for every seed. If the failure depends on the
//! seed, the scenario is first reduced with the original seed only. Waits for a fixed duration are then replaced with
//! waits for a condition, so that the scenario fails for more seeds. From then on it must keep failing for those seeds.

use super::bench::{Bench, ROBUST, failing};
use super::{cluster, conditions, records, roles, steps, timing, waits};
use simulator::causes::executor::Executor;
use simulator::language::grammar::file::Scenario;

/// Shrinks a failing scenario by applying every kind of simplification (pass).
pub fn all<C: Executor>(bench: &mut Bench<'_, C>) {
    bench.seeds = failing(bench);
    let is_robust = bench.seeds.len() as u64 == ROBUST;
    if !is_robust {
        // The scenario fails for only some seeds. In the first simplifications, require only that it keeps failing for
        // its original seed.
        bench.seeds.clear();
    }
    each(bench, "in force", cluster::less_in_force);
    steps::cut_the_end(bench);
    if !is_robust {
        fewer(bench);
        remove_randomness(bench);
        wait_for_conditions(bench);
        bench.seeds = failing(bench);
    }
    smaller(bench);
    remove_randomness(bench);
    bench.same_verdict = true;
    bench.seeds = failing(bench);
    to_a_fixpoint(bench, |bench| {
        wait_for_conditions(bench);
        waits::longer(bench);
        bench.seeds = failing(bench);
        remove_randomness(bench);
        smaller(bench);
        // Replace broker names in the scenario with roles, such as "the leader of orders-0". Do this after the other
        // simplifications, because the shrinker cannot remove a partition that a role mentions.
        roles::all(bench);
    });
}

/// The number of other seeds with which a large scenario must keep failing in [`quickly`].
const KEPT_SEEDS: usize = 2;

/// Removes the large parts of a scenario that is meant for real Kafka. [`all`] would test each candidate with every
/// failing seed or with none. A few seeds cost much less, and still keep the form that depends least on timing.
pub(super) fn quickly<C: Executor>(bench: &mut Bench<'_, C>) {
    bench.seeds = failing(bench);
    bench.seeds.truncate(KEPT_SEEDS);
    each(bench, "in force", cluster::less_in_force);
    steps::cut_the_end(bench);
    fewer(bench);
    each(bench, "waits", waits::merged);
    bench.seeds.clear();
}

/// Makes a shrunk scenario fail with as many seeds as possible, and removes what it then no longer needs.
pub(super) fn independent_of_timing<C: Executor>(bench: &mut Bench<'_, C>) {
    if !bench.failure.is_of_verdict() {
        return;
    }
    while timing::fix_order(bench) {
        remove_randomness(bench);
        smaller(bench);
    }
    timing::add_margins(bench);
    timing::wait_for_exits(bench);
}

/// Replaces waits with conditions. A condition describes the failing run and may be false without the failure's cause,
/// so a file that is to pass after a repair keeps its waits.
fn wait_for_conditions<C: Executor>(bench: &mut Bench<'_, C>) {
    if bench.failure.is_of_verdict() {
        conditions::all(bench);
    }
}

/// Shrinks a scenario whose failure depends on the seed, by removing steps, records and parts of the cluster. Does not
/// simplify settings, wait durations or the steps that hold back network messages (`hold`), because those help to
/// reproduce the failure.
fn fewer<C: Executor>(bench: &mut Bench<'_, C>) {
    to_a_fixpoint(bench, |bench| {
        big_pieces(bench);
        each(bench, "records", records::fewer);
    });
}

/// Applies the simplifications that only make a failing scenario smaller, until none of them changes it.
fn smaller<C: Executor>(bench: &mut Bench<'_, C>) {
    to_a_fixpoint(bench, |bench| {
        big_pieces(bench);
        each(bench, "replicas", cluster::fewer_replicas);
        each(bench, "settings", cluster::fewer_settings);
        each(bench, "network and disks", cluster::plainer);
        each(bench, "records", records::fewer);
        each(bench, "steps", steps::plainer);
        each(bench, "conditions", conditions::plainer);
        each(bench, "waits", waits::shorter);
        waits::not_met(bench);
    });
}

fn big_pieces<C: Executor>(bench: &mut Bench<'_, C>) {
    steps::drop_chunks(bench);
    each(bench, "clients", cluster::fewer_clients);
    each(bench, "topics", cluster::fewer_topics);
    each(bench, "partitions", cluster::fewer_partitions);
    each(bench, "brokers", cluster::fewer_brokers);
}

/// Calls `passes`, which simplifies the failing scenario, repeatedly. Returns when a call leaves the scenario
/// unchanged, or when shrinking is stopped.
fn to_a_fixpoint<'b, C: Executor>(bench: &mut Bench<'b, C>, passes: impl Fn(&mut Bench<'b, C>)) {
    loop {
        let before = bench.plan().clone();
        passes(bench);
        if bench.stopped || *bench.plan() == before {
            return;
        }
    }
}

/// Tries to make the scenario's failure independent of chance: switches to seed 0, and stops ordering simultaneous
/// events at random. The change is kept only if the scenario still fails.
fn remove_randomness<C: Executor>(bench: &mut Bench<'_, C>) {
    each(bench, "seed", cluster::calmer);
}

/// Applies one kind of simplification to the failing scenario as often as possible. `candidates` returns simpler copies
/// of the scenario. The first copy that still fails replaces the scenario. This repeats until no copy is accepted.
pub fn each<C: Executor>(
    bench: &mut Bench<'_, C>,
    pass: &'static str,
    candidates: impl Fn(&Scenario) -> Vec<Scenario>,
) {
    while bench.first(pass, &candidates(bench.plan())).is_some() {}
}
