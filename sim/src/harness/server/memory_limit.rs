//! Decides what the server does about its `--memory`.

use crate::host::memory::Memory;

/// What a measurement asks for.
pub(super) enum Pressure {
    /// The cluster must refuse new records and partitions, as this warning says.
    Full(String),
    /// The cluster may accept them again.
    Relieved,
    /// A connection must be closed, for this reason. Requests other than writes use memory too.
    Exceeded(String),
}

pub(super) struct MemoryLimit {
    memory: Memory,
    /// The limit in bytes.
    limit: u64,
    is_full: bool,
    is_exceeded: bool,
}

impl MemoryLimit {
    pub fn new(limit: u64) -> MemoryLimit {
        MemoryLimit { memory: Memory::new(), limit, is_full: false, is_exceeded: false }
    }

    /// Measures the memory of the process from time to time.
    pub fn check(&mut self, has_connections: impl FnOnce() -> bool) -> Option<Pressure> {
        // The lower threshold keeps the cluster from switching back and forth at the limit.
        let threshold = if self.is_full { self.limit - self.limit / 10 } else { self.limit };
        let used = self.memory.measure(threshold, self.is_exceeded)?;
        self.is_exceeded = self.is_full && used > self.limit + self.limit / 4 && has_connections();
        if self.is_exceeded {
            return Some(Pressure::Exceeded(format!(
                "the server uses {} MiB, far above `--memory`",
                used >> 20
            )));
        }
        if self.is_full == (used > threshold) {
            return None;
        }
        self.is_full = !self.is_full;
        if !self.is_full {
            return Some(Pressure::Relieved);
        }
        Some(Pressure::Full(format!(
            "the server has reached its limit of {} MiB, and refuses new records and partitions. Raise `--memory`, \
             shorten the topics' retention, delete topics, or reset the cluster",
            self.limit >> 20
        )))
    }
}
