//! The released module `trial::record_name`.

pub use crate::base::record_name::{LONGEST, RecordName, is_name, own};
