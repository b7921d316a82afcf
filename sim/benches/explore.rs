//! Benchmarks `trial explore` end to end: generating random scenarios, running, checking, hashing and coverage.
//!
//! `cargo bench --bench explore` prints four measurements for each profile of the scenario generator.
//!
//! - Runs and events per second on one core.
//! - The share of time spent generating scenarios.
//! - Runs per hour on one and two cores.
//! - Peak memory after one batch of runs and after ten.
//!
//! Criterion then times a batch of runs.
//!
//! Peak memory does not grow with the number of runs, because [`simulator::trials::trial::BUDGET`] limits the size of
//! each run. Peak memory is the operating system's `VmHWM`. It includes the program's code and the memory that the
//! allocator holds in reserve.

mod timing;

use criterion::{Criterion, Throughput};
use kafka::era::Era;
use simulator::trials::plan;
use simulator::trials::profile::Profile;
use simulator::trials::trial::Question;
use std::hint::black_box;
use timing::shortest;

/// The number of randomly generated test runs (trials) that are timed together as one batch. Their seeds start at 0.
const TRIALS: u64 = 40;
/// How many times the benchmark times each batch of trials.
const ROUNDS: usize = 5;

fn explore(criterion: &mut Criterion) {
    let mut group = criterion.benchmark_group("explore");
    let era = Era::parse("3.9").expect("a release");
    for profile in Profile::ALL.into_iter().filter(|profile| profile.check(&era).is_ok()) {
        let question = Question::new(era.clone(), profile);
        let batch = || (0..TRIALS).map(|seed| question.trial(seed).events).sum::<u64>();
        let draw = || {
            for seed in 0..TRIALS {
                black_box(plan::generate(&question, seed));
            }
        };
        let events = batch();
        let run = || {
            black_box(batch());
        };
        let (whole, drawing) = (shortest(ROUNDS, run), shortest(ROUNDS, draw));
        println!(
            "explore/{profile}: {:.0} trials/s, {:.2} M events/s, {:.0} events and {:.2} ms per \
                 trial, {:.1} % of the time spent generating fault plans; {:.0} trials per hour on one \
                 core",
            TRIALS as f64 / whole,
            events as f64 / whole / 1e6,
            events as f64 / TRIALS as f64,
            whole * 1e3 / TRIALS as f64,
            100.0 * drawing / whole,
            3600.0 * TRIALS as f64 / whole,
        );
        let both = || {
            std::thread::scope(|scope| {
                for half in [0..TRIALS / 2, TRIALS / 2..TRIALS] {
                    let question = &question;
                    scope.spawn(move || half.for_each(|seed| drop(black_box(question.trial(seed)))));
                }
            });
        };
        let two = shortest(ROUNDS, both);
        let after_one = peak();
        for seed in TRIALS..10 * TRIALS {
            black_box(question.trial(seed));
        }
        println!(
            "explore/{profile}: {:.0} trials per hour on two cores, {:.2} times as many as on one; \
                 peak memory {} after {} trials, {} after {} trials",
            3600.0 * TRIALS as f64 / two,
            whole / two,
            after_one,
            TRIALS,
            peak(),
            10 * TRIALS,
        );
        group.throughput(Throughput::Elements(TRIALS));
        group.bench_function(profile.name(), |bencher| bencher.iter(batch));
    }
    group.finish();
}

/// Returns the peak memory use of this process as reported by Linux, or "unknown" on other systems.
fn peak() -> String {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
    line.map_or("unknown".to_owned(), |line| line.trim().to_owned())
}

fn main() {
    let mut criterion = Criterion::default().sample_size(10).configure_from_args();
    explore(&mut criterion);
    criterion.final_summary();
}
