//! One run of `trial test`: from a plan, a schedule of faults and a seed to a history.

use super::faults::{Generator, Schedule};
use super::history::History;
use super::history::baseline::Baselines;
use super::plan::{Plan, brokers_of};
use super::processes::{Output, Program};
use super::server::{self, Event, Options, Stopped};
use crate::gateway::{Gateway, Listen};
use crate::host::real::RealHost;
use crate::host::{Clock, Host, VirtualTime, supervised};
use simulator::scenarios::problem::Problem;
use std::fs::File;
use std::sync::Arc;

/// The size in bytes at which the recording of a run stops.
const LARGEST_SESSION: u64 = 1 << 30;

/// A run that has ended by itself.
pub(crate) struct Run {
    pub history: History,
    /// Has the files to which the history refers: the session, and the whole output of the instances.
    pub program: Program,
}

/// Whether a run in virtual time writes its system calls to a file, so that it can be compared with another.
#[derive(Copy, Clone, PartialEq, Eq)]
pub(crate) enum Calls {
    Traced,
    Untraced,
}

/// Returns `None` if the run was cancelled.
///
/// # Errors
/// If the cluster or the command does not start.
pub(crate) fn run(
    plan: &Plan,
    schedule: &Schedule,
    seed: u64,
    baselines: &Baselines,
    calls: Calls,
    is_cancelled: &dyn Fn() -> bool,
) -> Result<Option<Run>, Problem> {
    let setup = schedule.setup(plan, seed)?;
    let ready = setup.validate()?;
    let mut program = Program::new(&plan.command, seed, Output::Captured)?;
    let added_settings = schedule.added_settings(plan)?;
    let options = Options {
        memory: plan.memory,
        record: Some(program.session_file()),
        record_limit: LARGEST_SESSION,
        program: Some(&program),
        baselines,
        faults: Generator::new(&schedule.chaos(), &setup, &ready, plan.clock)?,
        is_cancelled,
    };
    let mut clusters = Vec::new();
    let mut warnings = Vec::new();
    let mut on_event = |event: Event<'_>| match event {
        Event::Ready(_) => {}
        Event::Warning(warning) => warnings.push(warning),
        Event::Ended { history, .. } => clusters.push(*history),
    };
    let mut host = start_host(plan, schedule, seed, &program, calls, is_cancelled)?;
    let gateway = Gateway::open(&mut *host, &brokers_of(&ready), &Listen::default(), &plan.security)?;
    if server::serve(gateway, setup, &ready, &options, &mut on_event)? != Stopped::Service {
        return Ok(None);
    }
    let is_random = options.faults.is_some();
    let caveats = host.caveats();
    // This kills the remaining processes, which could otherwise still write to the files.
    drop(host);
    program.remove_data();
    program.hide_passwords(&plan.security.users)?;
    let history =
        History { clusters, is_random, added_settings, printed: program.printed(), warnings, caveats };
    Ok(Some(Run { history, program }))
}

fn start_host<'a>(
    plan: &Plan,
    schedule: &Schedule,
    seed: u64,
    program: &Program,
    calls: Calls,
    is_cancelled: &'a dyn Fn() -> bool,
) -> Result<Box<dyn Host + 'a>, Problem> {
    if plan.clock == Clock::Real {
        let host =
            RealHost::new().map_err(|error| Problem::new(format!("the server cannot start: {error}")))?;
        return Ok(Box::new(host));
    }
    let cannot_start = |error| Problem::new(format!("virtual time cannot start: {error}"));
    let trace = match calls {
        Calls::Traced => Some(File::create(program.trace_file()).map_err(cannot_start)?),
        Calls::Untraced => None,
    };
    let options = VirtualTime {
        seed,
        // A test may assert how long something takes, so only a fed service is ever late.
        has_stalls: plan.service.is_fed(),
        date: schedule.date(plan),
        is_isolated: plan.is_isolated,
        directory: program.data().path().to_owned(),
        alias: program.data().usual_name(),
        hidden_prefix: Program::PREFIX,
        trace,
        warn: Arc::clone(&plan.warn),
        is_cancelled,
    };
    supervised::start(options).map_err(cannot_start)
}
