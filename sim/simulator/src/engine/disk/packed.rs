//! Compresses the contents of simulated files to save memory. A *piece* is the data of one append. A *chunk* is a group
//! of consecutive pieces. Clones of a disk share their chunks.
//!
//! In a log file, a piece is one record batch: a header, and a body that the replicas share in memory. A long run holds
//! millions of batches, and a small batch needs more memory for bookkeeping than for its data. A chunk of small batches
//! is therefore compressed (*packed*) once the next chunk is full. A packed chunk keeps only its compressed bytes and
//! the start of each piece.
//!
//! Replicas have identical chunks, so each packed chunk is stored once for all disks ([`Pool`]). Decompression restores
//! a piece exactly, but the batch's CRC must then be verified again.

use super::piece::{Piece, find};
use super::shrunk::Shrunk;
use bytes::Bytes;
use kafka::collections::SortedMap;
use kafka::disk::{Extent, HEADER_LENGTH};
use kafka::log::batch::KnownCrc;
use kafka::log::compression::CompressionType;
use std::borrow::Cow;
use std::cell::RefCell;
use std::sync::{Arc, OnceLock, Weak};
use xxhash_rust::xxh3::xxh3_128;

/// The number of appends to a file that are stored and compressed together as one chunk. It is small for two reasons: a
/// file's latest appends stay uncompressed until they fill a chunk, and reading one append decompresses its whole
/// chunk.
pub const CHUNK: usize = 16;

/// The bytes of memory that one uncompressed append to a file ([`Piece`]) needs in addition to its record batch body.
pub(super) const LOOSE: u64 = 128;

/// The bytes of bookkeeping that a compressed chunk of a file needs for each append ([`Piece`]) in it.
pub(super) const PACKED: u64 = 8;

/// The largest average append size, in bytes, at which a chunk's appends are compressed together. Larger appends are
/// not compressed together, because reading one of them would require decompressing the whole chunk.
const SMALL: u64 = 512;

/// Once a simulated file exceeds this size, each of its large appends is compressed separately ([`super::shrunk`]).
/// Most files never reach this size.
const LONG: u64 = 512 * 1024;

/// The compression codec for chunks of simulated files. The fastest codec is good enough: the data is rarely read
/// again, and one producer's batches are very similar.
const COMPRESSION: CompressionType = CompressionType::Snappy;

/// The buffer of zeros that all results of [`blank`] share.
static ZEROS: OnceLock<&'static [u8]> = OnceLock::new();

/// Returns `length` zeros, which take no memory of their own in a file. Returns `None` if `length` is above 16 MiB.
pub fn blank(length: usize) -> Option<Bytes> {
    ZEROS.get_or_init(|| vec![0; 16 << 20].leak()).get(..length).map(Bytes::from_static)
}

/// Returns whether the bytes are part of the shared buffer of zeros that [`blank`] returns.
fn is_blank(bytes: &Bytes) -> bool {
    ZEROS.get().is_some_and(|zeros| std::ptr::eq(zeros.as_ptr(), bytes.as_ptr()))
}

/// A section of a simulated file that holds the data of [`CHUNK`] consecutive appends. It may be compressed.
#[derive(Clone, Debug)]
pub enum Chunk {
    Loose(Arc<Vec<Piece>>),
    Packed(Arc<Packed>),
    Shrunk(Arc<Shrunk>),
}

#[derive(Debug)]
pub struct Packed {
    start: u64,
    length: u32,
    compressed: Box<[u8]>,
    marks: Box<[Mark]>,
}

/// The metadata of one [`Piece`] (the data of one append) in a compressed chunk of a file.
#[derive(PartialEq, Debug)]
struct Mark {
    /// The byte position at which the append starts, relative to the start of its chunk of the file.
    start: u32,
    header_length: u8,
    whole: bool,
}

impl Chunk {
    pub fn new(pieces: Vec<Piece>) -> Chunk {
        Chunk::Loose(Arc::new(pieces))
    }

    /// Returns the file position at which the chunk starts.
    pub fn start(&self) -> u64 {
        match self {
            Chunk::Loose(pieces) => pieces[0].start,
            Chunk::Packed(packed) => packed.start,
            Chunk::Shrunk(shrunk) => shrunk.start(),
        }
    }

    /// Returns the file position at which the chunk ends.
    pub fn end(&self) -> u64 {
        match self {
            Chunk::Loose(pieces) => pieces[pieces.len() - 1].end(),
            Chunk::Packed(packed) => packed.start + u64::from(packed.length),
            Chunk::Shrunk(shrunk) => shrunk.end(),
        }
    }

