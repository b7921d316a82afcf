//! The metadata of a KRaft cluster, from the files of its voters. A batch counts once a majority has it.

use super::log_files::LogFiles;
use kafka::collections::SortedMap;
use kafka::ids::{BrokerId, LeaderEpoch, Offset};
use kafka::log::batch::RecordBatch;
use kafka::log::records::CONTROL;
use kafka::metadata::image::MetadataImage;
use kafka::metadata::record_serde::MetadataParseError;
use kafka::metadata::records::MetadataRecord;
use serde_json::Value;
use simulator::language::syntax::problem::Problem;
use std::path::PathBuf;

/// The name of the metadata log's directory.
pub(super) const METADATA_LOG: &str = "__cluster_metadata-0";

struct Voter {
    files: LogFiles,
    batches: SortedMap<Offset, RecordBatch>,
}

pub(crate) struct QuorumLog {
    voters: SortedMap<BrokerId, Voter>,
    pub image: MetadataImage,
    /// The offset after the batches that the image has, and the epoch of the last one.
    end: Offset,
    epoch: LeaderEpoch,
}

impl QuorumLog {
    /// Takes the first log directory of each voter.
    pub fn new(directories: SortedMap<BrokerId, PathBuf>) -> QuorumLog {
        let mut voters = SortedMap::new();
        for (id, directory) in directories {
            let files = LogFiles::list(directory.join(METADATA_LOG));
            voters.insert(id, Voter { files, batches: SortedMap::new() });
        }
        QuorumLog { voters, image: MetadataImage::default(), end: Offset(0), epoch: LeaderEpoch(0) }
    }

    pub fn refresh(&mut self) -> Result<(), Problem> {
        for voter in self.voters.values_mut() {
            let files = LogFiles::list(voter.files.directory.clone());
            if files != voter.files {
                voter.batches =
                    files.batches().into_iter().map(|batch| (batch.header.base_offset, batch)).collect();
                voter.files = files;
            }
        }
        if self.is_replaced() {
            self.image = MetadataImage::default();
            self.end = Offset(0);
        }
        while let Some(batch) = self.of_majority(self.end).cloned() {
            self.end = batch.header.next_offset();
            self.epoch = batch.header.partition_leader_epoch;
            if batch.header.attributes & CONTROL == 0 {
                self.replay(&batch)?;
            }
        }
        Ok(())
    }

    pub fn is_complete_at(&self, voter: BrokerId) -> bool {
        self.voters[&voter]
            .batches
            .values()
            .next_back()
            .is_some_and(|last| last.header.next_offset() >= self.end)
    }

    fn is_majority(&self, agrees: impl Fn(&Voter) -> bool) -> bool {
        2 * self.voters.values().filter(|voter| agrees(voter)).count() > self.voters.len()
    }

    /// Returns whether a majority has whole logs without the last batch of the image, as after the loss of disks.
    fn is_replaced(&self) -> bool {
        self.is_majority(|voter| {
            let last = voter.batches.range(..self.end).next_back().map(|(_, batch)| batch.header);
            voter.files.first_offset() == 0
                && last.is_some_and(|last| {
                    last.next_offset() != self.end || last.partition_leader_epoch != self.epoch
                })
        })
    }

    fn of_majority(&self, offset: Offset) -> Option<&RecordBatch> {
        let mut candidates = self.voters.values().filter_map(|voter| voter.batches.get(&offset));
        candidates.find(|batch| {
            self.is_majority(|voter| voter.batches.get(&offset).is_some_and(|own| own.header == batch.header))
        })
    }

    fn replay(&mut self, batch: &RecordBatch) -> Result<(), Problem> {
        for value in batch.records().map_while(Result::ok).filter_map(|record| record.value) {
            match MetadataRecord::decode(&value) {
                Ok((record, _)) => _ = self.image.replay(&record),
                // Trial knows all records that concern brokers and partitions.
                Err(MetadataParseError::UnknownRecord(_)) => {}
                Err(error) => {
                    return Err(Problem::new(format!(
                        "Trial cannot read this Kafka's metadata log: {error:?}"
                    )));
                }
            }
        }
        Ok(())
    }

    /// Returns the voter that leads the epoch of the last batch, according to its own file, and that epoch.
    pub fn leader(&self) -> Option<(BrokerId, i32)> {
        self.voters.iter().find_map(|(id, voter)| {
            let state: Value =
                serde_json::from_slice(&std::fs::read(voter.files.directory.join("quorum-state")).ok()?)
                    .ok()?;
            (state["leaderId"] == id.0 && state["leaderEpoch"] == self.epoch.0).then_some((*id, self.epoch.0))
        })
    }
}
