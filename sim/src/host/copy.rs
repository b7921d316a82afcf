//! Copies the files of a run.

use super::unsupervised::spawn_unsupervised;
use std::io;
use std::path::Path;
use std::process::{Command, Stdio};

/// Copies `source` into the directory `destination`. The files keep their owners and modes, which a database requires.
pub(crate) fn copy_into(source: &Path, destination: &Path) -> io::Result<()> {
    let mut command = Command::new("cp");
    command.args(["-a", "--"]).arg(source).arg(destination);
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::piped());
    let copied = spawn_unsupervised(&mut command)?.wait_with_output()?;
    if copied.status.success() {
        return Ok(());
    }
    Err(io::Error::other(String::from_utf8_lossy(&copied.stderr).lines().next().unwrap_or("cp has failed")))
}
