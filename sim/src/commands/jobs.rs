//! Runs jobs in parallel until they are done, stopped or out of time, and returns their results in job order. Shows the
//! progress of long work on a terminal.
//!
//! Each job, such as a trial, stays on one thread and has its own simulated cluster, so jobs can run in parallel.

use super::processors::Threads;
use super::shrink::order::Progress;
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use kafka::collections::SortedMap;
use rayon::iter::{ParallelBridge, ParallelIterator};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::mpsc;
use std::time::Duration;

/// The delay before a progress bar appears.
const PROGRESS_DELAY: Duration = Duration::from_secs(1);
/// The interval between updates of a spinner.
const TICK: Duration = Duration::from_millis(100);
/// How many results of each thread may wait for the caller, before the threads wait too.
const BACKLOG: usize = 4;

/// The options for running a set of jobs in parallel.
#[derive(Copy, Clone, Debug)]
pub struct Jobs<'a> {
    /// The total number of jobs, such as trials, to execute.
    pub count: usize,
    /// The number of worker threads; `None` means one per processor.
    pub threads: Option<usize>,
    /// The time limit for a set of parallel jobs, such as trials. After it, no new job starts.
    pub at_most: Option<Duration>,
    /// Once this flag is set, no new job starts. Running jobs finish.
    pub stop: &'a AtomicBool,
}

/// Runs jobs in parallel, and returns the elapsed time. For each job, in job order, calls `take` with the job's result
/// and the progress bar. Stops early when `take` returns false.
pub fn in_parallel<T: Send>(
    jobs: &Jobs<'_>,
    job: impl Fn(usize) -> T + Sync,
    mut take: impl FnMut(T, &ProgressBar) -> bool,
) -> Duration {
    let enough = AtomicBool::new(false);
    let bar = hidden_bar(jobs.count);
    let is_late = || jobs.at_most.is_some_and(|time| bar.elapsed() >= time);
    let may_start = || !enough.load(Ordering::Relaxed) && !jobs.stop.load(Ordering::Relaxed) && !is_late();
    let mut indexes = (0..jobs.count).take_while(|_| may_start());
    Threads(jobs.threads).with_pool(jobs.count, |pool| {
        let (sender, receiver) = mpsc::sync_channel(BACKLOG * pool.current_num_threads());
        pool.in_place_scope(|scope| {
            let job = &job;
            scope.spawn(move |_| {
                start_in_order(&mut indexes, &|index| sender.send((index, job(index))).is_ok())
            });
            let mut waiting = SortedMap::new();
            let mut wanted = 0;
            for (index, result) in receiver {
                show_if_due(&bar);
                bar.inc(1);
                waiting.insert(index, result);
                while let Some(result) = waiting.remove(&wanted) {
                    wanted += 1;
                    if !enough.load(Ordering::Relaxed) && !take(result, &bar) {
                        enough.store(true, Ordering::Relaxed);
                    }
                }
            }
        });
    });
    let elapsed = bar.elapsed();
    bar.finish_and_clear();
    elapsed
}

/// Gives each idle thread of the pool the next job, until one returns false. The arguments are `dyn`, so that the
/// iterators of Rayon are compiled once, and not for each type of result.
fn start_in_order(indexes: &mut (dyn Iterator<Item = usize> + Send), job: &(dyn Fn(usize) -> bool + Sync)) {
    indexes.par_bridge().all(job);
}

/// Creates a progress bar for `count` jobs. It stays hidden until [`show_if_due`] shows it.
pub fn hidden_bar(count: usize) -> ProgressBar {
    let (length, template) = match count {
        // A count of `u32::MAX` or more means an unlimited number of jobs. Only the time limit or Ctrl-C stops them, so
        // show a spinner instead of a progress bar.
        count if count >= u32::MAX as usize => (None, "{spinner} {pos} done in {elapsed} ({per_sec})  {msg}"),
        count => (Some(count as u64), "{bar:40} {pos} of {len} done ({per_sec}), {eta} left  {msg}"),
    };
    let bar = ProgressBar::with_draw_target(length, ProgressDrawTarget::hidden());
    bar.set_style(ProgressStyle::with_template(template).unwrap_or_else(|_| ProgressStyle::default_bar()));
    bar
}

/// Shows a progress bar once the work has taken a second, if standard error is a terminal.
pub fn show_if_due(bar: &ProgressBar) {
    if bar.is_hidden() && bar.elapsed() > PROGRESS_DELAY {
        bar.set_draw_target(ProgressDrawTarget::stderr());
    }
}

/// Runs one job, and shows a spinner with the message `says` if the job takes longer than a second.
pub fn with_spinner<T>(says: &str, job: impl FnOnce() -> T) -> T {
    let spinner = Spinner::new(says);
    sampled(TICK, || spinner.tick(), job)
}

/// A spinner with a message. It appears on a terminal after a second, and disappears when it is dropped.
pub struct Spinner(ProgressBar);

impl Spinner {
    /// Creates a spinner that is not shown yet.
    pub fn new(message: &str) -> Spinner {
        let bar = ProgressBar::with_draw_target(None, ProgressDrawTarget::hidden());
        Spinner(bar.with_style(spinner()).with_message(message.to_owned()))
    }

    /// Replaces the message.
    pub fn say(&self, message: &str) {
        self.0.set_message(message.to_owned());
    }

    /// Draws the spinner, if it is due.
    pub fn tick(&self) {
        show_if_due(&self.0);
        self.0.tick();
    }

    /// Hides the spinner while `print` writes other output.
    pub fn suspend(&self, print: impl FnOnce()) {
        self.0.suspend(print);
    }
}

impl Drop for Spinner {
    fn drop(&mut self) {
        self.0.finish_and_clear();
    }
}

