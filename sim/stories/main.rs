//! What `cargo trial` runs. It has the commands that a newcomer types first, and so compiles without the harness for
//! real programs, the supervisor, TLS and images. For any other command, it has Cargo build and run the whole `trial`.

#![allow(clippy::disallowed_methods, clippy::disallowed_types, reason = "this is no part of a simulation")]

use allocator as _;
use std::env;
use std::ffi::OsString;
use std::io;
use std::process::{Command, ExitCode};

const OWN_COMMANDS: [&str; 3] = ["course", "play", "run"];

fn main() -> ExitCode {
    let arguments = Vec::from_iter(env::args_os().skip(1));
    if arguments.first().is_some_and(|first| OWN_COMMANDS.iter().any(|own| first == own)) {
        return trial::internal::main_with([vec!["trial".into()], arguments].concat());
    }
    become_process(whole_command(arguments)).unwrap_or_else(|error| {
        eprintln!("error: Cargo cannot be started: {error}");
        ExitCode::from(2)
    })
}

fn whole_command(arguments: Vec<OsString>) -> Command {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["run", "--profile", "quick", "--package", "trial", "--"]).args(arguments);
    // Cargo has set these for this package. Some build scripts would run again if they saw them.
    for (name, _) in env::vars_os() {
        if name
            .to_str()
            .is_some_and(|name| name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_"))
        {
            cargo.env_remove(name);
        }
    }
    cargo
}

/// Replaces this process, so that the command itself gets the signals.
#[cfg(unix)]
fn become_process(mut command: Command) -> io::Result<ExitCode> {
    Err(std::os::unix::process::CommandExt::exec(&mut command))
}

#[cfg(not(unix))]
fn become_process(mut command: Command) -> io::Result<ExitCode> {
    std::process::exit(command.status()?.code().unwrap_or(2))
}
