//! Hides the mounts of [`crate::files::temporary`]. The kernel refuses to rename or link from one mount to another, and
//! to remove a mount point. Without those mounts the call could have succeeded, so the supervisor makes it instead.
//!
//! Each function takes the error with which the kernel has ended the thread's call, and returns the call's result.

use super::outcome::is_error;
use super::paths::canonical;
use crate::Supervisor;
use crate::files::rescue::rename;
use crate::files::temporary::remove_entry;
use crate::linux::tracee::{Gone, field};
use crate::state::{FileId, Thread};
use nix::errno::Errno;
use nix::unistd::geteuid;
use std::io;
use std::path::{Path, PathBuf};

fn finish(thread: &Thread, outcome: io::Result<()>) -> Result<i64, Gone> {
    let result = outcome.map_or_else(|error| -i64::from(error.raw_os_error().unwrap_or(libc::EIO)), |()| 0);
    thread.set_result(result)?;
    Ok(result)
}

/// Fails as `rmdir` would for a directory that has entries.
fn check_empty(path: &Path) -> io::Result<()> {
    let has_entries = std::fs::read_dir(path).is_ok_and(|mut entries| entries.next().is_some());
    if has_entries { Err(Errno::ENOTEMPTY.into()) } else { Ok(()) }
}

impl Supervisor {
    /// Returns whether a thread has the supervisor's files, and no fewer rights to them. It may have another user.
    fn may_act_for(&self, thread: &Thread) -> bool {
        // The last of the four ids is the one that counts for files.
        !self.groups[&thread.group].is_in_image
            && field(&thread.tracee.procfs("status"), "Uid") == Some(&geteuid().to_string())
    }

    /// Returns the real path of a mount point that shows an entry of a temporary directory of the machine.
    fn mounted_entry(&self, thread: &Thread, path: &Path) -> Option<PathBuf> {
        canonical(path).filter(|path| self.temporary.is_mounted(thread.container, path))
    }

    fn real_path(&self, thread: &Thread, path: &Path) -> Option<PathBuf> {
        self.temporary.real_path(thread.container, &canonical(path)?)
    }

    /// Removes the mount point at `path`, which showed the entry `real`. That is allowed from another namespace, and
    /// ends the mount. What the program later creates under that name becomes real after the run.
    fn unmount(&mut self, thread: &Thread, path: &Path, real: &Path) -> io::Result<()> {
        remove_entry(path)?;
        self.temporary.forget_mount(thread.container, real);
        if let Some(private) = self.temporary.replacement_for(thread.container, real) {
            self.rescue.on_real_entry_removed(private);
        }
        Ok(())
    }

    /// Removes a real entry for a program. If nothing could replace it after the run, it is only hidden.
    fn remove_real(&self, thread: &Thread, real: &Path) -> io::Result<()> {
        if self.temporary.replacement_for(thread.container, real).is_none() {
            return check_empty(real);
        }
        match remove_entry(real) {
            // Another instance has been faster.
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            other => other,
        }
    }

    pub(super) fn remove_across_mounts(
        &mut self,
        thread: &Thread,
        path: &Path,
        error: i64,
    ) -> Result<i64, Gone> {
        if !is_error(error, Errno::EBUSY) || !self.may_act_for(thread) {
            return Ok(error);
        }
        let Some(real) = self.mounted_entry(thread, path) else { return Ok(error) };
        finish(thread, self.remove_real(thread, &real).and_then(|()| self.unmount(thread, path, &real)))
    }

    pub(super) fn rename_across_mounts(
        &mut self,
        thread: &Thread,
        [from, to]: [&Path; 2],
        flags: u32,
        error: i64,
    ) -> Result<i64, Gone> {
        if !(is_error(error, Errno::EXDEV) || is_error(error, Errno::EBUSY)) || !self.may_act_for(thread) {
            return Ok(error);
        }
        let (Some(source), Some(target)) = (self.real_path(thread, from), self.real_path(thread, to)) else {
            return Ok(error);
        };
        let is_source_mounted = self.temporary.is_mounted(thread.container, &source);
        let is_target_mounted = self.temporary.is_mounted(thread.container, &target);
        // A mount would keep showing the file that has moved away.
        if flags & libc::RENAME_EXCHANGE != 0 && (is_source_mounted || is_target_mounted) {
            return finish(thread, Err(Errno::EINVAL.into()));
        }
        let id_of = |path: &Path| path.symlink_metadata().ok().map(|file| FileId::of(&file));
        if id_of(&source).is_some() && id_of(&source) == id_of(&target) {
            // Linux leaves two names of one file as they are.
            return finish(thread, rename(&source, &target, flags));
        }
        let mut outcome = match is_target_mounted {
            true => self.replace_real(thread, &source, to, &target, flags),
            false => rename(&source, &target, flags),
        };
        if outcome.is_ok() && is_source_mounted {
            outcome = self.unmount(thread, from, &source);
        }
        finish(thread, outcome)
    }

    /// Renames `source` to the entry `real`, whose mount point is at `path`. No entry can be mounted while the group
    /// runs, so the file then moves on to the private directory until the run is over.
    fn replace_real(
        &mut self,
        thread: &Thread,
        source: &Path,
        path: &Path,
        real: &Path,
        flags: u32,
    ) -> io::Result<()> {
        let private = self.temporary.replacement_for(thread.container, real).ok_or(Errno::EXDEV)?;
        rename(source, real, flags)?;
        self.unmount(thread, path, real)?;
        rename(real, &private, 0)
    }

    pub(super) fn link_across_mounts(
        &mut self,
        thread: &Thread,
        [from, to]: [&Path; 2],
        error: i64,
    ) -> Result<i64, Gone> {
        if !is_error(error, Errno::EXDEV) || !self.may_act_for(thread) {
            return Ok(error);
        }
        let (Some(source), Some(target)) = (self.real_path(thread, from), self.real_path(thread, to)) else {
            return Ok(error);
        };
        finish(thread, std::fs::hard_link(source, target))
    }
}
