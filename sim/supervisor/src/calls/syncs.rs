//! Tells the model of power failures about the calls that write to a container's disk, and those that sync it.

use super::call::{Buffers, SyncCall};
use super::io::total_of;
use super::outcome::{Failed, Handled, Outcome};
use super::paths::reachable;
use crate::linux::raw::FdNumber;
use crate::linux::tracee::field;
use crate::state::{FileId, Next, Thread};
use crate::{FileAccess, Supervisor};
use std::path::{Path, PathBuf};

fn path_of(thread: &Thread, fd: FdNumber) -> PathBuf {
    thread.tracee.in_procfs(format_args!("fd/{}", fd.0))
}

/// Returns the file that a thread knows by an absolute path.
fn file_at(thread: &Thread, path: &Path) -> Option<FileId> {
    let path = reachable(thread.tracee, FdNumber(libc::AT_FDCWD), path.as_os_str());
    path.metadata().ok().map(|metadata| FileId::of(&metadata))
}

impl Supervisor {
    fn is_on_disk(&self, thread: &Thread, fd: FdNumber) -> bool {
        let Some(disk) = self.disks.directory_of(thread.container) else { return false };
        if self.groups[&thread.group].is_in_image {
            return true;
        }
        let Ok(path) = path_of(thread, fd).read_link() else { return false };
        path.is_absolute() && path.ancestors().any(|ancestor| file_at(thread, ancestor) == Some(disk))
    }

    /// Notes a write at `position`, or else at the position of the descriptor.
    pub(super) fn before_write(
        &mut self,
        thread: &Thread,
        fd: FdNumber,
        file: FileId,
        buffers: Buffers,
        position: Option<u64>,
    ) {
        if file == self.groups[&thread.group].output {
            return;
        }
        if !self.is_on_disk(thread, fd) {
            // The file may be in a volume that a container with a disk has too. No undoing may lose this write.
            if self.groups[&thread.group].is_in_image {
                self.disks.sync(file);
            }
            return;
        }
        let Ok(parts) = buffers.parts(thread.tracee) else { return };
        let info = thread.tracee.procfs(&format!("fdinfo/{}", fd.0));
        let flags = field(&info, "flags").and_then(|flags| i32::from_str_radix(flags, 8).ok()).unwrap_or(0);
        let position = position.or_else(|| field(&info, "pos")?.parse().ok());
        let position = position.filter(|_| flags & libc::O_APPEND == 0);
        let length = total_of(&parts) as u64;
        // O_SYNC includes the bit of O_DSYNC. A write that could not be undone counts as synced too.
        if flags & libc::O_DSYNC != 0
            || self
                .disks
                .before_write(thread.container, &path_of(thread, fd), position, length, self.now)
                .is_err()
        {
            self.disks.sync(file);
        }
    }

    pub(super) fn sync(&mut self, thread: &Thread, call: SyncCall) -> Handled {
        if let SyncCall::File(fd) = call
            && let Ok(metadata) = path_of(thread, fd).metadata()
            && let Some(wait) = self.wait_for_file(thread, FileAccess::Sync, FileId::of(&metadata))
        {
            return Ok(wait);
        }
        if self.disks.directory_of(thread.container).is_none() {
            return Err(Failed::LeftToKernel);
        }
        match call {
            SyncCall::File(fd) => {
                if let Ok(metadata) = path_of(thread, fd).metadata() {
                    self.disks.sync(FileId::of(&metadata));
                }
                // Only a simulated power failure can hit the disk, so the real sync would only cost time.
                if self.is_on_disk(thread, fd) {
                    return Ok(Outcome::Free(Next::Return(0)));
                }
            }
            SyncCall::Mapping { address, length } => {
                for mapping in thread.tracee.mappings() {
                    let range = mapping.addresses;
                    if address.0 < range.end
                        && range.start < address.0.saturating_add(length)
                        && let Some(file) = file_at(thread, Path::new(&mapping.path))
                    {
                        self.disks.sync(file);
                    }
                }
            }
            SyncCall::All => self.sync_disk(thread.container),
        }
        Err(Failed::LeftToKernel)
    }
}
