//! Helpers for unit tests of nodes: an environment in which a node handles inputs without the simulator.

pub(crate) mod network;

use crate::collections::SortedMap;
use crate::disk::{Disk, DiskError, Extent, FileId};
use crate::ids::{LeaderEpoch, Offset};
use crate::log::batch::{BatchHeader, RecordBatch};
use crate::node::{Effect, Entropy, Env, Input, Node, Purpose};
use crate::time::{Time, Timestamp};
use bytes::Bytes;
use std::collections::BTreeSet;

/// Builds a record batch with one record for tests. `records` is the encoded record. Pass a leader epoch for a batch as
/// stored in a log, or `LeaderEpoch::NONE` for a batch as a producer sends it.
pub(crate) fn batch(offset: Offset, epoch: LeaderEpoch, records: Bytes) -> RecordBatch {
    let mut header = BatchHeader {
        base_offset: offset,
        batch_length: 49 + records.len() as i32,
        partition_leader_epoch: epoch,
        base_timestamp: Timestamp(5),
        max_timestamp: Timestamp(5),
        ..BatchHeader::PLAIN
    };
    header.crc = header.compute_crc(&records);
    RecordBatch::new(header, records)
}

/// An in-memory disk on which every write is durable at once. Setting `broken` makes it fail.
#[derive(Clone, Default)]
pub(crate) struct MemoryDisk {
    directories: BTreeSet<String>,
    /// Maps each path on the in-memory disk to the id of its file.
    names: SortedMap<String, FileId>,
    files: Vec<Vec<u8>>,
    /// Whether every disk call fails with an I/O error.
    pub broken: bool,
}

impl MemoryDisk {
    fn works(&self) -> Result<(), DiskError> {
        if self.broken { Err(DiskError::Io) } else { Ok(()) }
    }

    fn bytes(&mut self, file: FileId) -> Result<&mut Vec<u8>, DiskError> {
        self.works()?;
        self.files.get_mut(file.0 as usize).ok_or(DiskError::NotFound)
    }
}

