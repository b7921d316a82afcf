//! The files that programs have created in a temporary directory which they share with the machine. They are removed
//! after the run, because the next run of the seed would draw the same names.

use crate::files::temporary::remove_entry;
use crate::state::FileId;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

pub struct Leftovers {
    /// The temporary directories that are not private.
    shared: Vec<PathBuf>,
    created: BTreeMap<PathBuf, FileId>,
}

impl Leftovers {
    pub fn new(shared: Vec<PathBuf>) -> Leftovers {
        Leftovers { shared, created: BTreeMap::new() }
    }

    pub fn has_shared_directory(&self) -> bool {
        !self.shared.is_empty()
    }

    /// Returns whether a canonical path is directly in a shared directory.
    pub fn is_in_shared(&self, path: &Path) -> bool {
        self.shared.iter().any(|directory| path.parent() == Some(directory))
    }

    /// Notes that a program has created a file or directory. One in an existing folder is meant to stay.
    pub fn on_created(&mut self, path: PathBuf, file: FileId) {
        if self.is_in_shared(&path) || path.parent().is_some_and(|parent| self.created.contains_key(parent)) {
            self.created.insert(path, file);
        }
    }

    pub fn on_removed(&mut self, path: &Path) {
        self.created.remove(path);
    }

    /// Notes that a file or directory has a new name. One that the run has not created stays untracked.
    pub fn on_renamed(&mut self, from: &Path, to: &Path) {
        self.on_removed(to);
        let within = self.created.range(from.to_owned()..).take_while(|(path, _)| path.starts_with(from));
        let moved: Vec<(PathBuf, FileId)> = within.map(|(path, file)| (path.clone(), *file)).collect();
        for (path, file) in moved {
            self.on_removed(&path);
            let rest = path.strip_prefix(from).expect("the path is within `from`");
            self.on_created(to.components().chain(rest.components()).collect(), file);
        }
    }

    /// Removes each file that is still the one which the run has created, and each such directory that is then empty.
    pub fn remove_all(&mut self) {
        // A directory sorts before its contents.
        while let Some((path, file)) = self.created.pop_last() {
            if path.symlink_metadata().is_ok_and(|metadata| FileId::of(&metadata) == file) {
                remove_entry(&path).ok();
            }
        }
    }
}
