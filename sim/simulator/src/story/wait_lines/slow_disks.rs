//! Finds the threads that have spent much of their recent time waiting for a disk, to explain the waits of clients.
//!
//! The time is measured over the whole interval between two checks. The state at the check alone would mislead,
//! because a check follows an event, and many events are the end of a wait.

use crate::engine::load::{DiskSample, DiskUser};
use kafka::collections::{SortedMap, SortedSet};
use kafka::ids::NodeId;
use kafka::time::Time;

/// A disk holds up a kind of thread if such threads have waited for at least this percentage of the time.
const WAITING_PERCENT: u64 = 25;

#[derive(Clone, Default, Debug)]
pub(crate) struct SlowDisks {
    sampled_at: Time,
    samples: SortedMap<NodeId, DiskSample>,
    held_up: SortedSet<(NodeId, DiskUser)>,
}

impl SlowDisks {
    /// Compares new samples with the previous ones.
    pub fn update(&mut self, samples: Vec<(NodeId, DiskSample)>, now: Time) {
        let interval = now.since(self.sampled_at);
        let previous = std::mem::take(&mut self.samples);
        self.sampled_at = now;
        self.held_up = SortedSet::new();
        for (node, sample) in samples {
            let before = previous.get(&node).copied().unwrap_or_default();
            for user in DiskUser::ALL {
                // The times begin again at 0 when the process restarts.
                let waited = sample.waited[user as usize].0.saturating_sub(before.waited[user as usize].0);
                if sample.blocks_process || (waited > 0 && waited * 100 >= interval.0 * WAITING_PERCENT) {
                    self.held_up.insert((node, user));
                }
            }
            self.samples.insert(node, sample);
        }
    }

    /// Returns whether no disk holds up any thread.
    pub fn is_none_slow(&self) -> bool {
        self.held_up.is_empty()
    }

    /// Returns whether a node's disk holds up its threads of one kind.
    pub fn holds_up(&self, node: NodeId, user: DiskUser) -> bool {
        self.held_up.contains(&(node, user))
    }
}
