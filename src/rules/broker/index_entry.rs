//! Which offset a broker writes into an entry of the offset index affects only the bytes of `.index` files.
//!
//! The log adds an entry for the first append after `index.interval.bytes`, at the position where that append starts.
//! Up to 1.1 the entry has the first offset of the append. From 2.0 (KAFKA-6530) it has the last offset, which is known
//! without decompressing a message of the formats before v2.

use crate::era::Release;
use crate::ids::Offset;

rule! {
    /// Which offset a broker writes into an entry of the offset index.
    IndexEntry("index-entry", Storing) {
        /// The index entry has the first offset of the append.
        FirstOffset("first-offset", "before KAFKA-6530", [(Release::FIRST, Release::new(2, 0, 0))]),
        /// The index entry has the last offset of the append.
        LastOffset("last-offset", "KAFKA-6530", [(Release::new(2, 0, 0), Release::NEXT)]),
    }
}

impl IndexEntry {
    /// Returns the offset to index for an append that covers `first` to `last`.
    pub fn offset(self, first: Offset, last: Offset) -> Offset {
        match self {
            IndexEntry::FirstOffset => first,
            IndexEntry::LastOffset => last,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_index_has_the_last_offset_from_2_0() {
        let named = |release| IndexEntry::of(release).offset(Offset(3), Offset(5));
        assert_eq!(named(Release::new_0(10, 2, 2)), Offset(3));
        assert_eq!(named(Release::new(1, 1, 1)), Offset(3));
        assert_eq!(named(Release::new(2, 0, 0)), Offset(5));
        assert_eq!(named(Release::new(3, 9, 1)), Offset(5));
    }
}
