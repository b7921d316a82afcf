//! Hides the mounts of [`crate::temporary`]. The kernel refuses to rename or link from one mount to another, and to
//! remove a mount point. Without those mounts the call could have succeeded, so the supervisor makes it instead.
//!
//! Each function takes the error with which the kernel has ended the thread's call, and returns the call's result.

use super::outcome::is_error;
use super::paths::canonical;
use crate::Supervisor;
use crate::state::Thread;
use crate::steps::c_path;
use crate::temporary::remove_entry;
use crate::tracee::{Gone, field};
use nix::errno::Errno;
use nix::unistd::geteuid;
use std::io;
use std::path::{Path, PathBuf};

/// Returns whether the supervisor has no more rights to files than a thread, which may have changed to another user.
fn has_same_user(thread: &Thread) -> bool {
    // The last of the four ids is the one that counts for files.
    field(&thread.tracee.procfs("status"), "Uid") == Some(&geteuid().to_string())
}

fn finish(thread: &Thread, outcome: io::Result<()>) -> Result<i64, Gone> {
    let result = outcome.map_or_else(|error| -i64::from(error.raw_os_error().unwrap_or(libc::EIO)), |()| 0);
    thread.set_result(result)?;
    Ok(result)
}

fn rename(from: &Path, to: &Path, flags: u32) -> io::Result<()> {
    let from = c_path(from);
    let to = c_path(to);
    // SAFETY: the call only reads the two strings.
    let result = unsafe {
        libc::syscall(libc::SYS_renameat2, libc::AT_FDCWD, from.as_ptr(), libc::AT_FDCWD, to.as_ptr(), flags)
    };
    Errno::result(result)?;
    Ok(())
}

impl Supervisor {
    /// Returns the real path of a mount point that shows an entry of a temporary directory of the machine.
    fn mounted_entry(&self, thread: &Thread, path: &Path) -> Option<PathBuf> {
        canonical(path).filter(|path| self.temporary.is_mounted(thread.container, path))
    }

    fn real_path(&self, thread: &Thread, path: &Path) -> Option<PathBuf> {
        self.temporary.real_path(thread.container, &canonical(path)?)
    }

    /// Removes a mount point. That is allowed from another namespace, and ends the mount.
    fn unmount(&mut self, thread: &Thread, path: &Path, real: &Path) -> io::Result<()> {
        remove_entry(path)?;
        self.temporary.forget_mount(thread.container, real);
        Ok(())
    }

    pub(super) fn remove_across_mounts(
        &mut self,
        thread: &Thread,
        path: &Path,
        error: i64,
    ) -> Result<i64, Gone> {
        if !is_error(error, Errno::EBUSY) || !has_same_user(thread) {
            return Ok(error);
        }
        let Some(real) = self.mounted_entry(thread, path) else { return Ok(error) };
        finish(thread, remove_entry(&real).and_then(|()| self.unmount(thread, path, &real)))
    }

    pub(super) fn rename_across_mounts(
        &mut self,
        thread: &Thread,
        [from, to]: [&Path; 2],
        flags: u32,
        error: i64,
    ) -> Result<i64, Gone> {
        if !(is_error(error, Errno::EXDEV) || is_error(error, Errno::EBUSY)) || !has_same_user(thread) {
            return Ok(error);
        }
        let (Some(source), Some(target)) = (self.real_path(thread, from), self.real_path(thread, to)) else {
            return Ok(error);
        };
        // No entry can be mounted again while the group runs. After EXDEV, most programs copy the file instead.
        if self.mounted_entry(thread, from).is_some()
            || self.mounted_entry(thread, to).is_some() && (flags != 0 || to.is_dir())
        {
            return finish(thread, Err(Errno::EXDEV.into()));
        }
        if self.mounted_entry(thread, to).is_some() {
            // The mount shows an inode, so that one gets the new content.
            let replaced = std::fs::copy(&source, &target).and_then(|_| std::fs::remove_file(&source));
            return finish(thread, replaced);
        }
        finish(thread, rename(&source, &target, flags))
    }

    pub(super) fn link_across_mounts(
        &mut self,
        thread: &Thread,
        [from, to]: [&Path; 2],
        error: i64,
    ) -> Result<i64, Gone> {
        if !is_error(error, Errno::EXDEV) || !has_same_user(thread) {
            return Ok(error);
        }
        let (Some(source), Some(target)) = (self.real_path(thread, from), self.real_path(thread, to)) else {
            return Ok(error);
        };
        finish(thread, std::fs::hard_link(source, target))
    }
}
