//! Reads the log of one partition from a real directory. All processes are stopped meanwhile.

use crate::harness::real::java::tools::entries;
use crate::harness::run_history::facts::LogRecord;
use bytes::Bytes;
use kafka::log::batch::{BatchHeader, RecordBatch};
use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};

#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Segment {
    pub base_offset: i64,
    pub size: u64,
    pub(super) path: PathBuf,
}

impl Segment {
    /// Returns the batches from a position in the file on.
    pub fn batches_from(&self, position: u64) -> Vec<RecordBatch> {
        let read = || -> io::Result<Bytes> {
            let mut file = File::open(&self.path)?;
            let mut bytes = Vec::new();
            file.seek(SeekFrom::Start(position))?;
            file.read_to_end(&mut bytes)?;
            Ok(bytes.into())
        };
        batches_in(read().unwrap_or_default())
    }

    fn batches(&self) -> Vec<RecordBatch> {
        self.batches_from(0)
    }
}

#[derive(Clone, PartialEq, Eq, Default)]
pub(crate) struct LogFiles {
    pub directory: PathBuf,
    pub segments: Vec<Segment>,
}

impl LogFiles {
    /// A directory that does not exist has no segments.
    pub fn list(directory: PathBuf) -> LogFiles {
        let segment = |path: PathBuf| {
            let base_offset = offset_in_name(&path, ".log")?;
            Some(Segment { base_offset, size: path.metadata().ok()?.len(), path })
        };
        LogFiles { segments: entries(&directory).into_iter().filter_map(segment).collect(), directory }
    }

    pub fn batches(&self) -> Vec<RecordBatch> {
        self.segments.iter().flat_map(Segment::batches).collect()
    }

    pub fn records(&self) -> Vec<LogRecord> {
        LogRecord::all_of(&self.batches())
    }

    pub fn first_offset(&self) -> i64 {
        self.segments.first().map_or(0, |segment| segment.base_offset)
    }

    pub fn end_offset(&self) -> i64 {
        let Some(active) = self.segments.last() else { return 0 };
        active.batches().last().map_or(active.base_offset, |batch| batch.header.next_offset().0)
    }

    /// Returns the log end offset of a broker that has loaded the log. After a truncation to an offset inside a batch,
    /// that is beyond the last batch, and only the name of the newest producer snapshot has it.
    pub fn loaded_end_offset(&self) -> i64 {
        let snapshots =
            entries(&self.directory).into_iter().filter_map(|path| offset_in_name(&path, ".snapshot"));
        snapshots.fold(self.end_offset(), i64::max)
    }

    /// Returns the entries of the leader epoch checkpoint.
    pub fn epochs(&self) -> Vec<String> {
        let text = fs::read_to_string(self.directory.join("leader-epoch-checkpoint")).unwrap_or_default();
        // The first two lines are the version and the number of entries.
        text.lines().skip(2).map(str::to_owned).collect()
    }
}

fn offset_in_name(file: &Path, suffix: &str) -> Option<i64> {
    kafka::log::segment::base_offset(file.file_name()?.to_str()?, suffix).map(|offset| offset.0)
}

/// Returns the batches before the first one that is incomplete or corrupt.
pub(crate) fn batches_in(mut rest: Bytes) -> Vec<RecordBatch> {
    let mut batches = Vec::new();
    while let Some(header) = BatchHeader::decode(&rest)
        && (header.length()..=rest.len()).contains(&(header.size() as usize))
    {
        let records = rest.split_to(header.size() as usize).split_off(header.length());
        let batch = RecordBatch::new(header, records);
        if !batch.is_valid() {
            break;
        }
        batches.push(batch);
    }
    batches
}
