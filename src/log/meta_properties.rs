//! `meta.properties`, which identifies the node that owns a log directory (`MetaProperties`).
//!
//! | cluster        | version | content                                                                                    |
//! |----------------|---------|-------------------------------------------------------------------------------------------|
//! | with ZooKeeper | 0       | `broker.id`, written by the broker's first start                                          |
//! | with a quorum  | 1       | `node.id`, `cluster.id`, from 3.7 on `directory.id`, written by `kafka-storage.sh format` |
//!
//! Formatting is implicit in Trial: a KRaft node that lacks the file is formatted just before it starts.
//!
//! Left out: the date comment that Java writes above the properties, and cluster ids in ZooKeeper mode.

use super::checkpoint;
use super::log_manager::META_PROPERTIES;
use crate::disk::{Disk, DiskError};
use crate::era::{Era, Release};
use crate::ids::{BrokerId, DirectoryId};
use crate::time::Time;

/// The id of every simulated KRaft cluster. In a real cluster, `kafka-storage.sh random-uuid` generates it.
pub const CLUSTER_ID: &str = "VHJpYWwtQ2x1c3Rlci0wMQ";

const DIRECTORY_ID: &str = "directory.id=";

/// Whether a release writes `directory.id` to `meta.properties`.
const DIRECTORY_IDS: &[(Release, bool)] = &[(Release::FIRST, false), (Release::new(3, 7, 0), true)];

/// Generates the id of a log directory from the node id, the directory's position in `log.dirs`, and the time. `now` is
/// the time at which the directory is formatted.
fn directory_of(node: BrokerId, position: usize, now: Time) -> DirectoryId {
    // Kafka generates a random directory id, but the simulator computes one. Adding `0xD1_0000_0000` keeps the result
    // above the low ids that Kafka reserves.
    DirectoryId((u128::from(now.0) << 64) | ((position as u128) << 40) | (0xD1_0000_0000 + node.0 as u128))
}

/// Returns the content of `meta.properties` for a broker in ZooKeeper mode.
pub(super) fn of_broker(broker: BrokerId) -> String {
    format!("#\nbroker.id={broker}\nversion=0\n")
}

/// Returns the node id in the text of a `meta.properties` file, or `None` if the file is invalid. A file with
/// `version=1` is valid only if the release supports KRaft.
pub(super) fn owner(text: &str, supports_kraft: bool) -> Option<BrokerId> {
    let value = |name: &str| text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix('='));
    let id = match value("version")?.trim() {
        "0" => value("broker.id")?,
        "1" if supports_kraft => value("node.id")?,
        _ => return None,
    };
    id.trim().parse().ok().map(BrokerId)
}

/// Formats a log directory of a KRaft node, unless it is already formatted. `position` is the directory's index in
/// `log.dirs`. Returns the directory id, or 0 if the directory has none.
///
/// # Errors
/// Returns an error if the disk fails.
pub fn format(
    directory: &str,
    position: usize,
    node: BrokerId,
    era: &Era,
    now: Time,
    disk: &mut dyn Disk,
) -> Result<DirectoryId, DiskError> {
    let known = checkpoint::read_text(&format!("{directory}/{META_PROPERTIES}"), disk).ok().flatten();
    if let Some(text) = known.filter(|text| text.lines().any(|line| line == "version=1")) {
        return Ok(directory_id(&text).unwrap_or_default());
    }
    let id =
        era.release.look_up(DIRECTORY_IDS).filter(|has| **has).map(|_| directory_of(node, position, now));
    checkpoint::replace(directory, META_PROPERTIES, of_node(node, id), era.rules.directory_flush, disk)?;
    Ok(id.unwrap_or_default())
}

/// Returns the content of `meta.properties` for a KRaft node.
pub(crate) fn of_node(node: BrokerId, directory: Option<DirectoryId>) -> String {
    let id = directory.map_or(String::new(), |id| format!("{DIRECTORY_ID}{}\n", id.text()));
    format!("#\nnode.id={node}\n{id}version=1\ncluster.id={CLUSTER_ID}\n")
}

/// Returns the directory id in the text of a `meta.properties` file, if it has one.
pub(crate) fn directory_id(text: &str) -> Option<DirectoryId> {
    text.lines().find_map(|line| DirectoryId::parse(line.strip_prefix(DIRECTORY_ID)?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_versions_name_their_owner() {
        for (text, expected) in [
            ("#\nbroker.id=1\nversion=0\n", Some(1)),
            ("#\n#Sun Nov 22 10:13:48 UTC 2026\nnode.id=7\nversion=1\ncluster.id=x\n", Some(7)),
            ("#\nnode.id=7\nversion=0\n", None),
            ("#\nbroker.id=1\nversion=2\n", None),
            ("", None),
        ] {
            assert_eq!(owner(text, true), expected.map(BrokerId), "{text}");
        }
        assert_eq!(owner("#\nnode.id=7\nversion=1\n", false), None);
    }
}
