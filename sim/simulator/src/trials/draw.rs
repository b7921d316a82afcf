//! Random values for generating scenarios. Only integer arithmetic is used, so a seed gives the same values on every
//! machine.
//!
//! Each part of a plan makes its choices from a [`Random`] stream that depends only on the seed and the part's name. A
//! change of one part therefore leaves the choices of the others alone. A [`Draw`] serves code that needs the same
//! values again.

use crate::engine::schedule::entropy::{mix, up_to};
use rand_chacha::ChaCha8Rng;
use rand_core::{Rng, SeedableRng};
use std::cell::Cell;
use xxhash_rust::xxh3::xxh3_64;

/// The part of a generated scenario that a random value is used for.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
#[repr(u16)]
pub enum Purpose {
    /// Random values for one fault.
    Fault = 9,
    /// Random values that choose the partition on which a trial concentrates its faults.
    Focus = 11,
    /// Random values for the start of a burst of faults.
    Burst = 12,
}

/// The source of all random values from which the scenario of one seed is generated.
#[derive(Clone)]
pub struct Draws(ChaCha8Rng);

/// Scenario generation and the simulation itself use the same seed. The generator adds this constant to the ids of its
/// random number streams, so that the two get independent random numbers.
const DOMAIN: u64 = 0x70 << 56;

impl Draws {
    /// Creates the source of random values for a seed.
    pub fn new(seed: u64) -> Draws {
        Draws(ChaCha8Rng::seed_from_u64(seed))
    }

    /// Returns the random values for generating one item of a scenario. The [`Purpose`] gives the kind of item (such as
    /// a fault), and `ordinal` says which one (such as the third).
    pub fn about(&self, purpose: Purpose, ordinal: u32) -> Draw {
        self.words(DOMAIN | (purpose as u64) << 32 | u64::from(ordinal))
    }

    /// Returns the stream with this name.
    pub fn stream(&self, name: &str) -> Random {
        Random::starting_from(self.words(xxh3_64(name.as_bytes())))
    }

    fn words(&self, stream: u64) -> Draw {
        let mut rng = self.0.clone();
        rng.set_stream(stream);
        rng.set_word_pos(0);
        let mut words = [0; WORDS];
        words.iter_mut().for_each(|word| *word = rng.next_u64());
        Draw(words)
    }
}

/// The number of random values that are available for generating one item of a scenario, such as one fault.
pub const WORDS: usize = 24;

/// A fixed array of random values, used to generate one item of a scenario, such as one fault. Each method takes an
/// array index (`place`) and computes its result from the value at that index. Repeating a call therefore gives the
/// same result.
#[derive(Copy, Clone, Debug)]
pub struct Draw([u64; WORDS]);

impl Draw {
    /// Returns a number from 0 to `bound`, inclusive.
    pub fn up_to(&self, place: usize, bound: u64) -> u64 {
        up_to(self.0[place], bound)
    }

    /// Returns a number from `least` to `most`, inclusive.
    pub fn between(&self, place: usize, least: u64, most: u64) -> u64 {
        least + self.up_to(place, most - least)
    }

    /// Returns true with probability 1 / `of`.
    pub fn one_in(&self, place: usize, of: u64) -> bool {
        self.up_to(place, of - 1) == 0
    }

    /// Returns true with probability `cases` / 10.
    pub fn in_ten(&self, place: usize, cases: u64) -> bool {
        self.up_to(place, 9) < cases
    }

    /// Chooses a random element of the slice `all`. Every element is equally likely.
    pub fn of<T: Clone>(&self, place: usize, all: &[T]) -> T {
        all[self.up_to(place, all.len() as u64 - 1) as usize].clone()
    }

    /// Chooses one element of `all` with probability proportional to its weight.
    pub fn weighed<T: Copy>(&self, place: usize, all: &[(T, u32)]) -> T {
        Random(Cell::new(self.0[place])).weighed(all)
    }
}

/// A stream of random choices. A clone repeats the choices of its original.
#[derive(Clone)]
pub struct Random(Cell<u64>);

impl Random {
    pub fn starting_from(draw: Draw) -> Random {
        Random(Cell::new(draw.0[0]))
    }

    fn next_word(&self) -> u64 {
        let word = self.0.get();
        self.0.set(mix(word.wrapping_add(0x9e37_79b9_7f4a_7c15)));
        word
    }

    /// Returns an independent stream. Its clones let several nodes make the same choices.
    pub fn fork(&self) -> Random {
        Random(Cell::new(mix(!self.next_word())))
    }

    /// Returns a number from 0 to `bound`, inclusive.
    pub fn up_to(&self, bound: u64) -> u64 {
        up_to(self.next_word(), bound)
    }

    /// Returns a number from `least` to `most`, inclusive.
    pub fn between(&self, least: u64, most: u64) -> u64 {
        least + self.up_to(most - least)
    }

    pub fn one_in(&self, of: u64) -> bool {
        self.up_to(of - 1) == 0
    }

    /// Returns true with probability `cases` / 10.
    pub fn in_ten(&self, cases: u64) -> bool {
        self.up_to(9) < cases
    }

    pub fn index_in<T>(&self, all: &[T]) -> usize {
        self.up_to(all.len() as u64 - 1) as usize
    }

    pub fn of<T: Clone>(&self, all: &[T]) -> T {
        all[self.index_in(all)].clone()
    }

    /// Chooses an element with a probability that is proportional to its weight.
    pub fn weighed<T: Copy>(&self, all: &[(T, u32)]) -> T {
        let total: u64 = all.iter().map(|(_, weight)| u64::from(*weight)).sum();
        let mut left = self.up_to(total - 1);
        for (one, weight) in all {
            match left.checked_sub(u64::from(*weight)) {
                Some(less) => left = less,
                None => return *one,
            }
        }
        unreachable!("the random value is less than the total weight")
    }

    pub fn shuffled<T: Clone>(&self, all: &[T]) -> Vec<T> {
        let mut left = all.to_vec();
        all.iter().map(|_| left.remove(self.index_in(&left))).collect()
    }
}
