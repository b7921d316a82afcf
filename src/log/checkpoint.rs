//! Kafka's checkpoint files, format version 0 (`CheckpointFile`, `OffsetCheckpointFile`, `LeaderEpochCheckpointFile`).
//!
//! ```text
//! 0                  the version
//! 2                  the number of entries
//! orders 0 17        topic, partition, offset; in leader-epoch-checkpoint: epoch, start offset
//! orders 1 20
//! ```
//!
//! A write never leaves a partial file. The broker writes all lines to `<name>.tmp`, flushes that file, and renames it
//! over the old file. Some releases then flush the directory, which makes the rename durable (rule `directory-flush`).
//!
//! A file that is missing, is empty or ends after the version line has no entries. A file that deviates from the format
//! in any other way is malformed.
//!
//! Left out: Kafka writes the offsets in hash map order, whereas Trial sorts them.

use crate::collections::{Collect, SharedSort};
use crate::disk::{Disk, DiskError};
use crate::ids::{LeaderEpoch, Offset, Topic, TopicPartition};
use crate::log::leader_epochs::EpochEntry;
use crate::rules::broker::directory_flush::DirectoryFlush;
use bytes::Bytes;
use std::collections::BTreeMap;
use std::fmt::Write;

/// Why a checkpoint could not be read.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum CheckpointError {
    /// The file is not in the format that Kafka writes.
    Malformed,
    /// The disk failed.
    Disk(DiskError),
}

impl From<DiskError> for CheckpointError {
    fn from(error: DiskError) -> Self {
        CheckpointError::Disk(error)
    }
}

/// Reads an offset checkpoint file, which maps partitions to offsets.
///
/// # Errors
/// Returns an error if the file is malformed or the disk fails. A missing file is not an error.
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
    Ok(entries.ok_or(CheckpointError::Malformed)?.into_iter().collect_btree_map())
}

/// Reads a `leader-epoch-checkpoint`, in the order of its lines.
///
/// # Errors
/// Returns the same errors as [`read_offsets`].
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

/// A cache of the offsets and the text that were last written to a checkpoint file. It saves an idle broker from
/// formatting the same text at every checkpoint interval.
#[derive(Clone, Default, Debug)]
pub struct Written {
    offsets: Vec<(TopicPartition, Offset)>,
    text: Bytes,
}

impl Written {
    /// Returns the text of an offset checkpoint file with these offsets. Reuses the cached text if the offsets have not
    /// changed since the previous call.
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

/// Writes an offset checkpoint file. `written` caches the content last written to this file.
///
/// # Errors
/// Returns an error if the disk fails. The old file then remains.
pub fn write_offsets(
    directory: &str,
    name: &str,
    offsets: impl IntoIterator<Item = (TopicPartition, Offset)>,
    written: &mut Written,
    flush: DirectoryFlush,
    disk: &mut dyn Disk,
) -> Result<(), DiskError> {
    replace(directory, name, written.text(offsets), flush, disk)
}

/// Formats the content of an offset checkpoint file, with one line per partition, sorted.
fn text_of(offsets: &mut [(TopicPartition, Offset)]) -> String {
    // Sort the partitions only if necessary: callers nearly always pass them in sorted order.
    if !offsets.is_sorted_by_key(|(partition, _)| *partition) {
        offsets.shared_sort_by_key(|(partition, _)| *partition);
    }
    let mut text = String::with_capacity(TYPICAL_LINE_LENGTH * (offsets.len() + 1));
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

/// The approximate length of a line in an offset checkpoint file, for reserving capacity.
const TYPICAL_LINE_LENGTH: usize = 32;

/// Appends a number in decimal. An idle broker spends most of its time writing checkpoints, and `write!` takes three
/// times as long as this function.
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
/// Returns an error if the disk fails. The old file then remains.
pub fn write_epochs(
    directory: &str,
    entries: &[EpochEntry],
    flush: DirectoryFlush,
    disk: &mut dyn Disk,
) -> Result<(), DiskError> {
    replace(directory, super::leader_epochs::FILE_NAME, text_of_epochs(entries), flush, disk)
}

/// Writes `leader-epoch-checkpoint` without flushing it, as Kafka 3.7 does after it removes entries (simulator rule
/// `trimmed-epochs`). A power failure may leave a partial file.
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

/// Atomically replaces the content of a file, by writing a temporary file and renaming it.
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

/// Reads a whole file as UTF-8 text. Returns `None` if the file does not exist.
pub(crate) fn read_text(path: &str, disk: &mut dyn Disk) -> Result<Option<String>, CheckpointError> {
    let Some(bytes) = read(path, disk)? else { return Ok(None) };
    String::from_utf8(bytes.to_vec()).map(Some).map_err(|_| CheckpointError::Malformed)
}

/// Reads the whole of a small file. Returns `None` if the file does not exist.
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
    fn push_number_matches_to_string() {
        for number in [0, 7, 10, -1, 90_210, i64::MAX, i64::MIN] {
            let mut text = String::new();
            push_number(&mut text, number);
            assert_eq!(text, number.to_string());
        }
    }

    #[test]
    fn the_cached_text_equals_freshly_formatted_text() {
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
    fn only_kafkas_format_is_accepted() {
        let pairs = |text: &str| parse(text, |fields| (fields.len() == 2).then_some(fields.join("/")));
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
