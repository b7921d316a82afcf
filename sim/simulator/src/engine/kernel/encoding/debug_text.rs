//! Encodes the messages that have no hand-written encoding, for the run hash.

use super::head;
use crate::engine::kernel::hash::RunningHash;
use kafka::error::ErrorCode;
use std::collections::BTreeMap;
use std::fmt::{self, Write};
use std::sync::LazyLock;

/// The error codes that are hashed by their protocol name instead of their `Debug` text. The choice is arbitrary, but
/// changing it changes the hashes of runs. A new code needs no entry.
const BY_PROTOCOL_NAME: [i16; 39] = [
    29, 30, 31, 33, 34, 43, 53, 54, 57, 58, 60, 61, 64, 65, 68, 69, 73, 86, 91, 92, 93, 100, 103, 104, 106,
    110, 111, 112, 113, 114, 115, 121, 122, 123, 124, 128, 129, 133, 136,
];

/// The hashed names of those codes and of one that is shortened, by their `Debug` text.
static HASHED_NAMES: LazyLock<BTreeMap<String, &str>> = LazyLock::new(|| {
    let names = BY_PROTOCOL_NAME.map(ErrorCode::of).map(|code| (format!("{code:?}"), code.newest_name()));
    let mut names = BTreeMap::from(names);
    names.insert(format!("{:?}", ErrorCode::INVALID_TOPIC_EXCEPTION), "InvalidTopic");
    names
});

/// The text that is hashed. `Debug` writes each name in one piece.
struct HashedText(String);

impl Write for HashedText {
    fn write_str(&mut self, piece: &str) -> fmt::Result {
        let is_name = piece.starts_with(|first: char| first.is_ascii_uppercase());
        let hashed_name = is_name.then(|| HASHED_NAMES.get(piece).copied()).flatten();
        self.0.write_str(hashed_name.unwrap_or(piece))
    }
}

/// Hashes a message by its `Debug` text. That text has the API's name and every field, and is the same on every
/// machine. It is slow, so frequent messages need their own encoding.
#[cold]
pub(super) fn by_debug_text(hash: &mut RunningHash, message: &dyn fmt::Debug) {
    let mut text = HashedText(String::new());
    write!(text, "{message:?}").expect("writing to a string succeeds");
    head(hash, 254, 0, 0);
    hash.put_bytes(text.0.as_bytes());
}
