//! Keeps the user's data that a program has put among its private temporary files, which are removed after the run.
//!
//! An entry of a private directory then moves to the real one if it has a file that existed before the run, or if it
//! has the name of a real entry that the program has removed or replaced.

use crate::launch::steps::c_path;
use crate::state::FileId;
use nix::errno::Errno;
use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};

#[derive(Default)]
pub struct Rescue {
    /// The files and directories that programs have renamed or linked, but not created.
    moved: BTreeSet<FileId>,
    /// The paths in private directories that stand for a real entry which a program has removed.
    replacements: BTreeSet<PathBuf>,
}

/// Renames a file with the flags of `renameat2`.
pub fn rename(from: &Path, to: &Path, flags: u32) -> io::Result<()> {
    let from = c_path(from);
    let to = c_path(to);
    // SAFETY: the call only reads the two strings.
    let result = unsafe {
        libc::syscall(libc::SYS_renameat2, libc::AT_FDCWD, from.as_ptr(), libc::AT_FDCWD, to.as_ptr(), flags)
    };
    Errno::result(result)?;
    Ok(())
}

impl Rescue {
    pub fn on_moved(&mut self, file: FileId) {
        self.moved.insert(file);
    }

    /// Notes a new file, whose inode may have belonged to a moved one.
    pub fn on_created(&mut self, file: FileId) {
        self.moved.remove(&file);
    }

    pub fn on_real_entry_removed(&mut self, private: PathBuf) {
        self.replacements.insert(private);
    }

    /// Moves what must be kept from the directory `private` to the `real` one that it stands for.
    pub fn save(&self, private: &Path, real: &Path) {
        if self.moved.is_empty() && self.replacements.is_empty() {
            return;
        }
        for entry in std::fs::read_dir(private).into_iter().flatten().flatten() {
            let path = entry.path();
            let has_moved_file = self.has_moved_file(&path);
            if !has_moved_file && !self.replacements.contains(&path) {
                continue;
            }
            // Another instance or process may have taken the name. Only the user's own data then needs another.
            for attempt in 0.. {
                let mut name = entry.file_name();
                if attempt > 0 {
                    name.push(format!(".{attempt}"));
                }
                let moved = rename(&path, &real.join(name), libc::RENAME_NOREPLACE);
                if !has_moved_file || !moved.is_err_and(|error| error.kind() == io::ErrorKind::AlreadyExists)
                {
                    break;
                }
            }
        }
    }

    fn has_moved_file(&self, top: &Path) -> bool {
        let mut remaining = vec![top.to_owned()];
        while let Some(path) = remaining.pop() {
            let Ok(file) = path.symlink_metadata() else { continue };
            if self.moved.contains(&FileId::of(&file)) {
                return true;
            }
            if file.is_dir() {
                remaining.extend(
                    std::fs::read_dir(path).into_iter().flatten().flatten().map(|entry| entry.path()),
                );
            }
        }
        false
    }
}
