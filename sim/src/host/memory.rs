//! Measures the memory of the process, for `--memory`.
//!
//! The allocator keeps freed memory for later use, and the system counts it as resident. Before a measurement can cause
//! a refusal, the allocator therefore returns that memory.

use mimalloc as _;
use std::time::{Duration, Instant};

/// The time between two measurements.
const INTERVAL: Duration = Duration::from_millis(20);

/// At most one part in this many of the server's time is spent on returning memory.
const SHARE_OF_TIME: u32 = 20;

#[allow(unsafe_code, reason = "the crate `mimalloc` has no wrapper for this function of its allocator")]
unsafe extern "C" {
    /// Frees the blocks that other threads have returned to the calling thread, and gives unused pages to the system.
    safe fn mi_collect(force: bool);
}

/// The memory of the process while one cluster runs.
pub(crate) struct Memory {
    next_measurement: Instant,
    next_release: Instant,
}

impl Memory {
    pub fn new() -> Memory {
        Memory { next_measurement: Instant::now(), next_release: Instant::now() }
    }

    /// Returns the resident bytes of the process, unless they were measured a moment ago. A result above `threshold`
    /// leaves out the memory that was freed before the latest release.
    pub fn measure(&mut self, threshold: u64, is_urgent: bool) -> Option<u64> {
        let now = Instant::now();
        if now < self.next_measurement && !is_urgent {
            return None;
        }
        self.next_measurement = now + INTERVAL;
        let used = resident()?;
        if used <= threshold || now < self.next_release {
            return Some(used);
        }
        mi_collect(true);
        self.next_release = now + now.elapsed() * SHARE_OF_TIME;
        resident()
    }
}

fn resident() -> Option<u64> {
    memory_stats::memory_stats().map(|stats| stats.physical_mem as u64)
}
