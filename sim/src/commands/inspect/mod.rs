//! `trial disk`: shows the files on a broker's disk at a given time in a run. It also performs lookups in a partition's
//! indexes.
//!
//! Everything is read from the bytes of the files, so a broker that is down can be inspected too.
//!
//! - [`segment_file`] decodes a segment.
//! - [`listing`] describes every file.
//! - [`lookup`] searches the indexes.
//! - [`snapshot`] finds the state of a run at a given time.

pub(crate) mod listing;
pub(crate) mod log_dirs;
pub(crate) mod lookup;
pub(crate) mod segment_file;
pub(crate) mod snapshot;
