//! Tests of `simulator::history::observation::shared_list`.

use simulator::engine::schedule::entropy::mix;
use simulator::history::observation::shared_list::{CHUNK, SharedList};
use std::sync::Arc;

#[test]
fn the_list_behaves_like_a_vec() {
    let (mut list, mut model) = (SharedList::default(), Vec::new());
    let mut forks = Vec::new();
    for step in 0..4000_u64 {
        let draw = mix(step);
        let place = (draw >> 8) as usize % (model.len() + 1);
        match draw % 24 {
            0 => {
                assert_eq!(list.split_off(place), model.split_off(place));
            }
            1 => {
                list.truncate(place);
                model.truncate(place);
            }
            2 => {
                list.insert(place, step * 2);
                model.insert(place, step * 2);
            }
            4 if step % 5 == 0 => {
                list.drop_front(place);
                model.drain(..place);
            }
            3 | 6 if place < model.len() => {
                *list.get_mut(place).unwrap() = step;
                model[place] = step;
            }
            5 => forks.push((list.clone(), model.clone())),
            _ => {
                for more in 0..(draw >> 40) % 40 {
                    list.push(step + more);
                    model.push(step + more);
                }
            }
        }
        assert_eq!((list.len(), list.last(), list.is_empty()), (model.len(), model.last(), model.is_empty()));
        assert_eq!(list.get(place), model.get(place));
        if step % 16 == 0 {
            assert!(list.iter().eq(model.iter()) && list.iter().rev().eq(model.iter().rev()));
            assert!(list.iter_from(place).eq(model.iter().skip(place)));
        }
    }
    for (fork, model) in forks {
        assert!(fork.iter().eq(model.iter()), "a fork is not changed by later writes");
    }
}

#[test]
fn equal_chunks_are_kept_once() {
    let all = 0..2 * CHUNK + 1;
    let mut one: SharedList<usize> = all.clone().collect();
    let mut other = one.clone();
    (one.closed, other.closed) = (Arc::default(), Arc::default());
    let chunk = |from: usize| -> Arc<[usize]> { (from..from + CHUNK).collect() };
    one.closed = Arc::new(vec![chunk(0), chunk(CHUNK)]);
    other.closed = Arc::new(vec![chunk(1), chunk(CHUNK)]);
    one.share_with(&other, 2 * CHUNK);
    let is_shared = |at: usize| Arc::ptr_eq(&one.closed[at], &other.closed[at]);
    assert_eq!([is_shared(0), is_shared(1)], [false, true]);
    assert!(one.iter().copied().eq(all));
}

#[test]
fn elements_are_found() {
    for length in [0, 1, CHUNK - 1, CHUNK, CHUNK + 1, 2 * CHUNK, 2 * CHUNK + 1, 500] {
        let list: SharedList<usize> = (0..length).map(|number| number * 2).collect();
        for sought in 0..length * 2 + 2 {
            let place = list.partition_point(|element| *element < sought);
            assert_eq!(place, sought.div_ceil(2).min(length), "{sought} of {length}");
        }
    }
}
