//! Tests of `simulator::engine::schedule::queue`.

use kafka::time::Time;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use simulator::engine::schedule::queue::{Key, Queue, Turns};

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn the_queue_is_in_order_of_time_tie_and_sequence(
        pushes in prop::collection::vec((0..20u64, 0..3u16, any::<bool>()), 0..200),
    ) {
        let mut queue = Queue::default();
        let mut model: Vec<(Key, usize)> = Vec::new();
        for (number, (at, tie, pop)) in pushes.into_iter().enumerate() {
            let key = Key::new(Time(at), tie, number as u64);
            queue.push(key, number);
            model.push((key, number));
            if pop {
                model.sort();
                prop_assert_eq!(queue.next(), model[0].0);
                prop_assert_eq!(queue.pop(), Some(model.remove(0).1));
            }
        }
        model.sort();
        prop_assert_eq!(queue.len(), model.len());
        for (_, number) in model {
            prop_assert_eq!(queue.pop(), Some(number));
        }
        prop_assert!(queue.is_empty() && queue.pop().is_none());
        prop_assert_eq!(queue.next(), Key::NEVER);
    }

    #[test]
    fn the_next_turn_is_the_earliest_of_all(
        nodes in 1..40usize,
        moves in prop::collection::vec((0..40usize, 0..50u64), 1..100),
    ) {
        let mut turns = Turns::new(nodes);
        let mut model = vec![Key::NEVER; nodes];
        prop_assert_eq!(turns.next().1, Key::NEVER);
        for (number, (node, at)) in moves.into_iter().enumerate() {
            let node = node % nodes;
            let key = if at == 0 { Key::NEVER } else { Key::new(Time(at), 0, number as u64) };
            turns.set(node, key);
            model[node] = key;
            let (winner, earliest) = turns.next();
            prop_assert_eq!(earliest, *model.iter().min().unwrap());
            prop_assert_eq!(model[winner], earliest);
        }
    }
}
