//! Kafka's checkpoint files, format version 0 (`CheckpointFile`, `OffsetCheckpointFile`, `LeaderEpochCheckpointFile`).
//!
//! ```text
//! 0                  the version
//! 2                  how many lines follow
//! orders 0 17        topic, partition, offset; in leader-epoch-checkpoint: epoch, start offset
//! orders 1 20
//! ```
//!
//! A write never leaves half a file: (1) all lines go to `<name>.tmp`, (2) which is flushed, (3) and renamed over the
//! old file, (4) and, where the release flushes directories (rule `directory-flush`), the rename is made durable. A
//! file that is not there, or is empty, or ends after its version, has no entries; any other deviation is malformed.
//!
//! Left out: Kafka writes offsets in the order of a hash map, we write them sorted.

use crate::disk::{Disk, DiskError};
use crate::ids::{LeaderEpoch, Offset, Topic, TopicPartition};
use crate::log::leader_epochs::EpochEntry;
use crate::rules::directory_flush::DirectoryFlush;
use bytes::Bytes;
use std::collections::BTreeMap;
use std::fmt::Write;

/// Why a checkpoint could not be read.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum CheckpointError {
    /// It is not what Kafka writes.
    Malformed,
    /// The disk failed.
    Disk(DiskError),
}

impl From<DiskError> for CheckpointError {
    fn from(error: DiskError) -> Self {
        CheckpointError::Disk(error)
    }
}

/// Reads offsets by partition.
///
/// # Errors
/// If the file is malformed or the disk fails; never because there is no such file.
pub fn read_offsets(
    path: &str,
    disk: &mut dyn Disk,
) -> Result<BTreeMap<TopicPartition, Offset>, CheckpointError> {
    let Some(text) = read_text(path, disk)? else { return Ok(BTreeMap::new()) };
    let entries = parse(&text, |fields| match fields {
        [topic, partition, offset] => {
            let partition = partition.parse().ok()?;
            Some((TopicPartition { topic: Topic::new(topic), partition }, Offset(offset.parse().ok()?)))
        }
        _ => None,
    });
    Ok(entries.ok_or(CheckpointError::Malformed)?.into_iter().collect())
}

/// Reads a `leader-epoch-checkpoint`, in the order of its lines.
///
/// # Errors
/// As [`read_offsets`].
pub fn read_epochs(path: &str, disk: &mut dyn Disk) -> Result<Vec<EpochEntry>, CheckpointError> {
    let Some(text) = read_text(path, disk)? else { return Ok(Vec::new()) };
    let entries = parse(&text, |fields| match fields {
        [epoch, start] => {
            Some(EpochEntry { epoch: LeaderEpoch(epoch.parse().ok()?), start: Offset(start.parse().ok()?) })
        }
        _ => None,
    });
    entries.ok_or(CheckpointError::Malformed)
}

/// Offsets as they were written last: a quiet broker writes the same again and again.
#[derive(Clone, Default, Debug)]
pub struct Written {
    offsets: Vec<(TopicPartition, Offset)>,
    text: Bytes,
}

impl Written {
    /// The text of these offsets.
    fn text(&mut self, offsets: impl IntoIterator<Item = (TopicPartition, Offset)>) -> Bytes {
        let (mut same, mut count) = (!self.text.is_empty(), 0);
        for offset in offsets {
            same &= self.offsets.get(count) == Some(&offset);
            if !same {
                self.offsets.truncate(count);
                self.offsets.push(offset);
            }
            count += 1;
        }
        if !same || count < self.offsets.len() {
            self.offsets.truncate(count);
            self.text = text_of(&mut self.offsets).into();
        }
        self.text.clone()
    }
}

/// Writes offsets by partition. `written`: what was written to this file last.
///
/// # Errors
/// If the disk fails; the old file then stands.
pub fn write_offsets_again(
    directory: &str,
    name: &str,
    offsets: impl IntoIterator<Item = (TopicPartition, Offset)>,
    written: &mut Written,
    flush: DirectoryFlush,
    disk: &mut dyn Disk,
) -> Result<(), DiskError> {
    replace(directory, name, written.text(offsets), flush, disk)
}

/// Writes offsets by partition.
///
/// # Errors
/// If the disk fails; the old file then stands.
pub fn write_offsets(
    directory: &str,
    name: &str,
    offsets: impl IntoIterator<Item = (TopicPartition, Offset)>,
    flush: DirectoryFlush,
    disk: &mut dyn Disk,
) -> Result<(), DiskError> {
    let mut offsets: Vec<(TopicPartition, Offset)> = offsets.into_iter().collect();
    replace(directory, name, text_of(&mut offsets), flush, disk)
}

/// A line for each partition, in order.
fn text_of(offsets: &mut [(TopicPartition, Offset)]) -> String {
    // Whoever lists partitions nearly always does so in order.
    if !offsets.is_sorted_by_key(|(partition, _)| *partition) {
        offsets.sort_by_key(|(partition, _)| *partition);
    }
    let mut text = String::with_capacity(LINE * (offsets.len() + 1));
    let _ = writeln!(text, "0\n{}", offsets.len());
    for (partition, offset) in offsets {
        text.push_str(partition.topic.name());
        for number in [i64::from(partition.partition), offset.0] {
            text.push(' ');
            push_number(&mut text, number);
        }
        text.push('\n');
    }
    text
}

/// About as long is a line of offsets.
const LINE: usize = 32;

