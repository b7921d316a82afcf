//! Stops a search at Ctrl-C, SIGTERM or SIGHUP. The first signal ends the work cleanly and keeps the results so far;
//! the second ends the process.

use crate::host::signals::{self, Signal};
use simulator::language::syntax::problem::Problem;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// A repetition of the first signal within this time is ignored as a duplicate.
const TOGETHER: Duration = Duration::from_secs(1);

static STOP: AtomicBool = AtomicBool::new(false);
static FIRST: OnceLock<Signal> = OnceLock::new();

/// Returns the name of the signal that has set the [`flag`].
pub fn cause() -> &'static str {
    FIRST.get().map_or("a signal", |signal| signal.name())
}

/// Returns the message that is printed when a signal stops a search early.
pub fn message(done: u64, wanted: Option<u64>) -> String {
    match wanted {
        Some(wanted) => format!("stopped by {} after {done} of {wanted} random runs", cause()),
        None => format!("stopped by {} after {done} random runs", cause()),
    }
}

/// Installs the signal handlers, and returns the flag that the first signal sets.
///
/// # Errors
/// If the handlers cannot be installed.
pub fn flag() -> Result<&'static AtomicBool, Problem> {
    let stop = |signal| {
        FIRST.get_or_init(|| signal);
        STOP.store(true, Ordering::Relaxed);
    };
    signals::watch(TOGETHER, stop)
        .map_err(|error| Problem::new(format!("signals cannot be handled: {error}")))?;
    Ok(&STOP)
}
