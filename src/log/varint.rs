//! Variable-length integers (KIP-98): seven bits per byte, lowest bits first. The top bit is set if more bytes follow.
//!
//! Signed ones are zigzag coded (0, -1, 1, -2, ... become 0, 1, 2, 3, ...). Kafka's class: `ByteUtils`.

/// Returns the zigzag encoding of a number.
#[inline]
fn zigzag(value: i64) -> u64 {
    ((value << 1) ^ (value >> 63)) as u64
}

/// Writes an unsigned varint.
#[inline(always)]
pub fn write_unsigned(out: &mut Vec<u8>, mut value: u64) {
    while value >= 0x80 {
        out.push(value as u8 | 0x80);
        value >>= 7;
    }
    out.push(value as u8);
}

/// Writes a signed integer as a zigzag-encoded varint. A varlong of the same value has the same bytes.
#[inline(always)]
pub fn write(out: &mut Vec<u8>, value: i64) {
    write_unsigned(out, zigzag(value));
}

/// Returns the number of bytes that [`write()`] produces for `value`.
#[inline]
pub fn size(value: i64) -> usize {
    match zigzag(value) {
        ..0x80 => 1,
        0x80..0x4000 => 2,
        large => (large.ilog2() / 7 + 1) as usize,
    }
}

/// Reads an unsigned varint that is at most `bytes` bytes long, and advances `input` past it. Returns `None` if the
/// varint is incomplete, is too long, or does not fit into 64 bits.
fn read_bytes(input: &mut &[u8], bytes: usize) -> Option<u64> {
    let mut value = 0u64;
    for (index, byte) in input.iter().take(bytes).enumerate() {
        let bits = u64::from(byte & 0x7f);
        if index == 9 && bits > 1 {
            return None;
        }
        value |= bits << (7 * index);
        if byte & 0x80 == 0 {
            *input = &input[index + 1..];
            return Some(value);
        }
    }
    None
}

/// Reads an unsigned varint of 32 bits.
#[inline]
pub fn read_unsigned(input: &mut &[u8]) -> Option<u32> {
    u32::try_from(read_bytes(input, 5)?).ok()
}

/// Reads a signed number of 64 bits (a varlong).
pub fn read_long(input: &mut &[u8]) -> Option<i64> {
    let coded = read_bytes(input, 10)?;
    Some((coded >> 1) as i64 ^ -((coded & 1) as i64))
}

/// Reads a signed number of 32 bits (a varint).
pub fn read(input: &mut &[u8]) -> Option<i32> {
    let coded = read_unsigned(input)?;
    Some((coded >> 1) as i32 ^ -((coded & 1) as i32))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_truncated_or_overlong_varint_is_rejected() {
        assert_eq!(read(&mut &[0x80, 0x80][..]), None);
        assert_eq!(read(&mut &[0xff, 0xff, 0xff, 0xff, 0x1f][..]), None);
        assert_eq!(read_long(&mut &[0xff; 10][..]), None);
        assert_eq!(read_unsigned(&mut &[][..]), None);
    }

    #[test]
    fn size_matches_the_encoded_length() {
        for value in [0, -1, 63, 64, -64, -65, 8191, 8192, i64::from(i32::MAX), i64::MIN, i64::MAX] {
            let mut bytes = Vec::new();
            write(&mut bytes, value);
            assert_eq!(bytes.len(), size(value), "{value}");
            let mut input = &bytes[..];
            assert_eq!(read_long(&mut input), Some(value));
            assert!(input.is_empty());
        }
    }
}
