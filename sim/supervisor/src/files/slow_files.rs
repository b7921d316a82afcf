//! Files whose next opening or sync takes virtual time. Only the calling thread waits.

use crate::state::{ContainerId, FileId};
use crate::{Supervisor, Time};
use std::collections::BTreeMap;
use std::path::PathBuf;

/// A kind of call on a file.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum FileAccess {
    /// The file is opened.
    Open,
    /// The file is synced by its descriptor.
    Sync,
}

enum Delay {
    Lasts(Time),
    /// A thread is waiting. A signal can make it repeat its call, which must not prolong the wait.
    EndsAt(Time),
}

#[derive(Default)]
pub struct SlowFiles(BTreeMap<(ContainerId, FileAccess, FileId), Delay>);

impl SlowFiles {
    /// Returns until when a call must wait, if it cannot be executed `now`.
    pub fn wait_of(
        &mut self,
        container: ContainerId,
        access: FileAccess,
        file: FileId,
        now: Time,
    ) -> Option<Time> {
        let key = (container, access, file);
        let end = match self.0.remove(&key)? {
            Delay::Lasts(span) => now.saturating_add(span),
            Delay::EndsAt(end) => end,
        };
        (end > now).then(|| {
            self.0.insert(key, Delay::EndsAt(end));
            end
        })
    }
}

impl Supervisor {
    /// Lets the next `access` of a container to each of the `files` take the time `delay`. The container's other files
    /// are no longer slow. A file that does not exist is ignored.
    pub fn set_slow_files(
        &mut self,
        container: ContainerId,
        access: FileAccess,
        files: &[PathBuf],
        delay: Time,
    ) {
        self.slow_files.0.retain(|(owner, ..), _| *owner != container);
        for metadata in files.iter().filter_map(|file| file.metadata().ok()) {
            self.slow_files.0.insert((container, access, FileId::of(&metadata)), Delay::Lasts(delay));
        }
    }
}
