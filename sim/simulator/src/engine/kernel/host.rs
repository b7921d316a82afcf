//! Runs each simulation inside its own runtime of madsim (a deterministic async runtime), seeded with the run's seed.
//!
//! The kernel does not need madsim, which serves only as a guard against nondeterminism: inside it, real clocks are
//! frozen, system randomness is seeded, and operating system threads cannot be started. The guard needs `--cfg madsim`
//! and the feature `madsim`, as in Trial's own tests. Other builds run the kernel directly, with the same hashes.

/// Runs a simulation inside a madsim runtime.
#[cfg(all(madsim, feature = "madsim"))]
pub fn host<T>(seed: u64, run: impl FnOnce() -> T) -> T {
    let runtime = madsim::runtime::Runtime::with_seed_and_config(seed, madsim::Config::default());
    runtime.block_on(async move { run() })
}

/// Runs a simulation directly, because this build does not use madsim.
#[cfg(not(all(madsim, feature = "madsim")))]
pub fn host<T>(seed: u64, run: impl FnOnce() -> T) -> T {
    let _ = seed;
    run()
}

/// Returns the name of the runtime in which this build runs simulations: `madsim` or `bare`.
pub fn host_name() -> &'static str {
    if cfg!(all(madsim, feature = "madsim")) { "madsim" } else { "bare" }
}

/// Advances madsim's clock to the simulation's virtual time. Called after a series of events, not after every event.
#[cfg(all(madsim, feature = "madsim"))]
pub fn follow(now: kafka::time::Time) {
    if let Some(clock) = madsim::time::TimeHandle::try_current() {
        let now = std::time::Duration::from_micros(now.0);
        clock.advance(now.saturating_sub(clock.elapsed()));
    }
}

/// Does nothing: without madsim there is no runtime clock to advance.
#[cfg(not(all(madsim, feature = "madsim")))]
pub fn follow(now: kafka::time::Time) {
    let _ = now;
}
