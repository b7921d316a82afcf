//! Compression of records (`compression.type`). The producer compresses records, and the consumer decompresses them.
//! A real client's batch is decompressed once to validate it ([`super::ClientRecords`]). The leader stores a batch
//! unchanged unless the topic has its own `compression.type`. Followers do not decompress it.
//!
//! In format v2, the records of a batch are one compressed stream after the header. In format v1, a wrapper entry
//! without a key holds a whole compressed message set as its value ([`super::message_set`]).
//!
//! | `compression.type` | attributes 0-2 | bytes                                                                   |
//! |--------------------|----------------|-------------------------------------------------------------------------|
//! | `gzip`             | 1              | gzip                                                                    |
//! | `snappy`           | 2              | blocks of 32 KB after a header (the framing of snappy-java)              |
//! | `lz4`              | 3              | an LZ4 frame of independent blocks, without checksums of its contents   |
//! | `zstd`             | 4              | a Zstandard frame; from 2.1 on (KIP-110)                                |
//!
//! Except for zstd, Kafka's clients use different compression libraries. The formats are compatible in both directions,
//! but the compressed bytes and their length differ slightly.
//!
//! Left out: the time that compression takes; compression levels (KIP-390).

use crate::era::Release;
use std::io::{Read, Write};

/// How records are compressed (`CompressionType`).
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
pub enum CompressionType {
    /// No compression.
    #[default]
    None,
    /// gzip (DEFLATE): high compression ratio, but slow.
    Gzip,
    /// Snappy: fast, with a low compression ratio.
    Snappy,
    /// LZ4: fast compression.
    Lz4,
    /// Zstandard: compresses nearly as well as gzip, and is nearly as fast as LZ4.
    Zstd,
}

/// The stream header of snappy-java: its magic bytes, its version, and the oldest compatible version.
const SNAPPY_HEADER: &[u8] = b"\x82SNAPPY\0\0\0\0\x01\0\0\0\x01";

/// The number of uncompressed bytes that snappy-java puts into one block.
const SNAPPY_BLOCK: usize = 32 * 1024;

/// The limit on the decompressed size of one batch, so that corrupt data cannot exhaust the memory.
const MAX_DECOMPRESSED_SIZE: usize = 1 << 30;

const WRITE_TO_MEMORY: &str = "compressing into an in-memory buffer should never fail";

impl CompressionType {
    /// All compression types, indexed by their id in the attributes of a batch.
    pub const ALL: [CompressionType; 5] = [
        CompressionType::None,
        CompressionType::Gzip,
        CompressionType::Snappy,
        CompressionType::Lz4,
        CompressionType::Zstd,
    ];

    /// Returns the compression type in a batch's attributes, or `None` if no release knows its id.
    pub fn of(attributes: i16) -> Option<CompressionType> {
        CompressionType::ALL.get(usize::from(attributes as u16 & 7)).copied()
    }

    /// Returns the compression type that has this name in `compression.type`.
    pub fn named(name: &str) -> Option<CompressionType> {
        CompressionType::ALL.into_iter().find(|compression| compression.name() == name)
    }

    /// Returns whether a client of this release supports the compression type (`CompressionType.forId`).
    pub fn is_known_in(self, release: Release) -> bool {
        const ZSTD: &[(Release, Release)] = &[(Release::new(2, 1, 0), Release::NEXT)];
        self != CompressionType::Zstd || release.is_in(ZSTD)
    }

    /// Returns the name of this type in `compression.type`.
    pub fn name(self) -> &'static str {
        match self {
            CompressionType::None => "none",
            CompressionType::Gzip => "gzip",
            CompressionType::Snappy => "snappy",
            CompressionType::Lz4 => "lz4",
            CompressionType::Zstd => "zstd",
        }
    }

    /// Returns the bits that represent this type in a batch's attributes.
    pub fn attributes(self) -> i16 {
        self as i16
    }

    /// Compresses the bytes.
    pub fn compress(self, bytes: &[u8]) -> Vec<u8> {
        match self {
            CompressionType::None => bytes.to_vec(),
            CompressionType::Gzip => {
                let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::default());
                encoder.write_all(bytes).expect(WRITE_TO_MEMORY);
                encoder.finish().expect(WRITE_TO_MEMORY)
            }
            CompressionType::Snappy => {
                let mut out = SNAPPY_HEADER.to_vec();
                for block in bytes.chunks(SNAPPY_BLOCK) {
                    let block = snap::raw::Encoder::new()
                        .compress_vec(block)
                        .expect("a block is within snappy's size limit");
                    out.extend_from_slice(&(block.len() as u32).to_be_bytes());
                    out.extend_from_slice(&block);
                }
                out
            }
            CompressionType::Lz4 => compress_lz4(bytes),
            CompressionType::Zstd => zstandard::compress(bytes),
        }
    }

    /// Decompresses the bytes. Returns `None` if they are not valid data of this compression type.
    pub fn decompress(self, bytes: &[u8]) -> Option<Vec<u8>> {
        self.decompress_within(bytes, MAX_DECOMPRESSED_SIZE).ok()
    }

    /// Decompresses the bytes to at most `limit` bytes.
    pub(super) fn decompress_within(self, bytes: &[u8], limit: usize) -> Result<Vec<u8>, DecompressError> {
        match self {
            CompressionType::None => Ok(bytes.to_vec()),
            CompressionType::Gzip => decompress_gzip(bytes, limit),
            CompressionType::Snappy => decompress_snappy(bytes, limit),
            CompressionType::Lz4 => decompress_lz4(bytes, limit),
            CompressionType::Zstd => {
                read_all(zstandard::decoder(bytes).ok_or(DecompressError::Corrupt)?, limit)
            }
        }
    }
}

