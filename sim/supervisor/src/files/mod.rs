//! The programs' files: private temporary directories, virtual times, and the writes that a power failure loses.

pub mod disks;
pub mod file_times;
pub mod leftovers;
pub mod rescue;
pub mod temporary;
pub mod walk;
