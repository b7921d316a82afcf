//! The disk interface that a node uses while it handles an input. Files hold real bytes. A power failure loses the
//! contents of the page cache.
//!
//! Durability of each operation:
//!
//! | operation                              | survives `kill` | survives `power_off`                          |
//! |----------------------------------------|-----------------|-----------------------------------------------|
//! | `append`, `write_at`, `truncate`       | yes             | only after `flush` of the file                |
//! | creating, renaming, deleting an entry  | yes             | only after `flush_directory` of its directory |
//!
//! Calls are synchronous and write to the page cache. The code that runs the node accounts for the time that they take.
//! The corresponding classes in Kafka: `FileRecords`, `java.nio.channels.FileChannel`, `Utils.atomicMoveWithFallback`.

use crate::log::batch::KnownCrc;
use crate::time::Timestamp;
use bytes::Bytes;

/// A handle to an open file. Valid for one incarnation of the node: a restart closes every file.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct FileId(pub u32);

/// The reason why a disk call failed. These are simulated faults that the node must handle, not bugs in the simulator.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum DiskError {
    /// No such file or directory.
    NotFound,
    /// EIO: the device failed.
    Io,
    /// ENOSPC: the device is full.
    Full,
}

/// The length of a record batch header (message format v2), which a broker reads and updates without decoding records.
pub const HEADER_LENGTH: usize = 61;

/// The bytes that one append wrote to a simulated file. They consist of a small header, which is copied for each file,
/// and a body, which several files can share in memory.
///
/// For a record batch, the header is the 61-byte batch header, in which an append sets the base offset and leader
/// epoch. Older message formats have a shorter header. The body holds the records, and all replicas share it. Data
/// other than record batches uses only `body`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Extent {
    /// The record batch header. Only the first `header_length` bytes of the array are used.
    pub header: [u8; HEADER_LENGTH],
    /// The length of the record batch header in bytes. It is [`HEADER_LENGTH`] in message format v2, and shorter in
    /// older formats. It is zero for data that has no batch header.
    pub header_length: u8,
    /// The bytes after the record batch header, or all the bytes if the data is not a record batch.
    pub body: Bytes,
    /// The cached result of the CRC check, if this block of file data is a record batch. Code that changes the header
    /// or the body must reset this field.
    pub fits: KnownCrc,
}

impl Extent {
    /// Creates a block of file data ([`Extent`]) from bytes that are not a record batch.
    pub fn plain(body: Bytes) -> Extent {
        Extent { header: [0; HEADER_LENGTH], header_length: 0, body, fits: KnownCrc::default() }
    }

    /// Creates a block of file data ([`Extent`]) from the header and the records of a record batch.
    pub fn batch(header: [u8; HEADER_LENGTH], body: Bytes) -> Extent {
        Extent { header, header_length: HEADER_LENGTH as u8, body, fits: KnownCrc::default() }
    }

    /// Returns the length of the header and body together, in bytes.
    pub fn length(&self) -> u64 {
        u64::from(self.header_length) + self.body.len() as u64
    }
}

/// One machine's disk, as its process sees it. Paths are absolute, `/`-separated; a file's directory must exist.
pub trait Disk {
    /// Creates a directory, unless it already exists. The parent directory must exist.
    fn create_directory(&mut self, path: &str) -> Result<(), DiskError>;
    /// The names in a directory, sorted.
    fn list(&mut self, directory: &str) -> Result<Vec<String>, DiskError>;
    /// Removes a directory and all it contains.
    fn remove_directory(&mut self, path: &str) -> Result<(), DiskError>;
    /// Whether a file or directory of this name exists.
    fn exists(&self, path: &str) -> bool;

    /// Opens a file, creating an empty one if `create` is set and there is none.
    fn open(&mut self, path: &str, create: bool) -> Result<FileId, DiskError>;
    /// Closes a file. After the call, the node will not use the file through any [`FileId`] until the node restarts.
    /// Closing is optional, but lets the simulated disk free the file once the file is deleted.
    fn close(&mut self, file: FileId) {
        let _ = file;
    }
    /// The length of an open file, in bytes.
    fn length(&self, file: FileId) -> u64;
    /// Returns the modification time of an open file, by the machine's wall clock. The default implementation returns
    /// `Timestamp::NONE`, for a disk that does not store file times.
    fn modified(&self, file: FileId) -> Timestamp {
        let _ = file;
        Timestamp::NONE
    }
    /// Sets the modification time of an open file.
    fn set_modified(&mut self, file: FileId, time: Timestamp) {
        let _ = (file, time);
    }
    /// Appends an [`Extent`] (a header and a body) to the file. If the result is `Full` or `Io`, nothing was written.
    fn append(&mut self, file: FileId, extent: Extent) -> Result<(), DiskError>;
    /// Overwrites bytes in place; may also extend the file at its end.
    fn write_at(&mut self, file: FileId, position: u64, bytes: &[u8]) -> Result<(), DiskError>;
    /// Reads up to `length` bytes from `position`; fewer at the end of the file.
    fn read(&mut self, file: FileId, position: u64, length: usize) -> Result<Bytes, DiskError>;
    /// Reads from a file without copying the bytes. Returns the block ([`Extent`]) that an earlier append wrote exactly
    /// at `position`. Returns `None` if no append started there, or if the block has been modified since. That is not
    /// an error: the caller must then use [`Disk::read`].
    fn extent(&mut self, file: FileId, position: u64) -> Result<Option<Extent>, DiskError>;
    /// Truncates a file to `length` bytes.
    fn truncate(&mut self, file: FileId, length: u64) -> Result<(), DiskError>;
    /// Makes the file's contents and length durable (fsync).
    fn flush(&mut self, file: FileId) -> Result<(), DiskError>;

    /// Renames a file or directory, replacing a file of the new name. Open files stay open.
    fn rename(&mut self, from: &str, to: &str) -> Result<(), DiskError>;
    /// Deletes a file.
    fn delete(&mut self, path: &str) -> Result<(), DiskError>;
    /// Makes a directory's entries durable (fsync of the directory).
    fn flush_directory(&mut self, path: &str) -> Result<(), DiskError>;

    /// Like [`Disk::flush_directory`], for the files of `kafka-storage.sh format`. That tool runs before the process
    /// starts, so this takes none of the process's time.
    fn flush_formatted_directory(&mut self, path: &str) -> Result<(), DiskError> {
        self.flush_directory(path)
    }

    /// Returns the size of the volume that has a log directory.
    fn space(&self, directory: &str) -> Space {
        let _ = directory;
        Space { total: u64::MAX, usable: u64::MAX }
    }
}

/// The size of a volume in bytes. `u64::MAX` stands for no limit.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Space {
    /// The capacity of the volume.
    pub total: u64,
    /// The bytes that can still be written.
    pub usable: u64,
}
