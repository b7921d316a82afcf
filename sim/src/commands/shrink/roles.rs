//! Shrinker pass that replaces node names with roles. For example, a step that kills the broker which currently leads a
//! partition is changed to kill "the leader" of that partition.

use super::bench::Bench;
use super::waits::best;
use simulator::causes::executor::Executor;
use simulator::language::grammar::file::Scenario;
use simulator::language::grammar::step::Step;
use simulator::language::grammar::words::Role;
use simulator::runner::Fork;
use simulator::runner::observe::ClusterView;

/// Tries to replace the node names in a scenario's steps with roles, such as "the leader of orders-0".
pub fn all<C: Executor>(bench: &mut Bench<'_, C>) {
    for index in 0..bench.plan().steps.len() {
        let mut step = bench.plan().steps[index].clone();
        let Some(role) = role_of(&mut step) else { continue };
        let Role::Node(name) = role.clone() else { continue };
        let Some(fork) = bench.fork_before(index) else { continue };
        let roles = roles(&name, fork);
        let plan = bench.plan();
        let with = |role: Role| {
            let mut plan = plan.clone();
            *role_of(&mut plan.steps[index]).expect("the step names a node") = role;
            plan
        };
        let candidates: Vec<Scenario> = roles.into_iter().map(with).collect();
        best(bench, "roles", &candidates, false);
    }
}

/// Returns the node that a step acts on, or `None` if the step does not act on a running node. The shrinker can replace
/// a node's name with a role, such as "the leader", only if the node is running.
fn role_of(step: &mut Step) -> Option<&mut Role> {
    match step {
        Step::Kill(role) | Step::Pause(role) | Step::ExpireSession(role) | Step::Fence(role) => Some(role),
        Step::Shutdown(shutdown) => Some(&mut shutdown.node),
        Step::PowerOff(off) => Some(&mut off.node),
        _ => None,
    }
}

/// Returns the roles, such as "the leader of orders-0", that the node `name` has in the simulation snapshot `now`. A
/// scenario step can use any of them instead of the node's name. Partition leader roles are listed before the
/// controller role.
fn roles(name: &str, now: &Fork) -> Vec<Role> {
    let observed = ClusterView(&now.world);
    let Some(node) = now.world.nodes.find(name) else { return Vec::new() };
    let leads = now.world.nodes.control_plane().partitions().into_iter().map(Role::Leader);
    let all = leads.chain([Role::Controller]);
    all.filter(|role| observed.find(role).is_ok_and(|found| found == node)).collect()
}
