//! Executors for the reruns that explain or shrink a failure: sequential or parallel, with identical results.

/// An executor that runs jobs sequentially or in parallel. The results do not depend on which.
pub trait Executor: Sync {
    /// Calls `job` with indexes below `count`, to find the lowest index for which it returns `Some`. Returns that index
    /// and the value that `job` returned.
    fn first<T: Send>(&self, count: usize, job: &(dyn Fn(usize) -> Option<T> + Sync)) -> Option<(usize, T)>;
    /// Calls `job` once for each index below `count`, and returns the results in index order.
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