/// Adds a number. Most of what an idle broker does is to write these lines again and again: formatting takes three times as
/// long.
fn push_number(text: &mut String, number: i64) {
    let mut digits = [0; 20];
    let mut place = digits.len();
    let mut left = number.unsigned_abs();
    while left > 0 || place == digits.len() {
        place -= 1;
        digits[place] = b'0' + (left % 10) as u8;
        left /= 10;
    }
    if number < 0 {
        text.push('-');
    }
    digits[place..].iter().for_each(|digit| text.push(char::from(*digit)));
}

/// Writes a `leader-epoch-checkpoint`.
///
/// # Errors
/// If the disk fails; the old file then stands.
pub fn write_epochs(
    directory: &str,
    entries: &[EpochEntry],
    flush: DirectoryFlush,
    disk: &mut dyn Disk,
) -> Result<(), DiskError> {
    replace(directory, super::leader_epochs::FILE_NAME, text_of_epochs(entries), flush, disk)
}

/// The same without any flush (rule `trimmed-epochs`): a power failure may leave half a file.
pub(super) fn write_epochs_unflushed(
    directory: &str,
    entries: &[EpochEntry],
    disk: &mut dyn Disk,
) -> Result<(), DiskError> {
    let path = format!("{directory}/{}", super::leader_epochs::FILE_NAME);
    let temporary = format!("{path}.tmp");
    let file = disk.open(&temporary, true)?;
    disk.truncate(file, 0)?;
    disk.append(file, crate::disk::Extent::plain(text_of_epochs(entries).into()))?;
    disk.close(file);
    disk.rename(&temporary, &path)
}

fn text_of_epochs(entries: &[EpochEntry]) -> String {
    let mut text = format!("0\n{}\n", entries.len());
    for entry in entries {
        let _ = writeln!(text, "{} {}", entry.epoch, entry.start);
    }
    text
}

/// Puts a new content in the place of a file's, whole or not at all.
pub(crate) fn replace(
    directory: &str,
    name: &str,
    text: impl Into<Bytes>,
    flush: DirectoryFlush,
    disk: &mut dyn Disk,
) -> Result<(), DiskError> {
    let temporary = [directory, "/", name, ".tmp"].concat();
    let path = &temporary[..temporary.len() - ".tmp".len()];
    let file = disk.open(&temporary, true)?;
    disk.truncate(file, 0)?;
    disk.append(file, crate::disk::Extent::plain(text.into()))?;
    disk.flush(file)?;
    disk.close(file);
    disk.rename(&temporary, path)?;
    if flush.after_rename() {
        disk.flush_directory(directory)?;
    }
    Ok(())
}

/// A whole file as text; `None` if there is none, the empty text if its bytes are none.
pub(crate) fn read_text(path: &str, disk: &mut dyn Disk) -> Result<Option<String>, CheckpointError> {
    let Some(bytes) = read(path, disk)? else { return Ok(None) };
    String::from_utf8(bytes.to_vec()).map(Some).map_err(|_| CheckpointError::Malformed)
}

/// A whole file, a small one; `None` if there is none.
pub(crate) fn read(path: &str, disk: &mut dyn Disk) -> Result<Option<Bytes>, DiskError> {
    let file = match disk.open(path, false) {
        Ok(file) => file,
        Err(DiskError::NotFound) => return Ok(None),
        Err(error) => return Err(error),
    };
    let length = disk.length(file) as usize;
    let bytes = disk.read(file, 0, length);
    disk.close(file);
    bytes.map(Some)
}

fn parse<T>(text: &str, mut entry: impl FnMut(&[&str]) -> Option<T>) -> Option<Vec<T>> {
    let mut lines = text.lines();
    let Some(version) = lines.next() else { return Some(Vec::new()) };
    if version.parse::<i32>().ok()? != 0 {
        return None;
    }
    let Some(count) = lines.next() else { return Some(Vec::new()) };
    let expected: i32 = count.parse().ok()?;
    let mut entries = Vec::new();
    for line in lines {
        let fields: Vec<&str> = line.split_whitespace().collect();
        entries.push(entry(&fields)?);
    }
    (i64::from(expected) == entries.len() as i64).then_some(entries)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_is_written_as_everywhere() {
        for number in [0, 7, 10, -1, 90_210, i64::MAX, i64::MIN] {
            let mut text = String::new();
            push_number(&mut text, number);
            assert_eq!(text, number.to_string());
        }
    }

    #[test]
    fn what_was_written_before_makes_no_difference() {
        let of = |offsets: &[i64]| -> Vec<(TopicPartition, Offset)> {
            let partitions = (0..).map(|number| TopicPartition::new("t", number));
            partitions.zip(offsets.iter().copied().map(Offset)).collect()
        };
        let mut written = Written::default();
        for offsets in [&[][..], &[1, 2, 3], &[1, 2, 3], &[1, 2], &[1, 9], &[1, 9, 3], &[], &[], &[7]] {
            assert_eq!(written.text(of(offsets)), text_of(&mut of(offsets)), "{offsets:?}");
        }
    }

    #[test]
    fn only_what_kafka_writes_is_read() {
        let pairs = |text: &str| parse(text, |fields| Some(fields.join("/")).filter(|_| fields.len() == 2));
        assert_eq!(pairs("0\n2\n1 0\n3 7\n"), Some(vec!["1/0".to_owned(), "3/7".to_owned()]));
        for empty in ["", "0", "0\n", "0\n0\n"] {
            assert_eq!(pairs(empty), Some(Vec::new()), "{empty:?}");
        }
        for bad in
            ["1\n0\n", "x", "0\nx\n", "0\n1\n", "0\n1\n1 0\n2 0\n", "0\n1\n1 0 9\n", "0\n1\n\n", "\n0\n"]
        {
            assert_eq!(pairs(bad), None, "{bad:?}");
        }
    }
}
