//! Frees the memory of deleted logs and segments early, for a `trial serve` that has reached its memory limit.
//!
//! A broker deletes a log or a segment in two steps. It renames it, and removes it a minute later without reading it
//! again. The simulated disk then keeps it still longer, in case a power failure undoes the removal.

use super::SimDisk;
use super::file::File;

/// Returns whether a path is that of a file or directory that a broker has renamed for deletion, or lies in one.
pub(super) fn is_marked_for_deletion(path: &str) -> bool {
    let has_suffix = |name: &str| {
        name.strip_suffix("-delete")
            .and_then(|rest| rest.rsplit_once('.'))
            .is_some_and(|(_, id)| id.len() == 32)
    };
    path.ends_with(".deleted") || path.split('/').any(has_suffix)
}

impl SimDisk {
    /// Empties the files that are marked for deletion, and frees those that were removed. Commits the file system's
    /// journal first, so that no power failure can bring them back under their former names.
    pub fn discard_deleted_files(&mut self) {
        if !std::mem::take(&mut self.has_marked_files) {
            return;
        }
        self.commit_before(u64::MAX);
        for (_, slot) in self.tree.files().into_iter().filter(|(path, _)| is_marked_for_deletion(path)) {
            self.slot_mut(slot).file = File::default();
        }
        self.clear_garbage();
    }
}
