//! Turns the bytes of a user's file into text.

use encoding_rs::UTF_8;
use std::borrow::Cow;

/// The text of some bytes, without a byte order mark.
pub struct Decoded<'a> {
    /// Has U+FFFD in place of invalid bytes.
    pub text: Cow<'a, str>,
    pub is_utf_16: bool,
    pub is_valid: bool,
}

/// Decodes bytes as UTF-16 if they start with its byte order mark, and otherwise as UTF-8.
pub fn decode(bytes: &[u8]) -> Decoded<'_> {
    let (text, encoding, has_errors) = UTF_8.decode(bytes);
    Decoded { text, is_utf_16: encoding != UTF_8, is_valid: !has_errors }
}