/// The zstd codec for native builds. It calls the same C library as Kafka's clients.
#[cfg(not(target_family = "wasm"))]
mod zstandard {
    pub(super) fn compress(bytes: &[u8]) -> Vec<u8> {
        zstd::stream::encode_all(bytes, zstd::DEFAULT_COMPRESSION_LEVEL).expect(super::WRITE_TO_MEMORY)
    }

    pub(super) fn decoder(bytes: &[u8]) -> Option<impl std::io::Read> {
        zstd::stream::read::Decoder::new(bytes).ok()
    }
}

/// The zstd codec for WebAssembly builds, in pure Rust. Its output is larger than that of the native codec. A
/// simulation that uses zstd is therefore not identical in WebAssembly and native builds, and the hashes of the two
/// runs differ.
#[cfg(target_family = "wasm")]
mod zstandard {
    pub(super) fn compress(bytes: &[u8]) -> Vec<u8> {
        ruzstd::encoding::compress_to_vec(bytes, ruzstd::encoding::CompressionLevel::Fastest)
    }

    pub(super) fn decoder(bytes: &[u8]) -> Option<impl std::io::Read> {
        ruzstd::decoding::StreamingDecoder::new(bytes).ok()
    }
}

/// Why bytes cannot be decompressed.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum DecompressError {
    /// The bytes are not valid data of the compression type.
    Corrupt,
    /// The result would exceed the caller's size limit.
    TooLarge,
}

/// The two ways to compute the header checksum of an LZ4 frame (KIP-57).
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Lz4Checksum {
    /// The checksum covers the frame descriptor.
    Standard,
    /// The checksum also covers the frame's magic number. Clients write and expect this in messages with magic 0.
    OfMagic0,
}

impl Lz4Checksum {
    /// Replaces the header checksum of a frame. Returns `None` if the frame is shorter than its header.
    pub(super) fn write(self, frame: &mut [u8]) -> Option<()> {
        let has_content_size = frame.get(4)? & 0x08 != 0;
        let (header, rest) = frame.split_at_mut_checked(if has_content_size { 14 } else { 6 })?;
        let covered = &header[if self == Lz4Checksum::Standard { 4 } else { 0 }..];
        *rest.first_mut()? = (twox_hash::XxHash32::oneshot(0, covered) >> 8) as u8;
        Some(())
    }
}

fn read_all(decoder: impl Read, limit: usize) -> Result<Vec<u8>, DecompressError> {
    let mut out = Vec::new();
    decoder.take(limit as u64 + 1).read_to_end(&mut out).map_err(|_| DecompressError::Corrupt)?;
    if out.len() > limit { Err(DecompressError::TooLarge) } else { Ok(out) }
}

/// Decompresses gzip members as Java's `GZIPInputStream` does, which ignores bytes after a member that start no other.
fn decompress_gzip(mut bytes: &[u8], limit: usize) -> Result<Vec<u8>, DecompressError> {
    let mut out = read_all(flate2::bufread::GzDecoder::new(&mut bytes), limit)?;
    while !bytes.is_empty() {
        let member = flate2::bufread::GzDecoder::new(&mut bytes);
        if member.header().is_none() {
            break;
        }
        out.extend(read_all(member, limit - out.len())?);
    }
    Ok(out)
}

/// Compresses the bytes as one LZ4 frame. The size of a batch decides what a run does, so the library's defaults must
/// not choose the layout of the frame.
fn compress_lz4(bytes: &[u8]) -> Vec<u8> {
    use lz4_flex::frame::{BlockSize, FrameEncoder, FrameInfo};
    let block_size = match bytes.len() {
        length if length <= 64 << 10 => BlockSize::Max64KB,
        length if length <= 256 << 10 => BlockSize::Max256KB,
        _ => BlockSize::Max4MB,
    };
    let mut encoder = FrameEncoder::with_frame_info(FrameInfo::new().block_size(block_size), Vec::new());
    encoder.write_all(bytes).expect(WRITE_TO_MEMORY);
    // A frame that begins before `finish` has no content size in its header, like those of Kafka's Java clients.
    encoder.flush().expect(WRITE_TO_MEMORY);
    encoder.finish().expect(WRITE_TO_MEMORY)
}

