//! The run hash: a 64-bit hash of every event in a run, used to check determinism.
//!
//! Every event is encoded field by field, little-endian. The bytes are hashed with xxh3 in blocks of about 2 KB, each
//! seeded with the hash of the earlier blocks. The encoding is explicit ([`super::encoding`]), because the output of
//! `derive(Hash)` is not stable. Reading the hash at any time does not change it.

use xxhash_rust::xxh3::xxh3_64_with_seed;

/// The run hash: a hash of all events of a simulation run so far, used to check that the run is deterministic.
#[derive(Clone)]
pub struct RunningHash {
    state: u64,
    filled: usize,
    mute: bool,
    buffer: [u8; BLOCK],
}

const BLOCK: usize = 2048;

/// Packs two 32-bit numbers into one 64-bit word.
#[inline]
pub fn two(low: i32, high: i32) -> u64 {
    u64::from(low as u32) | u64::from(high as u32) << 32
}

impl Default for RunningHash {
    fn default() -> Self {
        RunningHash { state: 0, filled: 0, mute: false, buffer: [0; BLOCK] }
    }
}

impl RunningHash {
    /// Stops adding simulation events to the run hash. A benchmark uses this to measure how much time hashing takes.
    pub fn mute(&mut self) {
        self.mute = true;
    }

    /// Returns whether the run hash is turned off. If it is, callers need not encode events for the hash.
    #[inline]
    pub fn is_mute(&self) -> bool {
        self.mute
    }

    /// Appends eight bytes to the hash input.
    #[inline]
    pub fn put(&mut self, word: u64) {
        self.put_all([word]);
    }

    /// Appends several 64-bit words to the input of the run hash. The input is buffered and hashed in blocks. If the
    /// words do not all fit in the current block, they all go into a new one. This way the free space is checked only
    /// once.
    #[inline]
    pub fn put_all<const N: usize>(&mut self, words: [u64; N]) {
        if self.filled + 8 * N > BLOCK {
            self.finish_block();
        }
        let place = &mut self.buffer[self.filled..self.filled + 8 * N];
        // Split the buffer into fixed-size chunks, so that copying each 64-bit word compiles to one store instruction
        // instead of a function call.
        for (bytes, word) in place.as_chunks_mut().0.iter_mut().zip(words) {
            *bytes = word.to_le_bytes();
        }
        self.filled += 8 * N;
    }

    /// Appends two 32-bit numbers to the hash input, as one 64-bit word.
    #[inline]
    pub fn put_two(&mut self, low: i32, high: i32) {
        self.put(two(low, high));
    }

    /// Appends a byte string to the hash input, prefixed with its length.
    #[inline]
    pub fn put_bytes(&mut self, bytes: &[u8]) {
        self.put_named(bytes, 0);
    }

    /// Appends a byte string and a 32-bit `number` to the input of the run hash. The string's length and `number` are
    /// packed into one 64-bit word, which is followed by the bytes.
    #[inline]
    pub fn put_named(&mut self, bytes: &[u8], number: i32) {
        assert!((bytes.len() as u64) < 1 << 32, "the length of a hashed byte string must fit in 32 bits");
        self.put(bytes.len() as u64 | u64::from(number as u32) << 32);
        match self.buffer.get_mut(self.filled..self.filled + bytes.len()) {
            Some(place) => {
                place.copy_from_slice(bytes);
                self.filled += bytes.len();
            }
            None => self.put_long(bytes),
        }
    }

    #[cold]
    fn put_long(&mut self, mut bytes: &[u8]) {
        while !bytes.is_empty() {
            if self.filled == BLOCK {
                self.finish_block();
            }
            let fits = bytes.len().min(BLOCK - self.filled);
            self.buffer[self.filled..self.filled + fits].copy_from_slice(&bytes[..fits]);
            self.filled += fits;
            bytes = &bytes[fits..];
        }
    }

    /// Returns the current value of the run hash, which covers all data that has been appended to it so far.
    #[inline]
    pub fn value(&self) -> u64 {
        xxh3_64_with_seed(&self.buffer[..self.filled], self.state)
    }

    fn finish_block(&mut self) {
        self.state = self.value();
        self.filled = 0;
    }
}
