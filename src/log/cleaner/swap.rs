//! Replaces old segments with a cleaned one, so that a crash leaves either the old or the new records
//! (`LocalLog.replaceSegments`, `LogLoader.load`).
//!
//! | step | files afterwards                          | a broker that restarts now                           |
//! |------|-------------------------------------------|------------------------------------------------------|
//! | 1    | old segments, new `.cleaned` files        | deletes the `.cleaned` files                         |
//! | 2    | old segments, new `.swap` files           | deletes the segments that the `.swap` file covers    |
//! | 3    | old `.deleted` files, new `.swap` files   | deletes the `.deleted` files, and renames the others |
//! | 4    | old `.deleted` files, the new segment     | deletes the `.deleted` files                         |
//!
//! The directory is flushed only after the last step, and only from 3.0 on (rule `directory-flush`).

use super::filter::RemovedRecord;
use super::round::CleanerStep;
use crate::disk::{Disk, DiskError, HEADER_LENGTH};
use crate::ids::Offset;
use crate::log::batch::BatchHeader;
use crate::log::partition_log::{BatchInfo, LogError, PartitionLog};
use crate::log::recovery::InterruptedCompaction;
use crate::log::segment::{self, Segment};
use crate::log::transaction_index::IndexedAbort;
use crate::safety::LogCheck;
use crate::time::Time;
use std::ops::Range;
use std::sync::Arc;

/// The suffix of the files of a segment that the cleaner is writing.
pub(super) const CLEANED: &str = ".cleaned";
/// The suffix of the files of a cleaned segment that is complete, but has not replaced the old segments yet.
const SWAP: &str = ".swap";

/// How far the log cleaner has got in replacing old segments with a cleaned one: the last step that it completed.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Stage {
    Written,
    Prepared,
    Replaced,
    Installed,
}

/// A cleaned segment that replaces a group of old segments.
#[derive(Clone, Debug)]
pub(super) struct Replacement {
    pub segment: Segment,
    /// The offset range of the old segments that the cleaned segment replaces.
    offsets: Range<Offset>,
    /// The batches of the cleaned segment, each with its byte position in the `.log` file.
    pub batches: Vec<(BatchInfo, u32)>,
    /// The entries of the new segment's transaction index.
    pub aborts: Vec<IndexedAbort>,
    /// The records that the log cleaner removed when it copied the old segments into the new one.
    pub removed: Vec<RemovedRecord>,
    pub stage: Stage,
}

impl Replacement {
    pub fn new(segment: Segment, offsets: Range<Offset>) -> Replacement {
        let (batches, aborts, removed) = Default::default();
        Replacement { segment, offsets, batches, aborts, removed, stage: Stage::Written }
    }
}

impl PartitionLog {
    /// Performs the next step of replacing old segments with a cleaned one.
    pub(super) fn advance_replacement(
        &mut self,
        new: &mut Replacement,
        now: Time,
        disk: &mut dyn Disk,
    ) -> Result<CleanerStep, LogError> {
        let base = new.segment.base;
        match new.stage {
            Stage::Written => {
                self.require_files([&new.segment], CLEANED, disk)?;
                segment::change_suffix(&self.directory, base, CLEANED, SWAP, disk)?;
                new.stage = Stage::Prepared;
                Ok(CleanerStep::Prepared(base))
            }
            Stage::Prepared => {
                let segments = self.replace_segments(new, now, disk)?;
                new.stage = Stage::Replaced;
                let removed = std::mem::take(&mut new.removed);
                Ok(CleanerStep::Replaced { offsets: new.offsets.clone(), segments, removed })
            }
            Stage::Replaced => {
                self.require_files([&new.segment], SWAP, disk)?;
                segment::change_suffix(&self.directory, base, SWAP, "", disk)?;
                if !new.aborts.is_empty() {
                    self.aborts.add_file(base);
                }
                if self.rules.directory_flush.after_rename() {
                    disk.flush_directory(&self.directory)?;
                }
                new.stage = Stage::Installed;
                Ok(CleanerStep::Installed(base))
            }
            Stage::Installed => {
                panic!("the cleaned segment {base} of {} is already installed", self.partition)
            }
        }
    }

