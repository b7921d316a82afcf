//! What the benchmarks share: the allocator of the command itself, and a stop-watch.

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// The shortest of so many runs, in seconds: what it takes when nobody disturbs it.
#[allow(clippy::disallowed_types, clippy::disallowed_methods, reason = "a benchmark measures real time")]
pub fn shortest(rounds: usize, run: impl Fn()) -> f64 {
    let time = |_| {
        let begin = std::time::Instant::now();
        run();
        begin.elapsed().as_secs_f64()
    };
    (0..rounds).map(time).fold(f64::INFINITY, f64::min)
}

/// The CPU time of the processes that something starts and waits for, in seconds: to a hundredth, as Linux tells it; elsewhere the
/// real time.
#[allow(dead_code, reason = "not every benchmark asks")]
pub fn busy_children(run: impl Fn()) -> f64 {
    let spent = || {
        let told = std::fs::read_to_string("/proc/self/stat").ok()?;
        // `cutime` and `cstime`, counted from the end of the name, which may have spaces.
        let fields = told.rsplit_once(") ")?.1.split(' ').skip(13).take(2);
        fields.map(|ticks| ticks.parse::<u64>().ok()).sum::<Option<u64>>()
    };
    let before = spent();
    let real = shortest(1, run);
    before.zip(spent()).map_or(real, |(before, after)| (after - before) as f64 / 100.0)
}

/// The CPU time that something takes, in seconds: what this thread has run, as Linux tells it; elsewhere the real time.
#[allow(dead_code, reason = "not every benchmark asks")]
pub fn busy(run: impl Fn()) -> f64 {
    let spent = || {
        let told = std::fs::read_to_string("/proc/thread-self/schedstat").ok()?;
        told.split(' ').next()?.parse::<u64>().ok()
    };
    let before = spent();
    let real = shortest(1, run);
    before.zip(spent()).map_or(real, |(before, after)| (after - before) as f64 / 1e9)
}
