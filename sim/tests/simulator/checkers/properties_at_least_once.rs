//! Tests of `simulator::observers::checkers::properties::at_least_once`.

use simulator::observers::checkers::properties::at_least_once::{Done, without};
use std::ops::Range;

#[test]
fn gaps_are_the_unprocessed_ranges() {
    let mut done = Done::default();
    assert!(done.gaps(0, 9).is_empty(), "the group has polled nothing yet");
    done.up_to = Some(2);
    done.add(5..7);
    assert_eq!(done.gaps(0, 9), [2..5, 7..9]);
    assert_eq!(done.gaps(4, 9), [4..5, 7..9], "the first records were deleted");
    assert_eq!(done.gaps(0, 2), []);
    done.add(2..5);
    assert_eq!(done.up_to, Some(7));
    assert!(done.beyond.is_empty());
    assert_eq!(done.gaps(0, 7), []);
}

#[test]
fn without_subtracts_an_offset_range() {
    let left = |others: Range<i64>| -> Vec<(i64, i64)> {
        without(2..9, &others).into_iter().map(|part| (part.start, part.end)).collect()
    };
    assert_eq!(left(4..6), [(2, 4), (6, 9)]);
    assert_eq!(left(0..3), [(3, 9)]);
    assert_eq!(left(2..9), []);
    assert_eq!(left(5..5), [(2, 9)]);
}
