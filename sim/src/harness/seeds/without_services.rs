//! The control that shows whether the test of a system can fail: one short run without its services.

use crate::harness::checks::flow::Flows;
use crate::harness::plan::TestPlan;
use crate::harness::run::{Calls, Control, Groundwork, run_scope};
use crate::harness::run_history::controls::WithoutServices;
use crate::harness::run_history::{Ending, State};
use crate::harness::schedules::{Feed, Schedule, Timing};
use crate::harness::system::Scope;
use kafka::time::Micros;
use simulator::language::grammar::step::expectation::Guarantee;
use simulator::language::syntax::problem::Problem;
use std::sync::Arc;

const SEED: u64 = 1_000_003;

/// How long the feeds send.
const SPAN: Micros = Micros(2_000_000);

/// Returns what passes without the services. Nothing does if a server fails, which each seed then reports.
///
/// # Errors
/// If the cluster or a shell does not start.
pub(super) fn run(
    plan: &TestPlan,
    groundwork: &Groundwork,
    is_cancelled: &dyn Fn() -> bool,
) -> Result<WithoutServices, Problem> {
    let mut passed = WithoutServices::default();
    // Without any other command, only the services can write an output.
    if plan.system.other_scripts().next().is_none() {
        return Ok(passed);
    }
    let schedule = Schedule::without_faults(Timing::Usual, Feed::For(SPAN.min(plan.service.span)));
    let control = Control::until(is_cancelled);
    let ran = run_scope(plan, &schedule, SEED, groundwork, Calls::Untraced, Scope::WithoutServices, control)?;
    let service = ran.and_then(|mut run| run.history.clusters.pop()?.service);
    let Some(mut service) = service.filter(|service| service.ending == Some(Ending::Done)) else {
        return Ok(passed);
    };
    passed.has_passed_check = service.observed.system.check == Some(Ok(()));
    // Each of the other guarantees needs at least that the ids arrive.
    service.plan.expectations.retain(|expectation| expectation.guarantee != Guarantee::Never);
    let names: Vec<String> = service.plan.expectations.iter().map(ToString::to_string).collect();
    for expectation in &mut service.plan.expectations {
        expectation.guarantee = Guarantee::AtLeastOnce;
    }
    // No API has accepted its ids, but the stores have got them all in `{accepted}`.
    for log in Arc::make_mut(&mut service.observed).logs.values_mut() {
        for call in log.entries.iter_mut().filter(|entry| entry.state == State::Unconfirmed) {
            call.state = State::Committed;
        }
    }
    for (name, flow) in names.into_iter().zip(Flows::of(&service).all) {
        if flow.records > 0 && flow.arrived == flow.records {
            passed.kept.push(name);
        }
    }
    Ok(passed)
}