    /// Puts a cleaned segment into the log in place of the old segments, and marks those as deleted. Returns the number
    /// of old segments.
    fn replace_segments(
        &mut self,
        new: &mut Replacement,
        now: Time,
        disk: &mut dyn Disk,
    ) -> Result<usize, LogError> {
        let Range { start, end } = new.offsets;
        let below = |offset| self.closed.partition_point(|segment: &Segment| segment.base < offset);
        let places = below(start)..below(end);
        self.require_files(&self.closed[places.clone()], "", disk)?;
        let old: Vec<Segment> = Arc::make_mut(&mut self.closed).splice(places, [new.segment]).collect();
        self.batches.replace(segment::batches_of(&self.batches, start, Some(end)), &new.batches);
        self.aborts.replace(start..end, &new.aborts);
        self.lifecycle.replacements += 1;
        for segment in &old {
            self.mark_deleted(segment, now, disk)?;
        }
        let is_of_merged_segment =
            |offset| offset != start && old.iter().any(|segment| segment.base == offset);
        self.producers.delete_snapshots(&self.directory, is_of_merged_segment, disk)?;
        Ok(old.len())
    }
}

/// The renames and deletions that a restarting broker must perform if it crashed while the log cleaner was replacing
/// segments.
#[derive(Default)]
pub(in crate::log) struct Completion<'a> {
    /// The names of the cleaned segments' `.swap` files, which log recovery renames to remove that suffix.
    pub swaps: Vec<&'a str>,
    /// The base offsets of the old segments that log recovery deletes, because `.swap` files replace them.
    pub replaced: Vec<Offset>,
}

impl<'a> Completion<'a> {
    /// Determines which `.swap` files log recovery must rename and which old segments it must delete, but changes no
    /// file. `names` are the files in the log's directory.
    pub fn plan(
        directory: &str,
        names: &'a [String],
        disk: &mut dyn Disk,
    ) -> Result<Completion<'a>, DiskError> {
        let first_unfinished =
            names.iter().filter(|name| name.ends_with(CLEANED)).filter_map(|name| offset_of(name)).min();
        let is_complete = |name: &&str| {
            let is_unfinished = |base| first_unfinished.is_some_and(|first| base >= first);
            name.ends_with(SWAP)
                && offset_of(name).is_some_and(|base| !LogCheck::IncompleteSwap.decides(is_unfinished(base)))
        };
        let swaps: Vec<&str> = names.iter().map(String::as_str).filter(is_complete).collect();
        let mut replaced = Vec::new();
        for swap in &swaps {
            let Some(base) = segment::base_offset(swap, ".log.swap") else { continue };
            // Always delete the old segment that has the same base offset as the `.swap` file. Even if its `.log` file
            // is gone, its index files may remain.
            replaced.push(base);
            let covered = base + 1..end_offset(&format!("{directory}/{swap}"), base, disk)?;
            let old = names.iter().filter_map(|name| segment::base_offset(name, ".log"));
            replaced.extend(old.filter(|old| covered.contains(old)));
        }
        Ok(Completion { swaps, replaced })
    }
}

/// Finishes replacing old segments with a cleaned one, after a crash interrupted the log cleaner. `names` are the files
/// in the log's directory. Returns `None` if there are no `.cleaned` or `.swap` files. The caller must delete any such
/// files that remain afterwards.
pub(in crate::log) fn recover(
    directory: &str,
    names: &[String],
    disk: &mut dyn Disk,
) -> Result<Option<InterruptedCompaction>, DiskError> {
    let planned = Completion::plan(directory, names, disk)?;
    let completes = LogCheck::InterruptedSwap.decides(!planned.swaps.is_empty());
    let Completion { swaps, replaced } = if completes { planned } else { Completion::default() };
    for old in replaced {
        segment::delete_with_suffix(directory, old, "", disk)?;
    }
    for swap in &swaps {
        let path = format!("{directory}/{swap}");
        disk.rename(&path, &path[..path.len() - SWAP.len()])?;
    }
    let mut found = InterruptedCompaction::default();
    for name in names.iter().filter(|name| name.ends_with(CLEANED) || name.ends_with(SWAP)) {
        let bases = if swaps.contains(&name.as_str()) { &mut found.completed } else { &mut found.discarded };
        bases.extend(offset_of(name));
    }
    Ok(Some(found).filter(|found| !found.completed.is_empty() || !found.discarded.is_empty()))
}

/// Returns the base offset in the name of any file of a segment.
fn offset_of(name: &str) -> Option<Offset> {
    name.split('.').next()?.parse().ok().map(Offset)
}

/// Returns the offset after the last batch in a segment's `.log` file, or `base` if the file is empty.
fn end_offset(path: &str, base: Offset, disk: &mut dyn Disk) -> Result<Offset, DiskError> {
    let file = disk.open(path, false)?;
    let (mut position, mut end) = (0, base);
    while let Some(header) = BatchHeader::decode(&disk.read(file, position, HEADER_LENGTH)?) {
        let last = header.base_offset.0.checked_add(i64::from(header.last_offset_delta));
        let Some(last) = last.filter(|_| header.size() >= header.length() as u64) else { break };
        (position, end) = (position + header.size(), Offset(last.saturating_add(1)));
    }
    disk.close(file);
    Ok(end)
}
