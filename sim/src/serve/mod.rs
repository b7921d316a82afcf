//! `trial serve` and `trial test`: runs sessions for real programs.
//!
//! A `server` gives one session its inputs, with random faults (`chaos`) and the phases of a service's run
//! (`conductor`). It reaches the clock, the connections and the processes through a `host`: in real
//! time (`real_host`) or in virtual time (`virtual_host`).

#![allow(clippy::disallowed_types, clippy::disallowed_methods, reason = "the server runs in real time")]

mod access;
pub(crate) mod chaos;
mod command;
mod conductor;
mod connection;
mod control;
mod election;
mod host;
mod memory;
mod pace;
mod ports;
#[cfg(unix)]
pub(crate) mod processes;
pub(crate) mod program;
mod real_host;
pub(crate) mod security;
mod server;
pub(crate) mod session;
pub(crate) mod signals;
mod view;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod virtual_host;

use host::Host;
use kafka::ids::BrokerId;
use program::Program;
use real_host::RealHost;
use security::Security;
use server::{End, Notice, Server};
use session::record::Writer;
use session::{Setup, Snapshot};
use simulator::scenarios::problem::Problem;
use std::ffi::OsString;
use std::net::IpAddr;
use std::path::PathBuf;
use std::process::ExitStatus;
use std::time::{SystemTime, UNIX_EPOCH};

/// Where the server listens, and what it runs.
pub(crate) struct Options<'a> {
    pub listen: IpAddr,
    /// The port of the first broker. The other brokers and the control API follow. `None` means any free ports.
    pub port: Option<u16>,
    /// The host that brokers advertise, and the port of the first broker if it differs from the real one.
    pub advertise: Option<(String, Option<u16>)>,
    /// The bearer token that the control API requires.
    pub token: Option<String>,
    pub security: &'a Security,
    /// The resident memory, in bytes, at which new records and partitions are refused.
    pub memory: u64,
    /// The file to which the session is written, and its largest size in bytes.
    pub record: Option<(PathBuf, u64)>,
    pub command: Command<'a>,
    /// In virtual time the command must be [`Command::Instances`], and the addresses are Trial's choice.
    pub clock: Clock,
    /// The random faults, which begin anew with each cluster.
    pub chaos: Option<chaos::Faults>,
    /// Returns whether the server must stop. Without it, the server handles the signals of the process.
    pub is_cancelled: Option<&'a dyn Fn() -> bool>,
}

/// The clock that the user's program sees.
#[derive(Copy, Clone, PartialEq, Eq, Debug, clap::ValueEnum, serde::Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Clock {
    /// The seed determines the run, and time jumps while the program waits.
    Virtual,
    /// The program runs as it would anywhere else.
    Real,
}

/// Something that may prevent an exact repeat of a run in virtual time.
pub(crate) struct Caveat {
    pub text: String,
    /// Whether most programs repeat in spite of it.
    pub is_minor: bool,
}

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
pub(crate) use virtual_host::obstacle;

/// Returns why programs cannot run in virtual time here.
#[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
pub(crate) fn obstacle() -> Option<String> {
    Some("it needs Linux on x86-64".to_owned())
}

/// The user's command.
pub(crate) enum Command<'a> {
    None,
    /// The command shares the server's terminal, and the server ends when it does.
    Foreground(&'a [OsString]),
    /// The scenario's `service` step starts the command.
    Instances(&'a Program),
}

/// What the server reports to its caller.
pub(crate) enum Event<'a> {
    /// The cluster is up and accepts clients. Not sent again after a reset.
    Ready {
        bootstrap: &'a str,
        control: &'a str,
    },
    Warning(String),
    #[allow(dead_code, reason = "only the systems with virtual time have caveats")]
    Caveat(Caveat),
    /// A cluster has ended, because of a reset or because the server stops.
    Ended {
        snapshot: Box<Snapshot>,
        is_reset: bool,
        /// The random faults that were injected into this cluster.
        faults: Vec<chaos::Fault>,
    },
}

/// Why the server has stopped.
pub(crate) enum Stopped {
    /// The process has received a signal, or the run was cancelled.
    Signal,
    Command(ExitStatus),
    /// The run of the service or test is over. Its result is part of the verdict.
    Service,
}

/// Serves the cluster of `setup`, whose `brokers` get their addresses here, until a signal arrives or the command ends.
///
/// # Errors
/// If a port cannot be bound, the session file cannot be created, or the cluster or the command does not start.
pub(crate) fn serve(
    mut setup: Setup,
    brokers: &[BrokerId],
    options: &Options<'_>,
    report: &mut dyn FnMut(Event<'_>),
) -> Result<Stopped, Problem> {
    match (options.clock, &options.command) {
        (Clock::Real, _) => {
            serve_on(&mut RealHost::new(&mut setup, brokers, options)?, setup, options, report)
        }
        #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
        (Clock::Virtual, Command::Instances(program)) => {
            let mut host = virtual_host::VirtualHost::new(&mut setup, brokers, (options, program))?;
            let stopped = serve_on(&mut host, setup, options, report);
            host.caveats().for_each(|caveat| report(Event::Caveat(caveat)));
            stopped
        }
        (Clock::Virtual, _) => unreachable!("only instances run in virtual time, and only where that works"),
    }
}

/// Runs one cluster, and another after each reset.
fn serve_on(
    host: &mut dyn Host,
    mut setup: Setup,
    options: &Options<'_>,
    report: &mut dyn FnMut(Event<'_>),
) -> Result<Stopped, Problem> {
    let ready = setup.validate()?;
    let mut writer = options.record.as_ref().map(|(path, limit)| Writer::create(path, *limit)).transpose()?;
    let mut reset = None;
    loop {
        setup.start_millis = host.begin();
        let mut notify = |notice: Notice<'_>| match notice {
            Notice::Warning(warning) => report(Event::Warning(warning)),
            Notice::Up { bootstrap, control } => match reset.take() {
                Some(caller) => control::Answer::done(&[]).send(caller),
                None => report(Event::Ready { bootstrap, control }),
            },
        };
        let mut server = Server::new(host, (&setup, ready.scenario().service()), options, &mut notify);
        let snapshot = match &mut writer {
            Some(writer) => writer.record(&setup, &|_| (), &mut server),
            None => session::run(&setup, &|_| (), &mut server),
        };
        let (end, faults) = server.finish();
        let snapshot = snapshot?;
        let stopped = match end {
            Some(End::Failed(problem)) => return Err(problem),
            Some(End::Reset(caller)) => {
                (reset, setup.resets) = (Some(caller), setup.resets + 1);
                None
            }
            Some(End::Command(status)) => Some(Stopped::Command(status)),
            Some(End::Service) => Some(Stopped::Service),
            Some(End::Signal) | None => Some(Stopped::Signal),
        };
        report(Event::Ended { snapshot: Box::new(snapshot), is_reset: stopped.is_none(), faults });
        if let Some(stopped) = stopped {
            return Ok(stopped);
        }
    }
}

/// Returns a seed that differs from one start of the server to the next, and is short enough to type.
pub(crate) fn random_seed() -> u64 {
    let since_1970 = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    1 + (since_1970.as_micros() % 999_999) as u64
}
