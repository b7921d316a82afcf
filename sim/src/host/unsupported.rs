//! Replaces `supervised.rs` on the systems that have no virtual time.

use super::interface::{CallDifference, Host, VirtualTime};
use std::io;
use std::path::Path;

/// Returns why programs cannot run in virtual time here.
pub(crate) fn check() -> io::Result<()> {
    Err(unsupported())
}

pub(crate) fn check_images() -> io::Result<()> {
    Err(unsupported())
}

pub(crate) fn start(_: VirtualTime<'_>) -> io::Result<Box<dyn Host + '_>> {
    Err(unsupported())
}

pub(crate) fn first_differing_call(_: [&Path; 2]) -> Option<CallDifference> {
    None
}

fn unsupported() -> io::Error {
    io::Error::new(io::ErrorKind::Unsupported, "it needs Linux on x86-64 or arm64")
}
