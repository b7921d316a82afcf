//! Random draws for generating plans. Each draw depends only on the seed and its address: (purpose, ordinal, place).
//!
//! Draws are not sequential, so omitting one fault or record does not change any other draw. Only integers are used, so
//! a seed gives the same plan on every machine.

use crate::kernel::entropy::up_to;
use rand_chacha::ChaCha8Rng;
use rand_core::{RngCore, SeedableRng};

/// The part of a plan that a random draw is used for.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
#[repr(u16)]
pub enum Purpose {
    /// Brokers, topics, network.
    Shape = 1,
    /// Settings of brokers.
    BrokerSettings = 2,
    /// Settings of topics.
    TopicSettings = 3,
    /// The replica assignment.
    Assignment = 4,
    /// Clients and their settings.
    Clients = 5,
    /// The records that producers send.
    Workload = 6,
    /// The fault kinds enabled for the run.
    Kinds = 7,
    /// The times around which faults are concentrated.
    Moments = 8,
    /// One fault.
    Fault = 9,
    /// The brokers that are running at the end of the run.
    Core = 10,
    /// The partition that the faults of a run target.
    Focus = 11,
    /// The start of a burst.
    Burst = 12,
    /// One action of a burst.
    Act = 13,
    /// A consumer group and its members.
    Group = 14,
    /// The controllers of a quorum.
    Controllers = 15,
    /// One fault of a quorum controller.
    ControllerFault = 16,
    /// The metadata log.
    Metadata = 17,
    /// Transactional producers and their steps.
    Transactions = 18,
    /// An application that consumes, transforms and produces.
    Transforms = 19,
}

/// The source of all random draws for one seed.
#[derive(Clone)]
pub struct Draws(ChaCha8Rng);

/// Keeps the streams of plans apart from those of the kernel under the same seed.
const DOMAIN: u64 = 0x70 << 56;

/// The first stream number used by extras. It is above every [`Purpose`].
const EXTRAS: u16 = 0x1300;

impl Draws {
    /// Creates the random draws for a seed.
    pub fn new(seed: u64) -> Draws {
        Draws(ChaCha8Rng::seed_from_u64(seed))
    }

    /// Returns the random values for the `ordinal`-th item of this purpose.
    pub fn about(&self, purpose: Purpose, ordinal: u32) -> Draw {
        self.stream(purpose as u16, ordinal)
    }

    /// Returns the random values for part `ordinal` of the extra with number `extra`.
    pub(super) fn of_extra(&self, extra: u16, ordinal: u32) -> Draw {
        self.stream(EXTRAS + extra, ordinal)
    }

    fn stream(&self, purpose: u16, ordinal: u32) -> Draw {
        let mut rng = self.0.clone();
        rng.set_stream(DOMAIN | u64::from(purpose) << 32 | u64::from(ordinal));
        rng.set_word_pos(0);
        let mut words = [0; WORDS];
        words.iter_mut().for_each(|word| *word = rng.next_u64());
        Draw(words)
    }
}

/// The number of random values in one [`Draw`].
const WORDS: usize = 24;

/// The random values for one item of a plan, indexed by place. Reading a place twice uses the same value.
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

    /// Chooses one element of `all` uniformly.
    pub fn of<T: Clone>(&self, place: usize, all: &[T]) -> T {
        all[self.up_to(place, all.len() as u64 - 1) as usize].clone()
    }

    /// Chooses one element of `all` with probability proportional to its weight.
    pub fn weighed<T: Copy>(&self, place: usize, all: &[(T, u32)]) -> T {
        let total: u64 = all.iter().map(|(_, weight)| u64::from(*weight)).sum();
        let mut left = self.up_to(place, total - 1);
        for (one, weight) in all {
            match left.checked_sub(u64::from(*weight)) {
                Some(less) => left = less,
                None => return *one,
            }
        }
        unreachable!("the random value is less than the total weight")
    }

    /// Returns `all` in random order. Uses one place per element, starting at `place`.
    pub fn shuffled<T: Clone>(&self, place: usize, all: &[T]) -> Vec<T> {
        let mut left = all.to_vec();
        let mut order = Vec::with_capacity(all.len());
        for step in 0..all.len() {
            order.push(left.remove(self.up_to(place + step, left.len() as u64 - 1) as usize));
        }
        order
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_draw_depends_on_its_address_alone() {
        let draws = Draws::new(5);
        let one = draws.about(Purpose::Fault, 3);
        draws.about(Purpose::Fault, 2);
        let again = Draws::new(5).about(Purpose::Fault, 3);
        for place in 0..WORDS {
            assert_eq!(one.up_to(place, u64::MAX), again.up_to(place, u64::MAX));
        }
        for other in [
            draws.about(Purpose::Fault, 4),
            draws.about(Purpose::Core, 3),
            Draws::new(6).about(Purpose::Fault, 3),
        ] {
            assert_ne!(one.up_to(0, u64::MAX), other.up_to(0, u64::MAX));
        }
    }

    #[test]
    fn draws_follow_their_ranges_and_weights() {
        let mut seen = [0; 3];
        let mut weighed = [0; 2];
        for ordinal in 0..600 {
            let draw = Draws::new(1).about(Purpose::Shape, ordinal);
            seen[draw.between(0, 5, 7) as usize - 5] += 1;
            weighed[draw.weighed(1, &[(0usize, 3), (1, 1), (7, 0)])] += 1;
            let mut order = draw.shuffled(2, &[1, 2, 3, 4]);
            order.sort_unstable();
            assert_eq!(order, [1, 2, 3, 4]);
        }
        assert!(seen.iter().all(|count| (150..250).contains(count)), "{seen:?}");
        assert!((400..500).contains(&weighed[0]), "{weighed:?}");
    }
}
