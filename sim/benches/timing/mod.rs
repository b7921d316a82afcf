//! Shared by the benchmarks: the allocator that the `trial` command uses, and timing functions.

use allocator as _;

/// Returns the shortest time of `rounds` runs, in seconds. The shortest run is the least affected by other load.
#[allow(clippy::disallowed_types, clippy::disallowed_methods, reason = "a benchmark measures real time")]
pub fn shortest(rounds: usize, run: impl Fn()) -> f64 {
    let time = |_| {
        let begin = std::time::Instant::now();
        run();
        begin.elapsed().as_secs_f64()
    };
    (0..rounds).map(time).fold(f64::INFINITY, f64::min)
}

/// Returns the CPU time of the child processes that `run` starts and waits for, in seconds with a resolution of 0.01.
/// On systems other than Linux, returns the elapsed time.
#[allow(dead_code, reason = "not every benchmark uses this function")]
pub fn busy_children(run: impl Fn()) -> f64 {
    let spent = || {
        let told = std::fs::read_to_string("/proc/self/stat").ok()?;
        // Read `cutime` and `cstime`. Count fields from the end of the process name, which may contain spaces.
        let fields = told.rsplit_once(") ")?.1.split(' ').skip(13).take(2);
        fields.map(|ticks| ticks.parse::<u64>().ok()).sum::<Option<u64>>()
    };
    let before = spent();
    let real = shortest(1, run);
    before.zip(spent()).map_or(real, |(before, after)| (after - before) as f64 / 100.0)
}

/// Returns the CPU time that `run` uses on this thread, in seconds. On systems other than Linux, returns the elapsed
/// time.
#[allow(dead_code, reason = "not every benchmark uses this function")]
pub fn busy(run: impl Fn()) -> f64 {
    let spent = || {
        let told = std::fs::read_to_string("/proc/thread-self/schedstat").ok()?;
        told.split(' ').next()?.parse::<u64>().ok()
    };
    let before = spent();
    let real = shortest(1, run);
    before.zip(spent()).map_or(real, |(before, after)| (after - before) as f64 / 1e9)
}
