//! The released module `trial::disk`.

pub use crate::base::spec::Journal;
pub use crate::engine::disk::{SimDisk, VolumeFault};

pub mod write_back {
    pub use crate::engine::disk::write_back::{EXPIRES_AFTER, LOOKS_EVERY, WriteBack};
}
