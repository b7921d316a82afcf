//! What a host name can consist of.

/// The most bytes of a machine's own name in Linux.
pub const LONGEST_HOST_NAME: usize = 64;

/// Compose also allows `_`, which DNS does not.
pub fn is_in_host_name(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || "._-".contains(letter)
}
