//! A debug log of the simulator itself, written with the `tracing` crate. The simulator's event loop (the kernel) and
//! the simulated network log every event. Timestamps are in virtual time, and each node has its own span.
//!
//! Enable the log with `trial --log FILTER`, or with `RUST_LOG` in tests. Logging does not affect a story, its property
//! checks or its hash. When logging is off, each event costs only one read of a static variable, and nothing is
//! formatted.

use kafka::node::Input;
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

/// Returns the virtual time of the last event that was logged on this thread.
pub fn now() -> Time {
    NOW.get()
}

/// Enters the `tracing` span of a simulated node, so that the following debug log lines name that node. Also logs the
/// input that the node is about to handle.
#[cold]
#[inline(never)]
pub(crate) fn enter(name: &str, life: u32, input: &Input) -> EnteredSpan {
    let span = tracing::debug_span!(target: "trial::kernel", "node", name, life).entered();
    tracing::trace!(target: "trial::kernel", ?input);
    span
}
