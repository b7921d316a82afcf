//! Exports the simulated disks as real files that Kafka's tools can read: `kafka-dump-log.sh --files
//! broker-0/kafka-logs/...`.

use super::World;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

impl World {
    /// Writes the current contents of every disk, flushed or not, to `folder`, with one subfolder per node. Returns the
    /// paths of the files, relative to `folder`.
    ///
    /// # Errors
    /// If a file cannot be written or already exists.
    pub fn write_disks(&self, folder: &Path) -> io::Result<Vec<PathBuf>> {
        let mut written = Vec::new();
        for (index, slot) in self.nodes.slots.iter().enumerate() {
            let disk = self.disk(kafka::ids::NodeId(index as u16));
            for path in disk.paths() {
                let place = Path::new(&*slot.name).join(path.trim_start_matches('/'));
                let file = folder.join(&place);
                if let Some(parent) = file.parent() {
                    fs::create_dir_all(parent)?;
                }
                let bytes = disk.read_path(&path).unwrap_or_default();
                let mut open = fs::File::create_new(&file)?;
                io::Write::write_all(&mut open, &bytes)?;
                // Give the exported file its simulated modification time. Kafka uses a segment's modification time for
                // retention and, up to Kafka 3.0, to decide when to remove tombstones.
                let modified = disk.file_state(&path, self.now()).map(|state| state.modified.0);
                if let Some(Ok(millis)) = modified.map(u64::try_from) {
                    open.set_modified(UNIX_EPOCH + Duration::from_millis(millis))?;
                }
                written.push(place);
            }
        }
        Ok(written)
    }
}
