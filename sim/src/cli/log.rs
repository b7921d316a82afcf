//! Prints the debug log of `--log`, with virtual times.
//!
//! | target              | level | what                                                                |
//! |---------------------|-------|---------------------------------------------------------------------|
//! | `trial::kernel`     | debug | every event: kind, node, number, cause                              |
//! | `trial::kernel`     | trace | each input of a node, in full, in the node's span                   |
//! | `trial::net`        | trace | every packet: sent, arrived, held, lost                             |
//! | `trial::search`     | info  | the rounds of a guided search, and the cost of each analysis        |
//! | `trial::harness`    | debug | the phases of a run, its processes and faults, and what it awaits   |
//! | `trial::gateway`    | debug | the connections of real programs, and the calls of the control API  |
//! | `trial::gateway`    | trace | the size of each request and response, but not its content          |
//! | `trial::supervisor` | debug | each system call that the supervisor answers                        |

use kafka::time::Time;
use simulator::base::tracing_log;
use std::fmt;
use tracing::Subscriber;
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::fmt::MakeWriter;
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::time::FormatTime;
use tracing_subscriber::layer::SubscriberExt;

/// Prints virtual time, in milliseconds with three decimals.
#[derive(Copy, Clone, Debug, Default)]
pub struct VirtualTime;

impl FormatTime for VirtualTime {
    fn format_time(&self, w: &mut Writer<'_>) -> fmt::Result {
        write_millis(w, tracing_log::now())
    }
}

fn write_millis(w: &mut impl fmt::Write, at: Time) -> fmt::Result {
    write!(w, "{:>8}.{:03}", at.0 / 1000, at.0 % 1000)
}

/// Returns a subscriber that prints the events that match `filter` (`debug`, `trial::kernel=trace`, ...) to
/// `writer`, with virtual timestamps.
///
/// # Errors
/// If the filter is invalid.
pub fn subscriber<W>(filter: &str, writer: W) -> Result<impl Subscriber + Send + Sync, String>
where
    W: for<'writer> MakeWriter<'writer> + Send + Sync + 'static,
{
    let filter = with_default(filter).parse::<Targets>().map_err(|error| error.to_string())?;
    Ok(tracing_subscriber::fmt()
        .with_max_level(LevelFilter::TRACE)
        .with_timer(VirtualTime)
        .with_ansi(false)
        // Ignore errors in writing the debug log: the simulation must continue if the log's pipe is closed or its
        // disk is full. Reporting such an error to the same broken stream would end the run.
        .log_internal_errors(false)
        .with_writer(writer)
        .finish()
        .with(filter))
}

/// Extends a log filter to hide the warnings of the `madsim` crate, unless the filter already mentions `madsim`.
/// That crate logs a warning each time it generates a seed for a standard `HashMap`.
fn with_default(filter: &str) -> String {
    if filter.contains("madsim") { filter.to_owned() } else { format!("madsim=error,{filter}") }
}

/// Prints the events that match `filter` (`debug`, `trial::kernel=trace`, ...) to standard error, for the rest of
/// the process.
///
/// # Errors
/// If the filter is invalid, or if a global subscriber is already set.
pub fn set_up(filter: &str) -> Result<(), String> {
    let subscriber = subscriber(filter, std::io::stderr)?;
    tracing::subscriber::set_global_default(subscriber).map_err(|error| error.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_is_printed_in_milliseconds() {
        let mut text = String::new();
        write_millis(&mut text, Time(12_034_005)).unwrap();
        assert_eq!(text, "   12034.005");
    }

    #[test]
    fn madsim_is_logged_only_if_the_filter_names_it() {
        assert_eq!(with_default("debug"), "madsim=error,debug");
        assert_eq!(with_default("debug,madsim=warn"), "debug,madsim=warn");
    }

    #[test]
    fn a_bad_filter_is_an_error() {
        assert!(set_up("trial=not-a-level").is_err());
    }
}
