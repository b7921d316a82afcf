//! The shrinker pass that removes unwanted parts of a scenario, or replaces them with similar ones.

use super::bench::{Bench, ROBUST};
use super::cluster;
use simulator::causes::executor::Executor;
use simulator::language::grammar::file::Scenario;
use simulator::language::grammar::step::{DiskStep, Fault, PowerOff, Step, SurvivesWord, When};
use simulator::language::grammar::words::Role;

const PASS: &str = "substitutes";

/// Tries each change with the scenario's own seed only. This is for a scenario that is still large.
pub(super) fn with_own_seed<C: Executor>(bench: &mut Bench<'_, C>) {
    while bench.first(PASS, &candidates(bench)).is_some() {}
}

/// Also tries other seeds, because a substitute changes the timing. Returns whether the scenario has changed.
pub(super) fn with_any_seed<C: Executor>(bench: &mut Bench<'_, C>) -> bool {
    let before = bench.plan().clone();
    let seeds = std::mem::take(&mut bench.seeds);
    loop {
        let mut all = candidates(bench);
        for plan in all.clone() {
            all.extend((0..ROBUST).map(|seed| Scenario { seed: Some(seed), ..plan.clone() }));
        }
        if bench.first(PASS, &all).is_none() {
            bench.seeds = seeds;
            return *bench.plan() != before;
        }
    }
}

/// Returns the copies of the current scenario that have fewer unwanted parts.
fn candidates<C: Executor>(bench: &Bench<'_, C>) -> Vec<Scenario> {
    let plan = bench.plan();
    let Some(count @ 1..) = bench.unwanted_in(plan) else { return Vec::new() };
    let mut all = [cluster::plainer(plan), cluster::fewer_settings(plan), plainer_nodes(plan)].concat();
    all.extend(changed_lists(&plan.steps).into_iter().map(|steps| Scenario { steps, ..plan.clone() }));
    all.retain(|candidate| bench.unwanted_in(candidate).is_some_and(|own| own < count));
    all
}

fn plainer_nodes(plan: &Scenario) -> Vec<Scenario> {
    let mut without_features = plan.clone();
    without_features.cluster.features.0.retain(|(name, _)| name != "kraft.version");
    let mut plain_clients = plan.clone();
    for (_, client) in &mut plain_clients.cluster.clients.0 {
        client.assignor = None;
        client.threads = None;
        client.pauses = None;
    }
    vec![without_features, plain_clients]
}

/// Returns the lists in which one step is removed or replaced.
fn changed_lists(steps: &[Step]) -> Vec<Vec<Step>> {
    let mut all = Vec::new();
    for (index, step) in steps.iter().enumerate() {
        for substitute in std::iter::once(Vec::new()).chain(substitutes(step.bare())) {
            all.push([&steps[..index], &substitute, &steps[index + 1..]].concat());
        }
    }
    all
}

fn substitutes(step: &Step) -> Vec<Vec<Step>> {
    match step {
        Step::When(when) => {
            let lists = changed_lists(&when.steps).into_iter();
            let nested = lists.map(|steps| vec![Step::When(When { steps, ..when.clone() })]);
            nested.chain([when.steps.clone()]).collect()
        }
        Step::PowerOff(off) => outages(&off.node),
        Step::Disk(disk) => outages(&disk.at),
        Step::LogDir(directory) => outages(&directory.at),
        _ => Vec::new(),
    }
}

/// Returns the ways in which a node stops working, and loses more or less of its data.
fn outages(node: &Role) -> Vec<Vec<Step>> {
    let kill = Step::Kill(node.clone());
    let power_off = |survives| Step::PowerOff(PowerOff { node: node.clone(), survives });
    vec![
        vec![kill.clone()],
        vec![power_off(SurvivesWord::Nothing)],
        vec![power_off(SurvivesWord::TornTail)],
        vec![kill, Step::Disk(DiskStep { at: node.clone(), fault: Fault::Wipe })],
    ]
}