/// Decompresses an LZ4 frame as Kafka's `Lz4BlockInputStream` does. Unlike the LZ4 libraries, it requires independent
/// blocks and an end mark, verifies neither the size nor the checksum of the content, and ignores later bytes.
fn decompress_lz4(mut bytes: &[u8], limit: usize) -> Result<Vec<u8>, DecompressError> {
    const MAGIC: u32 = 0x184D_2204;
    const VERSION_1_WITH_INDEPENDENT_BLOCKS: u8 = 0x60;
    const BLOCK_CHECKSUMS: u8 = 0x10;
    const CONTENT_SIZE: u8 = 0x08;
    const CONTENT_CHECKSUM: u8 = 0x04;
    const UNCOMPRESSED: u32 = 1 << 31;
    fn take<'a>(bytes: &mut &'a [u8], count: usize) -> Result<&'a [u8], DecompressError> {
        bytes.split_off(..count).ok_or(DecompressError::Corrupt)
    }
    fn number(bytes: &mut &[u8]) -> Result<u32, DecompressError> {
        take(bytes, 4).map(|it| u32::from_le_bytes([it[0], it[1], it[2], it[3]]))
    }
    let require = |holds: bool| if holds { Ok(()) } else { Err(DecompressError::Corrupt) };
    let checksum = |bytes: &[u8]| twox_hash::XxHash32::oneshot(0, bytes);

    require(number(&mut bytes)? == MAGIC)?;
    let &[flags, size_code, ..] = bytes else { return Err(DecompressError::Corrupt) };
    require(
        flags & !(BLOCK_CHECKSUMS | CONTENT_SIZE | CONTENT_CHECKSUM) == VERSION_1_WITH_INDEPENDENT_BLOCKS,
    )?;
    require(matches!(size_code, 0x40 | 0x50 | 0x60 | 0x70))?;
    let descriptor = take(&mut bytes, if flags & CONTENT_SIZE == 0 { 2 } else { 10 })?;
    require(take(&mut bytes, 1)?[0] == (checksum(descriptor) >> 8) as u8)?;
    let (largest, mut out) = (1_usize << (8 + 2 * (size_code >> 4)), Vec::new());
    loop {
        let header = number(&mut bytes)?;
        let length = (header & !UNCOMPRESSED) as usize;
        if length == 0 {
            return take(&mut bytes, if flags & CONTENT_CHECKSUM == 0 { 0 } else { 4 }).map(|_| out);
        }
        require(length <= largest)?;
        let (block, start) = (take(&mut bytes, length)?, out.len());
        require(flags & BLOCK_CHECKSUMS == 0 || number(&mut bytes)? == checksum(block))?;
        if header & UNCOMPRESSED == 0 {
            // One byte of a block produces at most 255 bytes.
            out.resize(start + largest.min(255 * length), 0);
            let written = lz4_flex::block::decompress_into(block, &mut out[start..]);
            out.truncate(start + written.map_err(|_| DecompressError::Corrupt)?);
        } else {
            out.extend_from_slice(block);
        }
        if out.len() > limit {
            return Err(DecompressError::TooLarge);
        }
    }
}

