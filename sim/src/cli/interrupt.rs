//! Ctrl-C handling. The first Ctrl-C stops the work cleanly and keeps the results so far; the second ends the process.
//! Two signals in quick succession count as one, because some tools signal both a process and its group.

use super::jobs::Watch;
use crate::scenarios::problem::Problem;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// A second Ctrl-C signal within this time after the first one is ignored as a duplicate.
const TOGETHER: Duration = Duration::from_secs(1);

static STOP: AtomicBool = AtomicBool::new(false);

/// Returns the message that is printed when Ctrl-C stops a search early.
pub fn message(done: u64, wanted: Option<u64>) -> String {
    match wanted {
        Some(wanted) => format!("stopped by Ctrl-C after {done} of {wanted} random runs"),
        None => format!("stopped by Ctrl-C after {done} random runs"),
    }
}

/// Installs the Ctrl-C handler, and returns the flag that the first Ctrl-C sets.
///
/// # Errors
/// If the signal handler cannot be installed.
pub fn flag() -> Result<&'static AtomicBool, Problem> {
    let mut first: Option<Watch> = None;
    let listen = move || match &first {
        None => {
            STOP.store(true, Ordering::Relaxed);
            first = Some(Watch::start());
        }
        Some(first) if first.elapsed() < TOGETHER => {}
        Some(_) => std::process::exit(130),
    };
    // Use `ctrlc::set_handler`, which installs the handler even if the process was started with SIGINT ignored, as a
    // shell does for background jobs.
    match ctrlc::set_handler(listen) {
        Ok(()) | Err(ctrlc::Error::MultipleHandlers) => Ok(&STOP),
        Err(error) => Err(Problem::new(format!("the Ctrl-C handler cannot be installed: {error}"))),
    }
}
