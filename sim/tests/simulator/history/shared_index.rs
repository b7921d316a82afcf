//! Tests of `simulator::history::observation::shared_index`.

use simulator::engine::schedule::entropy::mix;
use simulator::history::observation::shared_index::SharedIndex;
use std::collections::BTreeSet;

#[test]
fn the_index_finds_the_same_positions_as_a_scan() {
    let (mut index, mut list) = (SharedIndex::default(), Vec::new());
    let mut forks = Vec::new();
    for step in 0..3000_u64 {
        let draw = mix(step);
        if draw.is_multiple_of(97) {
            let place = (draw >> 8) as usize % (list.len() + 1);
            index.truncate(place);
            list.truncate(place);
        }
        let key = (draw >> 20) as u32 % 700;
        index.push(key);
        list.push(key);
        assert_eq!(index.next(), list.len());
        if step % 500 == 0 {
            forks.push((index.clone(), list.clone()));
        }
    }
    forks.push((index, list));
    for (index, list) in forks {
        for key in 0..700 {
            let there = |place: &usize| list.get(*place) == Some(&key);
            let found: BTreeSet<usize> = index.places(key).filter(there).collect();
            assert!(found.into_iter().eq((0..list.len()).filter(|place| list[*place] == key)), "{key}");
        }
    }
}