    /// Returns the [`Piece`] (the data of one append) that contains a file position, which must lie in this chunk.
    pub fn find(&self, position: u64) -> Cow<'_, Piece> {
        match self {
            Chunk::Loose(pieces) => Cow::Borrowed(find(pieces, position)),
            Chunk::Packed(packed) => {
                let within = position - packed.start;
                let after = packed.marks.partition_point(|mark| u64::from(mark.start) <= within);
                let mut piece = packed.piece(after - 1, &packed.remembered_bytes());
                // Copy the batch body, so that the returned value does not keep the whole decompressed file chunk in
                // memory.
                piece.extent.body = Bytes::copy_from_slice(&piece.extent.body);
                Cow::Owned(piece)
            }
            Chunk::Shrunk(shrunk) => Cow::Owned(shrunk.find(position)),
        }
    }

    /// Returns the data of every append ([`Piece`]) in this chunk of the file, decompressed.
    pub fn pieces(&self) -> Cow<'_, [Piece]> {
        match self {
            Chunk::Loose(pieces) => Cow::Borrowed(pieces),
            Chunk::Packed(packed) => Cow::Owned(packed.pieces()),
            Chunk::Shrunk(shrunk) => Cow::Owned(shrunk.pieces()),
        }
    }

    /// Decompresses this chunk of the file, and returns its pieces (the data of one append each) for modification.
    pub fn loosen(&mut self) -> &mut Vec<Piece> {
        if let Cow::Owned(pieces) = self.pieces() {
            *self = Chunk::new(pieces);
        }
        match self {
            Chunk::Loose(pieces) => Arc::make_mut(pieces),
            Chunk::Packed(_) | Chunk::Shrunk(_) => unreachable!("the file chunk was just decompressed"),
        }
    }

    /// Compresses this chunk of the file if its appends are small on average, or if the chunk starts at least [`LONG`]
    /// bytes into the file.
    pub fn pack(&mut self) {
        let Chunk::Loose(pieces) = self else { return };
        if is_blank(&pieces[0].extent.body) {
            return;
        }
        let (start, length) =
            (pieces[0].start, pieces.iter().map(|piece| piece.extent.length()).sum::<u64>());
        if length > SMALL * pieces.len() as u64 {
            if start >= LONG {
                *self = Chunk::Shrunk(Shrunk::of(Arc::clone(pieces)));
            }
            return;
        }
        let mut bytes = Vec::with_capacity(length as usize);
        let mark = |piece: &Piece| {
            let Piece { extent, whole, .. } = piece;
            let start = bytes.len() as u32;
            bytes.extend_from_slice(&extent.header[..usize::from(extent.header_length)]);
            bytes.extend_from_slice(&extent.body);
            Mark { start, header_length: extent.header_length, whole: *whole }
        };
        let marks = pieces.iter().map(mark).collect();
        *self = Chunk::Packed(POOL.with_borrow_mut(|pool| pool.pack(start, &bytes, marks)));
    }
}

thread_local! {
    /// The compressed file chunks of all simulated disks on this thread. Sharing a chunk between disks has no
    /// observable effect.
    static POOL: RefCell<Pool> = RefCell::default();

    /// The chunk that was read last, and its decompressed bytes. Recovery reads all appends of a chunk in turn.
    static LAST_READ: RefCell<(Weak<Packed>, Bytes)> = RefCell::default();
}

/// The compressed file chunks that are in use, keyed by the hash of their bytes so that replicas can share them.
#[derive(Default)]
struct Pool {
    known: SortedMap<u128, Weak<Packed>>,
    /// The number of entries at which the cache of compressed file chunks is next cleaned up. The cleanup removes the
    /// chunks that no file uses any more.
    full: usize,
}

impl Pool {
    /// Compresses a chunk of a simulated file. If another replica already has an identical compressed chunk, reuses
    /// that one. Among the chunks of a thread, a hash of 128 bits identifies the bytes.
    pub fn pack(&mut self, start: u64, bytes: &[u8], marks: Box<[Mark]>) -> Arc<Packed> {
        let key = xxh3_128(bytes);
        let is_same = |known: &Arc<Packed>| known.start == start && known.marks == marks;
        if let Some(same) = self.known.get(&key).and_then(Weak::upgrade).filter(is_same) {
            return same;
        }
        let compressed = COMPRESSION.compress(bytes).into();
        let packed = Packed { start, length: bytes.len() as u32, compressed, marks };
        if self.known.len() >= self.full {
            self.known.retain(|_, held| held.strong_count() > 0);
            self.full = 2 * self.known.len() + CHUNK;
        }
        let packed = Arc::new(packed);
        self.known.insert(key, Arc::downgrade(&packed));
        packed
    }
}

impl Packed {
    fn bytes(&self) -> Bytes {
        COMPRESSION.decompress(&self.compressed).expect("a compressed file chunk can be decompressed").into()
    }

    /// Returns [`Packed::bytes`], without decompressing them again if this chunk was read last.
    fn remembered_bytes(self: &Arc<Self>) -> Bytes {
        LAST_READ.with_borrow_mut(|(chunk, bytes)| {
            if !std::ptr::eq(chunk.as_ptr(), Arc::as_ptr(self)) {
                (*chunk, *bytes) = (Arc::downgrade(self), self.bytes());
            }
            bytes.clone()
        })
    }

    /// Returns the data of the append with index `number` in this chunk of a file. `bytes` must be the decompressed
    /// contents of the chunk. The returned batch body is a slice of `bytes`, not a copy.
    fn piece(&self, number: usize, bytes: &Bytes) -> Piece {
        let mark = &self.marks[number];
        let end = self.marks.get(number + 1).map_or(bytes.len(), |next| next.start as usize);
        let (start, header_length) = (mark.start as usize, usize::from(mark.header_length));
        let mut header = [0; HEADER_LENGTH];
        header[..header_length].copy_from_slice(&bytes[start..start + header_length]);
        let body = bytes.slice(start + header_length..end);
        let extent = Extent { header, header_length: mark.header_length, body, fits: KnownCrc::default() };
        Piece { start: self.start + u64::from(mark.start), extent, whole: mark.whole }
    }

    pub fn pieces(&self) -> Vec<Piece> {
        let bytes = self.bytes();
        (0..self.marks.len()).map(|number| self.piece(number, &bytes)).collect()
    }
}
