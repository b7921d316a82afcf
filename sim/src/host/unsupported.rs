//! Replaces `supervised.rs` on the systems that have no virtual time.

use super::interface::{Host, VirtualTime};
use std::io;

/// Returns why programs cannot run in virtual time here.
pub(crate) fn check() -> io::Result<()> {
    Err(unsupported())
}

pub(crate) fn start(_: VirtualTime) -> io::Result<Box<dyn Host>> {
    Err(unsupported())
}

fn unsupported() -> io::Error {
    io::Error::new(io::ErrorKind::Unsupported, "it needs Linux on x86-64")
}
