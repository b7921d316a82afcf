//! Generates the simulation's random values. Each value is computed from the run's seed and from the value's purpose.
//! There is no shared random sequence, so sending an extra message changes no other random value. A clone of the
//! simulation gets the same values as the original.
//!
//! The values come from the ChaCha8 cipher, with the seed as its key. The cipher provides 2^64 independent streams of
//! 2^64 blocks each. A block has 16 words, and any block can be computed directly. The streams are assigned as follows:
//!
//! - Each network link has its own stream. The index into it is a message's send time.
//! - Each incarnation of a process has one stream for each purpose. The index into it is the number of values used so
//!   far.
//!
//! Every message needs a random latency. The messages on a link share one word of its stream for each 8 ms interval.
//! Each message mixes that word with its send time in microseconds.
//!
//! Blocks are kept in a small cache. The cache affects no result, so a clone of the simulation starts with an empty
//! one.

use super::chacha::{WORDS, chacha8};
use kafka::ids::NodeId;
use kafka::node::Purpose;
use kafka::phases::Periodic;
use kafka::time::Time;
use rand_chacha::ChaCha8Rng;
use rand_core::SeedableRng;

/// What a random value is used for, such as message latency. Each use has its own independent random values.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
#[repr(u8)]
pub enum Domain {
    /// The random jitter that is added to a message's minimum latency.
    Latency = 1,
    /// The random order of simulation events that are scheduled for the same time.
    Tie = 2,
    /// Random values that a simulated broker or client requests for its own use, for example for a retry backoff.
    Node = 3,
    /// Which unflushed writes survive a power failure.
    PowerLoss = 4,
    /// The random time offset of a process's periodic task, such as a heartbeat, at the start of the scenario.
    Phase = 5,
    /// Which packets a link loses.
    Loss = 6,
}

/// The part of a generated record, its key or its value, that a random value is used for.
///
/// These variants and those of `Purpose` each select a stream of random values by their discriminant. The discriminants
/// here are higher than all those of `Purpose`, so that no two variants share a stream.
#[derive(Copy, Clone)]
pub(crate) enum RecordPart {
    Key = 0xF0,
    Value = 0xF1,
}

/// The source of all random values in a run: a random-access table that is computed from the seed.
pub struct Entropy {
    pub key: [u32; 8],
    /// The bits that are inverted in the random values of identifiers, such as topic ids. Usually there are none.
    identifier_mask: u64,
    /// Whether the seed is 0.
    is_calm: bool,
    cache: Vec<Line>,
}

/// An entry of the cache of random values: one block of ChaCha8 output, with its stream number and block number. Stream
/// number 0 is never used, so it marks an empty entry.
#[derive(Copy, Clone, Default)]
struct Line {
    stream: u64,
    block: u64,
    words: [u32; WORDS],
}

/// The size of the cache of random ChaCha8 output blocks, as a power of two. With 2^8 entries, a few hundred network
/// links can share the cache with few collisions.
const LINE_INDEX_BITS: u32 = 8;
/// The length of the time interval for which a network link uses one random 32-bit word, as a power of two: 2^13 = 8192
/// µs. The random values of all messages that are sent on the link in that interval are derived from that word.
pub const WORD_BITS: u32 = 13;

impl Clone for Entropy {
    fn clone(&self) -> Self {
        Entropy {
            key: self.key,
            identifier_mask: self.identifier_mask,
            is_calm: self.is_calm,
            cache: Vec::new(),
        }
    }
}

impl Entropy {
    /// Creates the source of all random values for a run with this seed.
    pub fn new(seed: u64) -> Entropy {
        let bytes = ChaCha8Rng::seed_from_u64(seed).get_seed();
        let key = std::array::from_fn(|index| u32::from_le_bytes(bytes.as_chunks().0[index]));
        Entropy { key, identifier_mask: 0, is_calm: seed == 0, cache: Vec::new() }
    }

