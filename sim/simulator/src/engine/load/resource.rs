//! A resource that concurrent jobs share equally: the cores, the disk, or one direction of the network interface.
//!
//! With `n` jobs on `k` units (such as cores), each job advances at `min(1, k / n)` of full speed. This is what time
//! slicing does for threads, and roughly what TCP does for connections. A short job therefore does not wait for a long
//! one to finish.

use super::usage::ResourceUsage;
use kafka::time::{Micros, Time};
use std::cmp::Reverse;
use std::collections::BinaryHeap;

const NANOS_PER_MICRO: u64 = 1000;
const NANOS_PER_SECOND: u128 = 1_000_000_000;

/// The largest amount of work in one job, in nanoseconds: a year, which is longer than any run.
const LONGEST_JOB: u64 = 365 * 24 * 3600 * 1_000_000_000;

/// Returns the nanoseconds that a transfer of `bytes` takes at `bytes_per_second`.
pub(super) fn transfer_nanos(bytes: u64, bytes_per_second: u64) -> u64 {
    u64::try_from(u128::from(bytes) * NANOS_PER_SECOND / u128::from(bytes_per_second)).unwrap_or(u64::MAX)
}

/// Converts nanoseconds of work to virtual time, rounding up.
pub(super) fn to_micros(nanos: u64) -> Micros {
    Micros(nanos.min(LONGEST_JOB).div_ceil(NANOS_PER_MICRO))
}

/// Returns `nanos` multiplied by `numerator / denominator`, rounded up.
pub(super) fn scaled(nanos: u64, numerator: u64, denominator: u64) -> u64 {
    let exact = (u128::from(nanos) * u128::from(numerator)).div_ceil(u128::from(denominator));
    u64::try_from(exact).unwrap_or(u64::MAX).min(LONGEST_JOB)
}

/// Returns a duration multiplied by `numerator / denominator`, rounded up.
pub(crate) fn rescaled(time: Micros, numerator: u64, denominator: u64) -> Micros {
    to_micros(scaled(time.0.saturating_mul(NANOS_PER_MICRO), numerator, denominator))
}

/// A shared resource, such as the cores or the disk. `W` identifies the thread or task that waits for a job.
#[derive(Clone, Debug)]
pub struct Resource<W> {
    units: u64,
    /// The unfinished jobs: the value of `progress` at which each finishes, its sequence number, and who waits for it.
    jobs: BinaryHeap<Reverse<(u64, u64, W)>>,
    /// The nanoseconds of work that a job would have received by `updated` if it had always been present.
    progress: u64,
    updated: Time,
    submitted: u64,
    usage: ResourceUsage,
}

impl<W: Copy + Ord> Resource<W> {
    pub fn new(units: u32, now: Time) -> Resource<W> {
        Resource {
            units: u64::from(units),
            jobs: BinaryHeap::new(),
            progress: 0,
            updated: now,
            submitted: 0,
            usage: ResourceUsage::default(),
        }
    }

    pub fn set_units(&mut self, units: u32, now: Time) {
        self.advance(now);
        self.units = u64::from(units);
    }

    /// Adds a job that takes `nanos` if it does not have to share a core, the disk or the network interface.
    pub fn submit(&mut self, nanos: u64, waiter: W, now: Time) {
        self.advance(now);
        self.submitted += 1;
        self.jobs.push(Reverse((self.progress + nanos.min(LONGEST_JOB), self.submitted, waiter)));
    }

    /// Multiplies the remaining work of every job by `numerator / denominator`.
    pub fn scale_jobs(&mut self, numerator: u64, denominator: u64, now: Time) {
        self.advance(now);
        for Reverse((finish, number, waiter)) in std::mem::take(&mut self.jobs).into_vec() {
            let remaining = scaled(finish.saturating_sub(self.progress), numerator, denominator);
            self.jobs.push(Reverse((self.progress + remaining, number, waiter)));
        }
    }

    /// Returns how long a new job of `nanos` would take if the number of jobs stayed as it is.
    pub fn estimate(&self, nanos: u64) -> Micros {
        let jobs = self.jobs.len() as u64 + 1;
        to_micros(nanos.saturating_mul(jobs) / jobs.min(self.units))
    }

    /// Returns the time at which the next job finishes, or `Time::NEVER` if there is no job.
    pub fn next_finish(&self) -> Time {
        let Some(Reverse((finish, ..))) = self.jobs.peek() else { return Time::NEVER };
        let jobs = self.jobs.len() as u64;
        let remaining = finish.saturating_sub(self.progress);
        self.updated + to_micros(remaining.saturating_mul(jobs).div_ceil(jobs.min(self.units)))
    }

    /// Removes a job that has finished by `now`, and returns the thread or task that waits for the job.
    pub fn take_finished(&mut self, now: Time) -> Option<W> {
        if self.next_finish() > now {
            return None;
        }
        self.advance(now);
        self.jobs.pop().map(|Reverse((_, _, waiter))| waiter)
    }

    pub fn usage(&self, now: Time) -> ResourceUsage {
        let (elapsed, jobs) = (self.working_time(now), self.jobs.len() as u64);
        ResourceUsage {
            busy: self.usage.busy + Micros(elapsed * jobs.min(self.units)),
            capacity: self.usage.capacity + Micros(now.since(self.updated).0 * self.units),
            waited: self.usage.waited + Micros(elapsed * jobs.saturating_sub(self.units)),
        }
    }

    /// Returns for how many microseconds the jobs have advanced since `updated`. All jobs stop while a finished job has
    /// not been removed, which happens while the broker's process is paused.
    fn working_time(&self, now: Time) -> u64 {
        now.min(self.next_finish()).since(self.updated).0
    }

    fn advance(&mut self, now: Time) {
        if now == self.updated {
            return;
        }
        let (elapsed, jobs) = (self.working_time(now), self.jobs.len() as u64);
        self.usage = self.usage(now);
        self.progress += (elapsed * NANOS_PER_MICRO * jobs.min(self.units)).checked_div(jobs).unwrap_or(0);
        self.updated = now;
    }
}
