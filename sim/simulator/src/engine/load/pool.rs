//! A pool of threads, and the time that they spend in each activity.

use super::usage::{Activity, ByActivity, PoolUsage};
use kafka::time::Time;
use std::ops::{Index, IndexMut, RangeInclusive};

/// The index of the thread that serves a control plane listener. The data plane threads have the higher indexes.
pub(super) const CONTROL_PLANE: usize = 0;

/// A thread with its own state `T`.
#[derive(Clone, Debug)]
struct Thread<T> {
    activity: Activity,
    since: Time,
    state: T,
}

/// The network threads or the request handler threads of a broker.
#[derive(Clone, Debug)]
pub(super) struct Pool<T> {
    /// All threads of the pool. After the pool has shrunk, the surplus threads at the end only finish their work.
    threads: Vec<Thread<T>>,
    /// The configured number of data plane threads.
    size: usize,
    /// The time that the data plane threads have spent in each activity, without the activities still in progress.
    time: ByActivity,
}

impl<T: Default> Pool<T> {
    pub fn new(size: u32, now: Time) -> Pool<T> {
        let mut pool = Pool { threads: Vec::new(), size: 0, time: ByActivity::default() };
        pool.resize(size, now);
        pool
    }

    pub fn resize(&mut self, size: u32, now: Time) {
        self.time = self.usage(now).time;
        self.threads.iter_mut().for_each(|thread| thread.since = now);
        self.size = size as usize;
        let new = || Thread { activity: Activity::Idle, since: now, state: T::default() };
        self.threads.resize_with(self.threads.len().max(self.size + 1), new);
    }

    /// Returns the indexes of the data plane threads that take new work.
    pub fn data_plane(&self) -> RangeInclusive<usize> {
        1..=self.size
    }

    /// Returns the state of every thread.
    pub fn all(&self) -> impl Iterator<Item = &T> {
        self.threads.iter().map(|thread| &thread.state)
    }

    pub fn activity(&self, index: usize) -> Activity {
        self.threads[index].activity
    }

    /// Changes a thread's activity. Returns the time at which its previous activity began.
    pub fn set_activity(&mut self, index: usize, activity: Activity, now: Time) -> Time {
        let is_counted = self.data_plane().contains(&index);
        let thread = &mut self.threads[index];
        if is_counted {
            self.time.add(thread.activity, now.since(thread.since).0);
        }
        thread.activity = activity;
        std::mem::replace(&mut thread.since, now)
    }

    pub fn usage(&self, now: Time) -> PoolUsage {
        let mut usage = PoolUsage { threads: ByActivity::default(), time: self.time };
        for thread in self.threads.iter().skip(1).take(self.size) {
            usage.threads.add(thread.activity, 1);
            usage.time.add(thread.activity, now.since(thread.since).0);
        }
        usage
    }
}

impl<T> Index<usize> for Pool<T> {
    type Output = T;
    fn index(&self, index: usize) -> &T {
        &self.threads[index].state
    }
}

impl<T> IndexMut<usize> for Pool<T> {
    fn index_mut(&mut self, index: usize) -> &mut T {
        &mut self.threads[index].state
    }
}