/// Runs one job, and shows a progress bar if the job takes longer than a second. The job counts up to `total` in
/// `done`.
pub fn with_progress<T>(total: u64, done: &AtomicU64, job: impl FnOnce() -> T) -> T {
    let bar = ProgressBar::with_draw_target(Some(total), ProgressDrawTarget::hidden());
    let style = ProgressStyle::with_template("{bar:40} {percent}% done, {eta} left");
    bar.set_style(style.unwrap_or_else(|_| ProgressStyle::default_bar()));
    let update = || {
        show_if_due(&bar);
        bar.set_position(done.load(Ordering::Relaxed));
    };
    let result = sampled(TICK, update, job);
    bar.finish_and_clear();
    result
}

/// Runs `job` and returns its result. While the job runs, a second thread periodically calls the callback `look`, for
/// example to take a profiler sample. `every` is the interval between the calls.
pub fn sampled<T>(every: Duration, sample: impl Fn() + Send, job: impl FnOnce() -> T) -> T {
    let (done, waiting) = mpsc::channel::<()>();
    std::thread::scope(|scope| {
        scope.spawn(move || {
            while waiting.recv_timeout(every) == Err(mpsc::RecvTimeoutError::Timeout) {
                sample();
            }
        });
        let _done = done;
        job()
    })
}

fn spinner() -> ProgressStyle {
    let style = ProgressStyle::with_template("{spinner} {elapsed} elapsed: {msg}");
    style.unwrap_or_else(|_| ProgressStyle::default_spinner())
}

/// A stopwatch for real time.
pub struct Watch(ProgressBar);

impl Watch {
    /// Starts a new stopwatch.
    pub fn start() -> Watch {
        Watch(ProgressBar::with_draw_target(None, ProgressDrawTarget::hidden()))
    }

    /// Returns the time since the stopwatch started.
    pub fn elapsed(&self) -> Duration {
        self.0.elapsed()
    }
}

/// Runs a job, and returns its result and its duration.
pub fn timed<T>(job: impl FnOnce() -> T) -> (T, Duration) {
    let watch = Watch::start();
    let result = job();
    (result, watch.elapsed())
}

/// Shows a progress spinner while a failing scenario is shrunk (reduced to a smaller one that still fails). Also tracks
/// the time limit for shrinking.
pub struct Meter {
    bar: ProgressBar,
    budget: Duration,
    /// The elapsed time at the first progress report.
    started_at: Option<Duration>,
    shown: bool,
}

impl Meter {
    /// Creates the progress display for shrinking, which reduces a failing scenario to a smaller one. `budget` is the
    /// time limit for shrinking. It starts at the first progress report, which follows the search for the cause.
    pub fn new(budget: Duration) -> Meter {
        let bar = ProgressBar::with_draw_target(None, ProgressDrawTarget::hidden());
        bar.set_style(spinner());
        Meter { bar, budget, started_at: None, shown: false }
    }

    /// Updates the spinner that shows the progress of shrinking a scenario. Returns false once the time limit for
    /// shrinking is reached.
    pub fn report_progress(&mut self, progress: &Progress) -> bool {
        self.started_at.get_or_insert_with(|| self.bar.elapsed());
        if !self.shown && self.bar.elapsed() > PROGRESS_DELAY {
            self.shown = true;
            self.bar.set_draw_target(ProgressDrawTarget::stderr());
            self.bar.enable_steady_tick(TICK);
        }
        let Progress { pass, tries, steps } = progress;
        self.bar.set_message(format!(
            "scenario shrunk to {steps} steps after {tries} tries; current shrinking pass: {pass}"
        ));
        self.bar.tick();
        !self.is_over()
    }

    /// Hides the terminal's progress spinner while the callback `say` prints other output.
    pub fn suspend(&self, say: impl FnOnce()) {
        self.bar.suspend(say);
    }

    /// Returns whether the time limit for shrinking a failing scenario is reached.
    pub fn is_over(&self) -> bool {
        self.started_at.map_or(Duration::ZERO, |start| self.bar.elapsed() - start) >= self.budget
    }

    /// Returns the real time that has been spent on shrinking the failing scenario.
    pub fn elapsed(&self) -> Duration {
        self.bar.elapsed()
    }

    /// Removes the spinner from the terminal.
    pub fn finish(&self) {
        self.bar.finish_and_clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_budget_of_shrinking_starts_at_the_first_progress_report() {
        let budget = Duration::from_secs(10);
        let mut meter = Meter { shown: true, ..Meter::new(budget) };
        let progress = Progress { pass: "steps", tries: 1, steps: 1 };
        meter.bar = meter.bar.with_elapsed(2 * budget);
        assert!(meter.report_progress(&progress));
        meter.bar = meter.bar.with_elapsed(4 * budget);
        assert!(!meter.report_progress(&progress));
    }

    #[test]
    fn results_arrive_in_job_order_until_the_caller_stops() {
        let jobs = Jobs { count: usize::MAX, threads: Some(4), at_most: None, stop: &AtomicBool::new(false) };
        let mut seen = Vec::new();
        in_parallel(
            &jobs,
            |index| index * 2,
            |result, _| {
                seen.push(result);
                seen.len() < 100
            },
        );
        assert_eq!(seen, Vec::from_iter((0..200).step_by(2)));
    }

    #[test]
    fn as_many_jobs_run_at_once_as_there_are_threads() {
        let jobs = Jobs { count: 8, threads: Some(8), at_most: None, stop: &AtomicBool::new(false) };
        let (all_have_started, mut leaders) = (std::sync::Barrier::new(8), 0);
        in_parallel(
            &jobs,
            |_| all_have_started.wait().is_leader(),
            |is_leader, _| {
                leaders += usize::from(is_leader);
                true
            },
        );
        assert_eq!(leaders, 1);
    }
}