    /// Selects other random identifiers for each `variant`, and leaves all other random values as they are.
    pub(crate) fn vary_identifiers(&mut self, variant: u32) {
        self.identifier_mask = mix(variant.into());
    }

    /// Returns the random value for the network link between two nodes at the time `at`. To get a value that concerns
    /// only one node, pass that node as both `from` and `to`.
    #[inline]
    pub fn at(&mut self, domain: Domain, from: NodeId, to: NodeId, at: Time) -> u64 {
        let stream = (domain as u64) << 56 | u64::from(from.0) << 16 | u64::from(to.0);
        let block = (at.0 >> WORD_BITS) / WORDS as u64;
        let place = (stream.wrapping_mul(0x9E37_79B9_7F4A_7C15) >> (64 - LINE_INDEX_BITS)) as usize;
        if self.cache.is_empty() {
            self.cache.resize(1 << LINE_INDEX_BITS, Line::default());
        }
        let line = &mut self.cache[place];
        if (line.stream, line.block) != (stream, block) {
            (line.stream, line.block) = (stream, block);
            line.words = chacha8(&self.key, stream, block);
        }
        let word = line.words[(at.0 >> WORD_BITS) as usize % WORDS];
        mix(u64::from(word) << 32 | (at.0 & ((1 << WORD_BITS) - 1)))
    }

    /// Returns one random value for a node's process. The same arguments always give the same value. `life` is the
    /// process's incarnation number. `ordinal` is the value's index among the values for this `purpose`.
    pub fn of_node(&self, node: NodeId, life: u32, purpose: Purpose, ordinal: u32) -> u64 {
        let value = self.ordinal(Domain::Node, purpose as u8, node, life, ordinal);
        match purpose {
            Purpose::Identifier | Purpose::FetchSession => value ^ self.identifier_mask,
            Purpose::LastIsrMember if self.is_calm => 0,
            _ => value,
        }
    }

    /// Returns one of the random values that decide which unflushed disk writes survive a power failure. `ordinal` is
    /// the value's position in that series of values. `life` is the incarnation number of the process that was running
    /// when the power failed.
    pub fn of_power_loss(&self, node: NodeId, life: u32, ordinal: u32) -> u64 {
        self.ordinal(Domain::PowerLoss, 0, node, life, ordinal)
    }

    /// Returns the random value that determines the time offset of a node's periodic task, such as a heartbeat.
    pub fn of_phase(&self, node: NodeId, task: Periodic) -> u64 {
        self.ordinal(Domain::Phase, task as u8, node, 0, 0)
    }

    /// Returns the random value used to generate the key or the value (`part`) of a record that a scenario produces.
    /// `style` identifies the scenario step that defines the series of records, and `ordinal` is the record's index in
    /// that series.
    pub(crate) fn of_record(&self, producer: NodeId, style: u32, part: RecordPart, ordinal: u32) -> u64 {
        self.ordinal(Domain::Node, part as u8, producer, style, ordinal)
    }

    fn ordinal(&self, domain: Domain, purpose: u8, node: NodeId, life: u32, ordinal: u32) -> u64 {
        let stream =
            (domain as u64) << 56 | u64::from(purpose) << 48 | u64::from(node.0) << 32 | u64::from(life);
        let word = 2 * u64::from(ordinal);
        let (words, place) = (chacha8(&self.key, stream, word / WORDS as u64), word as usize % WORDS);
        u64::from(words[place]) | u64::from(words[place + 1]) << 32
    }
}

/// Scales a random value to the range `0..=bound`, without division.
pub fn up_to(draw: u64, bound: u64) -> u64 {
    ((u128::from(draw) * (u128::from(bound) + 1)) >> 64) as u64
}

/// Mixes the bits of a word with MurmurHash3's finalizer: each input bit flips about half of the output bits.
pub fn mix(word: u64) -> u64 {
    let word = (word ^ word >> 33).wrapping_mul(0xFF51_AFD7_ED55_8CCD);
    let word = (word ^ word >> 33).wrapping_mul(0xC4CE_B9FE_1A85_EC53);
    word ^ word >> 33
}
