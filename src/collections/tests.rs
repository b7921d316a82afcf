//! Compares the map and the set with those of the standard library, under random operations.

use super::{Collect, SortedMap, SortedSet};
use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

/// A value so large that a run has only 16 entries, so that short tests split and remove many runs.
type Large = [u64; 32];

fn below(random: &mut ChaCha8Rng, limit: u64) -> u64 {
    random.next_u64() % limit
}

fn random_bounds(random: &mut ChaCha8Rng, keys: u64) -> (Bound<u64>, Bound<u64>) {
    let start = below(random, keys);
    let end = start + 1 + below(random, keys);
    let mut bound =
        |key| [Bound::Included(key), Bound::Excluded(key), Bound::Unbounded][below(random, 3) as usize];
    (bound(start), bound(end))
}

/// Returns the items of an iterator, taken from the ends that the bits of `ends` select.
fn from_both_ends<T>(mut items: impl DoubleEndedIterator<Item = T>, mut ends: u64) -> Vec<T> {
    let (at_least, at_most) = items.size_hint();
    let mut taken = Vec::new();
    while let Some(item) = if ends & 1 == 0 { items.next() } else { items.next_back() } {
        taken.push(item);
        ends = ends.rotate_right(1);
    }
    assert!(at_least <= taken.len() && at_most.is_none_or(|at_most| taken.len() <= at_most));
    taken
}

fn change_both(
    map: &mut SortedMap<u64, Large>,
    model: &mut BTreeMap<u64, Large>,
    random: &mut ChaCha8Rng,
    keys: u64,
) {
    let key = below(random, keys);
    let value = [random.next_u64(); 32];
    match below(random, 100) {
        0..35 => assert_eq!(map.insert(key, value), model.insert(key, value)),
        35..45 => assert_eq!(map.entry(key).or_insert(value), model.entry(key).or_insert(value)),
        45..55 => {
            let next = model.last_key_value().map_or(0, |(last, _)| last + 1);
            assert_eq!(map.insert(next, value), model.insert(next, value));
        }
        55..75 => assert_eq!(map.remove(&key), model.remove(&key)),
        75..85 => assert_eq!(map.pop_first(), model.pop_first()),
        85..92 => assert_eq!(map.pop_last(), model.pop_last()),
        92..97 => {
            let bounds = random_bounds(random, keys);
            for (_, old) in map.range_mut(bounds).chain(model.range_mut(bounds)) {
                old[0] ^= value[0];
            }
        }
        97 => {
            map.retain(|own, _| !(key..key + 40).contains(own));
            model.retain(|own, _| !(key..key + 40).contains(own));
        }
        _ => {
            let mut rest = map.split_off(&key);
            let mut rest_of_model = model.split_off(&key);
            assert!(rest.len() == rest_of_model.len() && rest.iter().eq(&rest_of_model));
            assert!(map.len() == model.len() && map.iter().eq(&*model));
            map.append(&mut rest);
            model.append(&mut rest_of_model);
        }
    }
}

#[test]
fn a_map_behaves_as_a_btree_map() {
    let mut longest = 0;
    for (seed, keys) in [(0, 5), (1, 40), (2, 300), (3, 300)] {
        let mut random = ChaCha8Rng::seed_from_u64(seed);
        let mut map = SortedMap::new();
        let mut model = BTreeMap::new();
        for _ in 0..1500 {
            change_both(&mut map, &mut model, &mut random, keys);
            longest = longest.max(map.len());
            assert_eq!((map.len(), map.is_empty()), (model.len(), model.is_empty()));
            assert_eq!(map.first_key_value(), model.first_key_value());
            assert_eq!(map.last_key_value(), model.last_key_value());
            let key = below(&mut random, keys);
            assert_eq!(map.get(&key), model.get(&key));
            let bounds = random_bounds(&mut random, keys);
            let ends = random.next_u64();
            assert_eq!(from_both_ends(map.range(bounds), ends), from_both_ends(model.range(bounds), ends));
        }
        assert_eq!(format!("{map:#?}"), format!("{model:#?}"));
        assert_eq!(map, map.iter().rev().map(|(key, value)| (*key, *value)).collect_map());
        assert_eq!(
            from_both_ends(map.clone().into_iter(), 0b1011),
            from_both_ends(model.into_iter(), 0b1011)
        );
        while map.pop_last().is_some() {}
        assert!(map.is_empty() && map.iter().next().is_none());
    }
    assert!(longest > 5 * 16, "a map of {longest} entries has too few runs");
}

#[test]
fn a_set_behaves_as_a_btree_set() {
    let values_of = |bits: u32| (0..4).filter(move |bit| bits >> bit & 1 == 1);
    for (first, second) in (0..256).map(|both| (both / 16, both % 16)) {
        let one: SortedSet<u32> = values_of(first).collect();
        let other: SortedSet<u32> = values_of(second).collect();
        let model: BTreeSet<u32> = values_of(first).collect();
        let other_model: BTreeSet<u32> = values_of(second).collect();
        assert!(one.difference(&other).eq(model.difference(&other_model)));
        assert!(one.intersection(&other).eq(model.intersection(&other_model)));
        assert!(one.union(&other).eq(model.union(&other_model)));
        assert!(one.range(1..3).eq(model.range(1..3)));
        assert_eq!(one.is_subset(&other), model.is_subset(&other_model));
        assert_eq!(one.is_disjoint(&other), model.is_disjoint(&other_model));
        assert_eq!((one == other, one.cmp(&other)), (model == other_model, model.cmp(&other_model)));
        assert_eq!(format!("{one:?}"), format!("{model:?}"));
    }
}
