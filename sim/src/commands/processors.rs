//! Runs simulations in parallel, on a pool of threads. Commands such as `trial why` and `trial shrink` use this to
//! rerun a scenario many times.

use rayon::iter::{IndexedParallelIterator, IntoParallelIterator, ParallelBridge, ParallelIterator};
use rayon::{ThreadBuilder, ThreadPool, ThreadPoolBuilder};
use simulator::causes::executor::Executor;
use std::num::NonZero;
use std::sync::atomic::{AtomicBool, Ordering};

/// The stack of a thread in bytes. It is that of a main thread, so that a trial which runs there also runs in a pool.
const STACK: usize = 8 << 20;

/// An executor with a given number of threads. `None` means one for each processor.
pub struct Threads(pub Option<usize>);

impl Executor for Threads {
    fn first<T: Send>(&self, count: usize, job: &(dyn Fn(usize) -> Option<T> + Sync)) -> Option<(usize, T)> {
        // The bridge starts the jobs in their order, so stopping never skips an earlier one. `find_map_first` would
        // start a thread in the middle of the range, on jobs that are probably not needed.
        let is_found = AtomicBool::new(false);
        let needed = (0..count).take_while(|_| !is_found.load(Ordering::Relaxed));
        let run = |index| {
            let result = job(index)?;
            is_found.store(true, Ordering::Relaxed);
            Some((index, result))
        };
        self.with_pool(count, |pool| {
            pool.install(|| needed.par_bridge().filter_map(run).min_by_key(|(index, _)| *index))
        })
    }

    fn all<T: Send>(&self, count: usize, job: &(dyn Fn(usize) -> T + Sync)) -> Vec<T> {
        // Runs differ much in length, so an idle thread must be able to take any single one.
        let indexes = (0..count).into_par_iter().with_max_len(1);
        self.with_pool(count, |pool| pool.install(|| indexes.map(job).collect()))
    }
}

impl Threads {
    pub const PER_PROCESSOR: Threads = Threads(None);

    /// Calls `work` with a pool for `count` jobs, and waits until the threads of the pool have ended.
    ///
    /// Rayon's global pool is not used: it belongs to the program that uses the library, and its threads would print
    /// into the captured output of whichever test has started them.
    pub(super) fn with_pool<T>(&self, count: usize, work: impl FnOnce(&ThreadPool) -> T) -> T {
        let processors = || std::thread::available_parallelism().map_or(1, NonZero::get);
        ThreadPoolBuilder::new()
            .num_threads(self.0.unwrap_or_else(processors).min(count).max(1))
            .stack_size(STACK)
            .build_scoped(ThreadBuilder::run, work)
            .expect("the operating system starts the threads")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use simulator::causes::executor::Alone;

    #[test]
    fn parallel_and_sequential_executors_find_the_same_first_result() {
        for wanted in [0, 1, 7, 63, 64] {
            let job = |index: usize| (index >= wanted && index % 3 != 1).then_some(index);
            assert_eq!(Threads::PER_PROCESSOR.first(64, &job), Alone.first(64, &job));
        }
        assert_eq!(
            Threads::PER_PROCESSOR.all(100, &|index| index * index),
            Alone.all(100, &|index| index * index)
        );
        assert_eq!(Threads::PER_PROCESSOR.first(0, &|_| Some(())), None);
    }

    #[test]
    fn no_job_starts_once_a_result_is_found() {
        assert_eq!(Threads(Some(4)).first(usize::MAX, &|index| (index == 9).then_some(())), Some((9, ())));
    }
}
