//! Stores the broker epoch in the clean shutdown file for the next incarnation (`CleanShutdownFileHandler`).
//!
//! A broker that registers with the epoch of its previous incarnation has lost no data, and stays eligible as leader
//! (KIP-966).

use crate::broker::replica::replica_manager::LOG_DIRECTORY;
use crate::disk::{Disk, DiskError, Extent};
use crate::era::Release;
use crate::ids::BrokerEpoch;
use crate::log::log_manager::CLEAN_SHUTDOWN;
use bytes::Bytes;

/// Whether the clean shutdown file contains the broker epoch, by release.
const STORES_EPOCH: &[(Release, bool)] = &[(Release::FIRST, false), (Release::new(3, 7, 0), true)];

/// Returns whether a broker of this release writes its epoch to the clean shutdown file.
pub(super) fn stores_epoch(release: Release) -> bool {
    *release.look_up(STORES_EPOCH).expect("the table of releases starts with the first release")
}

fn path() -> String {
    format!("{LOG_DIRECTORY}/{CLEAN_SHUTDOWN}")
}

/// Writes the broker epoch to the clean shutdown file, which must already exist.
pub(super) fn write(epoch: BrokerEpoch, disk: &mut dyn Disk) -> Result<(), DiskError> {
    let file = disk.open(&path(), false)?;
    let text = format!("{{\"version\":0,\"brokerEpoch\":{epoch}}}");
    disk.append(file, Extent::plain(Bytes::from(text)))?;
    disk.close(file);
    Ok(())
}

/// Reads the clean shutdown file, and returns the broker epoch of the previous incarnation if that incarnation shut
/// down cleanly. Call this function before the logs are loaded, because loading them deletes the file.
pub(super) fn read(disk: &mut dyn Disk) -> Option<BrokerEpoch> {
    if !disk.exists(&path()) {
        return None;
    }
    let file = disk.open(&path(), false).ok()?;
    let length = disk.length(file) as usize;
    let bytes = disk.read(file, 0, length).ok()?;
    disk.close(file);
    let text = std::str::from_utf8(&bytes).ok()?;
    let epoch = text.rsplit_once(':')?.1.strip_suffix('}')?;
    epoch.parse().ok().map(BrokerEpoch)
}
