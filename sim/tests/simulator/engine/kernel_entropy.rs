//! Tests of `simulator::engine::schedule::entropy`.

use kafka::ids::NodeId;
use kafka::node::Purpose;
use kafka::phases::Periodic;
use kafka::time::Time;
use rand_chacha::ChaCha8Rng;
use rand_core::{Rng, SeedableRng};
use simulator::engine::schedule::chacha::{WORDS, chacha8};
use simulator::engine::schedule::entropy::{Domain, Entropy, WORD_BITS, mix, up_to};

const A: NodeId = NodeId(1);
const B: NodeId = NodeId(2);

#[test]
fn blocks_are_those_of_chacha8() {
    for (seed, stream, block) in [(0, 1, 0), (7, 3 << 56 | 9, 5), (u64::MAX, u64::MAX, 1 << 40)] {
        let mut known = ChaCha8Rng::seed_from_u64(seed);
        known.set_stream(stream);
        known.set_word_pos(u128::from(block) * WORDS as u128);
        let words: [u32; WORDS] = std::array::from_fn(|_| known.next_u32());
        assert_eq!(chacha8(&Entropy::new(seed).key, stream, block), words);
    }
}

#[test]
fn a_draw_depends_on_its_address_alone() {
    let mut one = Entropy::new(7);
    let mut other = Entropy::new(7);
    let addresses: Vec<(NodeId, NodeId, Time)> =
        (0..2000).map(|n| (NodeId(n % 9), NodeId(n % 7), Time(u64::from(n) * 37_123))).collect();
    let forward: Vec<u64> =
        addresses.iter().map(|(from, to, at)| one.at(Domain::Latency, *from, *to, *at)).collect();
    // Test that random values do not depend on the order in which they are requested. Request the same values in
    // reverse order from two generators. `fork` is a clone of the first generator. `other` also produces unrelated
    // values in between.
    let mut fork = one.clone();
    for ((from, to, at), expected) in addresses.iter().zip(&forward).rev() {
        other.at(Domain::Latency, *to, A, Time(at.0 + 1));
        assert_eq!(other.at(Domain::Latency, *from, *to, *at), *expected);
        assert_eq!(fork.at(Domain::Latency, *from, *to, *at), *expected);
    }
}

#[test]
fn different_addresses_and_seeds_draw_differently() {
    let mut entropy = Entropy::new(7);
    let draws = [
        entropy.at(Domain::Latency, A, B, Time(5)),
        entropy.at(Domain::Latency, B, A, Time(5)),
        entropy.at(Domain::Latency, A, B, Time(6)),
        entropy.at(Domain::Latency, A, B, Time(5 + (1 << WORD_BITS))),
        entropy.at(Domain::Latency, A, B, Time(5 + ((WORDS as u64) << WORD_BITS))),
        entropy.at(Domain::Tie, A, B, Time(5)),
        entropy.of_node(A, 1, Purpose::BackOff, 0),
        entropy.of_node(A, 1, Purpose::BackOff, 1),
        entropy.of_node(A, 1, Purpose::Delay, 0),
        entropy.of_node(A, 2, Purpose::BackOff, 0),
        entropy.of_node(B, 1, Purpose::BackOff, 0),
        entropy.of_power_loss(A, 1, 0),
        entropy.of_phase(A, Periodic::Session),
        entropy.of_phase(A, Periodic::Tick),
        entropy.of_phase(B, Periodic::Session),
        Entropy::new(8).at(Domain::Latency, A, B, Time(5)),
        Entropy::new(8).of_node(A, 1, Purpose::BackOff, 0),
    ];
    for (index, draw) in draws.iter().enumerate() {
        assert!(!draws[..index].contains(draw), "draw {index}");
    }
}

#[test]
fn the_words_are_those_of_chacha8() {
    let mut rng = ChaCha8Rng::seed_from_u64(3);
    rng.set_stream((Domain::Latency as u64) << 56 | 1 << 16 | 2);
    let words: Vec<u32> = (0..130).map(|_| rng.next_u32()).collect();
    let mut entropy = Entropy::new(3);
    for index in [0, 1, 63, 64, 129] {
        let at = Time((index as u64) << WORD_BITS | 9);
        assert_eq!(entropy.at(Domain::Latency, A, B, at), mix(u64::from(words[index]) << 32 | 9));
    }
}

#[test]
fn a_bounded_draw_reaches_both_ends() {
    assert_eq!((up_to(0, 9), up_to(u64::MAX, 9)), (0, 9));
    assert_eq!((up_to(u64::MAX, 0), up_to(u64::MAX, u64::MAX)), (0, u64::MAX));
    let counts = (0..10_000u64).map(|n| up_to(mix(n), 9)).fold([0u32; 10], |mut counts, draw| {
        counts[draw as usize] += 1;
        counts
    });
    assert!(counts.iter().all(|count| (900..1100).contains(count)), "{counts:?}");
}
