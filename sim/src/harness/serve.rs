//! The one run of `trial serve`: in real time, on the user's ports, and until its command ends or a signal arrives.

use super::plan::system::System;
use super::plan::{ServicePlan, Setup, brokers_of};
use super::processes::{Output, Program, command_for};
use super::schedules::Generator;
use super::server::{self, Event, Options, Stopped};
use super::system::Scope;
use crate::gateway::authentication::Security;
use crate::gateway::system_ports::{Registry, Served};
use crate::gateway::{Gateway, Listen};
use crate::host::foreground::Foreground;
use crate::host::real_time::RealHost;
use simulator::language::check::validate::ValidScenario;
use simulator::language::syntax::problem::Problem;
use std::ffi::OsString;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

/// What `trial serve` runs.
pub(crate) struct Serving<'a> {
    pub setup: Setup,
    /// The validated scenario of `setup`.
    pub ready: &'a ValidScenario,
    pub listen: Listen,
    pub security: &'a Security,
    /// The program and its arguments. It is empty if the server only waits for clients.
    pub command: &'a [OsString],
    pub faults: Option<Generator>,
    /// A Schema Registry, with its port.
    pub registry: Option<(u16, Registry)>,
    /// The resident memory, in bytes, at which new records and partitions are refused.
    pub memory: u64,
    /// The file to which the session is written.
    pub record: Option<PathBuf>,
    /// The size of that file, in bytes, at which recording stops.
    pub record_limit: u64,
}

impl Serving<'_> {
    /// # Errors
    /// If the server, the cluster or the command does not start.
    pub fn run(self, report: &mut dyn FnMut(Event<'_>)) -> Result<Stopped, Problem> {
        let has_command = !self.command.is_empty();
        let program = match ServicePlan::of(self.ready) {
            Some(service) if service.is_system() => {
                return Err(Problem::new("the scenario is about a system")
                    .help("use `trial test FILE --system SYSTEM`"));
            }
            Some(_) if has_command => Some(Program::new(
                &Arc::new(System::of_command(self.command)),
                None,
                self.setup.seed,
                Output::Shared,
            )?),
            Some(_) => {
                let problem = Problem::new("the scenario's `service` step needs a command");
                return Err(problem.help("give it after `--`"));
            }
            None => None,
        };
        let options = Options {
            memory: self.memory,
            record: self.record,
            record_limit: self.record_limit,
            program: program.as_ref(),
            scope: Scope::Whole,
            groundwork: &Vec::new,
            faults: self.faults,
            may_end_early: false,
            on_overdue: &|_| false,
            on_turn: &|_| (),
            is_cancelled: &|| false,
        };
        let mut host =
            RealHost::new().map_err(|error| Problem::new(format!("the server cannot start: {error}")))?;
        let mut foreground = Foreground::new(host.mailbox())
            .map_err(|error| Problem::new(format!("signals cannot be handled: {error}")))?;
        let mut gateway = Gateway::open(&mut host, &brokers_of(self.ready), &self.listen, self.security)?;
        if let Some((port, registry)) = self.registry {
            let address = SocketAddr::new(self.listen.ip, port);
            gateway
                .serve("registry".parse().expect("the name is valid"), address, Served::Registry(registry))
                .map_err(|error| {
                    Problem::new(format!("cannot listen on {address}: {error}"))
                        .help("choose another port for `--registry`")
                })?;
        }
        server::serve(gateway, self.setup, self.ready, &options, &mut |event| {
            let command = match &event {
                Event::Ready(addresses) if has_command && program.is_none() => {
                    Some(command_for(self.command, addresses, self.security))
                }
                _ => None,
            };
            // The addresses are printed before anything that the command prints.
            report(event);
            if let Some(command) = command {
                foreground.start(command);
            }
        })
    }
}
