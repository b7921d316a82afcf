//! The start offset of a share-partition can lie within a record batch, and a read returns the whole batch.

use crate::era::Release;

rule! {
    /// Where a fetch starts to acquire after a share-partition was loaded with its start offset within a record batch.
    StartWithinBatch("start-within-batch", ShareGroups) {
        /// It can acquire from the first offset of the batch. Finished records are delivered again, and the start
        /// offset falls.
        FromBatch("from-batch", "before KAFKA-19954", [(Release::FIRST, Release::new(4, 2, 0))]),
        /// It acquires from the start offset.
        FromStart("from-start", "KAFKA-19954", [(Release::new(4, 2, 0), Release::NEXT)]),
    }
}

impl StartWithinBatch {
    /// Returns whether a fetch can acquire the offsets of the batch that are below the start offset.
    pub(crate) fn acquires_below_start(self) -> bool {
        self == StartWithinBatch::FromBatch
    }
}
