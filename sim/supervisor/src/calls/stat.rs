//! Shows the virtual times of the files that have changed during the run, and the owner of a file in an image.

use super::outcome::{Handled, Outcome};
use crate::Supervisor;
use crate::files::file_times::RealState;
use crate::linux::raw::{Address, RawCall};
use crate::network::HOSTS_FILE;
use crate::state::clocks::{Clock, NANOS_PER_SECOND, Unit};
use crate::state::identity::{Identity, Of};
use crate::state::{FileId, Next, Thread};
use std::mem::offset_of;

/// The offsets of the fields in a struct that describes a file.
struct Layout {
    /// The device as one number, or else its major and then its minor number.
    device: usize,
    inode: usize,
    /// The user, whom the group follows.
    owner: usize,
    size: usize,
    accessed: usize,
    modified: usize,
    changed: usize,
    created: Option<usize>,
    /// The end of the last of these fields.
    length: usize,
}

const STAT: Layout = Layout {
    device: offset_of!(libc::stat, st_dev),
    inode: offset_of!(libc::stat, st_ino),
    owner: offset_of!(libc::stat, st_uid),
    size: offset_of!(libc::stat, st_size),
    accessed: offset_of!(libc::stat, st_atime),
    modified: offset_of!(libc::stat, st_mtime),
    changed: offset_of!(libc::stat, st_ctime),
    created: None,
    length: offset_of!(libc::stat, st_ctime) + Unit::SIZE,
};

/// `struct statx` is the same on all processors, and not every C library declares it.
const STATX: Layout = Layout {
    device: 136,
    inode: 32,
    owner: 20,
    size: 40,
    accessed: 64,
    modified: 112,
    changed: 96,
    created: Some(80),
    length: 144,
};

fn word_at(bytes: &[u8], offset: usize) -> u64 {
    u64::from_ne_bytes(*bytes[offset..].first_chunk().expect("the struct has the field"))
}

/// Returns a time in nanoseconds. `struct statx` has only 32 bits for the fraction.
fn time_at(bytes: &[u8], offset: usize) -> u128 {
    u128::from(word_at(bytes, offset)) * u128::from(NANOS_PER_SECOND)
        + u128::from(word_at(bytes, offset + 8) as u32)
}

/// Makes a file seem to belong to the process that examines it, as PostgreSQL requires of its directory. Returns
/// whether that is a change.
fn replace_owner(bytes: &mut [u8], layout: &Layout, identity: &Identity) -> bool {
    let ids = [Of::User, Of::Group].map(|of| identity.ids(of).effective.to_ne_bytes());
    let wanted = ids.as_flattened();
    let shown = &mut bytes[layout.owner..][..wanted.len()];
    let differs = shown != wanted;
    shown.copy_from_slice(wanted);
    differs
}

impl Supervisor {
    /// Handles a call that writes a `struct stat` or `struct statx` to `address`.
    pub(super) fn stat(
        &mut self,
        thread: &Thread,
        path: Address,
        address: Address,
        is_statx: bool,
    ) -> Handled {
        let layout = if is_statx { &STATX } else { &STAT };
        let result = match self.call_for_hosts_file(thread, path) {
            Some(call) => self.execute_as(thread, call)?,
            None => self.execute(thread)?,
        };
        if result == 0
            && let Ok(mut bytes) = thread.tracee.bytes(address, layout.length)
        {
            let has_new_times = self.replace_times(&mut bytes, layout, is_statx);
            let identity = self.process_of(thread).identity.as_ref();
            let has_new_owner = identity.is_some_and(|identity| replace_owner(&mut bytes, layout, identity));
            if has_new_times || has_new_owner {
                thread.tracee.write(address, &bytes).ok();
            }
        }
        Ok(Outcome::Free(Next::Continue))
    }

    /// If a call examines `/etc/hosts` while the run's names change, returns it with the file that has those. Go's
    /// resolver reads the file again only if its time or its size is new.
    fn call_for_hosts_file(&self, thread: &Thread, path: Address) -> Option<RawCall> {
        let has_records = !self.network.records.is_empty() && !self.groups[&thread.group].is_in_image;
        let file = self.network.hosts_file.as_ref().filter(|_| has_records && !path.is_null())?;
        thread.tracee.path(path).ok().filter(|name| name == HOSTS_FILE)?;
        thread.tracee.write(thread.scratch(), file.as_bytes_with_nul()).ok()?;
        let mut call = thread.call.registers.call();
        *call.arguments.iter_mut().find(|argument| **argument == path.0)? = thread.scratch().0;
        Some(call)
    }

    /// Replaces the times that the kernel has set during the run. Returns whether there are any.
    fn replace_times(&mut self, bytes: &mut [u8], layout: &Layout, is_statx: bool) -> bool {
        let span = self.file_times.real_span();
        let offsets = [Some(layout.accessed), Some(layout.modified), Some(layout.changed), layout.created];
        let recent = offsets.map(|offset| offset.filter(|offset| span.contains(&time_at(bytes, *offset))));
        if recent.iter().all(Option::is_none) {
            return false;
        }
        let mut device = word_at(bytes, layout.device);
        if is_statx {
            device = libc::makedev(device as u32, (device >> 32) as u32);
        }
        let file = FileId { device, inode: word_at(bytes, layout.inode) };
        let state =
            RealState { modified: time_at(bytes, layout.modified), size: word_at(bytes, layout.size) };
        let times = self.file_times.examine(file, state, self.reading(&Clock::Wall));
        // Reads are not followed, so a file counts as accessed when it is modified.
        for (offset, time) in
            recent.into_iter().zip([times.modified, times.modified, times.changed, times.created])
        {
            if let Some(offset) = offset {
                let words = Unit::Timespec.words(time).map(u64::to_ne_bytes);
                bytes[offset..offset + Unit::SIZE].copy_from_slice(words.as_flattened());
            }
        }
        true
    }
}
