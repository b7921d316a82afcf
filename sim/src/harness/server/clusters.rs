//! Serves one cluster, and another after each `POST /reset`.

use super::main_loop::{End, MainLoop, Shared};
use super::options::{Event, Options, Stopped};
use crate::gateway::Gateway;
use crate::harness::backend::Cluster;
use crate::harness::plan::{ServicePlan, Setup, hosts};
use crate::harness::processes::Instances;
use crate::harness::run_history::{ClusterHistory, Recording};
use crate::harness::schedules::Injector;
use crate::harness::simulated::record::Writer;
use crate::harness::simulated::{InFile, Simulated};
use crate::output::run_report::hash_line;
use kafka::collections::Collect;
use simulator::language::check::validate::ValidScenario;
use simulator::language::syntax::problem::Problem;

/// Serves the cluster of `setup` until the host, the service or `options` end that. `ready` is its validated scenario.
///
/// # Errors
/// If the session file cannot be created, or the cluster or the command does not start.
pub(crate) fn serve<'a>(
    gateway: Gateway<'a>,
    mut setup: Setup,
    ready: &ValidScenario,
    options: &'a Options<'a>,
    report: &'a mut dyn FnMut(Event<'_>),
) -> Result<Stopped, Problem> {
    assert_eq!(setup.resets, 0, "the clusters of a session file are counted from its start");
    let service = ServicePlan::of(ready);
    assert_eq!(service.is_some(), options.program.is_some(), "the `service` step starts the program");
    let system = options.program.map(|program| &*program.system);
    let use_hosts = hosts::are_used(ready, gateway.host.clock(), system, setup.has_tls)?;
    let mut writer =
        options.record.as_ref().map(|path| Writer::create(path, options.record_limit)).transpose()?;
    setup.addresses = gateway.addresses().brokers.iter().cloned().collect_btree_map();
    let mut shared = Shared {
        gateway,
        instances: Instances::new(options.program, use_hosts),
        service,
        options,
        report,
        resetter: None,
    };
    loop {
        setup.start_millis = shared.gateway.host.date();
        let mut cluster = Simulated::start(&setup, ready, writer.as_mut(), options.memory)?;
        // `trial serve` repeats its faults after a reset, and `trial test` continues with others.
        let series = if shared.service.is_some() { setup.resets } else { 0 };
        let injector = options.faults.as_ref().map(|generator| Injector::new(generator, series));
        let (end, faults, coverage) = MainLoop::new(&mut shared, &mut cluster, injector).run();
        // The calls that this cluster has not completed get their error now.
        shared.gateway.proceed();
        let snapshot = cluster.finish();
        if let Some(warning) = writer.as_mut().and_then(Writer::take_warning) {
            (shared.report)(Event::Warning(warning));
        }
        let recording = options.record.clone().map(|path| InFile::new(path, setup.resets as usize));
        let ended = Event::Ended {
            history: Box::new(ClusterHistory {
                faults,
                coverage,
                recording: recording.map(|file| Box::new(file) as Box<dyn Recording>),
                ..snapshot.history()
            }),
            hash_line: hash_line(&snapshot.ready, &snapshot.result),
            is_reset: matches!(end, End::Reset(_)),
        };
        match end {
            End::Failed(problem) => return Err(problem),
            End::Stopped(stopped) => {
                (shared.report)(ended);
                return Ok(stopped);
            }
            End::Reset(caller) => {
                (shared.report)(ended);
                shared.resetter = Some(caller);
                shared.gateway.reset();
                setup.resets += 1;
            }
        }
    }
}

/// Serves a cluster that cannot be reset, and has no random faults, until the run of its service ends.
///
/// # Errors
/// If the cluster fails, or the command does not start.
pub(crate) fn serve_once<'a>(
    gateway: Gateway<'a>,
    cluster: &mut dyn Cluster,
    ready: &ValidScenario,
    options: &'a Options<'a>,
    report: &'a mut dyn FnMut(Event<'_>),
) -> Result<Stopped, Problem> {
    let instances = Instances::new(options.program, false);
    let mut shared =
        Shared { gateway, instances, service: ServicePlan::of(ready), options, report, resetter: None };
    let (end, ..) = MainLoop::new(&mut shared, cluster, None).run();
    match end {
        End::Stopped(stopped) => Ok(stopped),
        End::Failed(problem) => Err(problem),
        End::Reset(_) => Err(Problem::new("the program calls `/reset`, which real Kafka does not have")),
    }
}
