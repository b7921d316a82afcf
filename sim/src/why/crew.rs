//! Executors for the reruns that explain or shrink a failure: sequential or parallel, with identical results.

/// An executor that runs jobs sequentially or in parallel. The results do not depend on which.
pub trait Executor: Sync {
    /// Runs `count` numbered jobs. Returns the index and the value of the lowest-numbered job that returns `Some`.
    fn first<T: Send>(&self, count: usize, job: &(dyn Fn(usize) -> Option<T> + Sync)) -> Option<(usize, T)>;
    /// Returns the results of all `count` jobs, in order.
    fn all<T: Send>(&self, count: usize, job: &(dyn Fn(usize) -> T + Sync)) -> Vec<T>;
}

/// An executor that runs jobs sequentially on the calling thread.
pub struct Alone;

impl Executor for Alone {
    fn first<T: Send>(&self, count: usize, job: &(dyn Fn(usize) -> Option<T> + Sync)) -> Option<(usize, T)> {
        (0..count).find_map(|index| Some((index, job(index)?)))
    }

    fn all<T: Send>(&self, count: usize, job: &(dyn Fn(usize) -> T + Sync)) -> Vec<T> {
        (0..count).map(job).collect()
    }
}

/// The former name of [`Executor`].
#[doc(hidden)]
pub use Executor as Crew;
