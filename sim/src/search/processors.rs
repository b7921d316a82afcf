//! Runs simulations in parallel on all CPU cores. Commands such as `trial why` and `trial shrink` use this to rerun a
//! scenario many times.

use simulator::search::causes::executor::Executor;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, PoisonError};

/// An executor that runs jobs, such as simulation runs, in parallel on all CPU cores. The result does not depend on
/// which thread finishes first.
pub struct Processors;

impl Executor for Processors {
    fn first<T: Send>(&self, count: usize, job: &(dyn Fn(usize) -> Option<T> + Sync)) -> Option<(usize, T)> {
        Threads(None).first(count, job)
    }

    fn all<T: Send>(&self, count: usize, job: &(dyn Fn(usize) -> T + Sync)) -> Vec<T> {
        Threads(None).all(count, job)
    }
}

/// An executor with a given number of threads. `None` means one for each CPU core.
pub struct Threads(pub Option<usize>);

impl Executor for Threads {
    fn first<T: Send>(&self, count: usize, job: &(dyn Fn(usize) -> Option<T> + Sync)) -> Option<(usize, T)> {
        let (next, found) = (AtomicUsize::new(0), AtomicUsize::new(usize::MAX));
        let results = Mutex::new(BTreeMap::new());
        self.on_each(count, &|| {
            loop {
                let index = next.fetch_add(1, Ordering::SeqCst);
                // This thread stops if no jobs are left, or if an earlier job has returned a result. Only the result
                // with the lowest job index is wanted. Jobs start in index order, so stopping never skips an earlier
                // job.
                if index >= count || index > found.load(Ordering::SeqCst) {
                    return;
                }
                if let Some(result) = job(index) {
                    found.fetch_min(index, Ordering::SeqCst);
                    results.lock().unwrap_or_else(PoisonError::into_inner).insert(index, result);
                }
            }
        });
        results.into_inner().unwrap_or_else(PoisonError::into_inner).pop_first()
    }

    fn all<T: Send>(&self, count: usize, job: &(dyn Fn(usize) -> T + Sync)) -> Vec<T> {
        let next = AtomicUsize::new(0);
        let results = Mutex::new(BTreeMap::new());
        self.on_each(count, &|| {
            loop {
                let index = next.fetch_add(1, Ordering::SeqCst);
                if index >= count {
                    return;
                }
                let result = job(index);
                results.lock().unwrap_or_else(PoisonError::into_inner).insert(index, result);
            }
        });
        results.into_inner().unwrap_or_else(PoisonError::into_inner).into_values().collect()
    }
}

impl Threads {
    /// Calls the function `work` in parallel, once on each thread, but on at most `count` threads.
    fn on_each(&self, count: usize, work: &(dyn Fn() + Sync)) {
        let processors = || std::thread::available_parallelism().map_or(1, |count| count.get());
        std::thread::scope(|scope| {
            for _ in 1..self.0.unwrap_or_else(processors).min(count) {
                scope.spawn(work);
            }
            work();
        });
    }
}
