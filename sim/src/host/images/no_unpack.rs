//! Replaces `unpack.rs` on the systems that have neither Unix's links nor virtual time.

use std::io::{self, Read};
use std::path::Path;

pub(super) struct Unpacker;

impl Unpacker {
    pub fn new(_: &Path) -> io::Result<Unpacker> {
        Err(io::Error::new(io::ErrorKind::Unsupported, "an image needs Linux"))
    }

    pub fn apply(&mut self, _: impl Read) -> io::Result<()> {
        unreachable!("no value of this type is created")
    }

    pub fn finish(self) -> io::Result<()> {
        unreachable!("no value of this type is created")
    }
}
