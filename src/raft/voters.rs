//! The voter set and its history (`VoterSet`, `KRaftControlRecordStateMachine`, KIP-853).
//!
//! With `kraft.version` 0, the voters are listed in every node's configuration. With version 1, they are stored in the
//! metadata log. A change takes effect when it is appended, and is undone if it is truncated.
//!
//! A voter is identified by its node id and directory id. A node with a new directory id is a different voter.
//!
//! | file                                             | contents                                                 |
//! |--------------------------------------------------|----------------------------------------------------------|
//! | `meta.properties`                                | the directory id, generated when the disk is formatted   |
//! | `__cluster_metadata-0/0…0-0000000000.checkpoint` | the initial voters, on the disk of an initial voter only |

use super::control_record::{self as control, ControlRecord, KRaftVersionRecord, VotersRecord};
use super::{QuorumConfig, Voter};
use crate::disk::{Disk, DiskError, Extent};
use crate::ids::{BrokerId, DirectoryId, NodeId, Offset};
use crate::log::batch::RecordBatch;
use crate::log::checkpoint;
use crate::log::log_manager::{META_PROPERTIES, create_directories};
use crate::log::meta_properties;
use crate::safety::RaftCheck;
use crate::time::Timestamp;
use bytes::Bytes;

/// The name of the listener that voters use to reach each other.
const LISTENER: &str = "CONTROLLER";
const PORT: u16 = 9093;

/// The history of the voter set.
#[derive(Clone, Debug)]
pub struct Voters {
    /// The static voters from the configuration.
    fixed: Vec<Voter>,
    /// The voter sets from the metadata log, each with the offset of its record. The initial voter set is stored with
    /// offset -1.
    changes: Vec<(Offset, Vec<Voter>)>,
}

impl Voters {
    /// Creates the history of the voter set. `fixed` holds the static voters from the configuration, and is empty for a
    /// dynamic quorum.
    pub fn new(fixed: Vec<Voter>) -> Voters {
        Voters { fixed, changes: Vec::new() }
    }

    /// Creates the history of a node that has not read its metadata log yet.
    pub(super) fn of(config: &QuorumConfig) -> Voters {
        Voters::new(if config.has_dynamic_voters() { Vec::new() } else { config.voters.clone() })
    }

    /// Returns the latest voter set.
    pub fn now(&self) -> &[Voter] {
        self.changes.last().map_or(&self.fixed, |(_, voters)| voters)
    }

    /// Returns whether the voter set comes from the log, which means that `kraft.version` is 1.
    pub fn can_change(&self) -> bool {
        !self.changes.is_empty()
    }

    /// Returns whether the last voter change is committed, so that the next one may start.
    pub fn are_committed(&self, high_watermark: Offset) -> bool {
        self.changes.last().is_none_or(|(offset, _)| *offset < high_watermark)
    }

    /// If `batch` contains a VotersRecord, adds its voters to the history of voter sets and returns true.
    ///
    /// The change is recorded at offset `at`. For a batch from the metadata log, pass the batch's offset. For a batch
    /// from a snapshot, pass the snapshot's last offset.
    pub(super) fn apply_batch(&mut self, at: Offset, batch: &RecordBatch) -> bool {
        let records = ControlRecord::of(batch).unwrap_or_default();
        let news = records.into_iter().rev().find_map(|record| match record {
            ControlRecord::KRaftVoters(voters) => Some(voters.voters.iter().map(of_record).collect()),
            _ => None,
        });
        if let Some(voters) = news {
            self.changes.retain(|(offset, _)| *offset < at);
            self.changes.push((at, voters));
            return true;
        }
        false
    }

    /// Undoes the voter changes at or after offset `end`, after the log was truncated.
    pub(super) fn truncate_to(&mut self, end: Offset) {
        self.changes.retain(|(offset, _)| !RaftCheck::TruncatedVoterSet.decides(*offset >= end));
    }

    /// Returns the control records that store the voter set in a snapshot or an empty log. Empty for a static quorum.
    pub(super) fn to_records(&self) -> Vec<ControlRecord> {
        if self.can_change() { records(self.now()) } else { Vec::new() }
    }
}

/// Returns the KRaftVersionRecord and VotersRecord that establish a dynamic quorum with these voters.
pub(super) fn records(voters: &[Voter]) -> Vec<ControlRecord> {
    let version = KRaftVersionRecord { kraft_version: 1 };
    vec![ControlRecord::KRaftVersion(version), ControlRecord::KRaftVoters(to_record(voters))]
}

/// Returns the VotersRecord for this voter set.
pub(super) fn to_record(voters: &[Voter]) -> VotersRecord {
    let voter = |voter: &Voter| control::Voter {
        voter_id: voter.id,
        voter_directory_id: voter.directory,
        endpoints: vec![control::VoterEndpoint {
            name: LISTENER.into(),
            host: format!("node-{}", voter.node).into(),
            port: PORT,
        }],
        kraft_version_feature: control::KRaftVersionFeature {
            min_supported_version: 0,
            max_supported_version: 1,
        },
    };
    VotersRecord { voters: voters.iter().map(voter).collect() }
}

