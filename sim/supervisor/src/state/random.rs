//! The random sequences of a run. Each group and each process has its own, which follow from its place in the family.
//! So what one of them draws, and how many children it starts, does not change the numbers of another.

use crate::state::ContainerId;
use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};

/// The seed of one group or process.
#[derive(Copy, Clone)]
pub struct Seed(u64);

/// The number of the first stream of a seed that gives the seed of a child.
const FIRST_CHILD: u64 = 2;

impl Seed {
    /// Returns the seed of the group that follows `earlier` ones in a container.
    pub fn of_group(of_run: u64, container: ContainerId, earlier: u32) -> Seed {
        Seed(of_run).of_child(container.0).of_child(earlier)
    }

    /// Returns the seed of the child that follows `earlier` ones.
    pub fn of_child(self, earlier: u32) -> Seed {
        Seed(self.stream(FIRST_CHILD + u64::from(earlier)).word())
    }

    /// Returns the bytes that a program gets when it asks for random ones.
    pub fn entropy(self) -> Random {
        self.stream(0)
    }

    /// Returns the numbers that decide when something runs, and how late it is.
    pub fn timing(self) -> Random {
        self.stream(1)
    }

    fn stream(self, number: u64) -> Random {
        let mut generator = ChaCha8Rng::seed_from_u64(self.0);
        generator.set_stream(number);
        Random(generator)
    }
}

pub struct Random(ChaCha8Rng);

impl Random {
    pub fn word(&mut self) -> u64 {
        self.0.next_u64()
    }

    pub fn below(&mut self, bound: u64) -> u64 {
        assert!(bound > 0, "no number is below 0");
        ((u128::from(self.word()) * u128::from(bound)) >> 64) as u64
    }

    pub fn within(&mut self, range: std::ops::Range<u64>) -> u64 {
        range.start + self.below(range.end - range.start)
    }

    pub fn fill(&mut self, bytes: &mut [u8]) {
        self.0.fill_bytes(bytes);
    }
}

/// Returns a number that differs from run to run.
pub fn real_random() -> u64 {
    use std::hash::{BuildHasher, RandomState};
    RandomState::new().hash_one(std::time::Instant::now())
}
