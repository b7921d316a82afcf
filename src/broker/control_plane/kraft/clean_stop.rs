//! Stores the broker epoch in the clean shutdown file for the next incarnation (`CleanShutdownFileHandler`).
//!
//! A broker that registers with the epoch of its previous incarnation has lost no data, and stays eligible as leader
//! (KIP-966).

use crate::disk::{Disk, DiskError, Extent};
use crate::ids::BrokerEpoch;
use crate::log::log_manager::CLEAN_SHUTDOWN;
use crate::safety::ControllerCheck;
use bytes::Bytes;
use std::sync::Arc;

fn path(directory: &str) -> String {
    format!("{directory}/{CLEAN_SHUTDOWN}")
}

/// Writes the broker epoch to the clean shutdown file of a log directory. The file must already exist.
pub(super) fn write(directory: &str, epoch: BrokerEpoch, disk: &mut dyn Disk) -> Result<(), DiskError> {
    let file = disk.open(&path(directory), false)?;
    let text = format!("{{\"version\":0,\"brokerEpoch\":{epoch}}}");
    disk.append(file, Extent::plain(Bytes::from(text)))?;
    disk.close(file);
    Ok(())
}

/// Returns the broker epoch of the previous incarnation, if the clean shutdown files of all log directories have it.
/// Call this function before the logs are loaded, because loading them deletes the files.
pub(super) fn read(directories: &[Arc<str>], disk: &mut dyn Disk) -> Option<BrokerEpoch> {
    let mut epochs = directories.iter().map(|directory| read_one(directory, disk));
    let first = epochs.next()??;
    let differ = epochs.any(|epoch| epoch != Some(first));
    (!ControllerCheck::PartlyCleanShutdown.decides(differ)).then_some(first)
}

fn read_one(directory: &str, disk: &mut dyn Disk) -> Option<BrokerEpoch> {
    if !disk.exists(&path(directory)) {
        return None;
    }
    let file = disk.open(&path(directory), false).ok()?;
    let length = disk.length(file) as usize;
    let bytes = disk.read(file, 0, length).ok()?;
    disk.close(file);
    let text = std::str::from_utf8(&bytes).ok()?;
    let epoch = text.rsplit_once(':')?.1.strip_suffix('}')?;
    epoch.parse().ok().map(BrokerEpoch)
}