fn of_record(voter: &control::Voter) -> Voter {
    let host = voter.endpoints.first().and_then(|endpoint| endpoint.host.strip_prefix("node-"));
    let node = NodeId(host.and_then(|number| number.parse().ok()).unwrap_or_default());
    Voter { id: voter.voter_id, node, directory: voter.voter_directory_id }
}

/// Returns the directory id that formatting gives an initial voter (`kafka-storage format --initial-controllers`).
pub fn first_directory(id: BrokerId) -> DirectoryId {
    DirectoryId(0xC0_0000_0000 + id.0 as u128)
}

/// Formats the disk of an initial voter whose `metadata.log.dir` is `directory`: writes `meta.properties` and the
/// bootstrap snapshot.
///
/// # Errors
/// If the disk fails.
pub fn format(
    directory: &str,
    own: BrokerId,
    voters: &[Voter],
    disk: &mut dyn Disk,
) -> Result<(), DiskError> {
    create_directories(directory, disk)?;
    write_meta_properties(directory, own, first_directory(own), disk)?;
    let header = ControlRecord::build(Timestamp(0), &records(voters));
    let log = format!("{directory}/{}", super::metadata_log::MetadataLog::partition());
    disk.create_directory(&log)?;
    let file = disk.open(&format!("{log}/{}", bootstrap_snapshot_name()), true)?;
    disk.append(file, Extent::batch(header.header.encode(), header.records))?;
    disk.flush(file)?;
    disk.close(file);
    let parent = directory.rsplit_once('/').map(|(parent, _)| parent).filter(|parent| !parent.is_empty());
    for directory in [log.as_str(), directory, parent.unwrap_or("/")] {
        disk.flush_directory(directory)?;
    }
    Ok(())
}

/// Returns the file name of the bootstrap snapshot, which is written when the disk is formatted.
pub(super) fn bootstrap_snapshot_name() -> String {
    super::snapshot::file_name(super::OffsetAndEpoch::default())
}

fn write_meta_properties(
    directory: &str,
    own: BrokerId,
    id: DirectoryId,
    disk: &mut dyn Disk,
) -> Result<(), DiskError> {
    let path = format!("{directory}/{META_PROPERTIES}");
    let file = disk.open(&path, true)?;
    disk.truncate(file, 0)?;
    disk.append(file, Extent::plain(Bytes::from(meta_properties::of_node(own, Some(id)))))?;
    disk.flush(file)?;
    disk.close(file);
    Ok(())
}

/// Reads the directory id from `meta.properties`. If the disk has none, generates one and writes it.
///
/// # Errors
/// If the disk fails.
pub(super) fn read_or_create_directory_id(
    directory: &str,
    own: BrokerId,
    draw: impl FnOnce() -> DirectoryId,
    disk: &mut dyn Disk,
) -> Result<DirectoryId, DiskError> {
    create_directories(directory, disk)?;
    let path = format!("{directory}/{META_PROPERTIES}");
    if let Some(bytes) = checkpoint::read(&path, disk)?
        && let Some(known) = std::str::from_utf8(&bytes).ok().and_then(meta_properties::directory_id)
    {
        return Ok(known);
    }
    let id = draw();
    write_meta_properties(directory, own, id, disk)?;
    disk.flush_formatted_directory(directory)?;
    Ok(id)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::log::log_manager::LOG_DIRECTORY;
    use crate::testing::MemoryDisk;

    fn voter(id: i32, directory: u128) -> Voter {
        Voter { id: BrokerId(id), node: NodeId(id as u16), directory: DirectoryId(directory) }
    }

    #[test]
    fn a_voter_change_applies_when_appended_and_is_undone_when_truncated() {
        let mut voters = Voters::new(vec![voter(1, 0)]);
        assert!(!voters.can_change() && voters.are_committed(Offset::ZERO));
        let batch = |all: &[Voter]| ControlRecord::build(Timestamp(1), &records(all));
        let (one, two) = (vec![voter(1, 7)], vec![voter(1, 7), voter(2, 9)]);
        assert!(voters.apply_batch(Offset(-1), &batch(&one)) && voters.apply_batch(Offset(5), &batch(&two)));
        assert_eq!((voters.now(), voters.can_change()), (&two[..], true));
        assert_eq!([5, 6].map(|end| voters.are_committed(Offset(end))), [false, true]);
        voters.truncate_to(Offset(5));
        assert_eq!(voters.now(), one);
    }

    #[test]
    fn a_disk_keeps_its_id_until_it_is_formatted_again() {
        let mut disk = MemoryDisk::default();
        format(LOG_DIRECTORY, BrokerId(1), &[voter(1, 7)], &mut disk).expect("formatted");
        let never = || panic!("it has one");
        assert_eq!(
            read_or_create_directory_id(LOG_DIRECTORY, BrokerId(1), never, &mut disk),
            Ok(first_directory(BrokerId(1)))
        );
        let mut new = MemoryDisk::default();
        assert_eq!(
            read_or_create_directory_id(LOG_DIRECTORY, BrokerId(1), || DirectoryId(77), &mut new),
            Ok(DirectoryId(77))
        );
        assert_eq!(
            read_or_create_directory_id(LOG_DIRECTORY, BrokerId(1), never, &mut new),
            Ok(DirectoryId(77))
        );
    }
}
