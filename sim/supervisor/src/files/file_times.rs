//! The virtual times of the files that have changed since the run began. All times are nanoseconds since 1970.

use crate::state::FileId;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// The kernel takes the times of files from a clock that may be this far behind.
const COARSENESS: Duration = Duration::from_millis(20);

pub struct FileTimes {
    /// The real date at which the run began.
    began: u128,
    all: BTreeMap<FileId, Known>,
}

/// What the kernel says about a file's content.
#[derive(Copy, Clone, PartialEq, Eq)]
pub struct RealState {
    pub modified: u128,
    pub size: u64,
}

#[derive(Default)]
struct Known {
    created: Option<u64>,
    modified: u64,
    changed: u64,
    /// Its real state when it was last examined, unless the supervisor has seen a modification since.
    examined: Option<RealState>,
}

pub struct Times {
    pub created: u64,
    pub modified: u64,
    /// When its content, its name or its rights has last changed.
    pub changed: u64,
}

fn real_date() -> Duration {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default()
}

impl FileTimes {
    pub fn new() -> FileTimes {
        FileTimes { began: real_date().saturating_sub(COARSENESS).as_nanos(), all: BTreeMap::new() }
    }

    /// Returns the real dates that the kernel can have given to a file during the run.
    pub fn real_span(&self) -> RangeInclusive<u128> {
        self.began..=(real_date() + COARSENESS).as_nanos()
    }

    pub fn on_created(&mut self, file: FileId, now: u64) {
        // The inode may have belonged to a file that was removed.
        self.all.insert(file, Known { created: Some(now), modified: now, changed: now, examined: None });
    }

    /// Returns whether a program of the run has created a file.
    pub fn is_of_run(&self, file: FileId) -> bool {
        self.all.get(&file).is_some_and(|known| known.created.is_some())
    }

    pub fn on_modified(&mut self, file: FileId, now: u64) {
        self.on_time_set(file, now, now);
    }

    /// Notes that a file has got the modification time `modified`.
    pub fn on_time_set(&mut self, file: FileId, modified: u64, now: u64) {
        let known = self.all.entry(file).or_default();
        *known = Known { created: known.created, modified, changed: now, examined: None };
    }

    /// Notes a change of a file that leaves its content as it is.
    pub fn on_changed(&mut self, file: FileId, now: u64) {
        self.all.entry(file).or_insert(Known { modified: now, ..Known::default() }).changed = now;
    }

    /// Returns the times of a file that has changed during the run. A modification without a system call, as through a
    /// mapping, counts from now on.
    pub fn examine(&mut self, file: FileId, state: RealState, now: u64) -> Times {
        let known = self.all.entry(file).or_insert(Known { modified: now, changed: now, ..Known::default() });
        if known.examined.replace(state).is_some_and(|earlier| earlier != state) {
            known.modified = now;
            known.changed = now;
        }
        Times {
            created: known.created.unwrap_or(known.modified),
            modified: known.modified,
            changed: known.changed,
        }
    }
}