/// Decompresses snappy data in either of two formats: the length-prefixed blocks that the snappy-java library writes,
/// or the single raw block that other clients write.
fn decompress_snappy(bytes: &[u8], limit: usize) -> Result<Vec<u8>, DecompressError> {
    let block = |bytes: &[u8], limit: usize| match snap::raw::decompress_len(bytes) {
        // Valid data cannot expand more than 64 times: a back-reference takes at least 2 bytes and produces at most 64.
        Ok(length) if length > bytes.len().saturating_mul(64) => Err(DecompressError::Corrupt),
        Ok(length) if length > limit => Err(DecompressError::TooLarge),
        _ => snap::raw::Decoder::new().decompress_vec(bytes).map_err(|_| DecompressError::Corrupt),
    };
    let has_header = |bytes: &[u8]| bytes.starts_with(&SNAPPY_HEADER[..8]);
    if !has_header(bytes) {
        return block(bytes, limit);
    }
    let (mut rest, mut out) = (bytes, Vec::new());
    while !rest.is_empty() {
        // Several snappy streams can be concatenated, each with its own header.
        if has_header(rest) {
            rest = rest.get(SNAPPY_HEADER.len()..).ok_or(DecompressError::Corrupt)?;
            continue;
        }
        let (length, after) = rest.split_first_chunk::<4>().ok_or(DecompressError::Corrupt)?;
        let length = u32::from_be_bytes(*length) as usize;
        let (packed, after) = after.split_at_checked(length).ok_or(DecompressError::Corrupt)?;
        out.extend(block(packed, limit - out.len())?);
        rest = after;
    }
    Ok(out)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn compression_round_trips() {
        let words = b"order 1 paid; order 2 paid; ".repeat(3000);
        for compression in CompressionType::ALL {
            assert_eq!(CompressionType::named(compression.name()), Some(compression));
            assert_eq!(CompressionType::of(compression.attributes() | 0x38), Some(compression));
            for length in [0, 1, 100, words.len()] {
                let packed = compression.compress(&words[..length]);
                assert_eq!(compression.decompress(&packed).as_deref(), Some(&words[..length]));
                let is_smaller = compression == CompressionType::None || length < 1000;
                assert!(is_smaller || packed.len() < length / 5, "{}: {}", compression.name(), packed.len());
            }
        }
        assert_eq!(CompressionType::of(5), None);
    }

    #[test]
    fn raw_snappy_and_concatenated_streams_are_read() {
        let raw = snap::raw::Encoder::new().compress_vec(b"order 1").unwrap();
        assert_eq!(CompressionType::Snappy.decompress(&raw).unwrap(), b"order 1");
        for compression in [CompressionType::Gzip, CompressionType::Snappy, CompressionType::Zstd] {
            let both = [compression.compress(b"order "), compression.compress(b"1")].concat();
            assert_eq!(compression.decompress(&both).unwrap(), b"order 1", "{compression:?}");
        }
    }

    #[test]
    fn bytes_after_a_gzip_member_or_an_lz4_frame_are_ignored() {
        for compression in [CompressionType::Gzip, CompressionType::Lz4] {
            let padded = [compression.compress(b"order 1"), vec![0; 30]].concat();
            assert_eq!(compression.decompress(&padded).unwrap(), b"order 1", "{compression:?}");
        }
    }

    #[test]
    fn an_lz4_frame_has_no_content_size_and_the_smallest_block_that_holds_it() {
        for (length, block_size) in [(7, 0x40), (64 << 10, 0x40), (256 << 10, 0x50), ((256 << 10) + 1, 0x70)]
        {
            let frame = CompressionType::Lz4.compress(&vec![b'a'; length]);
            assert_eq!(frame[4..6], [0x60, block_size], "{length} bytes");
        }
    }

    #[test]
    fn an_lz4_frame_needs_independent_blocks_and_an_end_mark() {
        use lz4_flex::frame::{BlockMode, FrameEncoder, FrameInfo};
        let frame = |info: FrameInfo| {
            let mut encoder = FrameEncoder::with_frame_info(info, Vec::new());
            encoder.write_all(b"order 1").unwrap();
            encoder.finish().unwrap()
        };
        let checked =
            frame(FrameInfo::new().block_checksums(true).content_checksum(true).content_size(Some(7)));
        assert_eq!(CompressionType::Lz4.decompress(&checked).unwrap(), b"order 1");
        let (plain, linked) =
            (frame(FrameInfo::new()), frame(FrameInfo::new().block_mode(BlockMode::Linked)));
        let legacy = b"\x02\x21\x4c\x18\x08\0\0\0\x70order 1";
        for rejected in [&plain[..plain.len() - 4], &linked[..], &legacy[..]] {
            assert_eq!(CompressionType::Lz4.decompress(rejected), None);
        }
    }

    #[test]
    fn lz4_frames_of_magic_0_have_another_header_checksum() {
        let mut frame = *b"\x04\x22\x4d\x18\x60\x40\x00";
        for (checksum, expected) in [(Lz4Checksum::Standard, 0x82), (Lz4Checksum::OfMagic0, 0x1a)] {
            checksum.write(&mut frame).unwrap();
            assert_eq!(frame[6], expected);
        }
    }

    #[test]
    fn decompression_stops_at_the_limit() {
        for compression in &CompressionType::ALL[1..] {
            let packed = compression.compress(&[0; 40_000]);
            assert_eq!(compression.decompress_within(&packed, 40_000).map(|bytes| bytes.len()), Ok(40_000));
            assert_eq!(compression.decompress_within(&packed, 39_999), Err(DecompressError::TooLarge));
        }
    }

    #[test]
    fn corrupt_input_neither_panics_nor_exhausts_memory() {
        for compression in CompressionType::ALL {
            let packed = compression.compress(&b"order 1 paid; ".repeat(20));
            for position in 0..packed.len() {
                compression.decompress(&packed[..position]);
                for flip in [0x01, 0x80, 0xff] {
                    let mut damaged = packed.clone();
                    damaged[position] ^= flip;
                    assert!(compression.decompress(&damaged).is_none_or(|bytes| bytes.len() < 10_000_000));
                }
            }
        }
    }
}
