//! Replaces `processes.rs` on Windows, which has no process groups and no signals.

use crate::host::interface::Exit;
use std::io;
use std::process::Command;

/// No such process can be started, so this type has no value.
pub(super) enum Process {}

impl Process {
    pub fn start(_: Command, _: impl FnOnce(Exit)) -> io::Result<Process> {
        Err(io::Error::other("Trial can start and signal instances only on Linux and macOS"))
    }

    pub fn terminate(&self) {
        match *self {}
    }

    pub fn pause(&self) {
        match *self {}
    }

    pub fn resume(&self) {
        match *self {}
    }
}

/// Kills the process `id` and its descendants.
pub(crate) fn kill_with_descendants(id: u32) {
    Command::new("taskkill").args(["/F", "/T", "/PID", &id.to_string()]).output().ok();
}

/// Does nothing, because Windows has no low limit on open sockets.
pub(crate) fn allow_more_files() {}