/// Returns whether `path` is the directory `directory` or a path inside it.
fn is_below(path: &str, directory: &str) -> bool {
    path.strip_prefix(directory).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

impl Disk for MemoryDisk {
    fn create_directory(&mut self, path: &str) -> Result<(), DiskError> {
        self.works()?;
        self.directories.insert(path.to_owned());
        Ok(())
    }
    fn list(&mut self, directory: &str) -> Result<Vec<String>, DiskError> {
        self.works()?;
        if !self.directories.contains(directory) {
            return Err(DiskError::NotFound);
        }
        let prefix = format!("{directory}/");
        let paths = self.directories.iter().chain(self.names.keys());
        let names = paths.filter_map(|path| path.strip_prefix(&prefix)).filter(|name| !name.contains('/'));
        let names: BTreeSet<String> = names.map(str::to_owned).collect();
        Ok(names.into_iter().collect())
    }
    fn remove_directory(&mut self, path: &str) -> Result<(), DiskError> {
        self.works()?;
        self.names.retain(|name, _| !is_below(name, path));
        self.directories.retain(|name| !is_below(name, path));
        Ok(())
    }
    fn exists(&self, path: &str) -> bool {
        self.directories.contains(path) || self.names.contains_key(path)
    }
    fn open(&mut self, path: &str, create: bool) -> Result<FileId, DiskError> {
        self.works()?;
        if let Some(file) = self.names.get(path) {
            return Ok(*file);
        }
        if !create {
            return Err(DiskError::NotFound);
        }
        let file = FileId(self.files.len() as u32);
        self.files.push(Vec::new());
        self.names.insert(path.to_owned(), file);
        Ok(file)
    }
    fn length(&self, file: FileId) -> u64 {
        self.files.get(file.0 as usize).map_or(0, |bytes| bytes.len() as u64)
    }
    fn append(&mut self, file: FileId, extent: Extent) -> Result<(), DiskError> {
        let bytes = self.bytes(file)?;
        bytes.extend_from_slice(&extent.header[..usize::from(extent.header_length)]);
        bytes.extend_from_slice(&extent.body);
        Ok(())
    }
    fn write_at(&mut self, file: FileId, position: u64, written: &[u8]) -> Result<(), DiskError> {
        let bytes = self.bytes(file)?;
        let end = position as usize + written.len();
        bytes.resize(bytes.len().max(end), 0);
        bytes[position as usize..end].copy_from_slice(written);
        Ok(())
    }
    fn read(&mut self, file: FileId, position: u64, length: usize) -> Result<Bytes, DiskError> {
        let bytes = self.bytes(file)?;
        let from = bytes.len().min(position as usize);
        let to = bytes.len().min(from + length);
        Ok(Bytes::copy_from_slice(&bytes[from..to]))
    }
    fn extent(&mut self, file: FileId, _: u64) -> Result<Option<Extent>, DiskError> {
        self.bytes(file).map(|_| None)
    }
    fn truncate(&mut self, file: FileId, length: u64) -> Result<(), DiskError> {
        self.bytes(file)?.truncate(length as usize);
        Ok(())
    }
    fn flush(&mut self, file: FileId) -> Result<(), DiskError> {
        self.bytes(file).map(|_| ())
    }
    fn rename(&mut self, from: &str, to: &str) -> Result<(), DiskError> {
        self.works()?;
        let moved = |path: &str| is_below(path, from).then(|| format!("{to}{}", &path[from.len()..]));
        let names = std::mem::take(&mut self.names);
        let (renamed, rest): (Vec<_>, Vec<_>) =
            names.into_iter().partition(|(path, _)| moved(path).is_some());
        self.names.extend(rest);
        self.names.extend(renamed.into_iter().filter_map(|(path, file)| Some((moved(&path)?, file))));
        let directories = std::mem::take(&mut self.directories);
        self.directories.extend(directories.into_iter().map(|path| moved(&path).unwrap_or(path)));
        Ok(())
    }
    fn delete(&mut self, path: &str) -> Result<(), DiskError> {
        self.works()?;
        self.names.remove(path).map(|_| ()).ok_or(DiskError::NotFound)
    }
    fn flush_directory(&mut self, _: &str) -> Result<(), DiskError> {
        self.works()
    }
}

/// A fake random number generator for tests. It returns 0, 1, 2 and so on, whatever the number is used for.
#[derive(Default)]
pub(crate) struct Counting(pub u64);

impl Entropy for Counting {
    fn draw(&mut self, _: Purpose) -> u64 {
        self.0 += 1;
        self.0 - 1
    }
}

/// Owns the clocks, disk and randomness that a node under test receives as its [`Env`]. Time advances only when the
/// test sets it.
pub(crate) struct TestEnv {
    pub now: Time,
    pub wall: Timestamp,
    pub entropy: Counting,
    pub hosts: crate::endpoint::FixedHosts,
    pub effects: Vec<Effect>,
    pub marks: Vec<crate::ids::TopicPartition>,
    pub disk: MemoryDisk,
}

impl TestEnv {
    /// Creates an environment at time 0.
    pub fn new() -> TestEnv {
        TestEnv {
            now: Time::ZERO,
            wall: Timestamp(1_000_000),
            entropy: Counting::default(),
            hosts: crate::endpoint::FixedHosts,
            effects: Vec::new(),
            marks: Vec::new(),
            disk: MemoryDisk::default(),
        }
    }

    /// Returns an [`Env`] that uses this test's clocks, disk and random number generator. A test needs it to call one
    /// component of a node directly.
    pub fn env(&mut self) -> Env<'_> {
        Env {
            now: self.now,
            wall: self.wall,
            disk: &mut self.disk,
            entropy: &mut self.entropy,
            hosts: &mut self.hosts,
            effects: &mut self.effects,
            marks: &mut self.marks,
            notes_wanted: true,
        }
    }

    /// Makes a node handle one input, and returns the actions that the node requested.
    pub fn step(&mut self, node: &mut impl Node, input: Input) -> Vec<Effect> {
        node.step(input, &mut self.env());
        std::mem::take(&mut self.effects)
    }
}
