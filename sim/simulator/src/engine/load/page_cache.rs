//! The page cache of a machine with hardware limits: which parts of the log segments are in memory, and which are not
//! yet on the disk.
//!
//! The least recently used page is evicted first. Index and checkpoint files are small, and count as always cached.
//!
//! This module decides only how long reads and writes take. Which data survives a power failure is decided by
//! [`crate::engine::disk`].
//!
//! Left out: deleting or truncating a segment does not free its pages. They are evicted like any others.

use kafka::collections::SortedMap;
use kafka::time::Time;
use std::ops::Range;

/// The cache is divided into about this many pages, which bounds the simulator's memory.
const PAGES: u64 = 16_384;
pub const SMALLEST_PAGE: u64 = 4096;

/// A page, identified by the number of its segment file and its index in that file.
type PageId = (u64, u64);

#[derive(Copy, Clone, Debug)]
struct Page {
    /// The page's key in `PageCache::by_use`.
    last_use: u64,
    bytes: u64,
}

/// The bytes of one segment file that are not yet on the disk.
#[derive(Copy, Clone, Debug)]
struct Dirty {
    bytes: u64,
    since: Time,
}

#[derive(Clone, Debug)]
pub struct PageCache {
    capacity: u64,
    page_size: u64,
    pages: SortedMap<PageId, Page>,
    /// The cached pages, least recently used first.
    by_use: SortedMap<u64, PageId>,
    uses: u64,
    cached_bytes: u64,
    dirty: SortedMap<u64, Dirty>,
    dirty_bytes: u64,
}

impl PageCache {
    /// Creates an empty page cache of `capacity` bytes.
    pub fn new(capacity: u64) -> PageCache {
        PageCache {
            capacity,
            page_size: (capacity / PAGES).max(SMALLEST_PAGE),
            pages: SortedMap::new(),
            by_use: SortedMap::new(),
            uses: 0,
            cached_bytes: 0,
            dirty: SortedMap::new(),
            dirty_bytes: 0,
        }
    }

    pub fn set_capacity(&mut self, capacity: u64) {
        self.capacity = capacity;
        self.evict();
    }

    pub fn dirty_bytes(&self) -> u64 {
        self.dirty_bytes
    }

    /// Returns whether the operating system writes dirty data in the background (`vm.dirty_background_ratio`, 10 %).
    pub fn needs_write_back(&self) -> bool {
        self.dirty_bytes > self.capacity / 10
    }

    /// Returns whether a thread that writes must wait for the disk (`vm.dirty_ratio`, 20 %). `flushing` is the number
    /// of bytes whose flush has been requested and has not finished.
    pub fn throttles_writers(&self, flushing: u64) -> bool {
        self.dirty_bytes + flushing > self.capacity / 5
    }

    /// Puts a range of a file into the cache. Returns how many bytes were not cached before, in whole pages.
    pub fn load(&mut self, file: u64, range: &Range<u64>, file_length: u64) -> u64 {
        let mut missing = 0;
        for index in self.indexes(range) {
            let bytes = self.bytes_in_page(index, file_length);
            self.uses += 1;
            match self.pages.insert((file, index), Page { last_use: self.uses, bytes }) {
                Some(old) => {
                    self.by_use.remove(&old.last_use);
                    self.cached_bytes -= old.bytes;
                }
                None => missing += bytes,
            }
            self.by_use.insert(self.uses, (file, index));
            self.cached_bytes += bytes;
            self.evict();
        }
        missing
    }

    /// Returns how many bytes of a range of a file are not cached, and leaves the cache unchanged.
    pub fn missing(&self, file: u64, range: &Range<u64>, file_length: u64) -> u64 {
        let missing = self.indexes(range).filter(|index| !self.pages.contains_key(&(file, *index)));
        missing.map(|index| self.bytes_in_page(index, file_length)).sum()
    }

    /// Adds to the bytes of a file that are not yet on the disk.
    pub fn mark_dirty(&mut self, file: u64, bytes: u64, now: Time) {
        self.dirty.entry(file).or_insert(Dirty { bytes: 0, since: now }).bytes += bytes;
        self.dirty_bytes += bytes;
    }

    /// Marks a file as written to the disk. Returns the number of bytes that must be written.
    pub fn flush(&mut self, file: u64) -> u64 {
        let bytes = self.dirty.remove(&file).map_or(0, |dirty| dirty.bytes);
        self.dirty_bytes -= bytes;
        bytes
    }

    /// Marks each dirty file as written to the disk if `is_written` returns true for the time when it became dirty.
    pub fn forget_dirty(&mut self, is_written: impl Fn(Time) -> bool) {
        self.dirty.retain(|_, dirty| !is_written(dirty.since));
        self.dirty_bytes = self.dirty.values().map(|dirty| dirty.bytes).sum();
    }

    /// Returns the file that has been dirty for the longest time, and the time at which it became dirty.
    pub fn oldest_dirty(&self) -> Option<(u64, Time)> {
        self.dirty.iter().map(|(file, dirty)| (*file, dirty.since)).min_by_key(|(_, since)| *since)
    }

    /// Marks a part of a file as written to the disk, at most a hundredth of the cache. Returns the size of that part.
    pub fn write_back(&mut self, file: u64) -> u64 {
        let part = (self.capacity / 100).max(SMALLEST_PAGE);
        match self.dirty.get_mut(&file) {
            Some(dirty) if dirty.bytes > part => {
                dirty.bytes -= part;
                self.dirty_bytes -= part;
                part
            }
            _ => self.flush(file),
        }
    }

    fn indexes(&self, range: &Range<u64>) -> Range<u64> {
        if range.is_empty() { 0..0 } else { range.start / self.page_size..range.end.div_ceil(self.page_size) }
    }

    fn bytes_in_page(&self, index: u64, file_length: u64) -> u64 {
        file_length.saturating_sub(index * self.page_size).min(self.page_size)
    }

    fn evict(&mut self) {
        while self.cached_bytes > self.capacity
            && let Some((_, id)) = self.by_use.pop_first()
        {
            self.cached_bytes -= self.pages.remove(&id).map_or(0, |page| page.bytes);
        }
    }
}
