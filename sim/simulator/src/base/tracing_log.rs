//! A debug log of the simulator itself, written with the `tracing` crate. The simulator's event loop (the kernel) and
//! the simulated network log every event. Timestamps are in virtual time, and each node has its own span.
//!
//! Enable the log with `trial --log FILTER`, or with `RUST_LOG` in tests. Logging does not affect a story, its property
//! checks or its hash. When logging is off, each event costs only one read of a static variable, and nothing is
//! formatted.
//!
//! | target          | level | what                                              |
//! |-----------------|-------|---------------------------------------------------|
//! | `trial::kernel` | debug | every event: kind, node, number, cause            |
//! | `trial::kernel` | trace | each input of a node, in full, in the node's span |
//! | `trial::net`    | trace | every packet: sent, arrived, held, lost           |

#[cfg(feature = "cli")]
pub use printed::{VirtualTime, set_up, set_up_from_environment, subscriber};

use super::nodes::ProcessInput;
use kafka::time::Time;
use std::cell::Cell;
use tracing::level_filters::LevelFilter;
use tracing::span::EnteredSpan;

thread_local! {
    /// The simulated time to use for timestamps in the debug log. The simulator's event loop updates it only while
    /// logging is enabled.
    static NOW: Cell<Time> = const { Cell::new(Time::ZERO) };
}

/// Returns whether the simulator's debug log may be enabled, that is, whether the maximum `tracing` level is `DEBUG` or
/// `TRACE`. Always `false` in WebAssembly.
#[inline]
pub(crate) fn is_on() -> bool {
    !cfg!(target_family = "wasm") && LevelFilter::current() >= LevelFilter::DEBUG
}

/// Sets the simulated time that is used for timestamps in the simulator's debug log.
#[cold]
#[inline(never)]
pub(crate) fn set_now(now: Time) {
    NOW.set(now);
}

/// Enters the `tracing` span of a simulated node, so that the following debug log lines name that node. Also logs the
/// input that the node is about to handle.
#[cold]
#[inline(never)]
pub(crate) fn enter(name: &str, life: u32, input: &ProcessInput) -> EnteredSpan {
    let span = tracing::debug_span!(target: "trial::kernel", "node", name, life).entered();
    let input: &dyn std::fmt::Debug = match input {
        ProcessInput::Command(_) => input,
        ProcessInput::Other(other) => other,
    };
    tracing::trace!(target: "trial::kernel", ?input);
    span
}

/// The `tracing` subscriber that prints the simulator's debug log. It is compiled only with the Cargo feature `cli`.
#[cfg(feature = "cli")]
mod printed {
    use super::NOW;
    use kafka::time::Time;
    use std::fmt;
    use tracing::Subscriber;
    use tracing_subscriber::EnvFilter;
    use tracing_subscriber::fmt::MakeWriter;
    use tracing_subscriber::fmt::format::Writer;
    use tracing_subscriber::fmt::time::FormatTime;

    /// Prints virtual time, in milliseconds with three decimals.
    #[derive(Copy, Clone, Debug, Default)]
    pub struct VirtualTime;

    impl FormatTime for VirtualTime {
        fn format_time(&self, w: &mut Writer<'_>) -> fmt::Result {
            write_millis(w, NOW.get())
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
        let filter = EnvFilter::try_new(with_default(filter)).map_err(|error| error.to_string())?;
        Ok(tracing_subscriber::fmt()
            .with_env_filter(filter)
            .with_timer(VirtualTime)
            .with_ansi(false)
            // Ignore errors in writing the debug log: the simulation must continue if the log's pipe is closed or its
            // disk is full. Reporting such an error to the same broken stream would end the run.
            .log_internal_errors(false)
            .with_writer(writer)
            .finish())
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

    /// Sets up tracing for a test from `RUST_LOG`. Without that variable there is no output.
    pub fn set_up_from_environment() {
        if let Ok(filter) = std::env::var("RUST_LOG") {
            // Ignore the error: another test in this process may already have set up tracing.
            let _ = set_up(&filter);
        }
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
}
